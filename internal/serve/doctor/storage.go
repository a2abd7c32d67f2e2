package doctor

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// A cluster with a persistent member is persistent: it gives no further seat to an in-memory node,
// and never bootstraps again.

// isPersistent reports whether a member is known to have a data directory.
func (c *cluster) isPersistent() bool {
	return slices.ContainsFunc(c.nodes, func(n *Node) bool { return n.Report.NeedsDisk || n.Report.Disk && n.Report.Member() })
}

// lacksDisk reports whether a node is in-memory, although the cluster is persistent.
func (c *cluster) lacksDisk(r *status.Report) bool { return !r.Disk && c.isPersistent() }

// successor describes the nodes that can take a seat.
func (c *cluster) successor() string {
	if c.isPersistent() {
		return "node with a data directory and without --no-seat"
	}
	return "node without --no-seat"
}

// withoutState returns the members whose missing state keeps a persistent cluster without a quorum.
func (c *cluster) withoutState() (members []string) {
	for _, n := range c.nodes {
		members = append(members, n.Report.WithoutState...)
	}
	slices.SortFunc(members, Compare)
	return slices.Compact(members)
}

// checkIdleDisks reports the persistent spares of an in-memory cluster, whose operator may take its
// keys for durable.
func (d *diagnosis) checkIdleDisks(c *cluster) {
	spares := slices.DeleteFunc(slices.Clone(c.nodes), func(n *Node) bool { return !n.Report.Disk || n.Report.Role == status.RoleSeatless })
	if c.quorum && !c.isPersistent() && len(spares) > 0 {
		d.addLasting(Warning, "Start more nodes with --data-dir, which get the seats once they are a quorum, or restart each member with it",
			"all members of cluster %s are in-memory, so a power failure loses its keys, although %s %s a data directory",
			c.id, list(names(spares)), inflect(len(spares), "has", "have"))
	}
}

// checkStorage reports the in-memory members and standbys of a persistent cluster, and the reverse.
// The findings do not delay a restart, which is their remedy.
func checkStorage(d *diagnosis) {
	for _, c := range d.clusters {
		d.checkIdleDisks(c)
		var members []string
		for _, n := range c.nodes {
			switch r := n.Report; {
			case !c.lacksDisk(r):
			case r.Member():
				members = append(members, n.Name)
			case r.Role == status.RoleStandby && !c.latest.IsSeated(n.Name):
				d.addLasting(Warning, status.AdviceForDisk, "the standby %s is in-memory, so it cannot replace a persistent member", n.Name)
			}
		}
		if len(members) > 0 {
			d.addLasting(Warning, "Restart each in-memory member with --data-dir, one at a time; see docs/operating/persistence.md",
				"cluster %s has both persistent and in-memory members, so a power failure can lose keys: %s %s in-memory",
				c.id, list(members), inflect(len(members), "is", "are"))
		}
	}
}

// addInMemoryNamesake reports an in-memory node that runs under the name of a member of a
// persistent cluster. The finding does not delay its own restart.
func (d *diagnosis) addInMemoryNamesake(name string) {
	add := d.adderUnlessAsked(func(asked *Node) bool { return asked.Name == name })
	add(Warning, status.AdviceForDisk+". Only if it was in-memory before does it rejoin by itself",
		"%s has restarted without a data directory, and cannot take the seat of a persistent member", name)
}
