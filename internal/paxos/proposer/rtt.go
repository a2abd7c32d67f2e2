package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// maxRTT is the longest round trip that is sampled, in milliseconds. After that the request or
	// its reply counts as lost.
	maxRTT = 3000
	// rttTolerance is how much slower a member may be and still count as equally near, in
	// milliseconds. The first timeout of a request must cover all such members, because the second
	// comes much later.
	rttTolerance = 2
)

// rttEstimator estimates the round-trip time to each other member, including its disk writes. It
// samples one request per member at a time. A resent request is not sampled, because its reply is
// ambiguous (Karn's algorithm) [RFC 6298, section 3].
type rttEstimator struct {
	members []memberRTT
	// need is the number of other members in a quorum, which includes this node if it is a member.
	need int
	// sampledAt is when startSample last selected requests.
	sampledAt int64
	// quorum is the latency of a request that needs a quorum, and all of one that needs every
	// reachable member.
	quorum, all latency
	// minSlack is the minimum margin for a reply, in milliseconds: see paxos.Delays.RelayAfter.
	minSlack int64
	// minPatience is the minimum margin of patience, in milliseconds: see paxos.Delays.Rest.
	minPatience int64
	// nearest lists the members that a get queries first. choice is the offset at which choose
	// starts, which breaks ties between equally near members.
	nearest []paxos.NodeID
	choice  int
}

// memberRTT is the round-trip estimate for one member. Durations are in microseconds, and points in
// time in monotonic milliseconds.
type memberRTT struct {
	id paxos.NodeID
	up bool
	// round is the round number of the request being sampled, or 0. It was sent at sentAt.
	round     uint64
	sentAt    int64
	measured  bool
	mean      int64
	deviation int64
	base      baseRTT
	// lastArrival is when a message last arrived over the direct connection.
	lastArrival int64
	// minTimeout is the lower bound for the next timeout, after a reply was late.
	minTimeout int64
	// prompt and silent are for fast quorums: see prompt.go.
	prompt, silent bool
}

// latency is an expected round-trip time and the margin to allow on top of it, in milliseconds.
type latency struct{ rtt, slack int64 }

// follow switches to the members of a new configuration, and keeps the estimates of those that
// remain.
func (x *rttEstimator) follow(others []paxos.NodeID, need int) {
	old := x.members
	x.need = need
	x.members = make([]memberRTT, len(others))
	for i, id := range others {
		x.members[i].id = id
		for _, t := range old {
			if t.id.Name == id.Name {
				x.members[i] = t
				x.members[i].id, x.members[i].round, x.members[i].base.round = id, 0, 0
			}
		}
	}
}

// connect sets the reachable members. Only their estimates count.
func (x *rttEstimator) connect(up []paxos.NodeID) {
	for i := range x.members {
		x.members[i].up = slices.Contains(up, x.members[i].id)
	}
	x.recompute()
}

// startSample starts timing a request for each recipient that has no sample in flight, at most once
// per millisecond.
func (x *rttEstimator) startSample(now int64, round uint64, isAccept bool, to []paxos.NodeID) {
	if now == x.sampledAt {
		return
	}
	x.sampledAt = now
	for i := range x.members {
		t := &x.members[i]
		if !slices.Contains(to, t.id) {
			continue
		}
		if t.round == 0 || now-t.sentAt > maxRTT {
			t.round, t.sentAt = round, now
		}
		t.base.onRequest(now, round, isAccept)
	}
}

// seemsUnresponsive reports whether the direct connection to n may have failed: a reply has been
// outstanding for longer than usual, and nothing has arrived except what may have been in flight.
// After several resends, arrivals are ignored, because the connection may work in only one
// direction.
func (x *rttEstimator) seemsUnresponsive(now, since int64, n paxos.NodeID, resends int) bool {
	i := slices.IndexFunc(x.members, func(t memberRTT) bool { return t.id == n })
	if i < 0 {
		return false
	}
	timeout := x.members[i].timeout(x.minSlack)
	if !x.members[i].measured {
		for _, t := range x.members {
			timeout = max(timeout, t.timeout(x.minSlack)) // it may be as slow as the others
		}
	}
	return now-since >= timeout && (now-x.members[i].lastArrival >= timeout-x.minSlack/3 || resends > 3)
}

// timeout returns the time within which nearly all replies arrive, in milliseconds, with a margin
// of at least minSlack. Unanswered requests do not affect it.
func (t *memberRTT) timeout(minSlack int64) int64 {
	return t.mean/paxos.Micro + max(minSlack, 4*t.deviation/paxos.Micro)
}

