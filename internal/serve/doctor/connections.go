package doctor

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// checkConnections reports pairs of store nodes that are not connected in both directions. Two
// spares need no connection, because the members serve both.
func checkConnections(d *diagnosis) {
	for i, a := range d.reporting {
		for _, b := range d.reporting[i+1:] {
			if a.Report.Failed != "" || b.Report.Failed != "" {
				continue // a failed store reports no connections
			}
			if len(d.clusters) > 1 && a.Report.Cluster != b.Report.Cluster {
				continue // checkClusterIDs reports this, with higher severity
			}
			there, back := a.Report.Connected(b.Name), b.Report.Connected(a.Name)
			switch {
			case there && back:
			case there:
				d.addOneSided(a, b)
			case back:
				d.addOneSided(b, a)
			default:
				d.addDisconnected(a, b)
			}
		}
	}
}

// addOneSided reports that a has a connection to b that b does not have.
func (d *diagnosis) addOneSided(a, b *Node) {
	d.add(Warning, fmt.Sprintf("The connection is opening or closing, or the partition is one-way. Check again in 10 s; if it persists, check the network between %s and %s",
		Host(a.Name), Host(b.Name)), "%s is connected to %s, but not in the other direction%s", a.Name, b.Name, connectErrorSuffix(b.Report, a.Name))
}

// addDisconnected reports that neither node has a connection to the other.
func (d *diagnosis) addDisconnected(a, b *Node) {
	why := connectErrorSuffix(a.Report, b.Name) + connectErrorSuffix(b.Report, a.Name)
	advice := "Both are running, so restart neither; check the network between their hosts"
	if !isDialing(a.Report, b.Name) && !isDialing(b.Report, a.Name) {
		if isSpare(a.Report) && isSpare(b.Report) {
			return // for example, applications that are configured with the members only
		}
		advice = "Neither is trying to connect: run \"connect\" in the shell of one, and add the other to its --join for the next start"
	}
	d.add(Warning, advice, "%s and %s are not connected%s", a.Name, b.Name, why)
}

// isSpare reports whether the node belongs to a cluster without being a member.
func isSpare(r *status.Report) bool {
	_, seated := r.Seat(r.Node)
	return !seated && r.Cluster != ""
}

// connectErrorSuffix formats the node's last connection error for peer as the tail of a finding; ""
// if there is none.
func connectErrorSuffix(r *status.Report, peer string) string {
	if p, _ := r.Peer(peer); p.Trouble != "" {
		return fmt.Sprintf("; last error from %s to %s: %s", r.Node, peer, p.Trouble)
	}
	return ""
}

// isDialing reports whether the node is trying to connect to peer.
func isDialing(r *status.Report, peer string) bool {
	p, _ := r.Peer(peer)
	return p.Trouble != ""
}

// checkSeats reports vacant seats, a resize in progress, and seats whose node has restarted or
// joined another cluster.
func checkSeats(d *diagnosis) {
	for _, c := range d.clusters {
		l := c.latest
		if free := l.Size - len(l.Seats); free > 0 && c.quorum {
			d.add(Warning, fmt.Sprintf("Start %s: any new %s fills a vacant seat", plural(free, "more node"), c.successor()),
				"%d of %s %s vacant", free, plural(l.Size, "seat"), inflect(free, "is", "are"))
		}
		if l.Target != 0 && l.Target != l.Size {
			d.add(Notice, "It continues automatically; if it makes no progress, cancel the resize command",
				"a resize to %d is in progress on %s; the current size is %d", l.Target, l.Node, l.Size)
		}
		for _, s := range l.Seats {
			n := d.Node(s.Node)
			switch {
			case !c.quorum || n == nil || n.Report == nil: // another check reports the quorum or the node
			case n.Report.Cluster != "" && n.Report.Cluster != c.id:
				d.add(Warning, "A spare replaces it automatically; start one if there is no other "+c.successor(),
					"cluster %s lists %s as a member, but that node now belongs to cluster %s", c.id, s.Node, n.Report.Cluster)
			case n.Report.Failed != "" || n.Report.Damage.LostState != "" || s.Vacated:
			case n.Report.Incarnation != s.Incarnation && c.lacksDisk(n.Report):
				d.addInMemoryNamesake(s.Node)
			case n.Report.Incarnation != s.Incarnation:
				d.add(Warning, "It rejoins automatically within seconds of connecting to the other members; check again in 10 s",
					"%s has restarted and is not a member again yet", s.Node)
			}
		}
	}
}

// checkEpochs reports nodes with a stale configuration.
func checkEpochs(d *diagnosis) {
	for _, c := range d.clusters {
		for _, n := range c.nodes {
			r := n.Report
			if r.Epoch < c.latest.Epoch {
				d.add(Warning, "It updates automatically once it is connected to an up-to-date member; check the findings about its connections",
					"%s has a stale configuration: it is at epoch %d, and %s is at epoch %d", n.Name, r.Epoch, c.latest.Node, c.latest.Epoch)
			}
		}
	}
}
