package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// maxRTT is how long an answer may take to be measured, in milliseconds. After that
	// the question or its answer counts as lost.
	maxRTT = 3000
	// rttTolerance is how much longer members may take that count as just as near, in milliseconds. The first look at who is
	// silent has to find all of them, as the next one is long after it.
	rttTolerance = 2
)

// rttEstimator estimate how long the other members take to answer this node: the way there and
// back, and their disks. Each has one question at a time that is measured. An answer to a
// question that was sent twice says nothing, as nobody knows to which one it belongs
// [RFC 6298, section 3].
type rttEstimator struct {
	members []memberRTT
	// need is how many of them make a quorum, with this node if it is a member.
	need int
	// sampledAt is when questions to measure were last chosen.
	sampledAt int64
	// quorum is for questions that need a quorum, far for those that need every connected
	// member.
	quorum, all latency
	// minSlack is how long an answer may take at least, in milliseconds: see Pauses.Silence.
	minSlack int64
	// nearest are the members that a get asks first, and choice is where the search for them begins:
	// see choose.
	nearest []paxos.NodeID
	choice  int
}

// memberRTT is the estimate for one member, in microseconds.
type memberRTT struct {
	id paxos.NodeID
	up bool
	// round is that of the question that is measured, which was asked at asked; 0 for none.
	round     uint64
	sentAt    int64
	measured  bool
	mean      int64
	deviation int64
	// lastArrival is when something last came over the own connection.
	lastArrival int64
	// minTimeout is how long the next answer may take at least, after one did not come in time.
	minTimeout int64
}

// latency is how long an answer takes, and how much later it may come, in milliseconds.
type latency struct{ rtt, slack int64 }

// follow begins to measure the members of a new configuration, and keeps what is known.
func (x *rttEstimator) follow(others []paxos.NodeID, need int) {
	old := x.members
	x.need = need
	x.members = make([]memberRTT, len(others))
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
	x.recompute()
}

// startSample measures a question if that is due for a member that it goes to.
func (x *rttEstimator) startSample(now int64, round uint64, to []paxos.NodeID) {
	if now == x.sampledAt {
		return
	}
	x.sampledAt = now
	for i := range x.members {
		if t := &x.members[i]; (t.round == 0 || now-t.sentAt > maxRTT) && slices.Contains(to, t.id) {
			t.round, t.sentAt = round, now
		}
	}
}

// seemsUnresponsive says whether the connection to a member may have fallen silent: it has owed an answer since some time, for longer
// than it usually takes, and nothing else came, but perhaps what was on its way then. What comes proves nothing once a
// question was sent often: the connection may work in one direction.
func (x *rttEstimator) seemsUnresponsive(now, since int64, n paxos.NodeID, resends int) bool {
	i := slices.IndexFunc(x.members, func(t memberRTT) bool { return t.id == n })
	if i < 0 {
		return false
	}
	timeout := x.members[i].timeout(x.minSlack)
	if !x.members[i].measured {
		for _, t := range x.members {
			timeout = max(timeout, t.timeout(x.minSlack)) // perhaps it is as slow as the others
		}
	}
	return now-since >= timeout && (now-x.members[i].lastArrival >= timeout-x.minSlack/3 || resends > 3)
}

// timeout is how long nearly all answers take, in milliseconds, with some patience. A question that gets no answer does not
// change that.
func (t *memberRTT) timeout(minSlack int64) int64 {
	return t.mean/paxos.Micro + max(minSlack, 4*t.deviation/paxos.Micro)
}

// onResend is called before a question is sent again: its answer is not measured any more, and
// the next one gets twice the time.
func (x *rttEstimator) onResend(now int64, round uint64) {
	for i := range x.members {
		if t := &x.members[i]; t.round == round {
			t.round, t.minTimeout = 0, min(2*(now-t.sentAt), maxRTT)*paxos.Micro
			x.recompute()
		}
	}
}

