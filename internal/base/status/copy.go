package status

import "fmt"

// The values of Report.Role.
const (
	RoleStandby  = "standby"  // The node keeps a copy of the data while it is a spare.
	RoleSeatless = "seatless" // The node takes no seat.
)

// SlotsBehind returns the number of hash slots that the node has yet to compare, copy or merge. A
// node of release 0.5 or earlier reports only its merge.
func (r *Report) SlotsBehind() int {
	if r.Behind > 0 {
		return r.Behind
	}
	return r.ToMerge - r.Merged
}

// LacksData reports whether the node is a member or standby that may lack chosen entries.
func (r *Report) LacksData() bool { return r.Behind > 0 || r.ToMerge > 0 || r.AwaitsData }

// CopyProgress describes the progress of a node that lacks data.
func (r *Report) CopyProgress() string {
	progress := fmt.Sprintf("%d slots left", r.SlotsBehind())
	if r.CopiedBytes > 0 {
		progress += fmt.Sprintf(", %.1f MB copied", float64(r.CopiedBytes)/1e6)
	}
	return progress
}