// onResend discards the samples of a request that is about to be resent, and doubles the timeout of
// the next request.
func (x *rttEstimator) onResend(now int64, round uint64) {
	for i := range x.members {
		if t := &x.members[i]; t.round == round {
			t.round, t.minTimeout = 0, min(2*(now-t.sentAt), maxRTT)*paxos.Micro
			x.recompute()
		}
	}
}

// onArrival records a message from a node. If it is the reply to the sampled request, it updates
// the estimate [RFC 6298, section 2].
func (x *rttEstimator) onArrival(now int64, from paxos.NodeID, m paxos.Body, direct, loaded bool) {
	round := roundOf(m)
	for i := range x.members {
		t := &x.members[i]
		if t.id.Name != from.Name {
			continue
		}
		if direct {
			t.lastArrival = now
		}
		if round == 0 || t.id != from {
			return
		}
		if t.silent {
			t.silent = false
			x.markPrompt()
		}
		if t.base.round == round {
			t.base.onReply(now, m, loaded)
		}
		if t.round != round {
			return
		}
		if now-t.sentAt > maxRTT {
			t.round = 0 // the member may have been suspended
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

// recompute derives quorum, all, nearest and the prompt members from the members' estimates.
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
	x.markPrompt()
}

// of returns a member's mean round-trip time in microseconds, or 0 if it has not been measured.
func (x *rttEstimator) of(name string) int64 {
	for i := range x.members {
		if t := &x.members[i]; t.id.Name == name && t.measured {
			return max(t.mean, 1)
		}
	}
	return 0
}

// roundOf returns the round number of the request that b replies to, or 0.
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
	case paxos.Surveyed:
		return m.Round
	}
	return 0
}

// Messages are the main cost of a get. So a get first queries only as many members as a quorum
// needs, the nearest ones. It queries the rest if the replies disagree or one is late.

// choose selects the members that a get queries first. To spread the load, each node prefers a
// different one of the equally near members, and it rotates after a selection has failed.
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

// distance returns the round-trip time in whole milliseconds. Smaller differences are noise.
func (t *memberRTT) distance() int64 { return max(t.mean, t.minTimeout) / paxos.Micro }

// firstTargets returns the members that a get queries first: the nearest ones, or all if no smaller
// set makes a quorum.
func (p *Proposer) firstTargets(o *op, round uint64, all []paxos.NodeID) []paxos.NodeID {
	some := p.rtt.nearest
	if len(some) < p.rtt.need || len(some) >= len(all) {
		return all
	}
	o.read.choice = p.rtt.choice
	p.hopeful.Push(requestRef{at: p.monotonic, op: o, round: round})
	return some
}

// rotate prefers another of the equally near members, unless that was done since choice was
// current.
func (x *rttEstimator) rotate(choice int) {
	if choice == x.choice {
		x.choice++
		x.choose()
	}
}

// queryRest sends the request of a get or a survey to the remaining members, if it went to a
// subset.
func (p *Proposer) queryRest(o *op, out *paxos.Output) {
	if o.read.choice == 0 {
		return
	}
	p.rtt.rotate(o.read.choice)
	o.read.choice, o.since = 0, p.monotonic // the timeout of the remaining members starts now
	p.sendMessage(o, out, o.unanswered()...)
}

// replyTimeout returns the first timeout of a request with latency x, in milliseconds.
func (p *Proposer) replyTimeout(x latency) int64 { return x.rtt + max(p.delays.RelayAfter, x.slack) }

// doubled returns the exponential backoff for an attempt: first, doubled for each further attempt,
// up to limit.
func doubled(attempt int, first, limit int64) int64 { return min(first<<min(attempt-1, 16), limit) }

// upTo and spread map the random number draw to a delay: from 0 to ms, and within 25 % of ms.
func upTo(ms int64, draw uint64) int64   { return int64(draw % uint64(ms+1)) }
func spread(ms int64, draw uint64) int64 { return ms*3/4 + upTo(ms/2, draw) }

// ReplyTimeout returns how long to wait for the replies of all reachable members, in milliseconds.
func (p *Proposer) ReplyTimeout() int64 { return p.replyTimeout(p.rtt.all) }

// ErasureDelay returns how long to leave an erasure to another node, in milliseconds. draw is a
// random number.
func (p *Proposer) ErasureDelay(draw uint64) int64 {
	return spread(p.delays.Erase, draw) + roundTrips*p.rtt.all.rtt
}

