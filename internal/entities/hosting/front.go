package hosting

import (
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// hostEnvKey is the key of the Host in the environment of its front.
const hostEnvKey gen.EnvKey = "paxoskv:Host"

// Of returns the host of a process that Kind has described, or nil. p may be nil.
func Of(p gen.Process) *Host {
	if p == nil {
		return nil
	}
	h, _ := p.Env(hostEnvKey).(*Host)
	return h
}

// front is the supervised process of a host, whose exit starts the drain. That of a kind serves the
// requests of nodes without a client, and that of a singleton serves lookups.
type front struct {
	ergoext.Server
	spec spec
	// endReservation ends the reservation of a kind's name. It is nil for a singleton.
	endReservation func()
}

// failure is the message with which a host stops its front.
type failure struct{ reason error }

// Init starts the host. It does not wait for the host key.
func (f *front) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	h, err := newHost(f.spec, p.Process)
	if err != nil {
		return err
	}
	p.State = h
	if h.singleton {
		p.SetEnv(ergoext.RPCKey, ergoext.RPC{Module: coord.SingletonModule, Function: coord.SingletonChild, Result: h.lookUpSingleton})
	} else {
		p.SetEnv(hostEnvKey, h)
		f.endReservation()
	}
	ergoext.LinkAbove(p)
	h.start()
	return nil
}

// fail makes the front exit, unless it has. It retries while the mailbox is full.
func (h *Host) fail(reason error) {
	var err error
	send := func() { err = h.front.Send(h.front.Self(), failure{reason}) }
	for ergoext.While(h.front, send) && err != nil {
		sleep.For(h.front.Context(), ergoext.MinBackoff)
	}
}

// HandleInfo exits after a failure.
func (*front) HandleInfo(_ *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if m, ok := message.(failure); ok {
		return m.reason
	}
	return gen.ServerStatusOK
}

// HandleCall routes a request, or replies to the lookup of a singleton.
func (*front) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	h := p.State.(*Host)
	if h.singleton && atom(message) == coord.SingletonChild {
		return h.lookUpSingleton(), gen.ServerStatusOK
	}
	r, deadline, ok := parsePlain(message)
	if !ok && !h.singleton && atom(decodeShort(message)) == entitykey.ActivityRequest {
		return h.plainReply(Call, success(h.stats.Activity()), from.Pid), gen.ServerStatusOK
	}
	if h.singleton || !ok {
		return malformed(message).term(), gen.ServerStatusOK
	}
	h.routeAsync(h.alive, r, deadline, func(o outcome) {
		h.reply(p, from, h.plainReply(r.Op, o, from.Pid)) // fails once the front has exited; the caller monitors it
	})
	return nil, gen.ServerStatusIgnore
}

// HandleCast routes {cast, Id, Message}.
func (*front) HandleCast(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	h := p.State.(*Host)
	if !h.singleton {
		h.castPlain(message)
	}
	return gen.ServerStatusOK
}

// HandleDirect implements gen.Process.Children.
func (*front) HandleDirect(p *gen.ServerProcess, _ etf.Ref, message any) (any, gen.DirectStatus) {
	if _, ok := message.(gen.MessageDirectChildren); !ok {
		return nil, lib.ErrUnsupportedRequest
	}
	return p.State.(*Host).instances(), gen.DirectStatusOK
}

// parsePlain parses {call, Id, Request}, {call, Id, Request, TimeoutMs | Options},
// {cast, Id, Message}, {once, Id, Request, Options}, {start, Id}, {delete, Id},
// {delete, Id, Options}, {retry, Id} and {retry, Id, Positions}.
func parsePlain(message any) (r Request, deadline time.Time, ok bool) {
	parts := elements(message, 4)
	if len(parts) < 2 {
		return r, deadline, false
	}
	r, ok = parseTarget(parts[0], parts[1])
	deadline = time.Now().Add(DefaultTimeout)
	switch {
	case !ok, r.Op == Stop, r.Op == Fire, r.Op == Mail, r.Op.isBatch():
		return r, deadline, false
	case r.Op == Delete && len(parts) == 3:
		ok = r.parseDeleteOptions(parts[2])
		return r, deadline, ok
	case r.Op == Retry && len(parts) == 3:
		positions, isBinary := as[[]byte](parts[2])
		return newNotification(r.ID, positions), deadline, isBinary && isNotification(positions)
	case !r.Op.HasPayload():
		return r, deadline, len(parts) == 2
	case len(parts) == 2:
		return r, deadline, false
	}
	payload, err := encode(parts[2])
	r.Payload = payload
	switch {
	case r.Op == Call && len(parts) == 4:
		deadline, ok = r.parseCallOptions(parts[3])
	case r.Op == Once && len(parts) == 4:
		deadline, ok = r.parsePlainKey(parts[3])
	case r.Op == Once, len(parts) != 3:
		return r, deadline, false
	}
	return r, deadline, ok && err == nil
}

// parseCallOptions parses the timeout of a call, or a map with the optional keys timeout and stale.
func (r *Request) parseCallOptions(options any) (deadline time.Time, ok bool) {
	pairs, ok := pairsOf(options)
	if !ok {
		return parseDeadline(options)
	}
	deadline = time.Now().Add(DefaultTimeout)
	for _, option := range pairs {
		switch atom(option.Key) {
		case "timeout":
			deadline, ok = parseDeadline(option.Value)
		case staleOption:
			r.AcceptsStale, ok = option.Value.(bool)
		default:
			ok = false
		}
		if !ok {
			break
		}
	}
	return deadline, ok
}

// plainReply returns the reply to a request of parsePlain, in a form that reaches the caller as a
// term.
func (h *Host) plainReply(op Op, o outcome, caller etf.Pid) etf.Term {
	switch {
	case o.verdict != succeeded:
		return o.term()
	case op == Cast, op == Delete:
		return etf.Atom(succeeded)
	case caller.Node != h.self.Node && h.store.Driver.Peers().Transport().IsErgo(string(caller.Node)):
		return etf.Tuple{etf.Atom(succeeded), peers.ForErgo(o.value)}
	case caller.Node != h.self.Node:
		return etf.Tuple{etf.Atom(succeeded), o.value}
	}
	value, err := term.Decode(o.value)
	if err != nil {
		return outcome{verdict: indeterminate}.term()
	}
	return etf.Tuple{etf.Atom(succeeded), value}
}
