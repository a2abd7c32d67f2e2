package proposer

import (
	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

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
