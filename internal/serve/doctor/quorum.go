package doctor

import (
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// checkClusterIDs reports nodes with different cluster IDs. Such clusters are independent and share
// no keys.
func checkClusterIDs(d *diagnosis) {
	if len(d.clusters) < 2 {
		return
	}
	var parts []string
	for _, c := range d.clusters {
		parts = append(parts, fmt.Sprintf("%s with %s (epoch %d, %s)", c.id, list(names(c.nodes)),
			c.latest.Epoch, plural(int(c.maxRecords()), "record")))
	}
	d.add(Critical, "Clusters never combine. If members have started without their volumes, back up their keys, and restart them with their "+
		"directories. Otherwise choose the one to keep, and copy out the keys that only the other has, because they will be lost. Then "+
		"stop the nodes of the other, and start them with empty directories, joined to the one that you keep; see docs/operating/split-cluster.md",
		"there are %d independent clusters: %s", len(d.clusters), strings.Join(parts, "; "))
}

// maxRecords returns the highest number of live records on any node of the cluster.
func (c *cluster) maxRecords() (most int64) {
	for _, n := range c.nodes {
		most = max(most, n.Report.Count("records")-n.Report.Count("tombstones"))
	}
	return most
}

// checkQuorum reports clusters in which no node has a quorum, and nodes that are partitioned from a
// quorum that other nodes have.
func checkQuorum(d *diagnosis) {
	if len(d.reporting) == 0 {
		d.add(Critical, "See each node's finding for the cause and the remedy",
			"no store node responds")
	}
	for _, c := range d.clusters {
		if !c.quorum {
			d.addNoQuorum(c)
			continue
		}
		for _, n := range c.nodes {
			if !n.Report.Quorum {
				d.add(Warning, "Its requests wait or fail until it is connected to enough members; check the findings about its connections",
					"%s has no quorum, although other nodes do: it is connected to %s", n.Name, d.connectedMembers(n.Report))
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

// addNoQuorum reports a cluster without a quorum, with the state of each member and the way to
// recover.
func (d *diagnosis) addNoQuorum(c *cluster) {
	l, cause := c.latest, ""
	var states []string
	for _, s := range l.Seats {
		state, _, _ := d.seatState(c, s)
		if s.Vacated {
			state += " (its seat was vacated)"
		}
		states = append(states, s.Node+" "+state)
	}
	advice := "The cluster recovers automatically once all members are connected to one another. Restart nothing, check the findings about their connections, and check again in 10 s"
	switch absent := d.absentMembers(c); {
	case d.countVoters(c) >= quorumOf(l.Size):
		advice = "Enough members are running, but they are not connected to one another. Restart nothing, and check the findings about their connections"
	case len(absent) > 0:
		advice = d.quorumRecoveryAdvice(c, absent)
	case d.hasLostState(c):
		advice = "Follow the findings about damaged data directories, and delete no directory"
	case len(c.withoutState()) > 0:
		advice = status.AdviceWithoutState
		cause = fmt.Sprintf("; the cause is %s on %s, and a persistent cluster does not bootstrap again",
			status.CauseWithoutState, list(c.withoutState()))
	}
	d.add(Critical, advice, "cluster %s has no quorum and is unavailable: it needs %d of %s connected and voting; %s%s",
		c.id, quorumOf(l.Size), plural(l.Size, "member"), strings.Join(states, ", "), cause)
}

// seatState describes the member in seat s, and reports whether it is running in this cluster and
// whether it votes.
func (d *diagnosis) seatState(c *cluster, s status.Seat) (state string, there, voting bool) {
	n := d.Node(s.Node)
	switch {
	case n == nil:
		return "was not probed", false, false
	case n.Report == nil:
		return n.Reach.summary(), false, false
	case n.Report.Failed != "":
		return "has a failed store", false, false
	case n.Report.Cluster != "" && n.Report.Cluster != c.id:
		return "belongs to cluster " + n.Report.Cluster, false, false
	case n.Report.Damage.LostState != "":
		return "has a damaged data directory", true, false
	case s.Vacated:
		return "has returned", true, false
	case n.Report.Incarnation != s.Incarnation:
		return "restarted without its state", true, false
	case n.Report.DiskStalled:
		return "has a stalled disk", true, false
	case n.Report.RolledBack:
		return "has a rolled-back data directory", true, false
	case !n.Report.Voting:
		return fmt.Sprintf("is still merging state (%s)", n.Report.CopyProgress()), true, false
	}
	return "votes", true, true
}

// checkFailedStores reports nodes whose store has failed or that have a stopped bucket.
func checkFailedStores(d *diagnosis) {
	for _, n := range d.reporting {
		if n.Report.Failed != "" {
			d.add(Warning, "Start the node again under the same name; if the disk was the cause, repair it or free some space first. For a rejected data directory, see docs/operating/disk-failure.md",
				"the store on %s has failed: %s", n.Name, n.Report.Failed)
			continue
		}
		for _, bucket := range n.Report.Down {
			d.add(Warning, "Check its log for the cause, and have its program start the bucket again. If that is not possible, "+d.restartAdvice(n.Name),
				"the bucket %s on %s is not running: requests for it on that node get no reply", bucket, n.Name)
		}
	}
}
