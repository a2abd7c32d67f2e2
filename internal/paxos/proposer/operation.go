package proposer

import (
	"cmp"
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// op is a running operation. Apart from the request and the phase, its state is grouped by the path
// of the protocol that uses it.
type op struct {
	id    paxos.OpID
	req   paxos.Request
	phase phase
	// direct is set if the requests must not be relayed. A quorum has then recently received data
	// from this node and will not suspect it soon, which holders rely on.
	direct bool
	// needsValue is set once a decision has needed the value of a stub.
	needsValue bool

	pendingRequest
	ballotState

	queue      queueState
	read       readState
	fast       fastState
	inspection inspectionState
	contention contentionState
	room       roomState
	share      valueShare
	settle     settleState

	// sentBuf backs req.Sent, which rarely has more than one element. That saves an allocation.
	sentBuf [1]paxos.Rev
}

// pendingRequest is the request whose replies an operation waits for.
type pendingRequest struct {
	// round is a number that no other request or delay uses, so a late reply or timer matches no
	// op. It is 0 if the operation expects neither.
	round uint64
	// message is resent to members that have not replied. since is the monotonic time at which it
	// was first sent.
	message paxos.Body
	since   int64
	// resends counts how often the request was resent.
	resends int
}

// ballotState is the state of the current round of Paxos, whether fast or ordinary.
type ballotState struct {
	ballot paxos.Ballot
	// opened and openedAt are the start of the round at ballot, in monotonic and wall-clock time.
	// The wall clock keeps running while the process is suspended.
	opened, openedAt int64
	promises         paxos.Tally[paxos.Promise]
	// plan is what decide has concluded from the promises.
	plan decision
	// proposedAt is the last ballot at which the operation sent an entry.
	proposedAt paxos.Ballot
	accepts    paxos.Tally[struct{}]
}

// queueState is an operation's place in the queue of its key.
type queueState struct {
	// ownsKey is set for the one operation of this node that may run rounds on the key. It stays
	// set between the rounds.
	ownsKey bool
	// joinedAt is the highest ballot counter when the operation joined the queue.
	joinedAt uint64
	// buf backs the queue, which rarely has more than one element. That saves an allocation.
	buf [1]*op
}

// readState is the state of an operation's queries or of its survey.
type readState struct {
	answers paxos.Tally[paxos.Answer]
	// survey is nil unless the operation is a survey.
	survey *surveyState
	// choice is the rttEstimator.choice with which a get or a survey selected a subset of the
	// members; 0 if it has queried all of them.
	choice int
	// collects counts the rounds that a collect has run to bring all members to one ballot.
	collects uint8
	// differs is set once a member has reported another ballot than the local acceptor, so that a
	// ballot-only query cannot succeed. A survey sets it when it asks all members.
	differs bool
	// requeried is set once a get has repeated its query because of a provisional vote.
	requeried bool
}

// fastState is the state of an operation on the fast path.
type fastState struct {
	// rev is the rev of the entry that the current round may propose on the fast path. provisional
	// is set if the round has requested provisional votes for that entry.
	rev         paxos.Rev
	provisional paxos.ProvisionalVote
	// votes has the members that voted for the fast proposal, provisionally or not.
	votes paxos.Tally[struct{}]
	// tried is set once the operation has sent a fast proposal.
	tried bool
	// needsOneVote is set once any further vote completes a fast quorum. The Accept then goes only
	// to the members that replied without a vote.
	needsOneVote bool
	// votedLocally is set if the local acceptor voted through a direct call. The acceptor then
	// reports the entry as learned when it receives Chosen, in the same input.
	votedLocally bool
}

// inspectionState is the state with which a round finds out whether an entry is erasable.
type inspectionState struct {
	replies paxos.Tally[paxos.TieState]
	// tie counts the ties inspected so far, for an entry whose ties are inspected one at a time.
	tie int
	// awaitsAllPromises reports that the rounds of an erasure inspect only after all reachable
	// members have replied: see missedSuspicions.
	awaitsAllPromises bool
}

// contentionState is the state of an operation that competes with other nodes for its key.
type contentionState struct {
	// lostRounds counts the rounds lost to higher ballots, and restarts when a permit is granted.
	lostRounds int
	// missed is set if an entry that the local acceptor lacks was chosen below the current ballot:
	// see Missed.
	missed bool
	permit permitState
}

// roomState is the state of a write's admission against the members' room.
type roomState struct {
	// demand is the room that the admitted entry needs.
	demand capacity.Demand
	// awaitsUntil is the monotonic time at which the write stops waiting for room, and wait is why
	// it has had to wait.
	awaitsUntil int64
	wait        capacity.Wait
	// queriedFirst is set once the write has begun with a query: see queriesFirst.
	queriedFirst bool
}

// settleState links an operation to the changes of its key whose outcome is unknown.
type settleState struct {
	// erased is the last ballot at which a release sent the tombstone of its entry.
	erased paxos.Ballot
	// awaited is set while a get waits in its key's queue until the changes up to that ballot are
	// settled.
	awaited paxos.Ballot
	// blockedBy is the lost entry that has blocked a Settle for which this write waited, or nil.
	blockedBy *paxos.Entry
}

// clear resets a finished operation for reuse. Its tallies keep their memory.
func (o *op) clear() {
	o.read.answers.Start(nil, 0)
	o.promises.Start(nil, 0)
	o.inspection.replies.Start(nil, 0)
	o.accepts.Start(nil, 0)
	o.fast.votes.Start(nil, 0)
	answers, promises, inspected, accepts, fastVotes := o.read.answers, o.promises, o.inspection.replies, o.accepts, o.fast.votes
	*o = op{} // a literal with the tallies would be built on the stack, and copied
	o.read.answers, o.promises, o.inspection.replies, o.accepts, o.fast.votes = answers, promises, inspected, accepts, fastVotes
}

// unanswered lists the members that have not replied to the pending request.
func (o *op) unanswered() []paxos.NodeID {
	switch o.phase {
	case querying:
		return o.read.answers.Unanswered()
	case surveying:
		return o.read.survey.replies.Unanswered()
	case fastPreparing, fastAccepting, preparing:
		return o.promises.Unanswered()
	case inspecting:
		return o.inspection.replies.Unanswered()
	case accepting:
		return o.accepts.Unanswered()
	}
	return nil
}

// view combines the promises and the inspection replies of a round.
//
// If an entry has several ties, each member may suspect a different one. Only suspicions of the
// same tie count together: see inspectOrDecide.
//
// Suspicions raised at different times are not a quorum, because the holder may have relied on each
// of those members in between. So a round older than the suspicion window counts no suspicions.
func (p *Proposer) view(o *op) view {
	var v view
	o.adoptProvisional()
	o.promises.Each(func(_ paxos.NodeID, p *paxos.Promise) {
		if v.cur.Ballot.Less(p.Vote.Ballot) {
			v.cur = p.Vote
		}
		if v.cur.Entry.IsStub() && v.cur.Ballot == p.Vote.Ballot { // this one may have the value
			v.cur.Entry = p.Vote.Entry
		}
		v.collected = paxos.MaxBallot(v.collected, p.Collected)
	})
	if v.cur.Entry == nil {
		return v
	}
	if v.cur.Entry.IsLost() {
		v.cur.Entry = o.recoverValue(v.cur.Entry)
		v.isLostByAll = v.cur.Entry.IsLost() && o.needsValue && o.promises.Count() == len(p.members) && p.olderNode() == ""
	}
	quorum, fresh := p.cfg.Quorum(), max(p.monotonic-o.opened, p.now-o.openedAt) <= p.suspicion
	own, gone := 0, false
	judge := func(s paxos.TieState, counts bool) {
		gone = gone || s == paxos.Gone
		if s == paxos.Suspect && fresh && counts {
			v.suspects++
		}
	}
	o.promises.Each(func(_ paxos.NodeID, p *paxos.Promise) {
		if p.Vote.Own && p.Vote.Ballot == v.cur.Ballot {
			own++
		}
		if holdsEntry(p.Vote, v.cur.Entry) {
			judge(p.Vote.Tie, o.inspection.tie == 0)
		}
	})
	o.inspection.replies.Each(func(_ paxos.NodeID, s *paxos.TieState) { judge(*s, true) })
	v.known = own >= quorum
	v.erasable = v.cur.Entry.Live() && (gone || v.suspects >= quorum && (o.inspection.tie > 0 || len(suspectableTies(v.cur.Entry)) == 1))
	return v
}

// suspectableTies returns the ties of e that a member can suspect: all except ties to keys. The
// caller must not modify the result.
func suspectableTies(e *paxos.Entry) []paxos.Tie {
	toKey := func(g paxos.Tie) bool { return g.Kind == paxos.TieKey }
	if !slices.ContainsFunc(e.Ties, toKey) {
		return e.Ties
	}
	return slices.DeleteFunc(slices.Clone(e.Ties), toKey)
}

// holdsEntry reports whether v is a vote for the live entry e, so that its tie state refers to e. A
// rev identifies one entry, at whichever ballot it was accepted.
func holdsEntry(v paxos.Vote, e *paxos.Entry) bool { return v.Entry.Live() && v.Entry.Rev == e.Rev }

// promisersWithout lists the promisers that do not store cur. Their promises have no state for its
// ties, so they are sent an Inspect.
func (o *op) promisersWithout(cur *paxos.Entry) []paxos.NodeID {
	var s []paxos.NodeID
	o.promises.Each(func(from paxos.NodeID, p *paxos.Promise) {
		if !holdsEntry(p.Vote, cur) {
			s = append(s, from)
		}
	})
	return s
}

// enqueue appends an operation to its key's queue. Only the head of the queue runs rounds. A
// background Settle goes right behind the head, because gets wait for it.
func (p *Proposer) enqueue(o *op, out *paxos.Output) {
	l := p.queues.Items[o.req.Key]
	if l == nil {
		l = o.queue.buf[:0]
	}
	if o.req.Kind == paxos.Settle && o.id >= backgroundOp && len(l) > 1 {
		l = slices.Insert(l, 1, o)
	} else {
		l = append(l, o)
	}
	o.queue.joinedAt = p.counter.Highest()
	p.queues.Set(o.req.Key, l)
	if len(l) == 1 {
		o.queue.ownsKey = true
		p.prepare(o, out)
		return
	}
	p.cancelRequest(o)
	o.phase = queued
	p.countQueued(o, 1)
}

// postpone removes an operation from its key's queue while it waits for direct connections or for
// room, so that it does not block operations that need neither. A timer enqueues it again.
func (p *Proposer) postpone(o *op, out *paxos.Output) {
	p.cancelRequest(o)
	if o.contention.permit != noPermit {
		p.releasePermit(o, out)
	}
	others := p.dequeue(o)
	o.queue.ownsKey = false
	p.countQueued(o, 1)
	p.backOff(o, postponed, maxBackoffAttempt, out)
	if others {
		p.startFirst(o.req.Key, out)
	}
}

// resume returns a postponed operation to its key's queue.
func (p *Proposer) resume(o *op, out *paxos.Output) {
	p.countQueued(o, -1)
	o.phase = queued
	p.enqueue(o, out)
}

// dequeue removes an operation from its key's queue, and reports whether others remain.
func (p *Proposer) dequeue(o *op) (others bool) {
	l := p.queues.Items[o.req.Key]
	i := slices.Index(l, o)
	if i < 0 {
		return false
	}
	if !o.queue.ownsKey {
		p.countQueued(o, -1)
	}
	switch {
	case len(l) == 1:
		p.queues.Delete(o.req.Key)
	case i == 0: // the common case, in constant time: a queue can be very long
		l[0] = nil
		p.queues.Set(o.req.Key, l[1:])
	default:
		p.queues.Set(o.req.Key, slices.Delete(l, i, i+1))
	}
	return len(l) > 1
}

// first returns the head of a key's queue, or nil.
func (p *Proposer) first(key paxos.Key) *op {
	if l := p.queues.Items[key]; len(l) > 0 {
		return l[0]
	}
	return nil
}

// startFirst starts a round for the head of a key's queue, unless it already owns the key.
func (p *Proposer) startFirst(key paxos.Key, out *paxos.Output) {
	if o := p.first(key); o != nil && !o.queue.ownsKey {
		p.countQueued(o, -1)
		o.queue.ownsKey = true
		p.prepare(o, out)
	}
}

// countQueued adds n to the number of queued or postponed operations, if o has a caller.
func (p *Proposer) countQueued(o *op, n int) {
	if o.id < backgroundOp {
		p.queued += n
	}
}

// sorted lists the operations by ID, because outputs must not depend on map order.
func (p *Proposer) sorted() []*op {
	return slices.SortedFunc(maps.Values(p.ops.Items), func(a, b *op) int { return cmp.Compare(a.id, b.id) })
}

// lose abandons a round that lost to a higher ballot. The operation retries after a backoff, and
// requests a permit from the key's coordinator after three losses. Learn and Missed may cut the
// backoff short.
func (p *Proposer) lose(o *op, out *paxos.Output) {
	p.cancelRequest(o)
	o.contention.lostRounds++
	if o.contention.lostRounds >= 3 && o.contention.permit == noPermit && !p.keepsPermit(o.req.Key) {
		p.requestPermit(o, out)
		return
	}
	if o.contention.missed {
		o.contention.missed = false
		p.query(o, out)
		return
	}
	if o.contention.lostRounds%2 == 1 && p.hasNoRival(o) { // every second loss still backs off, because two proposers can have a permit
		p.prepare(o, out)
		return
	}
	p.backOff(o, backingOff, o.contention.lostRounds, out)
}

// hasNoRival reports whether the other writers of a key wait for o: it has the key's permit or its
// turn in the queue of a lock, or it releases the entry. A backoff would then leave the key idle.
// Such an operation loses to a single round of a reader or a waiter, or to a stale ballot: a spare
// sees no ballots during a backoff, and its clock may be slow.
func (p *Proposer) hasNoRival(o *op) bool {
	return o.contention.permit == permitGranted || o.req.Kind == paxos.Release ||
		o.req.Kind == paxos.Put && p.local.HasLockTurn(o.req.Key)
}

// backOff puts an operation into a phase that a backoff timer ends, and arms that timer.
func (p *Proposer) backOff(o *op, ph phase, attempt int, out *paxos.Output) {
	o.phase, o.round = ph, p.counter.Draw(p.now)
	p.round.Set(o.round, o)
	out.Timers = append(out.Timers, paxos.Timer{Kind: paxos.TimerBackoff, Attempt: attempt, Op: o.id, Round: o.round})
}

// Learn handles a notification that an entry was chosen, so that the operations on its key stop
// competing. A permanent entry is their result. Any other entry may already have been erased, so a
// write that has lost its round, or will lose it, queries the members. A release is complete if the
// entry is of a later tenure than its own.
func (p *Proposer) Learn(x paxos.Learned, out *paxos.Output) {
	o := p.first(x.Key)
	if o == nil || x.Cluster != p.cfg.Cluster {
		return
	}
	if x.Entry.Live() && len(x.Entry.Ties) == 0 {
		p.serve(x.Key, x.Entry, out)
		p.startFirst(x.Key, out)
		return
	}
	if o.req.Kind == paxos.Release && x.Entry.Supersedes(o.req.Rev) {
		p.finish(o, paxos.Result{Kind: paxos.Done}, out)
		return
	}
	beaten := o.phase.isIdle() || o.phase != querying && o.ballot.Less(x.Entry.Rev) ||
		o.phase == fastAccepting && o.plan.propose.Prev.Less(x.Entry.Rev) // x is not the entry that the write replaces
	if o.queue.ownsKey && o.req.Writes() && beaten {
		p.query(o, out)
	}
}

// Missed is Learn for an entry that the local acceptor does not store, usually because it had
// promised the ballot of this node's own write. That write queries the members instead of backing
// off: now, or when it loses its round.
func (p *Proposer) Missed(m paxos.Chosen, out *paxos.Output) {
	o := p.first(m.Key)
	if o == nil || !o.queue.ownsKey || !o.req.Writes() || o.phase == querying {
		return
	}
	o.contention.missed = !o.phase.isIdle() && m.Ballot.Less(o.ballot)
	if !o.contention.missed {
		p.query(o, out)
	}
}

// onRetryQuery handles the query result of a write that lost a round. The write returns the entry
// that the quorum stores if the decision table allows it, and starts another round otherwise.
func (p *Proposer) onRetryQuery(o *op, r reading, v paxos.Vote, out *paxos.Output) {
	verdict := capacity.Admit
	switch r {
	case readNone:
		verdict = p.checkNewKey(o)
	case readEntry:
		d := decide(&o.req, paxos.Ballot{}, view{cur: v, known: true})
		if o.lacksValue(v.Entry, d) {
			p.retryWithValue(o, out)
			return
		}
		if d.propose == nil {
			p.finish(o, d.result, out)
			return
		}
		verdict = p.checkSwap(o, v.Entry)
	}
	if lacksRoom(verdict) {
		p.awaitRoomOrRefuse(o, verdict, out)
		return
	}
	p.startRound(o, out)
}
