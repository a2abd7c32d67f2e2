package doctor

import (
	"cmp"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// resources has the description and the remedy for each Room.Cause.
var resources = map[string]struct{ noun, remedy string }{
	"stored": {"its quota", "Raise --limits stored"},
	"disk":   {"its disk space", "Enlarge its disk or remove other files"},
	"memory": {"its memory for data", "Raise its memory limit and GOMEMLIMIT"},
}

// checkRoom reports clusters that refuse writes, and nodes that are full or nearly so. The findings
// are lasting, because a rolling restart with higher limits is their remedy.
func checkRoom(d *diagnosis) {
	for _, c := range d.clusters {
		var refusing []string
		for _, n := range c.nodes {
			if n.Report.Room.Refusing {
				refusing = append(refusing, n.Name)
			}
			d.checkRoomOf(c, n)
		}
		if len(refusing) > 0 {
			d.addLasting(Critical, "Delete keys, add capacity, or start a missing member that has room; writes then resume automatically. "+
				"See docs/operating/full-cluster.md",
				"the cluster is full: %s %s writes that grow the data; reads and deletes continue",
				list(refusing), inflect(len(refusing), "refuses", "refuse"))
		}
	}
}

func (d *diagnosis) checkRoomOf(c *cluster, n *Node) {
	orDelete := ", or delete keys; " + progname.Name + " usage shows the largest data"
	r := n.Report
	remedy := cmp.Or(resources[r.Room.Cause].remedy, "Add capacity")
	switch usage := describeRoom(r); {
	case !r.Member() && r.Role == status.RoleSeatless: // it stores nothing
	case !r.Member() && r.Role == "" && c.lacksDisk(r): // more room would not get it a seat
	case r.Room.Full && !r.Member():
		d.addLasting(Warning, remedy+", or start it with --no-seat", "the spare %s has no room for the data, so it cannot replace a member: %s", n.Name, usage)
	case r.Room.Full:
		d.addLasting(Warning, remedy+orDelete, "the member %s is full: %s", n.Name, usage)
	case r.Room.NearlyFull:
		d.addLasting(Warning, remedy+orDelete, "%s is nearly full: %s", n.Name, usage)
	}
}

// describeRoom describes the use of the resource that is closest to its limit.
func describeRoom(r *status.Report) string {
	noun := cmp.Or(resources[r.Room.Cause].noun, r.Room.Cause) // a later version may have others
	f, found := r.Room.Scarcest()
	switch {
	case !found:
		return "it is limited by " + noun
	case r.Room.Full && !r.Member(): // it may use nothing yet
		return noun + " is only " + status.FormatBytes(f.Most)
	}
	return fmt.Sprintf("it uses %d %% of %s (%s of %s)", 100*f.Used/max(f.Most, 1), noun, status.FormatBytes(f.Used), status.FormatBytes(f.Most))
}
