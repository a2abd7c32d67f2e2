package doctor

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// checkLostState reports nodes whose data directory is so damaged that they have to rejoin. Such a
// node may have no configuration.
func checkLostState(d *diagnosis) {
	for _, n := range d.reporting {
		if cause := n.Report.Damage.LostState; cause != "" {
			level, effect, advice := d.rejoinOutlook(n)
			d.add(level, advice, "the data directory of %s is damaged (%s), so the node does not vote; %s", n.Name, cause, effect)
		}
	}
}

// rejoinOutlook returns what a node that has lost its state waits for, and the next step.
func (d *diagnosis) rejoinOutlook(n *Node) (_ Level, effect, advice string) {
	const putBack = "If a file was moved or removed, put it back and restart the node. "
	salvage := "stop all nodes, keep their directories, save the keys with " + progname.Name +
		" backup --from-dir, and restore them into a new cluster; see \"Too few intact members\" in docs/operating/disk-failure.md"
	c := d.clusterOf(n)
	if c == nil {
		return Critical, "it has lost its configuration, and has reached no member",
			"Start the other members, and check this node's --join. " + putBack + "If it was the only member, or too few others are intact, " + salvage
	}
	needed := quorumOf(c.latest.Size)
	if n.Report.Member() { // these intersect every quorum
		needed = len(c.latest.Seats) - needed + 1
	}
	level := Critical
	if c.quorum {
		level = Warning
	}
	switch intact, absent := d.countIntact(c), d.absentMembers(c); {
	case intact >= needed:
		return level, "it rejoins with its intact records",
			"Restart no other member until it votes. If it makes no progress, check the findings about its connections"
	case intact+len(absent) >= needed:
		return level, "it waits for " + plural(needed-intact, "more intact member"),
			d.recoveryAdvice(absent) + "; the node then rejoins. " + putBack + "If too few members can return, " + salvage
	}
	return Critical, "too few other members are intact for it to rejoin", putBack + "Otherwise " + salvage
}

// clusterOf returns the cluster of a node, or else one in which it has a seat, or nil.
func (d *diagnosis) clusterOf(n *Node) *cluster {
	i := slices.IndexFunc(d.clusters, func(c *cluster) bool {
		_, seated := c.latest.Seat(n.Name)
		return c.id == n.Report.Cluster || n.Report.Cluster == "" && seated
	})
	if i < 0 {
		return nil
	}
	return d.clusters[i]
}

// countIntact returns the number of running members that have the state of their seats.
func (d *diagnosis) countIntact(c *cluster) (count int) {
	for _, s := range c.latest.Seats {
		if r := d.reportOf(c, s); r != nil && r.Incarnation == s.Incarnation && !r.RolledBack && r.Damage.LostState == "" {
			count++
		}
	}
	return count
}

// hasLostState reports whether a running member has lost its state by damage.
func (d *diagnosis) hasLostState(c *cluster) bool {
	return slices.ContainsFunc(c.latest.Seats, func(s status.Seat) bool {
		r := d.reportOf(c, s)
		return r != nil && r.Damage.LostState != ""
	})
}

// absentMembers returns the members that are not known to run in a cluster.
func (d *diagnosis) absentMembers(c *cluster) (absent []string) {
	for _, s := range c.latest.Seats {
		if d.reportOf(c, s) == nil {
			absent = append(absent, s.Node)
		}
	}
	return absent
}

// reportOf returns the report of the node in a seat, or nil unless it is running in that cluster.
func (d *diagnosis) reportOf(c *cluster, s status.Seat) *status.Report {
	if _, there, _ := d.seatState(c, s); there {
		return d.Node(s.Node).Report
	}
	return nil
}
