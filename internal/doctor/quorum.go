package doctor

import (
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/internal/status"
)

// checkClusterIDs reports nodes with different cluster IDs. Such clusters are independent and share no keys.
func checkClusterIDs(d *diagnosis) {
	if len(d.clusters) < 2 {
		return
	}
	var parts []string
	for _, c := range d.clusters {
		parts = append(parts, fmt.Sprintf("%s with %s (epoch %d, %s)", c.id, list(names(c.nodes)),
			c.latest.Epoch, plural(int(c.maxRecords()), "record")))
	}
	d.add(Critical, "Clusters never merge: decide which one stays, copy out what only the other holds, for that is given up, and then "+
		"stop the nodes of the other, and start them again connected to the one that stays",
		"there are %d clusters, and each decides for itself: %s", len(d.clusters), strings.Join(parts, "; "))
}

// maxRecords returns the highest number of live records on any node of the cluster.
func (c *cluster) maxRecords() (most int64) {
	for _, n := range c.nodes {
		most = max(most, n.Report.Count("records")-n.Report.Count("tombstones"))
	}
	return most
}

// checkQuorum reports clusters in which no node has a quorum, and nodes that are partitioned from a quorum that other
// nodes have.
func checkQuorum(d *diagnosis) {
	if len(d.reporting) == 0 {
		d.add(Critical, "Each node's own line says why, and what to do",
			"no node of the store answers")
	}
	for _, c := range d.clusters {
		if !c.quorum {
			d.addNoQuorum(c)
			continue
		}
		for _, n := range c.nodes {
			if !n.Report.Quorum {
				d.add(Warning, "Requests on it wait or fail until it is connected to enough members: see what is said of its connections",
					"%s sees no quorum, and others do: it is connected to %s", n.Name, d.connectedMembers(n.Report))
			}
		}
	}
}

// connectedMembers lists the other members that the node is connected to.
func (d *diagnosis) connectedMembers(r *status.Report) string {
	var to []string
	for _, s := range r.Seats {
		if s.Node != r.Node && r.Connected(s.Node) {
			to = append(to, s.Node)
		}
	}
	if len(to) == 0 {
		return "no other member"
	}
	return list(to)
}

// addNoQuorum reports a cluster without a quorum, with the state of each member and the way to recover.
func (d *diagnosis) addNoQuorum(c *cluster) {
	l := c.latest
	var states, absent []string
	for _, s := range l.Seats {
		state, there, _ := d.seatState(c, s)
		states = append(states, s.Node+" "+state)
		if !there {
			absent = append(absent, s.Node)
		}
	}
	advice := "The cluster recovers by itself as soon as all of them are connected to one another: see what is said of their connections, restart nothing, and look again in 10 s"
	switch {
	case d.countVoters(c, "") >= quorumOf(l.Size):
		advice = "Enough of them are there, but they are not connected to one another: restart nothing, and see what is said of their connections"
	case len(absent) > 0:
		advice = d.recoveryAdvice(absent)
	}
	d.add(Critical, advice, "cluster %s has no quorum, so nothing is decided: of %s %s have to vote and be connected, and %s",
		c.id, plural(l.Size, "seat"), fmt.Sprint(quorumOf(l.Size)), strings.Join(states, ", "))
}

// seatState describes the member in seat s, and reports whether it is running in this cluster and whether it votes.
func (d *diagnosis) seatState(c *cluster, s status.Seat) (state string, there, voting bool) {
	n := d.Node(s.Node)
	switch {
	case n == nil:
		return "was not looked at", false, false
	case n.Report == nil:
		return n.Reach.summary(), false, false
	case n.Report.Failed != "":
		return "has ended its store", false, false
	case n.Report.Cluster != "" && n.Report.Cluster != c.id:
		return "belongs to cluster " + n.Report.Cluster, false, false
	case n.Report.Incarnation != s.Incarnation:
		return "was restarted without its memory", true, false
	case n.Report.DiskStalled:
		return "waits for its disk", true, false
	case n.Report.RolledBack:
		return "has a rolled-back data directory", true, false
	case !n.Report.Voting:
		return "has not merged the state of the others yet", true, false
	}
	return "votes", true, true
}

// checkFailedStores reports nodes whose store has failed or that have a stopped bucket.
func checkFailedStores(d *diagnosis) {
	for _, n := range d.reporting {
		if n.Report.Failed != "" {
			d.add(Warning, "Start the node again under the same name; if the disk was the reason, repair it or free some space first; docs/storage.md says what to do with a refused file",
				"the store on %s has ended: %s", n.Name, n.Report.Failed)
			continue
		}
		for _, bucket := range n.Report.Down {
			d.add(Warning, "Have its program start the bucket again; its log says what ended it. If that cannot be done, "+d.restartAdvice(n.Name),
				"the bucket %s on %s does not run: its requests there get no answer", bucket, n.Name)
		}
	}
}
