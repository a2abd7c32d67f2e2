package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// tripMost is how long an answer may take to be measured, in milliseconds. After that
	// the question or its answer counts as lost.
	tripMost = 3000
	// alike is how much longer members may take that count as just as near, in milliseconds. The first look at who is
	// silent has to find all of them, as the next one is long after it.
	alike = 2
)

// rttEstimator estimate how long the other members take to answer this node: the way there and
// back, and their disks. Each has one question at a time that is measured. An answer to a
// question that was sent twice says nothing, as nobody knows to which one it belongs
// [RFC 6298, section 3].
type rttEstimator struct {
	members []trip
	// need is how many of them make a quorum, with this node if it is a member.
	need int
	// looked is when questions to measure were last chosen.
	looked int64
	// near is for questions that need a quorum, far for those that need every connected
	// member.
	near, far pace
	// patience is how long an answer may take at least, in milliseconds: see Pauses.Silence.
	patience int64
	// soonest are the members that a get asks first, and choice is where the search for them begins:
	// see choose.
	soonest []paxos.NodeID
	choice  int
}

// trip is the estimate for one member, in microseconds.
type trip struct {
	id paxos.NodeID
	up bool
	// round is that of the question that is measured, which was asked at asked; 0 for none.
	round     uint64
	asked     int64
	measured  bool
	mean      int64
	deviation int64
	// sign is when something last came over the own connection.
	sign int64
	// least is how long the next answer may take at least, after one did not come in time.
	least int64
}

// pace is how long an answer takes, and how much later it may come, in milliseconds.
type pace struct{ trip, slack int64 }

// follow begins to measure the members of a new configuration, and keeps what is known.
func (x *rttEstimator) follow(others []paxos.NodeID, need int) {
	old := x.members
	x.need = need
	x.members = make([]trip, len(others))
	for i, id := range others {
		x.members[i].id = id
		for _, t := range old {
			if t.id.Name == id.Name {
				x.members[i] = t
				x.members[i].id, x.members[i].round = id, 0
			}
		}
	}
}

// connect says which members are connected. Only these count.
func (x *rttEstimator) connect(up []paxos.NodeID) {
	for i := range x.members {
		x.members[i].up = slices.Contains(up, x.members[i].id)
	}
	x.conclude()
}

// ask measures a question if that is due for a member that it goes to.
func (x *rttEstimator) ask(now int64, round uint64, to []paxos.NodeID) {
	if now == x.looked {
		return
	}
	x.looked = now
	for i := range x.members {
		if t := &x.members[i]; (t.round == 0 || now-t.asked > tripMost) && slices.Contains(to, t.id) {
			t.round, t.asked = round, now
		}
	}
}

// missed says whether the connection to a member may have fallen silent: it has owed an answer since some time, for longer
// than it usually takes, and nothing else came, but perhaps what was on its way then. What comes proves nothing once a
// question was sent often: the connection may work in one direction.
func (x *rttEstimator) missed(now, since int64, n paxos.NodeID, resends int) bool {
	i := slices.IndexFunc(x.members, func(t trip) bool { return t.id == n })
	if i < 0 {
		return false
	}
	most := x.members[i].usual(x.patience)
	if !x.members[i].measured {
		for _, t := range x.members {
			most = max(most, t.usual(x.patience)) // perhaps it is as slow as the others
		}
	}
	return now-since >= most && (now-x.members[i].sign >= most-x.patience/3 || resends > 3)
}

// usual is how long nearly all answers take, in milliseconds, with some patience. A question that gets no answer does not
// change that.
func (t *trip) usual(patience int64) int64 {
	return t.mean/paxos.Micro + max(patience, 4*t.deviation/paxos.Micro)
}

// again is called before a question is sent again: its answer is not measured any more, and
// the next one gets twice the time.
func (x *rttEstimator) again(now int64, round uint64) {
	for i := range x.members {
		if t := &x.members[i]; t.round == round {
			t.round, t.least = 0, min(2*(now-t.asked), tripMost)*paxos.Micro
			x.conclude()
		}
	}
}

// heard takes a message of a node, which may be the answer to the question with a round. If it is measured, that follows
// [RFC 6298, section 2].
func (x *rttEstimator) heard(now int64, from paxos.NodeID, round uint64, own bool) {
	for i := range x.members {
		t := &x.members[i]
		if t.id.Name != from.Name {
			continue
		}
		if own {
			t.sign = now
		}
		if round == 0 || t.round != round || t.id != from {
			return
		}
		if now-t.asked > tripMost {
			t.round = 0 // the member may have been stopped meanwhile
			return
		}
		took := (now - t.asked) * paxos.Micro
		if t.measured {
			t.deviation += (max(took-t.mean, t.mean-took) - t.deviation) / 4
			t.mean += (took - t.mean) / 8
		} else {
			t.measured, t.mean, t.deviation = true, took, took/2
		}
		t.round, t.least = 0, 0
		x.conclude()
		return
	}
}

