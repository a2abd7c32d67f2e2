package membership

import (
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/transfer"
)

// This file schedules the passes of package transfer: a member's merge, its anti-entropy
// afterwards, and the copy of a standby.

const (
	// minPassInterval and maxPassInterval bound the time between two passes that no event has
	// caused, in multiples of Timing.HelloInterval.
	minPassInterval = 5
	maxPassInterval = 60
	// scansPerMillisecond limits the mean rate at which a member's periodic passes scan records.
	// Under a heavy load, writes in flight make many slots differ.
	scansPerMillisecond = 10
)

// replication is the state of this node's passes. Its times are monotonic, in milliseconds.
type replication struct {
	// pass is the running pass, or nil. began is its start, and elapsed its age at the last step.
	pass           *transfer.Pass
	began, elapsed int64
	totals         transfer.Totals
	// dueAt is when the next pass may start.
	dueAt int64
	// isCurrent is set if a pass has completed since the last event after which entries may be
	// missing: the start, a new epoch, or a new connection to a member.
	isCurrent bool
	// currentAsOf is the start of the last complete pass.
	currentAsOf int64
	// without and currentWithout are the confirmed failures at the start of the running pass, and
	// of the last complete one.
	without, currentWithout []paxos.NodeID
	// caughtUp and hasData are those of paxos.Holdings.
	caughtUp paxos.Epoch
	hasData  bool
	// lastCopy is the duration of a standby's last pass.
	lastCopy int64
}

// restart abandons the running pass, and makes the next one due.
func (r *replication) restart() { r.pass, r.dueAt, r.isCurrent = nil, 0, false }

// Replicate starts, continues and ends passes. Call it after every other input of the member, and
// at the time that ReplicationDue returns. It returns the keys to settle, each above its ballot.
// isSettling reports whether that is still in progress for a key.
func (m *Member) Replicate(now int64, isSettling func(paxos.Key) bool, out *paxos.Output) (doubts []paxos.Chosen) {
	r := &m.replication
	for r.pass != nil || m.startDuePass(now, out) {
		r.elapsed = now - r.began
		switch r.pass.Advance(now, isSettling, out) {
		case transfer.Running:
			return r.pass.TakeDoubts()
		case transfer.Complete:
			m.completePass(now, out)
		default:
			r.restart()
		}
	}
	return nil
}

// ReplicationDue returns when the running pass has work, or math.MaxInt64. Periodic passes start
// with a Tick.
func (m *Member) ReplicationDue() int64 {
	if p := m.replication.pass; p != nil {
		return p.Due()
	}
	return math.MaxInt64
}

// startDuePass starts a pass if one is due and enough sources are connected, and reports whether it
// did.
func (m *Member) startDuePass(now int64, out *paxos.Output) bool {
	if now < m.replication.dueAt || !m.needsPass() {
		return false
	}
	plan, sources := m.plan(), m.memberSources(m.self)
	if m.merge == nil {
		sources = slices.DeleteFunc(sources, func(s transfer.Source) bool { return m.hasFailed(s.Node) })
	} else if !plan.Suffice(sources) && m.needsRecovery() {
		sources = append(sources, m.formerSources(m.self)...)
	}
	if len(sources) == 0 || !plan.Suffice(sources) {
		return false
	}
	m.StartPass(now, sources, out)
	return true
}

// StartPass starts a pass. That is safe with any sources, because their replies decide whether they
// suffice. The model checker tries all.
func (m *Member) StartPass(now int64, sources []transfer.Source, out *paxos.Output) {
	r := &m.replication
	r.totals.Last.Incarnation, r.without = m.incarnation.Incarnation, m.confirmedFailures()
	r.pass, r.began = transfer.Start(now, m.plan(), sources, m.acceptor, m.timing, &r.totals, out), now
}

// needsPass reports whether this node runs passes in its current state.
func (m *Member) needsPass() bool {
	switch {
	case m.HasLostState():
		return false
	case m.merge != nil:
		return true
	case m.cfg.Has(m.self):
		return m.repairs() && m.Voting() && m.Quorum()
	}
	return m.role == paxos.Standby && m.repairs() && !m.Retains() && m.mayCopy()
}

// plan returns the plan of this node's next pass.
func (m *Member) plan() transfer.Plan {
	plan := transfer.Plan{Config: m.cfg, Self: m.self, Purpose: transfer.Repair}
	switch {
	case m.merge != nil:
		plan.Purpose, plan.Mirrors = transfer.Merge, m.inherited
	case !m.cfg.Has(m.self):
		plan.Purpose, plan.Mirrors = transfer.Follow, true
	}
	return plan
}

// memberSources returns the members, other than reader, that would reply to a pass.
func (m *Member) memberSources(reader paxos.NodeID) (sources []transfer.Source) {
	for _, s := range m.cfg.Seats {
		if n := s.Node; n != reader && m.hasState(n) && !m.suspended(n) && m.canRepair(n) {
			sources = append(sources, transfer.Source{Node: n, Done: m.doneOf(n)})
		}
	}
	return sources
}

