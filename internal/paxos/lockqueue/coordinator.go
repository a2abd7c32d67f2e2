package lockqueue

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// coordinatorSide has the queues that this node coordinates.
//
// The coordinator gives one turn at a time, to the node with the lowest timestamp. The turn ends
// with the node's report of the entry that its put has created or found. The next turn starts with
// the erasure of that entry. A member gets it in advance, because it votes on the erasure and needs
// no further message. A spare gets it when the coordinator has voted. All this state is soft: the
// nodes repeat their reports.
type coordinatorSide struct {
	*site
	queues map[paxos.Key]*queue
}

// A blocker is the entry that the waiters of a queue wait for, with the lookout that follows it.
type blocker struct {
	confirm.Lookout
	queue *queue
	// endsAtVote is set if this member's vote for the erasure ends the wait. Otherwise the erasure
	// must be chosen.
	endsAtVote bool
}

// queue is the coordinator's state of one key.
type queue struct {
	prefix, key paxos.Key
	nodes       []queuedNode
	// turn is the number of the turn that was given, or 0. turnOf is its node. turnEnd is its
	// deadline in milliseconds, which does not apply while there is a blocker.
	turn    uint64
	turnOf  string
	turnEnd int64
	// blocker is nil if the key may be free. A turn that exists together with a blocker was given
	// in advance.
	blocker *blocker
	// freed is the last entry that ended a wait. A put may find it again, because an erasure can be
	// abandoned.
	freed paxos.Rev
	// paused delays the next turn until the next scan, because this node could not confirm the
	// entry.
	paused bool
	// notified is the last node that was notified of the contention.
	notified string
}

// queuedNode is the last report of a node with waiters.
type queuedNode struct {
	id                paxos.NodeID
	serial, timestamp uint64
	// reported is when the report arrived, in milliseconds.
	reported int64
	// late marks a node that has not ended its last turn. It gets no other until its next report.
	late bool
}

// onWaiting records the report of a node, and gives the next turn if the key may be free.
func (c *coordinatorSide) onWaiting(now int64, from paxos.NodeID, m paxos.Waiting, out *paxos.Output) {
	c.lastTimestamp = max(c.lastTimestamp, m.Timestamp)
	if m.Repeated {
		c.send(from, paxos.Contended{Key: m.Key}, out)
	}
	q := c.queues[m.Key]
	switch {
	case q == nil && m.Timestamp == 0:
		return
	case q == nil:
		if c.queues == nil {
			c.queues = make(map[paxos.Key]*queue)
		}
		q = &queue{prefix: m.Prefix, key: m.Key}
		c.queues[m.Key] = q
	}
	q.record(from, m, now)
	if q.turnOf == from.Name && m.Used == q.turn {
		q.turn, q.turnOf = 0, ""
		if q.blocker != nil && q.blocker.Rev == m.Seen {
			q.freed = m.Seen
		}
	}
	c.revokeOvertakingTurn(q, out)
	if m.Repeated && q.blocker != nil && q.turnOf == from.Name { // its turn in advance may have been lost
		c.send(from, q.proceed(m.Timestamp), out)
	}
	if len(q.nodes) > 0 && q.turn == 0 && !m.Seen.IsZero() && (q.blocker == nil || q.blocker.Rev.Less(m.Seen)) {
		c.waitFor(now, q, m.Seen, out)
	}
	c.advanceQueue(now, q, out)
}

// revokeOvertakingTurn revokes a turn that was given in advance, if an older waiter has been
// reported since.
func (c *coordinatorSide) revokeOvertakingTurn(q *queue, out *paxos.Output) {
	if i, next := q.indexOf(q.turnOf), q.oldest(); q.blocker != nil && i >= 0 && next != nil && next.timestamp < q.nodes[i].timestamp {
		c.send(q.nodes[i].id, paxos.Proceed{Key: q.key, Number: q.turn}, out)
		q.turn, q.turnOf = 0, ""
	}
}

// record stores the report of a node, unless a later one has overtaken it.
func (q *queue) record(from paxos.NodeID, m paxos.Waiting, now int64) {
	n := queuedNode{id: from, serial: m.Serial, timestamp: m.Timestamp, reported: now, late: m.Putting}
	switch i := q.indexOf(from.Name); {
	case i >= 0 && q.nodes[i].id == from && m.Serial <= q.nodes[i].serial:
	case i >= 0 && m.Timestamp == 0:
		q.nodes = slices.Delete(q.nodes, i, i+1)
	case i >= 0:
		q.nodes[i] = n
	case m.Timestamp != 0:
		q.nodes = append(q.nodes, n)
	}
}

func (q *queue) indexOf(name string) int {
	return slices.IndexFunc(q.nodes, func(n queuedNode) bool { return n.id.Name == name })
}

// isTurnRunning reports whether a turn was given and no longer waits for an erasure.
func (q *queue) isTurnRunning() bool { return q.turn != 0 && q.blocker == nil }

// oldest returns the node whose waiter is next, or nil.
func (q *queue) oldest() (first *queuedNode) {
	for i := range q.nodes {
		if n := &q.nodes[i]; !n.late && (first == nil || n.timestamp < first.timestamp) {
			first = n
		}
	}
	return first
}

