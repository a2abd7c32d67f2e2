package lockqueue

import (
	"cmp"
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// A Waiter is a local client in the queue of a key.
type Waiter struct {
	// Prefix is the key prefix of the bucket.
	Prefix, Key paxos.Key
	// Client receives paxos.TurnStarted when the waiter should put the key. It reports the result
	// with Locks.Requeue or Locks.RemoveWaiter.
	Client paxos.Client
	// Resumes, unless it is 0, is the Timestamp of an earlier waiter of the same client, on any
	// node. This waiter takes its place.
	Resumes uint64

	// timestamp is 0 unless the waiter is queued.
	timestamp  uint64
	prev, next *Waiter
}

// Timestamp returns the waiter's place in the queue, or 0 unless it is queued.
func (x *Waiter) Timestamp() uint64 { return x.timestamp }

// notifyOfTurn lets the waiter put.
func (x *Waiter) notifyOfTurn(out *paxos.Output) {
	out.Notices = append(out.Notices, paxos.Notice{Kind: paxos.TurnStarted, Client: x.Client})
}

// waiterSide has the waiters of a node. It keeps those for a key in the order of their timestamps,
// and reports only the oldest to the key's coordinator.
//
// The first waiter for a key that is not known to be contended puts directly, so a free key costs
// no further message. It is reported only if its put finds an entry, is rejected by a member, or is
// slow.
type waiterSide struct {
	*site
	lists map[paxos.Key]*waiterList
	// queued is the number of waiters in all lists, and candidates that of the lists with a
	// candidate.
	queued, candidates int
	// lastReport is the serial of the last report.
	lastReport uint64
	// unresponsive has the members that are passed over as coordinators, each until a time in
	// milliseconds.
	unresponsive map[string]int64
	marks        contentionMarks
}

// A candidate is a turn that was given in advance. It starts when the erasure of the entry that its
// lookout follows does.
type candidate struct {
	confirm.Lookout
	list *waiterList
	// contended is set if the key is known to have waiters on other nodes.
	contended bool
}

// waiterList has this node's waiters for one key, oldest first.
type waiterList struct {
	prefix, key paxos.Key
	first, last *Waiter
	// coordinator is the node that has received the last report; zero before the first.
	coordinator paxos.NodeID
	// direct is set while the first waiter is putting without a turn.
	direct bool
	// turn is the number of the turn in which the first waiter is putting, or 0. used is that of
	// the last turn that has ended.
	turn, used uint64
	// pending is the number of a turn that was given in advance, or 0. candidate is nil unless
	// there is one. Both outlast a change of the coordinator, which may have failed together with
	// the holder.
	pending   uint64
	candidate *candidate
	// due is when to repeat the report, and interval is the delay before that repetition, in
	// milliseconds. While unanswered is set, due is the deadline for the reply to a repetition.
	due, interval int64
	unanswered    bool
}

// add puts a waiter into the queue of its key. seen is the entry that its put has found, or zero if
// it has not put yet. contended reports whether the key is known to have waiters.
func (w *waiterSide) add(now int64, x *Waiter, seen paxos.Rev, contended bool, out *paxos.Output) {
	w.lastTimestamp = max(w.lastTimestamp, x.Resumes)
	x.timestamp = cmp.Or(x.Resumes, w.nextTimestamp())
	w.queued++
	if l := w.lists[x.Key]; l != nil {
		l.insert(x)
		if l.first == x {
			w.report(now, l, seen, out)
		}
		return
	}
	if w.lists == nil {
		w.lists = make(map[paxos.Key]*waiterList)
	}
	l := &waiterList{prefix: x.Prefix, key: x.Key, first: x, last: x, direct: seen.IsZero() && !contended}
	w.lists[x.Key] = l
	if !l.direct {
		w.report(now, l, seen, out)
		return
	}
	w.scheduleRepetition(now, l)
	x.notifyOfTurn(out)
}

// onNack reports a waiter whose direct put has been rejected. A client on a member can lock and
// unlock so quickly that the put would keep losing its rounds.
func (w *waiterSide) onNack(now int64, key paxos.Key, out *paxos.Output) {
	if l := w.lists[key]; l != nil && l.coordinator.IsZero() {
		w.report(now, l, paxos.Rev{}, out)
	}
}

// requeue ends the turn of a waiter whose put has found the entry seen. The waiter keeps its
// position.
func (w *waiterSide) requeue(now int64, x *Waiter, seen paxos.Rev, out *paxos.Output) {
	if l := w.lists[x.Key]; l != nil && l.first == x {
		l.endTurn()
		if x.next != nil && x.next.timestamp < x.timestamp { // an older waiter has resumed during the put
			l.remove(x)
			l.insert(x)
		}
		w.report(now, l, seen, out)
	}
}

// remove removes a waiter, and ends its turn if it has one. acquired is the entry that its put has
// created, or zero if it gives up.
func (w *waiterSide) remove(now int64, x *Waiter, acquired paxos.Rev, out *paxos.Output) {
	if x.timestamp == 0 {
		return
	}
	l := w.lists[x.Key]
	wasFirst := l.first == x
	l.remove(x)
	x.timestamp = 0
	w.queued--
	if l.first == nil {
		delete(w.lists, x.Key)
	}
	if wasFirst && (l.first != nil || !l.coordinator.IsZero()) {
		l.endTurn()
		l.used = cmp.Or(w.takePending(now, l), l.used)
		w.report(now, l, acquired, out)
	}
}

// insert adds a waiter to a list that is not empty, by its timestamp. A waiter that is putting
// stays the first.
func (l *waiterList) insert(x *Waiter) {
	isPutting := l.direct || l.turn != 0
	x.prev = l.last
	for x.prev != nil && x.timestamp < x.prev.timestamp && !(isPutting && x.prev == l.first) {
		x.prev, x.next = x.prev.prev, x.prev
	}
	if x.prev == nil {
		l.first = x
	} else {
		x.prev.next = x
	}
	if x.next == nil {
		l.last = x
	} else {
		x.next.prev = x
	}
}

func (l *waiterList) remove(x *Waiter) {
	if x.prev == nil {
		l.first = x.next
	} else {
		x.prev.next = x.next
	}
	if x.next == nil {
		l.last = x.prev
	} else {
		x.next.prev = x.prev
	}
	x.prev, x.next = nil, nil
}

func (l *waiterList) endTurn() {
	l.direct = false
	if l.turn != 0 {
		l.used, l.turn = l.turn, 0
	}
}

// coordinatorOf returns the node that orders the waiters for a key: one of the connected members
// that have a lock queue, or this node if there is none.
func (w *waiterSide) coordinatorOf(key paxos.Key) paxos.NodeID {
	able := slices.DeleteFunc(w.node.Member.Up(), func(m paxos.NodeID) bool {
		_, unresponsive := w.unresponsive[m.Name]
		return unresponsive || w.node.Member.Supports(m.Name, paxos.CapLocks) != paxos.IsSupported
	})
	if len(able) == 0 {
		return w.node.ProposerID()
	}
	return paxos.Coordinator(key, able)
}

// report sends the state of a list that has changed.
func (w *waiterSide) report(now int64, l *waiterList, seen paxos.Rev, out *paxos.Output) {
	w.sendReport(l, paxos.Waiting{Seen: seen}, out)
	w.scheduleRepetition(now, l)
}

func (w *waiterSide) scheduleRepetition(now int64, l *waiterList) {
	l.interval, l.unanswered = w.turnTimeout(), false
	l.due = now + l.interval
}

// sendReport completes m with the state of a list, and sends it to the key's coordinator. If that
// has changed, it withdraws the list from the previous one, and names the stored entry so that the
// new one starts no turn before its erasure.
func (w *waiterSide) sendReport(l *waiterList, m paxos.Waiting, out *paxos.Output) {
	to := w.coordinatorOf(l.key)
	if l.coordinator != to && !l.coordinator.IsZero() {
		w.withdraw(l.coordinator, l.key, cmp.Or(l.pending, l.turn, l.used), out)
		if e := w.node.Acceptor.Entry(l.key); e.Live() && m.Seen.IsZero() {
			m.Seen = e.Since()
		}
	}
	w.lastReport++
	l.coordinator = to
	m.Prefix, m.Key, m.Serial, m.Used, m.Putting = l.prefix, l.key, w.lastReport, l.used, l.turn != 0
	if l.first != nil {
		m.Timestamp = l.first.timestamp
	}
	w.send(to, m, out)
}

// withdraw reports to a node that this one has no waiter in its queue of a key.
func (w *waiterSide) withdraw(from paxos.NodeID, key paxos.Key, used uint64, out *paxos.Output) {
	w.lastReport++
	w.send(from, paxos.Waiting{Key: key, Serial: w.lastReport, Used: used}, out)
}

// onProceed accepts a turn of the first waiter, or declines one that is meant for another.
func (w *waiterSide) onProceed(now int64, from paxos.NodeID, m paxos.Proceed, out *paxos.Output) {
	delete(w.unresponsive, from.Name)
	w.lastTimestamp = max(w.lastTimestamp, m.Number)
	l := w.lists[m.Key]
	switch {
	case l == nil || l.coordinator.Name != from.Name:
		w.withdraw(from, m.Key, m.Number, out)
	case m.Timestamp == 0:
		l.used = m.Number
		if l.pending == m.Number {
			w.takePending(now, l)
		}
	case m.Number == l.used, m.Number == l.turn, m.Number == l.pending: // a duplicate, or revoked
	case m.Timestamp != l.first.timestamp:
		l.used = m.Number
		w.report(now, l, paxos.Rev{}, out)
	default:
		w.onCoordinatorReply(now, l)
		w.takePending(now, l)
		if m.After.IsZero() {
			w.startTurn(now, l, m.Number, m.Contended, out)
			return
		}
		w.awaitErasure(now, l, m, out)
	}
}

// awaitErasure accepts a turn that is given in advance. It starts at once if this member has voted
// for the erasure.
func (w *waiterSide) awaitErasure(now int64, l *waiterList, m paxos.Proceed, out *paxos.Output) {
	if w.isBeingErased(l.key, m.After) {
		w.startTurn(now, l, m.Number, true, out)
		return
	}
	c := &candidate{list: l, contended: w.marks.has(l.key)}
	c.Lookout = confirm.MakeLookout(c, confirm.Target{Prefix: l.prefix, Key: l.key, Rev: m.After}, true)
	l.pending, l.candidate = m.Number, c
	w.candidates++
	w.tracker.AddLookout(now, &c.Lookout, out)
}

// hasCandidate reports whether a turn for a key waits for an erasure.
func (w *waiterSide) hasCandidate(key paxos.Key) bool {
	if w.candidates == 0 {
		return false
	}
	l := w.lists[key]
	return l != nil && l.candidate != nil
}

// onErasureVote starts the turn that waits for the erasure of the entry rev, or lets an orphaned
// list put.
func (w *waiterSide) onErasureVote(now int64, key paxos.Key, rev paxos.Rev, out *paxos.Output) {
	l := w.lists[key]
	if l != nil && l.candidate != nil && !rev.Less(l.candidate.Rev) {
		w.startPendingTurn(now, l, out)
	}
	if w.isOrphaned(l) {
		l.direct = true
		l.first.notifyOfTurn(out)
	}
}

// startPendingTurn starts the turn that was given in advance, because the entry is being erased or
// cannot be confirmed.
func (w *waiterSide) startPendingTurn(now int64, l *waiterList, out *paxos.Output) {
	number := w.takePending(now, l)
	w.startTurn(now, l, number, true, out)
}

// startTurnsAfterFailure starts the turns given in advance for entries of disconnected members.
// Every member detects that itself, so the coordinator starts no erasure, and the put replaces the
// entry. The successor of a failed coordinator does not know of the turn, and its erasure would
// compete with the put.
func (w *waiterSide) startTurnsAfterFailure(now int64, out *paxos.Output) {
	for _, key := range keysWhere(w.lists, func(l *waiterList) bool {
		return l.pending != 0 && w.isUp(l.coordinator.Name) && w.isHolderLost(l.key)
	}) {
		w.startPendingTurn(now, w.lists[key], out)
	}
}

// isOrphaned reports whether an idle list has just lost its coordinator. If this node has to erase
// the entry then, the first waiter replaces it instead. That can overtake older waiters once, but
// asking for them would take a round trip.
func (w *waiterSide) isOrphaned(l *waiterList) bool {
	return l != nil && l.turn == 0 && !l.direct && !w.isUp(l.coordinator.Name)
}

// takePending removes the turn that was given in advance, and returns its number, or 0 if there is
// none.
func (w *waiterSide) takePending(now int64, l *waiterList) (number uint64) {
	if c := l.candidate; c != nil {
		w.tracker.RemoveLookout(now, &c.Lookout)
		w.candidates--
		if c.contended {
			w.marks.add(now, l.key)
		}
	}
	number, l.pending, l.candidate = l.pending, 0, nil
	return number
}

// startTurn lets the first waiter put. If it is putting already, that put counts as the turn.
func (w *waiterSide) startTurn(now int64, l *waiterList, number uint64, contended bool, out *paxos.Output) {
	if l.turn == 0 && !l.direct {
		l.first.notifyOfTurn(out)
	}
	l.turn = number
	if contended {
		w.marks.add(now, l.key)
	} else {
		w.marks.remove(l.key)
	}
}

// onContended marks a key and its holders, so that a client that locks the key again joins the
// queue.
func (w *waiterSide) onContended(now int64, from paxos.NodeID, key paxos.Key) {
	delete(w.unresponsive, from.Name)
	w.marks.add(now, key)
	w.tracker.MarkContended(key)
	l := w.lists[key]
	if l != nil && l.candidate != nil {
		l.candidate.contended = true
	}
	if l != nil && l.coordinator.Name == from.Name {
		w.onCoordinatorReply(now, l)
	}
}

// onCoordinatorReply schedules the next repetition of a report. The interval doubles up to half of
// the silence timeout.
func (w *waiterSide) onCoordinatorReply(now int64, l *waiterList) {
	if l.unanswered {
		l.interval, l.unanswered = min(2*l.interval, w.validity), false
		l.due = now + l.interval
	}
}

// followCoordinators reports the lists whose coordinators have changed.
func (w *waiterSide) followCoordinators(now int64, out *paxos.Output) {
	for _, key := range keysWhere(w.lists, func(l *waiterList) bool { return l.coordinator != w.coordinatorOf(l.key) }) {
		w.report(now, w.lists[key], paxos.Rev{}, out)
	}
}

// repeatReports repeats the reports that are due, because a message or the coordinator's state may
// have been lost. A coordinator that does not reply is passed over until it sends a message, or for
// twice the silence timeout.
func (w *waiterSide) repeatReports(now int64, out *paxos.Output) {
	maps.DeleteFunc(w.unresponsive, func(_ string, until int64) bool { return until <= now })
	failed := false
	for _, key := range keysWhere(w.lists, func(l *waiterList) bool { return l.due <= now }) {
		l := w.lists[key]
		if l.unanswered {
			if w.unresponsive == nil {
				w.unresponsive = make(map[string]int64)
			}
			w.unresponsive[l.coordinator.Name], failed = now+4*w.validity, true
		}
		w.sendReport(l, paxos.Waiting{Repeated: true}, out)
		l.due, l.unanswered = now+w.turnTimeout(), true
	}
	if failed {
		w.followCoordinators(now, out)
	}
}
