package membership

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A member that starts from an earlier copy of its data directory has forgotten promises and votes.
// So after a restart a member compares its directory with the marks of the other members before it
// votes. If the directory lacks a mark, the member takes a new member ID, like a member that
// restarts without its state. It keeps its records, so that its merge fetches only the difference.

// check is the state of that comparison.
type check struct {
	standing paxos.Standing
	// deadline is when the member stops waiting for the remaining members; 0 until it has reached a
	// quorum.
	deadline int64
	// hasLostState is set if the standing is RolledBack because of damage: see loststate.go.
	hasLostState bool
}

// Resume starts the check of the data directory. Call it after Load and before Continue. earlier
// are the earlier incarnations that the directory records, and saved is the last result of
// SavedMarks that it has, or zero.
func (m *Member) Resume(incarnation uint64, earlier []paxos.Run, saved paxos.SavedMarks, out *paxos.Output) {
	m.progress.earlier, m.progress.run = earlier, paxos.Run{Incarnation: incarnation}
	if incarnation == m.self.Incarnation {
		return // the first incarnation of a member cannot have lost anything
	}
	if !m.HasLostState() {
		m.check.standing = paxos.Checking
	}
	// Saved marks that are newer than the other files were left behind by a restore. If every
	// directory was restored in that way, they would stop every member.
	if saved.Cluster != m.cfg.Cluster || !m.progress.contains(saved.Writer) {
		saved.Marks = nil
	}
	for _, mark := range saved.Marks {
		if m.sameSeat(mark, saved.Epoch) {
			m.recordMark(mark)
		}
	}
	if i := slices.IndexFunc(m.progress.marks, m.lacks); i >= 0 {
		m.detectRollback(m.progress.marks[i], "this node", out)
	}
	m.decideStanding(out)
}

// Self is the member ID of this node. It changes when the node rejoins after a rollback.
func (m *Member) Self() paxos.NodeID { return m.self }

// Standing is the result of the check of the data directory.
func (m *Member) Standing() paxos.Standing { return m.check.standing }

// suspended reports whether a member is known not to vote because of its standing.
func (m *Member) suspended(n paxos.NodeID) bool {
	if n == m.self {
		return m.check.standing != paxos.Current && m.cfg.Has(n)
	}
	p := m.peers[n.Name]
	return p != nil && p.id == n && p.exchange.rolledBack
}

// lacks reports whether a mark proves that this member has lost writes.
func (m *Member) lacks(mark paxos.Mark) bool {
	return mark.Member == m.self && !m.progress.contains(paxos.Run{Incarnation: mark.Incarnation, Commits: mark.Commits})
}

// detectRollback stops this member from voting. It does so at any time, because the only member
// with the evidence may connect after the check has ended.
func (m *Member) detectRollback(mark paxos.Mark, source string, out *paxos.Output) {
	if m.check.standing == paxos.RolledBack {
		return
	}
	m.check = check{standing: paxos.RolledBack}
	evidence := fmt.Sprintf(
		"the data directory was rolled back: it lacks write %d of incarnation %s, which is in the marks of %s",
		mark.Commits, paxos.NodeID{Name: m.self.Name, Incarnation: mark.Incarnation}, source)
	out.Notes = append(out.Notes, paxos.Note{Warn: true, Text: evidence + ". This member does not vote with that state. " +
		"It rejoins once enough other members are connected and intact; if they are not, see \"Rollback\" in docs/operating/disk-failure.md"})
	m.requestAllMarks(out)
}

// decideStanding ends the check if no member is left to wait for, and rejoins after a rollback once
// that is safe. A spare that has lost its state first waits for a quorum, because its configuration
// may be outdated, and a later one may give it a seat.
func (m *Member) decideStanding(out *paxos.Output) {
	switch {
	case !m.cfg.Has(m.self) && m.HasLostState() && m.Quorum():
		m.rejoin(out)
	case !m.cfg.Has(m.self):
	case m.check.standing == paxos.Checking && m.countOthers(m.hasReported) == len(m.cfg.Seats)-1:
		m.passCheck(out)
	case m.check.standing == paxos.RolledBack && m.countOthers(m.isIntact) >= m.cfg.MinIntersecting():
		m.rejoin(out)
	case m.HasLostState() && m.coversChosen(m.intactOthers()): // fewer suffice beside a vacated seat
		m.rejoin(out)
	}
}

