package transfer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// maxResends is how often a request is resent before the pass continues without the silent
	// sources, or is abandoned.
	maxResends = 4
	// bytesPerTimeout is the size of a reply that adds paxos.Timing.Round to its timeout.
	bytesPerTimeout = 256 << 10
)

// request is a message in flight to some of the sources.
type request struct {
	id      paxos.ExchangeID
	body    paxos.Body
	replies paxos.Tally[paxos.Body]
	// sentAt is when it was first sent. timeout doubles with each resend.
	sentAt, deadline, timeout int64
	resends                   int
}

// nextID returns the ID for a new request.
func (p *Pass) nextID() paxos.ExchangeID {
	p.totals.Last.Serial++
	return p.totals.Last
}

// send sends a request with the last result of nextID.
func (p *Pass) send(now int64, to []Source, body paxos.Body, timeout int64, out *paxos.Output) {
	r := &request{id: p.totals.Last, body: body, sentAt: now, deadline: now + timeout, timeout: timeout}
	nodes := make([]paxos.NodeID, len(to))
	for i, s := range to {
		nodes[i] = s.Node
	}
	r.replies.Start(nodes, len(nodes))
	p.request = r
	p.transmit(nodes, out)
}

func (p *Pass) transmit(to []paxos.NodeID, out *paxos.Output) {
	for _, n := range to {
		out.Send(p.Config, p.Self, n, p.request.body)
	}
}

// timeoutFor returns the first timeout for a reply of a size in bytes.
func (p *Pass) timeoutFor(bytes int) int64 { return p.timing.Round * int64(1+bytes/bytesPerTimeout) }

// OnReply records a reply of the pass's epoch, unless it is stale or does not fit its request.
// Advance must follow in the same step.
func (p *Pass) OnReply(from paxos.NodeID, reply paxos.Body) {
	if r := p.request; r != nil && r.accepts(reply) && p.requireValues(reply) {
		r.replies.Yes(from, reply)
	}
}

func (r *request) accepts(reply paxos.Body) bool {
	switch m := reply.(type) {
	case paxos.Summary:
		_, ok := r.body.(paxos.SummaryRequest)
		return ok && m.ID == r.id
	case paxos.Difference:
		_, ok := r.body.(paxos.DifferenceRequest)
		return ok && m.ID == r.id && len(m.Slots) > 0
	case paxos.Fetched:
		q, ok := r.body.(paxos.Fetch)
		return ok && m.ID == r.id && len(m.Held) <= len(q.Keys) && len(m.Held) >= min(len(q.Keys), 1)
	}
	return false
}

// checkRequest evaluates the replies once they are complete, and handles a timeout.
func (p *Pass) checkRequest(now int64, out *paxos.Output) {
	switch r := p.request; {
	case r.replies.Answered():
		p.evaluate(now, out)
	case now < r.deadline:
	case r.resends < maxResends && !p.skipsSilentSources():
		r.resends++
		r.timeout *= 2
		r.deadline = now + r.timeout
		p.shortenReplies()
		p.transmit(r.replies.Unanswered(), out)
	case p.summarized:
		p.outcome = Abandoned
	default:
		p.evaluate(now, out)
	}
}

// shortenReplies ends the long replies of this pass after a timeout, including that of the current
// request. The link may have become slow, or they may not fit the source's outbox.
func (p *Pass) shortenReplies() {
	if q, ok := p.request.body.(paxos.Fetch); ok && p.pacing.room > p.pacing.maxShortRoom {
		p.pacing.room, p.pacing.maxRoom = p.pacing.maxShortRoom, p.pacing.maxShortRoom
		q.Room = p.pacing.room
		p.request.body = q
	}
}

// skipsSilentSources reports whether a merge stops waiting for sources that it does not need. Other
// passes wait longer, because the votes of those sources may save rounds.
func (p *Pass) skipsSilentSources() bool {
	r := p.request
	others := slices.DeleteFunc(slices.Clone(p.sources), func(s Source) bool { return !r.replies.Replied(s.Node) })
	return p.Purpose == Merge && r.resends > 0 && p.Suffice(others)
}

// evaluate ends the exchange with the replies so far.
func (p *Pass) evaluate(now int64, out *paxos.Output) {
	r := p.request
	p.request = nil
	switch r.body.(type) {
	case paxos.SummaryRequest:
		p.compareSummaries(&r.replies, out)
	case paxos.DifferenceRequest:
		p.compareDifferences(now, &r.replies, out)
		p.groupBySource()
	case paxos.Fetch:
		r.replies.Each(func(from paxos.NodeID, reply *paxos.Body) { p.storeFetched(now, from, (*reply).(paxos.Fetched), out) })
	}
	p.pacing.endExchange(now, now-r.sentAt, p.isUrgent())
}
