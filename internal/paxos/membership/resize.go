package membership

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// resize is the state of a resize that was requested on this node. The size changes by one per
// step, and every member has to merge between two steps. growth.go has the exception, a cluster of
// one.
type resize struct {
	// number identifies the resize on this node.
	number uint64
	// target is the requested size, or 0 if no resize is running.
	target int
	// remaining is target minus the cluster size at the last check.
	remaining int
	// begun is set after the first step. Before that, a resize that a disconnected member would
	// block is refused. Afterwards it waits for that member or its replacement.
	begun bool
	// proposed is the size for which this node has started phase 2 in this epoch, or 0. Votes
	// cannot be withdrawn.
	proposed int
}

// Resize starts a resize and returns its number, with which Output.Resized reports the result. A
// running resize to the same size is continued, and any other is canceled. If the connected nodes
// do not suffice for all steps, the resize is refused without a change.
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

// invalidSize is the refusal of a size below 1.
const invalidSize = "the size must be at least 1"

// StopResize cancels the running resize. It returns the size that may still be chosen because a
// member may have voted for it, or 0.
func (m *Member) StopResize() (may int) {
	m.resize.target = 0
	if r := m.round; r != nil && r.vote.Config == nil && r.step.kind.resizes() {
		m.round = nil // otherwise late promises would continue it
	}
	return m.undecidedSize()
}

// undecidedSize returns a different size that this node has accepted or proposed and that may still
// be chosen, or 0.
func (m *Member) undecidedSize() int {
	if size := m.acceptedSize(); size != 0 {
		return size
	}
	return m.resize.proposed
}

// acceptedSize returns the size of the successor configuration that this node has accepted, if it
// differs from the current size, or 0. See wantFinish.
func (m *Member) acceptedSize() int {
	if c := m.next.Vote.Config; c != nil && c.Size != m.cfg.Size {
		return c.Size
	}
	return 0
}

// recordProposedSize records that phase 2 for c has started, if c changes the size.
func (m *Member) recordProposedSize(c *paxos.Config) {
	if m.cfg.Epoch > 0 && c.Size != m.cfg.Size {
		m.resize.proposed = c.Size
	}
}

// Target returns the target of the running resize, or else a different size that this node has
// accepted and that may still be chosen, or 0.
func (m *Member) Target() int {
	if m.resize.target != 0 {
		return m.resize.target
	}
	return m.acceptedSize()
}

// checkResize finishes a resize that is complete or cannot continue. It is complete when a quorum
// votes at the target size.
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
		refused = fmt.Sprintf("another resize changed the size to %d meanwhile: retry if you still need this one", m.cfg.Size)
	case r.remaining != 0:
		refused = m.refuseResize()
	case !m.Quorum() || m.acceptedSize() != 0 || m.awaitsNewMembers():
		return
	}
	if r.remaining == 0 || refused != "" {
		m.endResize(refused, out)
	}
}

// endResize outputs the result of the resize and stops it. refused is empty on success.
func (m *Member) endResize(refused string, out *paxos.Output) {
	r := m.resize
	out.Resized = append(out.Resized, paxos.Resized{Number: r.number, Size: r.target, Refused: refused, PossibleSize: m.StopResize()})
}

// resizeWouldIsolate reports whether a member that has promised is connected to fewer than a
// quorum. Merges are not relayed, so after the resize that member could neither merge nor vote. The
// resize is then refused, or waits if it has already made a step.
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
		m.endResize(fmt.Sprintf("%s cannot connect directly to a quorum, and %s: restore the connections, then retry",
			list(isolated), mergeRequired), out)
	}
	return len(isolated) > 0
}

// refuseResize returns why the target size cannot be reached and what to do, or "" if it can or
// that is not known yet.
func (m *Member) refuseResize() string {
	r, size := &m.resize, m.cfg.Size
	switch {
	case r.target < 1:
		return invalidSize
	case m.cfg.Epoch == 0:
		return "this node is uninitialized: retry once it has joined a cluster"
	case !r.begun && m.refuseForRoom() != "":
		return m.refuseForRoom()
	case size == 1:
		return m.refuseGrowFromOne()
	case r.target == 1:
		return "a cluster cannot shrink to size 1, because at size 2 the quorum includes the member to remove: use size 2 or more"
	case !m.Quorum():
		return "" // nothing can be chosen now, and other nodes may be connected by then
	}
	if r.remaining > 0 {
		return m.refuseGrow()
	}
	return m.refuseShrink()
}

// mergeRequired explains why a disconnected member blocks a resize.
const mergeRequired = "every member must merge state after each step of a resize"

// shrinkStepwise is the advice for shrinking by more than one seat.
const shrinkStepwise = "then stop one member and shrink by one for each further step"

// refuseGrow is refuseResize for a larger size. A quorum of the target size must be connected, or
// growing would lose the quorum. While a disconnected member has no replacement, only one step is
// possible.
func (m *Member) refuseGrow() string {
	spares, disconnected := len(m.spares()), m.disconnectedMembers()
	nodes, need := len(m.cfg.Seats)-len(disconnected)+spares, paxos.Quorum(m.resize.target)
	if nodes < need {
		return fmt.Sprintf("size %d needs at least %d connected nodes, but has only %d: start %s, then retry",
			m.resize.target, need, nodes, m.moreNodes(need-nodes))
	}
	if m.resize.begun || spares-(m.cfg.Size-len(m.cfg.Seats)) >= len(disconnected) {
		return ""
	}
	if why := m.refuseUnmerged(disconnected); why != "" || m.resize.remaining == 1 {
		return why
	}
	return fmt.Sprintf("%s, and %s: start a node for each disconnected member, then retry",
		areDisconnected(disconnected), mergeRequired)
}

