package membership

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// resize is a change of size that this node was asked for. It goes in steps of one, and only
// while every member may vote: after each step all of them merge first.
type resize struct {
	// number distinguishes it from the others of this node.
	number uint64
	// target is the size that was asked for; 0 if there is no resize.
	target int
	// remaining is how much was missing to it at the last look.
	remaining int
	// begun says that a step was made. Before that, a resize that a missing member would hold up
	// is refused; from then on it waits for the member, or for another node in its seat.
	begun bool
	// proposed is the size that this node has put to the vote in this epoch; 0 if none. Nobody
	// can take back a vote.
	proposed int
}

// Resize asks for a size, and returns the number of the resize: that of the running one, if it is
// for the same size. Output.Resized reports its result. Nothing is changed if the nodes that are
// there are not enough for all steps.
func (m *Member) Resize(size int, out *paxos.Output) (number uint64) {
	r := &m.resize
	if size != r.target || size == 0 {
		m.StopResize()
		r.number++
		r.target, r.remaining, r.begun = size, size-m.cfg.Size, false
	}
	if number = r.number; size == 0 {
		out.Resized = append(out.Resized, paxos.Resized{Number: number, Refused: invalidSize})
		return number
	}
	m.checkResize(out)
	return number
}

const invalidSize = "a size is 1 or more"

// StopResize gives up a resize. It returns the size that may still come, because somebody may
// have voted for it; 0 if nothing more happens.
func (m *Member) StopResize() (may int) {
	m.resize.target = 0
	if r := m.round; r != nil && r.vote.Config == nil && r.step.kind.resizes() {
		m.round = nil // or late promises would continue it
	}
	return m.undecidedSize()
}

// undecidedSize is a size that was put to the vote, and may be chosen, as far as this node knows;
// 0 if there is none.
func (m *Member) undecidedSize() int {
	if size := m.acceptedSize(); size != 0 {
		return size
	}
	return m.resize.proposed
}

// acceptedSize is another size that this node itself voted for, without having heard that it was
// chosen; 0 if there is none. See wantFinish.
func (m *Member) acceptedSize() int {
	if c := m.next.Vote.Config; c != nil && c.Size != m.cfg.Size {
		return c.Size
	}
	return 0
}

// recordProposedSize records that somebody may vote for c from now on.
func (m *Member) recordProposedSize(c *paxos.Config) {
	if m.cfg.Epoch > 0 && c.Size != m.cfg.Size {
		m.resize.proposed = c.Size
	}
}

// Target is the size of a running resize, or else one that this node voted for and that may
// still come; 0 if there is neither.
func (m *Member) Target() int {
	if m.resize.target != 0 {
		return m.resize.target
	}
	return m.acceptedSize()
}

// checkResize ends a resize that is complete or cannot continue. It is complete when the
// members vote again: after a change of size each has to merge first.
func (m *Member) checkResize(out *paxos.Output) {
	r := &m.resize
	if r.target == 0 {
		return
	}
	before, refused := r.remaining, ""
	r.remaining = r.target - m.cfg.Size
	r.begun = r.begun || r.remaining != before
	switch {
	case r.remaining*before < 0, max(r.remaining, -r.remaining) > max(before, -before):
		refused = fmt.Sprintf("the size has become %d meanwhile, by another resize or an earlier one", m.cfg.Size)
	case r.remaining != 0:
		refused = m.refuseResize()
	case !m.Quorum() || m.acceptedSize() != 0:
		return
	}
	if r.remaining == 0 || refused != "" {
		m.endResize(refused, out)
	}
}

func (m *Member) endResize(refused string, out *paxos.Output) {
	r := m.resize
	out.Resized = append(out.Resized, paxos.Resized{Number: r.number, Size: r.target, Refused: refused, May: m.StopResize()})
}

// resizeWouldIsolate says whether a change of size would part the cluster: members that are connected to fewer than a quorum could
// not copy what that holds, and so not vote any more, whatever relays they have. The resize ends then, or
// waits if it has begun.
func (m *Member) resizeWouldIsolate(r *configRound, out *paxos.Output) bool {
	var isolated []string
	r.promises.Each(func(n paxos.NodeID, p *paxos.ConfigPromise) {
		connected := 0
		for _, s := range m.cfg.Seats {
			if slices.Contains(p.Connected, s.Node) {
				connected++
			}
		}
		if connected < m.cfg.Quorum() {
			isolated = append(isolated, n.Name)
		}
	})
	if len(isolated) > 0 && !m.resize.begun {
		m.endResize(fmt.Sprintf("%s, and %s cannot, being connected to too few of them: connect them, and ask again",
			mergeRequired, list(isolated)), out)
	}
	return len(isolated) > 0
}

// refuseResize says why the size that was asked for cannot be reached, and what to do; "" if
// it can, or if that is not known yet.
func (m *Member) refuseResize() string {
	r, size := &m.resize, m.cfg.Size
	switch {
	case r.target < 1:
		return invalidSize
	case m.cfg.Epoch == 0:
		return "this node belongs to no cluster yet: ask again when it does"
	case size == 1:
		return "a cluster of size 1 cannot grow: start a new one, with a larger size from the beginning"
	case r.target == 1:
		return "size 1 cannot be voted, since a quorum of size 2 would have to lose a member: 2 is the least"
	case !m.Quorum():
		return "" // nothing can be voted now, and other nodes may be there when it can
	}
	if r.remaining > 0 {
		return m.refuseGrow()
	}
	return m.refuseShrink()
}