// conclude derives near and far from the members.
func (x *rttEstimator) conclude() {
	paces := make([]pace, 0, 8)
	for i := range x.members {
		if t := &x.members[i]; t.up {
			slack := max(4*t.deviation, t.least-t.mean)
			paces = append(paces, pace{trip: t.mean / paxos.Micro, slack: (slack + paxos.Micro - 1) / paxos.Micro})
		}
	}
	x.near, x.far = pace{}, pace{}
	if len(paces) > 0 {
		slices.SortFunc(paces, func(a, b pace) int { return int(a.trip + a.slack - b.trip - b.slack) })
		x.near, x.far = paces[min(max(x.need, 1), len(paces))-1], paces[len(paces)-1]
		near := x.near.trip
		for _, p := range paces {
			if p.trip <= near+alike {
				x.near.trip = max(x.near.trip, p.trip)
			}
		}
	}
	x.choose()
}

// of is the estimate for a member; 0 if there is none.
func (x *rttEstimator) of(name string) int64 {
	for i := range x.members {
		if t := &x.members[i]; t.id.Name == name && t.measured {
			return max(t.mean, 1)
		}
	}
	return 0
}

// roundOf is the round of the question that a message answers, or 0.
func roundOf(b paxos.Body) uint64 {
	switch m := b.(type) {
	case paxos.Accepted:
		return m.Ballot.Counter
	case paxos.Answer:
		return m.Round
	case paxos.Promise:
		return m.Ballot.Counter
	case paxos.Nack:
		return m.Ballot.Counter
	case paxos.Inspected:
		return m.Round
	}
	return 0
}

// An answer costs its two nodes more than anything else in a get. So a get that this node's own vote
// may answer asks only as many other members as a quorum takes: those that answer soonest. It asks the
// rest if the answers do not agree, or one is late.

// choose finds the members to ask. Each node begins with another one of those that are equally near, and
// with another one than before if a choice was no good.
func (x *rttEstimator) choose() {
	x.soonest = x.soonest[:0]
	for len(x.soonest) < x.need {
		var best *trip
		for i := range x.members {
			t := &x.members[(x.choice+i)%len(x.members)]
			if t.up && !slices.Contains(x.soonest, t.id) && (best == nil || t.distance() < best.distance()) {
				best = t
			}
		}
		if best == nil {
			return
		}
		x.soonest = append(x.soonest, best.id)
	}
}

// distance is how long an answer takes, in whole milliseconds: what is less is chance.
func (t *trip) distance() int64 { return max(t.mean, t.least) / paxos.Micro }

// few are the members that a get asks first: all, if there is no choice.
func (p *Proposer) few(o *op, round uint64, all []paxos.NodeID) []paxos.NodeID {
	some := p.trips.soonest
	if len(some) < p.trips.need || len(some) >= len(all) {
		return all
	}
	o.choice = p.trips.choice
	p.gets.Push(question{at: p.steady, op: o, round: round})
	return some
}

// askRest asks the members that a get has left out, if it has.
func (p *Proposer) askRest(o *op, out *paxos.Output) {
	if o.choice == 0 {
		return
	}
	if o.choice == p.trips.choice {
		p.trips.choice++
		p.trips.choose()
	}
	o.choice, o.since = 0, p.steady // the rest owes an answer from now on
	p.sendQuestion(o, out, o.silent()...)
}

// late is how long to wait for answers to a question before the node looks who is silent.
func (p *Proposer) late(x pace) int64 { return x.trip + max(p.pauses.RelayAfter, x.slack) }

func doubled(attempt int, first, most int64) int64 { return min(first<<min(attempt-1, 16), most) }

// upTo and spread make a pause of a random number: from 0 to ms, and about ms.
func upTo(ms int64, draw uint64) int64   { return int64(draw % uint64(ms+1)) }
func spread(ms int64, draw uint64) int64 { return ms*3/4 + upTo(ms/2, draw) }

// Patience is how long the answers of all members may take, in milliseconds, before the node looks who is silent.
func (p *Proposer) Patience() int64 { return p.late(p.trips.far) }

