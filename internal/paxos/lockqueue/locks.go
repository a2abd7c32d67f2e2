package lockqueue

import (
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Locks is one node's part in the lock queues of all keys.
type Locks struct {
	waiters     waiterSide
	coordinator coordinatorSide
	// nextScan is when to check the timeouts of both sides, in milliseconds.
	nextScan int64
}

// New returns the lock queues of a node. validity is half of the silence timeout, in milliseconds.
func New(n *machine.Node, tracker *confirm.Tracker, validity int64) *Locks {
	s := &site{node: n, tracker: tracker, validity: validity}
	return &Locks{waiters: waiterSide{site: s}, coordinator: coordinatorSide{site: s}}
}

// AddWaiter appends a waiter to the queue of its key. seen is the entry that its put has found, or
// zero if it has not put yet.
func (k *Locks) AddWaiter(now int64, x *Waiter, seen paxos.Rev, out *paxos.Output) {
	k.waiters.add(now, x, seen, k.IsContended(x.Key), out)
}

// Requeue ends the turn of a waiter whose put has found the entry seen. The waiter keeps its
// position.
func (k *Locks) Requeue(now int64, x *Waiter, seen paxos.Rev, out *paxos.Output) {
	k.waiters.requeue(now, x, seen, out)
}

// RemoveWaiter removes a waiter. acquired is the entry that its put has created, or zero if it
// gives up.
func (k *Locks) RemoveWaiter(now int64, x *Waiter, acquired paxos.Rev, out *paxos.Output) {
	k.waiters.remove(now, x, acquired, out)
}

// OnMessage handles a message of the lock queue, or a Nack.
func (k *Locks) OnMessage(now int64, env *paxos.Envelope, out *paxos.Output) {
	switch m := env.Body.(type) {
	case paxos.Nack:
		k.waiters.onNack(now, m.Key, out)
	case paxos.Proceed:
		k.waiters.onProceed(now, env.From, m, out)
	case paxos.Contended:
		k.waiters.onContended(now, env.From, m.Key)
	case paxos.Waiting:
		k.coordinator.onWaiting(now, env.From, m, out)
	}
}

// OnLearned handles a chosen entry, which may have overtaken a waiter.
func (k *Locks) OnLearned(l paxos.Learned, out *paxos.Output) {
	if l.Entry.Live() {
		k.coordinator.onChosen(l.Key, l.Entry.Rev, out)
	}
}

// OnMissed is OnLearned for an entry that this member does not store. A member with an old
// provisional vote misses every entry that the others choose on the fast path.
func (k *Locks) OnMissed(m paxos.Chosen, out *paxos.Output) {
	k.coordinator.onChosen(m.Key, m.Ballot, out)
}

// OnErasureVote ends the waits for the entry rev of a key, because its erasure has started.
func (k *Locks) OnErasureVote(now int64, key paxos.Key, rev paxos.Rev, out *paxos.Output) {
	k.coordinator.onErasureVote(now, key, rev, out)
	k.waiters.onErasureVote(now, key, rev, out)
}

// FollowTracker takes the tracker's results. Call it after each call of the tracker, before any
// other method. A lost entry ends the wait for it. A key that a holder has left is marked again, so
// that the holder queues if it locks again.
func (k *Locks) FollowTracker(now int64, out *paxos.Output) {
	tracker := k.waiters.tracker
	for _, key := range tracker.TakeVacated() {
		k.waiters.marks.add(now, key)
	}
	for _, loss := range tracker.TakeLookoutLosses() {
		switch c := loss.Client.(type) {
		case *blocker:
			k.coordinator.onBlockerLost(now, c.queue, loss.Erased, out)
		case *candidate:
			k.waiters.startPendingTurn(now, c.list, out)
		}
	}
}

// OnAdopted reports the waiters to their coordinators in a new configuration.
func (k *Locks) OnAdopted(now int64, out *paxos.Output) { k.waiters.followCoordinators(now, out) }

// OnPeerDown lets the queues continue without a node.
func (k *Locks) OnPeerDown(now int64, name string, out *paxos.Output) {
	k.waiters.startTurnsAfterFailure(now, out)
	k.coordinator.dropFromQueues(now, name, out)
	k.waiters.followCoordinators(now, out)
}

// Due returns when Tick next has work, or math.MaxInt64.
func (k *Locks) Due() int64 {
	if len(k.waiters.lists)+len(k.coordinator.queues) == 0 && k.waiters.marks.isEmpty() {
		return math.MaxInt64
	}
	return k.nextScan
}

// Tick checks the timeouts of the waiters and of the queues, five times in each turn timeout.
func (k *Locks) Tick(now int64, out *paxos.Output) {
	if now < k.Due() {
		return
	}
	timeout := k.waiters.turnTimeout()
	k.nextScan = now + max(timeout/5, 1)
	k.waiters.marks.age(now, 2*timeout)
	k.waiters.repeatReports(now, out)
	k.coordinator.expireTurns(now, out)
}

// Waiters returns the number of this node's waiters.
func (k *Locks) Waiters() int { return k.waiters.queued }

// IsContended reports whether a key is known to have waiters. A new waiter then does not put
// directly, because it could succeed between two holders and overtake the others.
func (k *Locks) IsContended(key paxos.Key) bool {
	return k.waiters.lists[key] != nil || k.coordinator.queues[key] != nil || k.HasRemoteWaiters(key)
}

// HasRemoteWaiters reports whether a key was recently known to have waiters on other nodes.
func (k *Locks) HasRemoteWaiters(key paxos.Key) bool { return k.waiters.marks.has(key) }

// HasTurn reports whether the first waiter for a key is putting in a turn.
func (k *Locks) HasTurn(key paxos.Key) bool {
	l := k.waiters.lists[key]
	return l != nil && l.turn != 0
}

// AwaitsErasureVote reports whether OnErasureVote can end a wait for a key.
func (k *Locks) AwaitsErasureVote(key paxos.Key) bool {
	return k.waiters.hasCandidate(key) || k.coordinator.awaitingVote(key) != nil
}

// ReplacesEntry reports whether a put replaces the entry of a key at once, so that this node need
// not erase it.
func (k *Locks) ReplacesEntry(key paxos.Key) bool {
	if q := k.coordinator.awaitingVote(key); q != nil && k.coordinator.startsItsTurn(q) {
		return true
	}
	return k.waiters.hasCandidate(key) || k.waiters.isOrphaned(k.waiters.lists[key])
}