// waitFor delays the start of the next turn until the erasure of an entry starts. If the entry has
// survived an erasure, it waits until one is chosen.
func (c *coordinatorSide) waitFor(now int64, q *queue, rev paxos.Rev, out *paxos.Output) {
	if q.blocker != nil {
		c.tracker.RemoveLookout(now, &q.blocker.Lookout)
	}
	c.notifyOfContention(q, rev.Proposer, out)
	b := &blocker{queue: q, endsAtVote: rev != q.freed}
	b.Lookout = confirm.MakeLookout(b, confirm.Target{Prefix: q.prefix, Key: q.key, Rev: rev}, b.endsAtVote)
	q.blocker = b
	if b.endsAtVote && c.isBeingErased(q.key, rev) {
		c.onBlockerLost(now, q, true, out)
		return
	}
	c.tracker.AddLookout(now, &b.Lookout, out)
}

// awaitingVote returns the queue of a key if this member's vote for an erasure would end its wait,
// and nil otherwise.
func (c *coordinatorSide) awaitingVote(key paxos.Key) *queue {
	if q := c.queues[key]; q != nil && q.blocker != nil && q.blocker.endsAtVote {
		return q
	}
	return nil
}

// onErasureVote ends the wait for the entry rev.
func (c *coordinatorSide) onErasureVote(now int64, key paxos.Key, rev paxos.Rev, out *paxos.Output) {
	if q := c.awaitingVote(key); q != nil && !rev.Less(q.blocker.Rev) {
		c.tracker.RemoveLookout(now, &q.blocker.Lookout)
		c.onBlockerLost(now, q, true, out)
	}
}

// onBlockerLost gives the next turn, or starts the timeout of one given in advance, because the
// entry is being erased or cannot be confirmed.
func (c *coordinatorSide) onBlockerLost(now int64, q *queue, erased bool, out *paxos.Output) {
	q.freed, q.blocker, q.paused = q.blocker.Rev, nil, !erased
	q.turnEnd = now + c.turnTimeout()
	c.advanceQueue(now, q, out)
}

// advanceQueue gives the next turn unless something has to end first, and deletes a queue without
// waiters.
func (c *coordinatorSide) advanceQueue(now int64, q *queue, out *paxos.Output) {
	if len(q.nodes) == 0 {
		if q.blocker != nil {
			c.tracker.RemoveLookout(now, &q.blocker.Lookout)
		}
		delete(c.queues, q.key)
		return
	}
	next := q.oldest()
	if next == nil || q.turn != 0 || q.paused {
		return
	}
	// If the entry has survived a turn, each further turn in advance could start at once.
	if q.blocker != nil && (q.blocker.Rev == q.freed || !slices.Contains(c.node.Member.Up(), next.id)) {
		return
	}
	q.turn, q.turnOf, q.turnEnd = c.nextTimestamp(), next.id.Name, now+c.turnTimeout()
	m := q.proceed(next.timestamp)
	q.notified = ""
	if m.Contended {
		q.notified = next.id.Name
	}
	c.send(next.id, m, out)
}

// proceed returns the message that gives the current turn to the waiter with a timestamp.
func (q *queue) proceed(timestamp uint64) paxos.Proceed {
	m := paxos.Proceed{Key: q.key, Timestamp: timestamp, Number: q.turn, Contended: len(q.nodes) > 1 || !q.freed.IsZero()}
	if q.blocker != nil {
		m.After, m.Contended = q.blocker.Rev, true
	}
	return m
}

// notifyOfContention sends Contended to the node that has put an entry. Its client would otherwise
// release the key and put it again before the next waiter can.
func (c *coordinatorSide) notifyOfContention(q *queue, to paxos.NodeID, out *paxos.Output) {
	if q.notified != to.Name {
		q.notified = to.Name
		c.send(to, paxos.Contended{Key: q.key}, out)
	}
}

// onChosen notifies the proposer of ballot b if it has overtaken the waiter whose turn it is. That
// waiter's put may keep losing its rounds, so its report would come too late.
func (c *coordinatorSide) onChosen(key paxos.Key, b paxos.Ballot, out *paxos.Output) {
	if q := c.queues[key]; q != nil && q.isTurnRunning() && b.Proposer.Name != q.turnOf && q.freed.Less(b) {
		c.notifyOfContention(q, b.Proposer, out)
	}
}

// startsItsTurn reports whether the node with the turn of a queue puts without an erasure: see
// startTurnsAfterFailure.
func (c *coordinatorSide) startsItsTurn(q *queue) bool {
	return q.turn != 0 && c.isUp(q.turnOf) && c.isHolderLost(q.key)
}

// expireTurns ends the turns and the pauses that have lasted too long, and drops the nodes that
// have stopped reporting.
func (c *coordinatorSide) expireTurns(now int64, out *paxos.Output) {
	silent := func(n queuedNode) bool { return now-n.reported > 2*c.validity }
	overdue := func(q *queue) bool { return q.isTurnRunning() && q.turnEnd <= now }
	for _, key := range keysWhere(c.queues, func(q *queue) bool { return q.paused || overdue(q) || slices.ContainsFunc(q.nodes, silent) }) {
		q := c.queues[key]
		if overdue(q) {
			if i := q.indexOf(q.turnOf); i >= 0 {
				q.nodes[i].late = true
			}
			q.turn, q.turnOf = 0, ""
		}
		q.nodes, q.paused = slices.DeleteFunc(q.nodes, silent), false
		c.advanceQueue(now, q, out)
	}
}

// dropFromQueues removes a disconnected node from all queues.
func (c *coordinatorSide) dropFromQueues(now int64, name string, out *paxos.Output) {
	for _, key := range keysWhere(c.queues, func(q *queue) bool { return q.turnOf == name || q.indexOf(name) >= 0 }) {
		q := c.queues[key]
		if q.turnOf == name {
			q.turn, q.turnOf = 0, ""
		}
		q.nodes = slices.DeleteFunc(q.nodes, func(n queuedNode) bool { return n.id.Name == name })
		c.advanceQueue(now, q, out)
	}
}
