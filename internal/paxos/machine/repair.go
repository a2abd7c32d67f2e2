package machine

import (
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// This file schedules the repairs of damaged records. An attempt takes the value from memory, from
// the disk, or from another node (valuefetch.go). If all that fails, a member runs a round, in
// which older members and those behind a relay take part too, and tries again later.

const (
	// maxRepairs and maxRepairBytes limit the attempts in flight, so that requests get most reads.
	maxRepairs     = 16
	maxRepairBytes = 1 << 20
	// maxRepairBacklog is the Backlog from which no attempt starts, in bytes.
	maxRepairBacklog = 2 << 20
	// maxRepairDelay bounds the time between two attempts, in multiples of Timing.HelloInterval.
	maxRepairDelay = 60
)

// repairs is the state of the attempts.
type repairs struct {
	running, runningBytes int
	// retryAt is the monotonic time at which the failed attempts are repeated, or 0. delay is the
	// time before it, and doubles with each repetition.
	retryAt, delay int64
}

// due returns the monotonic time at which retryRepairs has work.
func (r *repairs) due() int64 {
	if r.retryAt == 0 {
		return math.MaxInt64
	}
	return r.retryAt
}

// LoadLostState records that the loaded state may lack promises and votes. Call it after Load and
// before Resume. See membership.Member.LoadLostState.
func (n *Node) LoadLostState() { n.Member.LoadLostState() }

// RepairValues repairs the keys whose values the disk has found damaged.
func (n *Node) RepairValues(now int64, keys []paxos.Key, out *paxos.Output) {
	n.begin(now, out)
	for _, key := range keys {
		n.Acceptor.MarkDamaged(key, false)
	}
	n.drain(out)
}

// RepairRecords writes the records of a hash slot again that the disk may have lost, and the floor
// if lostSlot is set. All have been output once View.Damage has no Unwritten ones.
func (n *Node) RepairRecords(now int64, slot int, lostSlot bool, mayHaveLost func(paxos.Key) bool, out *paxos.Output) {
	n.begin(now, out)
	if lostSlot {
		n.Acceptor.MarkLostSlot(slot)
	}
	n.Acceptor.MarkLostRecords(slot, mayHaveLost)
	n.drain(out)
}

// repairNext starts the next attempt, and reports false if none can start now.
func (n *Node) repairNext(out *paxos.Output) bool {
	if n.Member.HasLostState() {
		return false
	}
	if n.Acceptor.HasDueRewrites() {
		n.runReplica(out, n.Acceptor.Rewrite)
		return true
	}
	s := &n.repairs
	isBusy := s.running >= maxRepairs || s.runningBytes >= maxRepairBytes || n.Backlog() >= maxRepairBacklog
	if isBusy || !n.proposer.MayReaccept() {
		return false
	}
	key, found := n.Acceptor.NextDamaged()
	if !found {
		return false
	}
	n.runReplicaForKey(key, out, func(w *paxos.Output) { n.Acceptor.Repair(key, w) })
	m, needsValue := n.Acceptor.DamagedValue(key)
	if !needsValue {
		return true
	}
	s.running, s.runningBytes = s.running+1, s.runningBytes+m.Stub.ValueBytes()
	attempt, missing := &parked{kind: repairInput}, []acceptor.Missing{m}
	if n.persistent {
		n.parking.reads.join(n.parking.reads.readOf(missing, false), attempt)
	} else {
		n.fetchValues(&valueRead{missing: missing, inputs: []*parked{attempt}, loan: acceptor.Loan{}}, missing, out)
	}
	return true
}

// repairWith writes a damaged record again with the result of a read or a fetch.
func (n *Node) repairWith(ref paxos.ValueRef, loan acceptor.Loan, out *paxos.Output) {
	if n.Acceptor.Damage().Unrepaired == 0 || n.Member.HasLostState() {
		return
	}
	outer := n.Acceptor.Lend(loan)
	n.runReplicaForKey(ref.Key, out, func(w *paxos.Output) { n.Acceptor.Repair(ref.Key, w) })
	n.Acceptor.Lend(outer)
}

// endAttempt ends the attempt that has read or fetched a value.
func (n *Node) endAttempt(m acceptor.Missing, out *paxos.Output) {
	s := &n.repairs
	s.running, s.runningBytes = s.running-1, s.runningBytes-m.Stub.ValueBytes()
	if _, isDamaged := n.Acceptor.DamagedValue(m.Key); !isDamaged {
		return
	}
	if s.retryAt == 0 {
		s.delay = min(max(2*s.delay, n.timing.Round/4, 1), maxRepairDelay*n.timing.HelloInterval)
		s.retryAt = n.clock.monotonic + s.delay
	}
	if n.hasQuorum {
		n.runVolatile(out, func(w *paxos.Output) { n.proposer.Reaccept(m.Key, w) })
	}
}

// hastenRepairs repeats the failed attempts soon, because another node may now have the values.
func (n *Node) hastenRepairs() {
	s := &n.repairs
	s.delay = 0
	s.retryAt = min(s.retryAt, n.clock.monotonic+max(n.timing.Round/4, 1))
}

// retryRepairs repeats the failed attempts if that is due.
func (n *Node) retryRepairs() {
	s := &n.repairs
	if n.clock.monotonic < s.due() {
		return
	}
	s.retryAt = 0
	if n.Acceptor.Damage().Unrepaired == 0 {
		s.delay = 0
	}
	n.Acceptor.RetryRepairs()
}

// Damage returns the counts of the local acceptor's damaged and repaired records.
func (v View) Damage() paxos.DamageCounts { return v.node.Acceptor.Damage() }

// LostKeys returns the smallest keys of the local acceptor whose value no reachable node had, up to
// limit.
func (v View) LostKeys(limit int) []paxos.Key { return v.node.Acceptor.LostKeys(limit) }

// HasLostState reports whether this node does not vote because its data directory is damaged. Its
// Standing is then paxos.RolledBack.
func (v View) HasLostState() bool { return v.node.Member.HasLostState() }

// Steps returns the number of steps that have had to wait for the disk, and how many of them are
// durable.
func (v View) Steps() (held, durable uint64) {
	c := &v.node.commits
	return c.released + uint64(len(c.held)), c.released
}
