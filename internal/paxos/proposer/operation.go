package proposer

import (
	"cmp"
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// phase is the state of an operation.
type phase uint8

const (
	waiting       phase = iota // for a config, its key, a turn or the end of a pause
	querying                   // for answers to a query
	fastPreparing              // for the promise of the own acceptor to a fast put
	fastAccepting              // for the votes of the others on it
	preparing                  // for promises
	inspecting                 // for what promisers that did not hold cur know about its ties
	accepting                  // for votes
	ended
)

// op is a running operation. Each question to the members has a round number of its own,
// which is never used again, so a late answer to an earlier question finds no op.
type op struct {
	id    paxos.OpID
	req   paxos.Request
	phase phase
	round uint64
	// message is the question of this round, which is sent again to members that are
	// silent, and since is when it was sent first.
	message paxos.Body
	since   int64
	// resends counts how often that was done.
	resends int
	// choice is that of the members that a get asked; 0 if it has asked all.
	choice int
	// differs says that a member holds another entry than the own acceptor, so a brief question is no use.
	differs bool
	// direct says that it asks only members that are connected. A quorum of them has then heard of this
	// node lately, and will not suspect what is tied to it soon: its owner relies on that. aside says that
	// it waits for them out of the line of its key.
	direct, parked bool
	// lost counts the rounds lost to higher ballots.
	lost int
	// ownsKey says that this op may run rounds on its key, which only one op of a node may
	// do. turn says that it has, or waits for, a turn from the key's primary.
	ownsKey, turn bool
	granted       bool

	// triedFast says that it has tried a fast put.
	triedFast bool
	// voted says that the own acceptor has voted by a call. It reports the entry when it hears
	// that it was chosen, in the same input.
	voted bool

	// erased is the last ballot at which a release sent the tombstone of its entry.
	erased paxos.Ballot

	ballot paxos.Ballot
	// opened is when the round at the ballot began, and openedAt the same by the time of day, which goes on while the process
	// is paused.
	opened, openedAt int64
	// tie is how many of several ties the members were asked about, one after the other.
	tie       int
	answers   paxos.Tally[paxos.Answer]
	promises  paxos.Tally[paxos.Promise]
	inspected paxos.Tally[paxos.TieState]
	accepts   paxos.Tally[struct{}]
	plan      decision
	// collects counts the rounds that a collect needed to bring the members to one
	// ballot.
	collects int
	// sentBuf is the memory of req.Sent, and line that of the line of its key: both rarely hold more than one.
	sentBuf  [1]paxos.Rev
	queueBuf [1]*op
}

// clear makes an operation that has ended ready for another one. Its tallies keep their
// memory.
func (o *op) clear() {
	o.answers.Start(nil, 0)
	o.promises.Start(nil, 0)
	o.inspected.Start(nil, 0)
	o.accepts.Start(nil, 0)
	*o = op{answers: o.answers, promises: o.promises, inspected: o.inspected, accepts: o.accepts}
}

// unanswered lists the members that have not answered this round's question.
func (o *op) unanswered() []paxos.NodeID {
	switch o.phase {
	case querying:
		return o.answers.Unanswered()
	case fastPreparing, fastAccepting, preparing:
		return o.promises.Unanswered()
	case inspecting:
		return o.inspected.Unanswered()
	case accepting:
		return o.accepts.Unanswered()
	}
	return nil
}

// view combines the promises with what the other members know about the ties of cur.
//
// Where an entry has several ties, each member may suspect another one, which the others have not lost. So then only
// answers about one of them count together: see judge.
//
// Members that suspect a tie one after the other are no quorum, as its owner may rely on each of them meanwhile. So in a round
// that is not fresh any more suspicions do not count.
func (p *Proposer) view(o *op) view {
	var v view
	o.promises.Each(func(_ paxos.NodeID, p *paxos.Promise) {
		if v.cur.Ballot.Less(p.Vote.Ballot) {
			v.cur = p.Vote
		}
		v.collected = paxos.MaxBallot(v.collected, p.Collected)
	})
	if v.cur.Entry == nil {
		return v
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
			judge(p.Vote.Tie, o.tie == 0)
		}
	})
	o.inspected.Each(func(_ paxos.NodeID, s *paxos.TieState) { judge(*s, true) })
	v.known = own >= quorum
	v.erasable = v.cur.Entry.Live() && (gone || v.suspects >= quorum && (o.tie > 0 || len(suspectableTies(v.cur.Entry)) == 1))
	return v
}

// suspectableTies are the ties that members may suspect without an end: all but those to keys.
func suspectableTies(e *paxos.Entry) []paxos.Tie {
	return slices.DeleteFunc(slices.Clone(e.Ties), func(g paxos.Tie) bool { return g.Kind == paxos.TieKey })
}

// holdsEntry says whether the tie state of a vote is about e. A rev names one entry,
// whatever the ballot at which it is held.
func holdsEntry(v paxos.Vote, e *paxos.Entry) bool { return v.Entry.Live() && v.Entry.Rev == e.Rev }

