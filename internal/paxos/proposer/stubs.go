package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// An operation that replaces or erases an entry seldom needs its value, so it lets members reply
// with stubs instead of reading their disks. If its decision does need the value, it abandons the
// round, as after a loss, and runs another one without stubs.

// allowsStubs reports whether the requests of o allow stubs in their replies.
func (o *op) allowsStubs() bool {
	switch {
	case o.needsValue, o.req.Kind == paxos.Settle:
		return false
	case o.req.Kind == paxos.Put, o.req.Kind == paxos.Get:
		return o.req.WithoutValue
	}
	return true
}

// mayReturn reports whether e may be the entry in the result of o.
func (o *op) mayReturn(e *paxos.Entry) bool {
	return !e.IsStub() || o.req.WithoutValue || o.req.Kind == paxos.Release
}

// lacksValue reports whether a decision about cur is invalid because cur is a stub. A retry
// recognizes the entry of an attempt on another node by its value.
func (o *op) lacksValue(cur *paxos.Entry, d decision) bool {
	return cur.IsStub() && (d.propose == cur || !o.mayReturn(d.result.Entry) || o.keepsPermanent(cur, d) || o.req.Earlier.Contains(cur.Rev))
}

// retryWithValue starts a round whose promises have whole entries.
func (p *Proposer) retryWithValue(o *op, out *paxos.Output) {
	o.needsValue = true
	p.startRound(o, out)
}

// requestFor returns the form of a request that a member can decode.
func (p *Proposer) requestFor(member paxos.NodeID, request paxos.Body) paxos.Body {
	if paxos.AllowsStubs(request) && !p.local.ServesStubs(member.Name) {
		return paxos.WithoutStubs(request)
	}
	return request
}