// tickCheck repeats lost requests for marks. It ends the check without the remaining members once a
// quorum has been reachable for Timing.Round: a quorum has to be able to restart on its own.
func (m *Member) tickCheck(now int64, out *paxos.Output) {
	m.requestAllMarks(out)
	m.decideStanding(out)
	if m.check.standing != paxos.Checking {
		return
	}
	// A node that lost its state does not count: it has no marks. A relay has exchanged marks with
	// the members behind it.
	direct := func(n paxos.NodeID) bool { return m.present(n) && m.hasReported(n) }
	reached := func(n paxos.NodeID) bool { return direct(n) || !m.ConnectedTo(n.Name) && m.reaches(n) }
	switch {
	case !m.cfg.Has(m.self) || m.countOthers(direct) == 0 || 1+m.countOthers(reached) < m.cfg.Quorum():
		m.check.deadline = 0
	case m.check.deadline == 0:
		m.check.deadline = now + m.timing.Round
	case now >= m.check.deadline:
		m.passCheck(out)
	}
}

// passCheck lets this member vote. It reports the writes that it made during the check, because
// they may include a reservation, which covers promises that need no further write.
func (m *Member) passCheck(out *paxos.Output) {
	m.check.standing = paxos.Current
	m.reportProgress(out)
}

// countOthers counts the other members that satisfy a condition.
func (m *Member) countOthers(is func(paxos.NodeID) bool) (count int) {
	for _, s := range m.cfg.Seats {
		if s.Node != m.self && is(s.Node) {
			count++
		}
	}
	return count
}

// hasReported reports whether a member's marks have arrived, or the node that runs under its name
// cannot have any: it lacks CapMarks, has restarted without its state, or has left the cluster.
func (m *Member) hasReported(n paxos.NodeID) bool {
	p := m.peers[n.Name]
	if p == nil || !p.connected || p.id.IsZero() {
		return false
	}
	return p.exchange.received || !m.present(n) || m.Supports(n.Name, paxos.CapMarks) == paxos.Unsupported
}

// intactOthers returns the other members that satisfy isIntact.
func (m *Member) intactOthers() []paxos.NodeID {
	return slices.DeleteFunc(m.cfg.Acceptors(), func(n paxos.NodeID) bool { return n == m.self || !m.isIntact(n) })
}

// isIntact reports whether a member is connected, has the state of its seat, and is not affected by
// the evidence against this member. A member gives up its seat only if enough others are intact to
// merge from. Otherwise one node with newer state, such as an original that returns after the
// others were restored, would make a majority discard all that it has written since.
func (m *Member) isIntact(n paxos.NodeID) bool {
	return m.hasState(n) && !m.suspended(n) &&
		(m.peers[n.Name].exchange.intact || m.Supports(n.Name, paxos.CapMarks) == paxos.Unsupported)
}

// rejoin continues under a new member ID. The members then replace the old ID by the new one, which
// merges before it votes. The proposer keeps its incarnation, so running requests and ties
// continue.
func (m *Member) rejoin(out *paxos.Output) {
	self := paxos.NodeID{Name: m.self.Name, Incarnation: m.incarnation.Incarnation + 1}
	m.self, m.incarnation, m.seat.of = self, self, nil
	m.done, m.next, m.bootstrap, m.merge, m.round = 0, paxos.ConfigAcceptor{}, paxos.ConfigAcceptor{}, nil, nil
	m.check, m.inherited, m.caughtUpInSeat = check{standing: paxos.Current}, false, 0
	m.replication = replication{totals: m.replication.totals}
	m.acceptor.Rejoin(self, out)
	m.persist(out)
	m.adoptMarks(false, m.cfg.Epoch)
	out.Notes = append(out.Notes, paxos.Note{Text: fmt.Sprintf(
		"rejoining as %s, which fetches what its data directory lacks from the other members before it votes", self)})
	m.sendHello(m.names, out)
}

// leaveSeat handles the loss of the seat. A member that was rolled back has discarded its state,
// but its next seat may be one that the lost writes belong to, so it checks again.
func (m *Member) leaveSeat() {
	if m.check.standing == paxos.RolledBack && !m.HasLostState() {
		m.check.standing = paxos.Checking
	}
}