// mergeRequired is why a member that is away holds up a change of size.
const mergeRequired = "after each change of size all members have to copy what the others hold before the next"

// refuseGrow: a majority of the larger size has to be there, or else the growth would end the
// quorum. If members are away for which there is no other node, only one step is possible.
func (m *Member) refuseGrow() string {
	spares := 0
	for _, n := range m.seatCandidates() {
		if !containsName(m.cfg.Members(), n.Name) {
			spares++
		}
	}
	disconnected := m.disconnectedMembers()
	nodes, need := len(m.cfg.Seats)-len(disconnected)+spares, paxos.Quorum(m.resize.target)
	if nodes < need {
		return fmt.Sprintf("size %d takes at least %d connected nodes, and there are %d: start %d more, and ask again",
			m.resize.target, need, nodes, need-nodes)
	}
	if m.resize.begun || spares-(m.cfg.Size-len(m.cfg.Seats)) >= len(disconnected) {
		return ""
	}
	if why := m.refuseUnmerged(disconnected); why != "" || m.resize.remaining == 1 {
		return why
	}
	return fmt.Sprintf("%s, and %s cannot, not being connected: start it, or another node in its place, and ask again",
		mergeRequired, list(disconnected))
}

// refuseShrink: a seat goes that is free or, if none is, that of a member that is away. If
// another one is away then, no further step is possible.
func (m *Member) refuseShrink() string {
	disconnected, vacant, steps := m.disconnectedMembers(), m.cfg.Size-len(m.cfg.Seats), -m.resize.remaining
	next := m.cfg.Size - 1
	switch {
	case len(disconnected) == 0 && vacant == 0:
		return fmt.Sprintf("every seat is taken by a connected node: stop one first, and then resize to %d", next)
	case m.resize.begun:
		return ""
	case len(disconnected) == 0 && steps > vacant:
		return fmt.Sprintf("%d of %d seats are free, and the others are taken by connected nodes: resize to %d, "+
			"stop another node, resize by one more, and so on", vacant, m.cfg.Size, m.cfg.Size-vacant)
	case len(disconnected) == 0:
		return ""
	}
	if why := m.refuseUnmerged(disconnected); why != "" || steps == 1 {
		return why
	}
	if len(disconnected) == 1 {
		return fmt.Sprintf("only the seat of %s can go now: resize to %d, stop another node, resize by one more, and so on",
			disconnected[0], next)
	}
	return fmt.Sprintf("%s, and %s cannot, not being connected: start all but one of them again, or other nodes in their "+
		"place; resize to %d, stop another node, resize by one more, and so on", mergeRequired, list(disconnected), next)
}

// refuseUnmerged: the size cannot change before a member has merged that is away.
func (m *Member) refuseUnmerged(disconnected []string) string {
	var unmerged []string
	for _, n := range m.Unmerged() {
		if slices.Contains(disconnected, n.Name) {
			unmerged = append(unmerged, n.Name)
		}
	}
	if len(unmerged) == 0 {
		return ""
	}
	return fmt.Sprintf("%s, and as far as this node knows %s has not, and is not connected: start it, or another node in "+
		"its place, and ask again", mergeRequired, list(unmerged))
}

// disconnectedMembers are the members that are not connected and have not been started again.
func (m *Member) disconnectedMembers() (names []string) {
	for _, s := range m.cfg.Seats {
		if _, runs := m.runningAs(s.Node.Name); !runs {
			names = append(names, s.Node.Name)
		}
	}
	return names
}

func list(names []string) string { return strings.Join(names, ", ") }

// wantGrow: a resize to a larger size is running.
func (m *Member) wantGrow() (step, bool) {
	s := step{name: fmt.Sprint("grow ", m.cfg.Epoch), kind: stepGrow}
	return s, m.resize.target > m.cfg.Size && len(m.Up()) >= paxos.Quorum(m.cfg.Size+1) && len(m.Unmerged()) == 0
}

// wantShrink: a resize to a smaller size is running.
func (m *Member) wantShrink() (step, bool) {
	if m.resize.target == 0 || m.resize.target >= m.cfg.Size || m.cfg.Size <= 2 || len(m.Unmerged()) > 0 {
		return step{}, false
	}
	leaver, ok := m.memberToRemove()
	return step{name: fmt.Sprint("shrink ", m.cfg.Epoch), kind: stepShrink, old: leaver}, ok
}

// memberToRemove is the member that loses its seat in a shrink, zero if there is a free seat. There is
// none while every seat is taken by a connected node.
func (m *Member) memberToRemove() (paxos.NodeID, bool) {
	if len(m.cfg.Seats) < m.cfg.Size {
		return paxos.NodeID{}, true
	}
	i := slices.IndexFunc(m.cfg.Seats, func(s paxos.Seat) bool { return !m.present(s.Node) })
	if i < 0 {
		return paxos.NodeID{}, false
	}
	return m.cfg.Seats[i].Node, true
}

// wantFinish: this node voted for another size, and has not heard that it was chosen. It
// completes that soon, or else any later change of the seats would do it, when nobody expects
// it.
func (m *Member) wantFinish() (step, bool) {
	return step{name: fmt.Sprint("finish ", m.cfg.Epoch), kind: stepFinish, delay: 2 * m.timing.Round},
		m.acceptedSize() != 0 && m.Quorum()
}
