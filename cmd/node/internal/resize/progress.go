package resize

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// progress is the state of a resize according to the reports of the nodes.
type progress struct {
	// current has the reports of the last poll, and latest is the first with the highest epoch.
	current []status.Report
	latest  status.Report
	// known has the last report of each node that has ever replied.
	known map[string]status.Report
}

// update records the reports of a poll, which must not be empty, and reports whether a node has
// advanced.
func (p *progress) update(reports []status.Report) (advanced bool) {
	if p.known == nil {
		p.known = make(map[string]status.Report)
	}
	p.current = reports
	p.latest = slices.MaxFunc(reports, func(a, b status.Report) int { return cmp.Compare(a.Epoch, b.Epoch) })
	for _, r := range reports {
		if before, ok := p.known[r.Node]; ok && hasAdvanced(before, r) {
			advanced = true
		}
		p.known[r.Node] = r
	}
	return advanced
}

// hasAdvanced compares two reports of a node. Copies count only while it lacks data, because a
// standby keeps copying for as long as clients write.
func hasAdvanced(before, now status.Report) bool {
	return now.Epoch > before.Epoch || now.SlotsBehind() < before.SlotsBehind() ||
		before.LacksData() && now.CopiedEntries > before.CopiedEntries
}

// isComplete reports whether the connected members have the data at the given size, and no spare is
// about to fill a seat. It ignores a member that has never replied, which a firewall may hide.
func (p *progress) isComplete(size int) bool {
	if p.latest.Size != size || len(p.latest.Seats) < size && slices.ContainsFunc(p.current, p.canFillSeat) {
		return false
	}
	return !slices.ContainsFunc(p.latest.Members(), func(member string) bool {
		r, replied := p.known[member]
		return replied && (r.Epoch < p.latest.Epoch || r.LacksData())
	})
}

func (p *progress) canFillSeat(r status.Report) bool {
	_, seated := p.latest.Seat(r.Node)
	return !seated && r.Role != status.RoleSeatless
}

// unresponsive returns the members that have not replied to the last poll.
func (p *progress) unresponsive() (members []string) {
	for _, s := range p.latest.Seats {
		if !slices.ContainsFunc(p.current, func(r status.Report) bool { return r.Node == s.Node }) {
			members = append(members, s.Node)
		}
	}
	return members
}

// String describes the current size, and what the resize waits for.
func (p *progress) String() string {
	parts := []string{fmt.Sprintf("the size is %d so far", p.latest.Size)}
	if !p.latest.Quorum {
		parts = append(parts, "requests wait for a quorum")
	}
	for _, member := range p.unresponsive() {
		parts = append(parts, member+" does not respond")
	}
	for _, r := range p.current {
		if r.LacksData() {
			parts = append(parts, r.Node+" has "+r.CopyProgress())
		}
	}
	return strings.Join(parts, "; ")
}