// promisersWithout lists the promisers that do not hold cur. They are asked what they know about
// its ties.
func (o *op) promisersWithout(cur *paxos.Entry) []paxos.NodeID {
	var s []paxos.NodeID
	o.promises.Each(func(from paxos.NodeID, p *paxos.Promise) {
		if !holdsEntry(p.Vote, cur) {
			s = append(s, from)
		}
	})
	return s
}

// enqueue puts an operation in the line of its key. Only the first one there may run rounds.
func (p *Proposer) enqueue(o *op, out *paxos.Output) {
	if o.parked {
		p.unpark(o)
	}
	l := p.queues.Items[o.req.Key]
	if l == nil {
		l = o.queueBuf[:0]
	}
	l = append(l, o)
	p.queues.Set(o.req.Key, l)
	if len(l) == 1 {
		o.ownsKey = true
		p.prepare(o, out)
		return
	}
	p.cancelRequest(o)
	o.phase = waiting
	p.countQueued(o, 1)
}

// park lets the others in its line go first while an operation waits for connections that they do not
// need. It enters the line again later.
func (p *Proposer) park(o *op, out *paxos.Output) {
	p.cancelRequest(o)
	if o.turn {
		p.releaseTurn(o, out)
	}
	others := p.dequeue(o)
	o.phase, o.ownsKey = waiting, false
	p.countQueued(o, 1)
	o.parked = true
	p.backOff(o, maxBackoffAttempt, out)
	if others {
		p.startFirst(o.req.Key, out)
	}
}

// unpark ends the time aside.
func (p *Proposer) unpark(o *op) {
	p.countQueued(o, -1)
	o.parked = false
}

// dequeue takes an operation out of the line of its key, and returns whether others were in it.
func (p *Proposer) dequeue(o *op) (others bool) {
	l := p.queues.Items[o.req.Key]
	i := slices.Index(l, o)
	if i < 0 {
		return false
	}
	if !o.ownsKey {
		p.countQueued(o, -1)
	}
	switch {
	case len(l) == 1:
		p.queues.Delete(o.req.Key)
	case i == 0: // as a rule, and a line may be very long
		l[0] = nil
		p.queues.Set(o.req.Key, l[1:])
	default:
		p.queues.Set(o.req.Key, slices.Delete(l, i, i+1))
	}
	return len(l) > 1
}

// first is the first operation in the line of a key, or nil.
func (p *Proposer) first(key paxos.Key) *op {
	if l := p.queues.Items[key]; len(l) > 0 {
		return l[0]
	}
	return nil
}

// startFirst lets the first operation in a line run rounds, unless it does already.
func (p *Proposer) startFirst(key paxos.Key, out *paxos.Output) {
	if o := p.first(key); o != nil && !o.ownsKey {
		p.countQueued(o, -1)
		o.ownsKey = true
		p.prepare(o, out)
	}
}

// countQueued changes the count of operations that wait in a line, or aside.
func (p *Proposer) countQueued(o *op, n int) {
	if o.id < backgroundOp {
		p.queued += n
	}
}

// sorted lists the operations by id, because outputs must not depend on the order of a
// map.
func (p *Proposer) sorted() []*op {
	return slices.SortedFunc(maps.Values(p.ops.Items), func(a, b *op) int { return cmp.Compare(a.id, b.id) })
}

// lose ends a round that lost to a higher ballot. The operation tries again after a
// pause, and from the third time on with a turn from the key's primary. Learn may end the
// pause.
func (p *Proposer) lose(o *op, out *paxos.Output) {
	p.cancelRequest(o)
	o.phase = waiting
	o.lost++
	if o.lost >= 3 && !o.turn {
		p.requestTurn(o, out)
		return
	}
	p.backOff(o, o.lost, out)
}

// backOff arms the timer that starts the next round.
func (p *Proposer) backOff(o *op, attempt int, out *paxos.Output) {
	o.round = p.counter.Draw(p.now)
	p.round.Set(o.round, o)
	out.Timers = append(out.Timers, paxos.Timer{Kind: paxos.TimerBackoff, Attempt: attempt, Op: o.id, Round: o.round})
}

// Learn handles the news of what was chosen for a key. Operations on that key need not
// compete any longer: an entry without ties is their answer. Any other entry may be over,
// so a put reads it if its round is lost, or will be.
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
	beaten := o.phase == waiting || o.phase != querying && o.ballot.Less(x.Entry.Rev) ||
		o.phase == fastAccepting && o.plan.propose.Prev.Less(x.Entry.Rev) // not the news of what it replaces
	if o.ownsKey && o.req.Kind == paxos.Put && beaten {
		p.query(o, out)
	}
}

// onRetryQuery is what a put that lost a round does with the answers to its query. It ends with
// the entry that the quorum holds, if the table allows that, and otherwise goes on.
func (p *Proposer) onRetryQuery(o *op, r reading, v paxos.Vote, out *paxos.Output) {
	if r == readEntry {
		if d := decide(&o.req, paxos.Ballot{}, view{cur: v, known: true}); d.propose == nil {
			p.finish(o, d.result, out)
			return
		}
	}
	p.startRound(o, out)
}