// refuseShrink is refuseResize for a smaller size. Each step removes a vacant seat or, if there is
// none, a disconnected member. Other disconnected members cannot merge after that step, so their
// seats are vacated. If older members prevent that, no further step is possible.
func (m *Member) refuseShrink() string {
	disconnected, vacant, steps := m.disconnectedMembers(), m.cfg.Size-len(m.cfg.Seats), -m.resize.remaining
	next := m.cfg.Size - 1
	switch {
	case len(disconnected) == 0 && vacant == 0:
		return fmt.Sprintf("all members are connected, so none can be removed: stop one, then resize to %d", next)
	case m.resize.begun:
		return ""
	case len(disconnected) == 0 && steps > vacant:
		return fmt.Sprintf("only %d of %d seats can be removed, because all members are connected: resize to %d, %s",
			vacant, m.cfg.Size, m.cfg.Size-vacant, shrinkStepwise)
	case len(disconnected) == 0, m.canVacate() && steps <= vacant+len(disconnected):
		return ""
	case m.canVacate():
		removable := vacant + len(disconnected)
		return fmt.Sprintf("only %d of %d seats can be removed, because the other members are connected: resize to %d, %s",
			removable, m.cfg.Size, m.cfg.Size-removable, shrinkStepwise)
	}
	if why := m.refuseUnmerged(disconnected); why != "" || steps == 1 {
		return why
	}
	if len(disconnected) == 1 {
		return fmt.Sprintf("only the disconnected member %s can be removed now: resize to %d, %s",
			disconnected[0], next, shrinkStepwise)
	}
	return fmt.Sprintf("%s, and %s: restart or replace all but one of them, resize to %d, %s",
		areDisconnected(disconnected), mergeRequired, next, shrinkStepwise)
}

// refuseUnmerged returns a refusal if a disconnected member is not known to have merged, or "".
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
	return fmt.Sprintf("%s and not known to have merged, and %s: start a node for each disconnected member, then retry",
		areDisconnected(unmerged), mergeRequired)
}

// disconnectedMembers returns the names of the members under which no node of this cluster is
// connected.
func (m *Member) disconnectedMembers() (names []string) {
	for _, s := range m.cfg.Seats {
		if _, runs := m.runningAs(s.Node.Name); !runs {
			names = append(names, s.Node.Name)
		}
	}
	return names
}

// areDisconnected returns the clause that names disconnected members in a refusal.
func areDisconnected(names []string) string {
	if len(names) == 1 {
		return "member " + names[0] + " is disconnected"
	}
	return "members " + list(names) + " are disconnected"
}

func list(names []string) string { return strings.Join(names, ", ") }

// onlineIfSupported makes a step of a resize online, unless an older node runs in the cluster. That
// node would see no quorum until the members have merged, which they do faster without requests.
func (m *Member) onlineIfSupported(next paxos.Config) paxos.Config {
	older, _ := m.Lacking(paxos.CapRepair)
	if older != "" || !slices.ContainsFunc(m.Nodes()[1:], m.canRepair) {
		return next
	}
	return m.cfg.Online(next)
}

// wantGrow returns a grow step during a resize to a larger size, once all members have merged and a
// quorum of the next size is connected.
func (m *Member) wantGrow() (step, bool) {
	s := step{name: fmt.Sprint("grow ", m.cfg.Epoch), kind: stepGrow}
	return s, m.resize.target > m.cfg.Size && len(m.Up()) >= paxos.Quorum(m.cfg.Size+1) && len(m.Unmerged()) == 0
}

// isShrinking reports whether a resize to a smaller size runs on this node.
func (m *Member) isShrinking() bool { return m.resize.target != 0 && m.resize.target < m.cfg.Size }

// wantShrink returns a shrink step during a resize to a smaller size, once all members have merged
// and a seat can be removed.
func (m *Member) wantShrink() (step, bool) {
	if !m.isShrinking() || m.cfg.Size <= 2 || len(m.Unmerged()) > 0 {
		return step{}, false
	}
	leaver, ok := m.memberToRemove()
	return step{name: fmt.Sprint("shrink ", m.cfg.Epoch), kind: stepShrink, old: leaver}, ok && (leaver.IsZero() || m.mayRemove(leaver))
}

// memberToRemove returns the member that a shrink removes, or zero if a seat is vacant. It reports
// false while every seat has a connected member.
func (m *Member) memberToRemove() (paxos.NodeID, bool) {
	if len(m.cfg.Seats) < m.cfg.Size {
		return paxos.NodeID{}, true
	}
	removable := append(m.cfg.Vacated(), slices.DeleteFunc(m.cfg.Acceptors(), m.present)...)
	if len(removable) == 0 {
		return paxos.NodeID{}, false
	}
	return removable[0], true
}

// wantFinish returns a step that completes a resize or a vacating that this node has accepted but
// has not seen chosen. Otherwise the next unrelated change would complete it unexpectedly.
func (m *Member) wantFinish() (step, bool) {
	return step{name: fmt.Sprint("finish ", m.cfg.Epoch), kind: stepFinish, delay: 2 * m.timing.Round},
		m.acceptedSize() != 0 && m.Quorum() || m.canFinishVacancy()
}
