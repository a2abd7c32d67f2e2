package hosting

import (
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
)

// routerMailboxSize is the number of messages that may wait for a router. Package dist buffers
// further ones.
const routerMailboxSize = 8192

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
	acceptsCause := request.acceptsCause
	respond := func(o outcome) { h.reply(p, from, o.hostReply(acceptsCause)) }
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
	answer := h.answer
	if a.instance != nil {
		o, answer = a.instance.outcomeOf(parts[1]), a.instance.reply
	} else {
		o = parseOutcome(parts[1])
	}
	h.mu.Lock()
	defer h.unlock()
	answer(a, o)
}

// accept passes an attempt to its entity, which starts if it belongs on this host.
func (h *Host) accept(a *attempt) {
	a.completeFingerprint()
	a.arrivedAt, a.arrival, a.fault = time.Now(), fenced.Now(), h.faultOf(&a.Request)
	h.mu.Lock()
	defer h.unlock()
	h.lastArrival = a.arrivedAt
	switch {
	case h.mandate == nil:
		h.answer(a, outcome{verdict: unavailable})
	case (a.Op == Once || a.Op == Mail) && !h.isRepeatable():
		h.answer(a, outcome{verdict: badRequest})
	default:
		h.mandate.accept(a)
	}
}

// faultOf returns the reply to a request with a new cast that the actor could not handle, or nil.
func (h *Host) faultOf(r *Request) *outcome {
	if h.code == nil || r.Op == adopt {
		return nil
	}
	for _, cast := range r.casts() {
		if o := refusalOf(h.code, cast); o.verdict != "" {
			if o.verdict == badRequest { // the sender of a gen_server cast gets no reply
				h.log().Warn("request does not fit the type of its handler", "id", r.ID, "err", o.text)
			}
			return new(o)
		}
	}
	return nil
}
