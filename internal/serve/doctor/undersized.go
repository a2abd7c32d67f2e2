package doctor

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// A node is undersized if it is full, and a quorum of up-to-date members has more room. That is the
// state of the last nodes while a limit is raised node by node. Such a node cannot catch up before
// its own restart. It can safely stop, because that quorum stays. The other members cannot.

// limitToleranceDivisor is the ratio of a limit to the largest difference that is ignored. The
// limits of equal disks and memories are measured, and so differ slightly.
const limitToleranceDivisor = 32

// isUndersized reports whether a node is full, while a quorum of the other members votes, has the
// data and has more room.
func (d *diagnosis) isUndersized(c *cluster, n *Node) bool {
	if n.Report == nil || !n.Report.Room.Full {
		return false
	}
	larger := 0
	for _, other := range d.copies(c, n.Name) {
		if hasMoreRoom(&other.Room, &n.Report.Room) {
			larger++
		}
	}
	return larger >= quorumOf(c.latest.Size)
}

// hasMoreRoom reports whether a member is far from its limits, or has more of the resource that a
// full node lacks. Members with equal limits are nearly full together.
func hasMoreRoom(member, full *status.Room) bool {
	if !member.NearlyFull {
		return true
	}
	lacked, found := full.Scarcest()
	return found && slices.ContainsFunc(member.Resources, func(f status.Fill) bool {
		return f.Name == lacked.Name && f.Most > lacked.Most+lacked.Most/limitToleranceDivisor
	})
}

// addUndersized reports an undersized node that is behind. The finding does not delay the restart
// of such a node.
func (d *diagnosis) addUndersized(c *cluster, n *Node) {
	add := d.adderUnlessAsked(func(asked *Node) bool { return d.isUndersized(c, asked) })
	add(Warning, "Stop no node that is up to date. Give this node as much room as the others have; if that takes a restart, run \""+
		progname.Name+" doctor --wait "+n.Name+"\" before. See docs/operating/full-cluster.md",
		"%s is behind (%s), and has less room than the other members, so it needs a higher limit first", n.Name, n.Report.CopyProgress())
}