// LeaveErasure is how long to leave an erasure to another node, in milliseconds; draw is a random number.
func (p *Proposer) LeaveErasure(draw uint64) int64 {
	return spread(p.pauses.Erase, draw) + roundTrips*p.trips.far.trip
}

// Pause is how long to wait until a timer is given to Fire, in milliseconds; draw is a random number.
func (p *Proposer) Pause(t *paxos.Timer, draw uint64) int64 {
	x, s := p.trips.far, &p.pauses
	if o := p.round.Items[t.Round]; t.Kind == paxos.TimerBackoff {
		x = p.trips.near
	} else if o != nil && o.phase != waiting {
		x = p.pace(o)
	}
	switch t.Kind {
	case paxos.TimerBackoff: // long enough for another proposer to finish its round
		return upTo(doubled(t.Attempt, 2*max(s.Backoff, x.trip), max(s.MaxBackoff, 4*x.trip)), draw)
	case paxos.TimerTurn:
		return s.Turn + roundTrips*x.trip
	case paxos.TimerCollect:
		if t.Attempt > 1 {
			return spread(s.CollectAgain, draw) + x.trip
		}
		return spread(s.Collect, draw) + x.trip
	}
	return x.trip + max(spread(doubled(t.Attempt, s.Resend, s.MaxResend), draw), x.slack)
}

// pace is that of the members whose answers an operation waits for.
func (p *Proposer) pace(o *op) pace {
	if o.phase != inspecting && o.req.Kind != paxos.CollectTombstone {
		return p.trips.near
	}
	return p.trips.far
}

// roundTrips is how many round trips an operation takes if it needs a query and a round.
const roundTrips = 4

// question is one that was asked for the first time, and at is when to look who has answered.
type question struct {
	at    int64
	op    *op
	round uint64
}

// planLook plans the first look at who is silent. Most questions are answered long before, and it costs less to forget
// that at the end of a queue than anywhere among the timers.
func (p *Proposer) planLook(o *op) bool {
	q := question{at: p.steady + p.late(p.pace(o)), op: o, round: o.round}
	if p.own == nil || oldest(&p.looks) != nil && p.looks.Last().at > q.at {
		return false
	}
	p.looks.Push(q)
	return true
}

// oldest is the first question in a queue that waits for answers, or nil. The numbers of
// rounds are never used again, though operations are.
func oldest(asked *containers.Queue[question]) *question {
	for !asked.Empty() {
		if q := asked.First(); q.op.round == q.round {
			return q
		}
		asked.Pop()
	}
	return nil
}

// Overdue returns the timer of the next question whose first look is due; false if there is none.
func (p *Proposer) Overdue() (t paxos.Timer, any bool) {
	q := oldest(&p.looks)
	if q == nil || q.at > p.steady {
		return paxos.Timer{}, false
	}
	t = paxos.Timer{Kind: paxos.TimerResend, Attempt: 1, Op: q.op.id, Round: q.round}
	p.looks.Pop()
	return t, true
}

// Owing lists the members that owe an answer to the question of a timer, and those of them whose connections seem to be
// silent. straight says that the question must not go through a relay.
func (p *Proposer) Owing(t *paxos.Timer) (owing, silent []paxos.NodeID, straight bool) {
	o := p.round.Items[t.Round]
	if o == nil {
		return nil, nil, false
	}
	owing = o.silent()
	for _, m := range owing {
		if p.trips.missed(p.steady, o.since, m, o.resends) {
			silent = append(silent, m)
		}
	}
	return owing, silent, o.straight
}

// patience is how long a get waits for the members that it asked first.
func (p *Proposer) patience() int64 {
	return p.trips.near.trip + max(p.pauses.Rest, p.trips.near.slack)
}

// AskRest asks the rest of the members for all gets that wait too long for those that they asked first; for all gets,
// if now is set.
func (p *Proposer) AskRest(now bool, out *paxos.Output) {
	patience := p.patience()
	if now {
		patience = 0
	}
	for q := oldest(&p.gets); q != nil && q.at+patience <= p.steady; q = oldest(&p.gets) {
		o := p.gets.Pop().op
		p.trips.again(p.steady, o.round)
		p.askRest(o, out)
	}
}

// NextLook is when Overdue or AskRest has something to do, by the steady time; the highest number if there is nothing.
func (p *Proposer) NextLook() int64 {
	at := int64(1<<63 - 1)
	if q := oldest(&p.looks); q != nil {
		at = q.at
	}
	if q := oldest(&p.gets); q != nil {
		at = min(at, q.at+p.patience())
	}
	return at
}
