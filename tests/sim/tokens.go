package sim

import (
	"math/rand/v2"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the client that raises all fencing tokens, as a restore does, and checks the tokens
// of later puts.

// raise is one request to raise the tokens above token.
type raise struct {
	w     *world
	token uint64
	// end is its position in the global order of invocations and returns, or 0 until it has
	// succeeded.
	end uint64
}

// drawTokens adds raises. The calls are spread over a longer time, so that many of them follow a
// raise and a fault.
func (o *Options) drawTokens(r *rand.Rand) {
	o.Raises, o.Marks = 1+r.IntN(3), r.IntN(2) == 0
	o.Puts, o.Tied, o.Calls = 0.8, 0.7+0.3*r.Float64(), o.Calls+3
	o.Faults[faultProcessExit] = 8
}

// scheduleRaises starts the raises at random times. A token is just above the highest counter, or
// far above all clocks.
func (w *world) scheduleRaises() {
	for range w.opt.Raises {
		w.after(between(w.tok, 0, w.opt.Duration), func() {
			r := &raise{w: w}
			for _, h := range w.hosts {
				if h.running != nil {
					r.token = max(r.token, h.running.n.Counter())
				}
			}
			r.token += [...]uint64{1, 100_000, 1 << 40, 1 << 40}[w.tok.IntN(4)]
			w.raises = append(w.raises, r)
			r.attempt()
		})
	}
}

// attempt requests a promise from the members of a random node's configuration, and is repeated
// until a quorum has promised in that configuration. One request in four is lost, so that often no
// more than a quorum promises.
func (r *raise) attempt() {
	w := r.w
	if r.end != 0 {
		return
	}
	w.after(4*w.opt.Delay+2*w.opt.Sync, r.attempt)
	from := w.hosts[w.tok.IntN(len(w.hosts))].running
	if from == nil || from.paused {
		return
	}
	cfg, promised := from.n.Member.Config(), 0
	onReply := func(in *paxos.Config) {
		if in.Cluster != cfg.Cluster || in.Epoch != cfg.Epoch {
			return
		}
		promised++
		if promised == cfg.Quorum() && r.end == 0 {
			w.seq++
			r.end = w.seq
			w.stats.Raises++
			w.tracef("tokens are raised above %d in epoch %d", r.token, cfg.Epoch)
			if w.faulty && w.tok.IntN(4) == 0 {
				w.restartPersistentNodes()
			}
		}
	}
	for _, s := range cfg.Seats {
		if l := w.hostOf(s.Node.Name).running; l != nil && w.tok.IntN(4) > 0 {
			l.after(between(w.tok, 0, w.opt.Delay), func() { l.promiseTokens(r.token, onReply) })
		}
	}
}

// restartPersistentNodes crashes all nodes that have a disk, so that only their durable promises
// remain.
func (w *world) restartPersistentNodes() {
	for _, h := range w.hosts {
		if h.disk != nil && h.running != nil {
			h.running.crash()
			w.restart(h, between(w.tok, 3, 50))
		}
	}
}

// promiseTokens handles the request promise_tokens. A node that votes calls reply once its promise
// is durable.
func (l *incarnation) promiseTokens(token uint64, reply func(*paxos.Config)) {
	var cfg *paxos.Config
	l.do(func(out *paxos.Output) { cfg = l.n.PromiseTokens(l.clockNow(), token, out) })
	if cfg == nil {
		return
	}
	l.w.tracef("%s promises the tokens up to %d", l.id, token)
	var poll func()
	poll = func() {
		if l.n.TokensDurable(token) {
			l.w.after(between(l.w.tok, 0, l.w.opt.Delay), func() { reply(cfg) })
		} else {
			l.after(2, poll)
		}
	}
	poll()
}

// checkToken checks the token of a chosen entry against the raises that succeeded before its put
// started.
func (w *world) checkToken(e *paxos.Entry) {
	put := w.puts[e.Value]
	for _, r := range w.raises {
		if put == nil || r.end == 0 || put.begin < r.end {
			continue
		}
		w.stats.RaisedEntries++
		if e.Rev.Counter <= r.token {
			w.fail("a token that was not raised", "%s was chosen as %s after a raise above %d", put, e.Rev, r.token)
		}
	}
}

// pendingRaise describes a raise that has not succeeded, or returns nil.
func (w *world) pendingRaise() reason {
	for _, r := range w.raises {
		if r.end == 0 {
			return because("the tokens are not raised above %d", r.token)
		}
	}
	return nil
}
