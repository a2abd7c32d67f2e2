package hosting

import (
	"errors"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// deliverTag starts the call {deliver, Op, Id, Payload, TimeoutMs}.
	deliverTag = etf.Atom("deliver")
	// routerMailboxSize is the number of messages that may wait for a router. Package dist buffers
	// further ones.
	routerMailboxSize = 8192
)

// router is the process in the host key. It outlives the front by the drain, for which an ergo
// supervisor does not wait.
type router struct {
	ergoext.Server
	host *Host
}

// HandleCall accepts the request of another host.
func (r *router) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	h := r.host
	request, deadline, ok := parseDeliver(message)
	respond := func(o outcome) { h.reply(p, from, o.term()) }
	switch {
	case !ok:
		respond(outcome{verdict: badRequest})
	case request.isTooLarge():
		respond(outcome{verdict: tooLarge})
	default:
		h.accept(&attempt{Request: request, deadline: deadline, respond: respond})
	}
	return nil, gen.ServerStatusIgnore
}

func parseDeliver(message any) (r Request, deadline time.Time, ok bool) {
	parts := elements(decodeShort(message), 5)
	if len(parts) != 5 || atom(parts[0]) != deliverTag {
		return r, deadline, false
	}
	r, isTarget := parseTarget(parts[1], parts[2])
	payload, isBinary := as[[]byte](parts[3])
	deadline, isTimeout := parseDeadline(parts[4])
	r.Payload = payload
	if r.Op.isBatch() {
		r.batch = parseBatch(payload)
	}
	return r, deadline, isTarget && isBinary && isTimeout && r.hasValidCasts()
}

// hasValidCasts reports whether the casts of a request, if any, may be acknowledged. A BEAM node
// can send a term that Go cannot decode, such as one that is nested too deeply.
func (r *Request) hasValidCasts() bool {
	if r.Op.isBatch() && len(r.batch) == 0 {
		return false
	}
	isInvalid := func(cast term.Raw) bool { return term.Valid(cast) != nil }
	return r.Op == adopt || !slices.ContainsFunc(r.casts(), isInvalid)
}

// HandleInfo receives replies, and the exits of other hosts.
func (r *router) HandleInfo(_ *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if down, ok := message.(gen.MessageDown); ok {
		r.host.onPeerDown(down.Pid)
	} else {
		r.host.onReply(message)
	}
	return gen.ServerStatusOK
}

// reply answers a call that the process p has received. It drops the reply if the caller's node has
// disconnected, because ergo would dial it.
func (h *Host) reply(p *gen.ServerProcess, to gen.ServerFrom, reply etf.Term) {
	if h.isConnected(to.Pid) {
		h.transmit(func() { _ = p.SendReply(to, reply) }) // the caller times out
	}
}

// onPeerDown ends the attempts that await the reply of a host.
func (h *Host) onPeerDown(peer etf.Pid) {
	h.mu.Lock()
	defer h.unlock()
	delete(h.monitored, peer)
	for _, a := range h.awaiting {
		if a.instance == nil && a.peer == peer {
			h.answer(a, outcome{verdict: indeterminate})
		}
	}
}

// onReply passes on the message {Ref, Reply} of an instance or another host. It ignores other
// messages.
func (h *Host) onReply(message etf.Term) {
	parts, _ := message.(etf.Tuple)
	if len(parts) != 2 {
		return
	}
	ref, _ := parts[0].(etf.Ref)
	h.mu.Lock()
	a := h.awaited(ref)
	h.unlock()
	if a == nil {
		return
	}
	var o outcome
	if a.instance != nil {
		o = a.instance.outcomeOf(parts[1])
	} else {
		o = parseOutcome(parts[1])
	}
	h.mu.Lock()
	defer h.unlock()
	h.answer(a, o)
}

// accept passes an attempt to its entity, which starts if it belongs on this host.
func (h *Host) accept(a *attempt) {
	a.arrivedAt, a.fault = time.Now(), h.faultOf(&a.Request)
	h.mu.Lock()
	defer h.unlock()
	h.lastArrival = a.arrivedAt
	if h.tenure == nil {
		h.answer(a, outcome{verdict: unavailable})
	} else {
		h.tenure.accept(a)
	}
}

// faultOf returns why the actor could not handle one of the new casts in a request, or "".
func (h *Host) faultOf(r *Request) verdict {
	if h.CheckCast == nil || r.Op == adopt {
		return ""
	}
	for _, cast := range r.casts() {
		switch err := h.CheckCast(cast); {
		case errors.Is(err, ErrUnknownRequest):
			return unknownRequest
		case err != nil:
			h.log().Warn("request does not fit the type of its handler", "id", r.ID, "err", err)
			return badRequest
		}
	}
	return ""
}