// completePass records the result of the pass, and schedules the next one.
func (m *Member) completePass(now int64, out *paxos.Output) {
	r, before := &m.replication, m.holdings()
	pass, interval := r.pass, minPassInterval*m.timing.HelloInterval
	r.pass = nil
	r.currentAsOf = r.began
	r.currentWithout = r.without
	switch pass.Purpose {
	case transfer.Merge:
		m.completeMerge(out)
	case transfer.Repair:
		interval = min(max(interval, int64(pass.Scanned()/scansPerMillisecond)), maxPassInterval*m.timing.HelloInterval)
		r.isCurrent, r.hasData, r.caughtUp, r.dueAt = true, true, m.cfg.Epoch, now+interval
		if m.cfg.Epoch > max(m.caughtUpInSeat, 1) && !pass.LacksKey() { // no entry precedes the first epoch
			m.caughtUpInSeat = m.cfg.Epoch
			m.persist(out)
		}
	case transfer.Follow:
		// The copy lacks the writes during the pass. So passes follow each other at once, until
		// they are short or stop getting shorter.
		converged := r.elapsed <= m.timing.Round || r.lastCopy > 0 && 2*r.elapsed > r.lastCopy
		r.lastCopy = r.elapsed
		if converged {
			r.isCurrent, r.hasData, r.dueAt = true, true, now+interval
		}
	}
	if m.holdings() != before {
		m.sendHoldings(m.names, out)
	}
}

// onPassRequest replies to a request of another node's pass, if this node has the state of its seat
// or retains that of its former seat.
func (m *Member) onPassRequest(from paxos.NodeID, request paxos.Body, out *paxos.Output) {
	if m.hasState(m.self) && !m.suspended(m.self) || m.Retains() {
		m.send(from, transfer.Serve(m.acceptor, m.cfg, m.done, request), out)
	}
}

// onPeerChanged restarts the pass after a source has disconnected, or a member has connected. That
// member may have entries that this node lacks, but a merge has enough sources without it.
func (m *Member) onPeerChanged(p *peer) {
	r := &m.replication
	if r.pass != nil && r.pass.Reads(p.id.Name) || p.connected && m.cfg.Has(p.id) && m.merge == nil {
		r.restart()
	}
}

// KeepsTombstone reports whether the acceptor must ignore a Collect, because an older entry of the
// key may still arrive. In a merge that may come from a former member, which takes no part in
// collections.
func (m *Member) KeepsTombstone(key paxos.Key) bool {
	return m.merge != nil || m.replication.pass != nil && m.replication.pass.Fetches(key)
}

// canRepair reports whether this node or a connected one is known to have paxos.CapRepair.
func (m *Member) canRepair(n paxos.NodeID) bool {
	return m.Supports(n.Name, paxos.CapRepair) == paxos.IsSupported
}

// repairSupport reports whether any other member was last known to have paxos.CapRepair, and
// whether any was known without it.
func (m *Member) repairSupport() (current, older bool) {
	for _, s := range m.cfg.Seats {
		if s.Node.Name == m.self.Name {
			continue
		}
		names, known := m.LastCapabilities(s.Node.Name)
		has := slices.Contains(names, paxos.CapRepair)
		current, older = current || has, older || known && !has && Decides(names, paxos.CapRepair)
	}
	return current, older
}

// repairs reports whether the members run anti-entropy, and can serve a standby.
func (m *Member) repairs() bool {
	current, older := m.repairSupport()
	return current && !older
}

// HasData reports whether this node has had a nearly current copy of the data since its start, or
// cannot obtain one ahead of a merge because of an older member.
func (m *Member) HasData() bool {
	_, older := m.repairSupport()
	return m.replication.hasData || older || m.cfg.Size == 1 && m.Voting()
}

// Behind returns the number of hash slots that this member or standby has yet to compare or copy. A
// periodic pass usually finds only recent writes, so it counts only if it copies for long.
func (m *Member) Behind() int {
	r := &m.replication
	switch read, slots := m.Merging(); {
	case slots > 0:
		return max((slots-read)*paxos.Slots/slots, 1)
	case !m.repairs(), !m.cfg.Has(m.self) && m.role != paxos.Standby:
		return 0
	case r.pass != nil && (!r.isCurrent || r.pass.HasFound() && r.elapsed > minPassInterval*m.timing.HelloInterval):
		return r.pass.Remaining()
	case r.isCurrent:
		return 0
	}
	return paxos.Slots
}

// CopyAge returns the time since the start of the last complete pass, in milliseconds. The node has
// every entry that was chosen before then. The result is 0 if the node runs no periodic passes.
func (m *Member) CopyAge(now int64) int64 {
	if !m.replication.isCurrent || !m.needsPass() {
		return 0
	}
	return max(now-m.replication.currentAsOf, 1)
}

// Copied returns the number and the approximate size of the entries that this incarnation has
// copied, proven or settled.
func (m *Member) Copied() (entries, bytes uint64) {
	return m.replication.totals.Entries, m.replication.totals.Bytes
}
