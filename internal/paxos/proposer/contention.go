package proposer

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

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

// maxBackoffAttempt is an attempt number that selects the longest backoff.
const maxBackoffAttempt = 16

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