// TimerDelay returns the delay in milliseconds after which t must be passed to Fire. draw is a
// random number.
func (p *Proposer) TimerDelay(t *paxos.Timer, draw uint64) int64 {
	x, s := p.rtt.all, &p.delays
	if o := p.round.Items[t.Round]; t.Kind == paxos.TimerBackoff {
		x = p.rtt.quorum
	} else if o != nil && !o.phase.isIdle() {
		x = p.latencyOf(o)
	}
	switch t.Kind {
	case paxos.TimerBackoff: // long enough for another proposer to finish its round
		return upTo(doubled(t.Attempt, 2*max(s.Backoff, x.rtt), max(s.MaxBackoff, 4*x.rtt)), draw)
	case paxos.TimerPermit:
		return s.Permit + roundTrips*x.rtt
	case paxos.TimerCollect:
		if t.Attempt > 1 {
			return spread(s.CollectAgain, draw) + x.rtt
		}
		return spread(s.Collect, draw) + x.rtt
	}
	return x.rtt + max(spread(doubled(t.Attempt, s.Resend, s.MaxResend), draw), x.slack)
}

// latencyOf returns the latency of the members whose replies an operation needs.
func (p *Proposer) latencyOf(o *op) latency {
	if o.phase == inspecting || o.req.Kind == paxos.CollectTombstone || o.phase == surveying && o.read.differs {
		return p.rtt.all
	}
	return p.rtt.quorum
}

// roundTrips is the number of round trips of an operation that needs a query and a full round.
const roundTrips = 4

// requestRef is a queued reference to a request. at is its timeout in Proposer.firstChecks, and
// the time at which its wait began in Proposer.hopeful.
type requestRef struct {
	at    int64
	op    *op
	round uint64
}

// scheduleFirstCheck queues the first timeout of o's request. It returns false if that would break
// the queue's order; the caller then arms a timer. Most replies arrive long before the timeout, and
// an entry is cheaper to discard from a FIFO queue than from the timers.
func (p *Proposer) scheduleFirstCheck(o *op) bool {
	q := requestRef{at: p.monotonic + p.replyTimeout(p.latencyOf(o)), op: o, round: o.round}
	if oldest(&p.firstChecks) != nil && p.firstChecks.Last().at > q.at {
		return false
	}
	p.firstChecks.Push(q)
	return true
}

// oldest discards completed requests from the head of a queue and returns the first pending one, or
// nil. It compares round numbers, which are never reused, although op values are.
func oldest(asked *containers.Queue[requestRef]) *requestRef {
	for !asked.Empty() {
		if q := asked.First(); q.op.round == q.round {
			return q
		}
		asked.Pop()
	}
	return nil
}

// Overdue returns a resend timer for the next request whose first timeout has expired, or false if
// there is none.
func (p *Proposer) Overdue() (t paxos.Timer, any bool) {
	q := oldest(&p.firstChecks)
	if q == nil || q.at > p.monotonic {
		return paxos.Timer{}, false
	}
	t = paxos.Timer{Kind: paxos.TimerResend, Attempt: 1, Op: q.op.id, Round: q.round}
	p.firstChecks.Pop()
	return t, true
}

// Unanswered returns the members that have not replied to the request of timer t, and those among
// them whose connection seems to have failed. direct reports that the request must not be relayed.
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

// patience returns how long a request in Proposer.hopeful waits, in milliseconds: one round trip to
// a quorum.
func (x *rttEstimator) patience() int64 { return x.quorum.rtt + max(x.minPatience, x.quorum.slack) }

// FallBack ends the wait of each request in Proposer.hopeful that is late, or of all if now is set.
// A get then queries the remaining members, and a fast proposal continues as an ordinary round.
func (p *Proposer) FallBack(now bool, out *paxos.Output) {
	timeout := p.rtt.patience()
	if now {
		timeout = 0
	}
	for q := oldest(&p.hopeful); q != nil && q.at+timeout <= p.monotonic; q = oldest(&p.hopeful) {
		switch o := p.hopeful.Pop().op; o.phase {
		case querying, surveying:
			p.rtt.onResend(p.monotonic, o.round)
			p.queryRest(o, out)
		case fastAccepting:
			p.rtt.markSilent(o.promises.Replied)
			p.leaveFastPath(o, out)
		}
	}
}

// NextCheck returns the monotonic time at which Overdue or FallBack has work to do, or the maximum
// int64 if neither has any.
func (p *Proposer) NextCheck() int64 {
	at := int64(1<<63 - 1)
	if q := oldest(&p.firstChecks); q != nil {
		at = q.at
	}
	if q := oldest(&p.hopeful); q != nil {
		at = min(at, q.at+p.rtt.patience())
	}
	return at
}