// onArrival takes a message of a node, which may be the answer to the question with a round. If it is measured, that follows
// [RFC 6298, section 2].
func (x *rttEstimator) onArrival(now int64, from paxos.NodeID, round uint64, direct bool) {
	for i := range x.members {
		t := &x.members[i]
		if t.id.Name != from.Name {
			continue
		}
		if direct {
			t.lastArrival = now
		}
		if round == 0 || t.round != round || t.id != from {
			return
		}
		if now-t.sentAt > maxRTT {
			t.round = 0 // the member may have been stopped meanwhile
			return
		}
		took := (now - t.sentAt) * paxos.Micro
		if t.measured {
			t.deviation += (max(took-t.mean, t.mean-took) - t.deviation) / 4
			t.mean += (took - t.mean) / 8
		} else {
			t.measured, t.mean, t.deviation = true, took, took/2
		}
		t.round, t.minTimeout = 0, 0
		x.recompute()
		return
	}
}

// recompute derives near and far from the members.
func (x *rttEstimator) recompute() {
	latencies := make([]latency, 0, 8)
	for i := range x.members {
		if t := &x.members[i]; t.up {
			slack := max(4*t.deviation, t.minTimeout-t.mean)
			latencies = append(latencies, latency{rtt: t.mean / paxos.Micro, slack: (slack + paxos.Micro - 1) / paxos.Micro})
		}
	}
	x.quorum, x.all = latency{}, latency{}
	if len(latencies) > 0 {
		slices.SortFunc(latencies, func(a, b latency) int { return int(a.rtt + a.slack - b.rtt - b.slack) })
		x.quorum, x.all = latencies[min(max(x.need, 1), len(latencies))-1], latencies[len(latencies)-1]
		near := x.quorum.rtt
		for _, p := range latencies {
			if p.rtt <= near+rttTolerance {
				x.quorum.rtt = max(x.quorum.rtt, p.rtt)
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
	x.nearest = x.nearest[:0]
	for len(x.nearest) < x.need {
		var best *memberRTT
		for i := range x.members {
			t := &x.members[(x.choice+i)%len(x.members)]
			if t.up && !slices.Contains(x.nearest, t.id) && (best == nil || t.distance() < best.distance()) {
				best = t
			}
		}
		if best == nil {
			return
		}
		x.nearest = append(x.nearest, best.id)
	}
}

// distance is how long an answer takes, in whole milliseconds: what is less is chance.
func (t *memberRTT) distance() int64 { return max(t.mean, t.minTimeout) / paxos.Micro }

// firstTargets are the members that a get asks first: all, if there is no choice.
func (p *Proposer) firstTargets(o *op, round uint64, all []paxos.NodeID) []paxos.NodeID {
	some := p.rtt.nearest
	if len(some) < p.rtt.need || len(some) >= len(all) {
		return all
	}
	o.choice = p.rtt.choice
	p.gets.Push(pendingRequest{at: p.monotonic, op: o, round: round})
	return some
}

// queryRest asks the members that a get has left out, if it has.
func (p *Proposer) queryRest(o *op, out *paxos.Output) {
	if o.choice == 0 {
		return
	}
	if o.choice == p.rtt.choice {
		p.rtt.choice++
		p.rtt.choose()
	}
	o.choice, o.since = 0, p.monotonic // the rest owes an answer from now on
	p.sendMessage(o, out, o.unanswered()...)
}

// replyTimeout is how long to wait for answers to a question before the node looks who is silent.
func (p *Proposer) replyTimeout(x latency) int64 { return x.rtt + max(p.delays.RelayAfter, x.slack) }

func doubled(attempt int, first, limit int64) int64 { return min(first<<min(attempt-1, 16), limit) }

// upTo and spread make a pause of a random number: from 0 to ms, and about ms.
func upTo(ms int64, draw uint64) int64   { return int64(draw % uint64(ms+1)) }
func spread(ms int64, draw uint64) int64 { return ms*3/4 + upTo(ms/2, draw) }

// ReplyTimeout is how long the answers of all members may take, in milliseconds, before the node looks who is silent.
func (p *Proposer) ReplyTimeout() int64 { return p.replyTimeout(p.rtt.all) }

// ErasureDelay is how long to leave an erasure to another node, in milliseconds; draw is a random number.
func (p *Proposer) ErasureDelay(draw uint64) int64 {
	return spread(p.delays.Erase, draw) + roundTrips*p.rtt.all.rtt
}

// TimerDelay is how long to wait until a timer is given to Fire, in milliseconds; draw is a random number.
func (p *Proposer) TimerDelay(t *paxos.Timer, draw uint64) int64 {
	x, s := p.rtt.all, &p.delays
	if o := p.round.Items[t.Round]; t.Kind == paxos.TimerBackoff {
		x = p.rtt.quorum
	} else if o != nil && o.phase != waiting {
		x = p.latencyOf(o)
	}
	switch t.Kind {
	case paxos.TimerBackoff: // long enough for another proposer to finish its round
		return upTo(doubled(t.Attempt, 2*max(s.Backoff, x.rtt), max(s.MaxBackoff, 4*x.rtt)), draw)
	case paxos.TimerTurn:
		return s.Turn + roundTrips*x.rtt
	case paxos.TimerCollect:
		if t.Attempt > 1 {
			return spread(s.CollectAgain, draw) + x.rtt
		}
		return spread(s.Collect, draw) + x.rtt
	}
	return x.rtt + max(spread(doubled(t.Attempt, s.Resend, s.MaxResend), draw), x.slack)
}

// latencyOf is that of the members whose answers an operation waits for.
func (p *Proposer) latencyOf(o *op) latency {
	if o.phase != inspecting && o.req.Kind != paxos.CollectTombstone {
		return p.rtt.quorum
	}
	return p.rtt.all
}

// roundTrips is how many round trips an operation takes if it needs a query and a round.
const roundTrips = 4

// pendingRequest is one that was asked for the first time, and at is when to look who has answered.
type pendingRequest struct {
	at    int64
	op    *op
	round uint64
}

// scheduleFirstCheck plans the first look at who is silent. Most questions are answered long before, and it costs less to forget
// that at the end of a queue than anywhere among the timers.
func (p *Proposer) scheduleFirstCheck(o *op) bool {
	q := pendingRequest{at: p.monotonic + p.replyTimeout(p.latencyOf(o)), op: o, round: o.round}
	if p.local == nil || oldest(&p.firstChecks) != nil && p.firstChecks.Last().at > q.at {
		return false
	}
	p.firstChecks.Push(q)
	return true
}

// oldest is the first question in a queue that waits for answers, or nil. The numbers of
// rounds are never used again, though operations are.
func oldest(asked *containers.Queue[pendingRequest]) *pendingRequest {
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
	q := oldest(&p.firstChecks)
	if q == nil || q.at > p.monotonic {
		return paxos.Timer{}, false
	}
	t = paxos.Timer{Kind: paxos.TimerResend, Attempt: 1, Op: q.op.id, Round: q.round}
	p.firstChecks.Pop()
	return t, true
}

// Unanswered lists the members that owe an answer to the question of a timer, and those of them whose connections seem to be
// silent. straight says that the question must not go through a relay.
func (p *Proposer) Unanswered(t *paxos.Timer) (unanswered, unresponsive []paxos.NodeID, direct bool) {
	o := p.round.Items[t.Round]
	if o == nil {
		return nil, nil, false
	}
	unanswered = o.unanswered()
	for _, m := range unanswered {
		if p.rtt.seemsUnresponsive(p.monotonic, o.since, m, o.resends) {
			unresponsive = append(unresponsive, m)
		}
	}
	return unanswered, unresponsive, o.direct
}

// restTimeout is how long a get waits for the members that it asked first.
func (p *Proposer) restTimeout() int64 {
	return p.rtt.quorum.rtt + max(p.delays.Rest, p.rtt.quorum.slack)
}

// QueryRest asks the rest of the members for all gets that wait too long for those that they asked first; for all gets,
// if now is set.
func (p *Proposer) QueryRest(now bool, out *paxos.Output) {
	timeout := p.restTimeout()
	if now {
		timeout = 0
	}
	for q := oldest(&p.gets); q != nil && q.at+timeout <= p.monotonic; q = oldest(&p.gets) {
		o := p.gets.Pop().op
		p.rtt.onResend(p.monotonic, o.round)
		p.queryRest(o, out)
	}
}

// NextCheck is when Overdue or AskRest has something to do, by the steady time; the highest number if there is nothing.
func (p *Proposer) NextCheck() int64 {
	at := int64(1<<63 - 1)
	if q := oldest(&p.firstChecks); q != nil {
		at = q.at
	}
	if q := oldest(&p.gets); q != nil {
		at = min(at, q.at+p.restTimeout())
	}
	return at
}
