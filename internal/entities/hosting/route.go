package hosting

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// immediateAttempts is the number of attempts without a delay. A move may take one at each of
	// two hosts, and a third.
	immediateAttempts = 3
	// maxAttemptDelay bounds the delay between later attempts, which doubles from a millisecond,
	// before jitter.
	maxAttemptDelay = 128 * time.Millisecond
	// minAttemptTime is the time that a delayed attempt needs. If the deadline cut it off, a
	// request that no host has accepted would be indeterminate.
	minAttemptTime = 50 * time.Millisecond
	// maxReplyMargin bounds the time that cutoffOf reserves for the reply of another host.
	maxReplyMargin = 100 * time.Millisecond
)

// cutoffOf returns the time at which another host gives up a request. It precedes the deadline, so
// that the caller learns whether the request was delivered.
func cutoffOf(deadline time.Time) time.Time {
	return deadline.Add(-min(maxReplyMargin, time.Until(deadline)/10))
}

// Do sends a request to the host of its entity, and returns the encoded result.
func (h *Host) Do(ctx context.Context, r Request) (term.Raw, error) {
	deadline, limited := ctx.Deadline()
	if !limited && r.Op == Once {
		deadline = time.Now().Add(KeyedTimeout)
	} else if !limited {
		deadline = time.Now().Add(DefaultTimeout)
	}
	cutoff := cutoffOf(deadline)
	if r.Sender != nil {
		// The request may reveal what earlier handlers have changed.
		if err := r.Sender.typed.Flush(ctx); err != nil {
			return nil, fmt.Errorf("%w: the sender's earlier changes are not saved: %v", ErrUnavailable, err)
		}
	}
	span := h.startSend(ctx, &r)
	o := h.admitAndRoute(ctx, r, deadline)
	h.endSend(span, o)
	if o.verdict == succeeded {
		return o.value, nil
	}
	cause := context.Cause(ctx)
	if cause == nil && limited && !time.Now().Before(cutoff) {
		cause = context.DeadlineExceeded
	}
	return nil, h.explain(o, cause)
}

// Go is Do without waiting, and with the default timeout. Another goroutine passes the result to
// done.
func (h *Host) Go(ctx context.Context, r Request, done func(term.Raw, error)) {
	h.routeAsync(ctx, r, time.Now().Add(DefaultTimeout), func(o outcome) { done(o.value, h.explain(o, context.Cause(ctx))) })
}

// explain returns the error of an outcome, with what this node knows of its cause. cause is why the
// caller stopped waiting, or nil.
func (h *Host) explain(o outcome, cause error) error {
	err := o.err()
	if o.verdict != unavailable && o.verdict != indeterminate {
		return err
	}
	switch stopping := h.store.Gate.Err(); {
	case o.verdict != unavailable:
	case stopping != nil:
		err = fmt.Errorf("%w: %w", err, stopping)
	case h.store.LacksClusterService():
		err = fmt.Errorf("%w: %s", err, h.store.MissingClusterService())
	case h.store.Bucket(bucket.DefaultBucket) == nil:
		err = fmt.Errorf("%w: %v", err, h.store.ErrUnknownBucket(bucket.DefaultBucket))
	case len(h.Nodes()) == 0:
		err = fmt.Errorf("%w: this node knows no host with an actor and a quorum", err)
	}
	if cause != nil {
		return fmt.Errorf("%w (%w)", err, cause)
	}
	return err
}

// routeAsync runs route in a goroutine, within the limits of a host.
func (h *Host) routeAsync(ctx context.Context, r Request, deadline time.Time, respond func(outcome)) {
	span := h.startSend(ctx, &r)
	done := func(o outcome) {
		h.endSend(span, o)
		respond(o)
	}
	if r.isTooLarge() { // busy would invite a retry
		go done(outcome{verdict: tooLarge})
		return
	}
	h.mu.Lock()
	defer h.unlock()
	if !h.routing.admits(&r) {
		h.stats.Refusals.Add(1)
		go done(outcome{verdict: busy})
		return
	}
	h.routing.add(&r)
	awaitCasts := h.behindPlainCasts(r.ID, deadline)
	go func() {
		o := outcome{verdict: unavailable}
		if awaitCasts() {
			o = h.admitAndRoute(ctx, r, deadline)
		}
		h.mu.Lock()
		h.routing.remove(&r)
		h.unlock()
		done(o)
	}()
}

// admitAndRoute is route for the request of a client, which a clean stop of the host or its node
// either finishes or refuses.
func (h *Host) admitAndRoute(ctx context.Context, r Request, deadline time.Time) outcome {
	if !h.enter() {
		return outcome{verdict: unavailable}
	}
	defer h.leave()
	if r.Op == Once {
		return h.routeKeyed(ctx, r, deadline)
	}
	o := h.route(ctx, r, deadline)
	delaySender(ctx, &r, o, deadline)
	return o
}

// enter reports whether the request of a client is admitted. It must then call leave.
func (h *Host) enter() bool {
	h.routed.Add(1) // before the check, so that retire cannot miss the request
	if h.isRetired.Load() || h.store.Gate.Enter() != nil {
		h.routed.Add(-1)
		return false
	}
	return true
}

func (h *Host) leave() {
	h.store.Gate.Leave()
	h.routed.Add(-1)
}

// route repeats a request only after a reply that it was not delivered.
func (h *Host) route(ctx context.Context, r Request, deadline time.Time) outcome {
	if r.isTooLarge() {
		return outcome{verdict: tooLarge}
	}
	o, delay := outcome{verdict: unavailable}, time.Millisecond
	cutoff := cutoffOf(deadline)
	var cause *longCallback
	for attempts := 1; ctx.Err() == nil && h.alive.Err() == nil; attempts++ {
		to := o.owner
		if o.verdict != moved {
			to = h.locate(&r)
		}
		if to == (etf.Pid{}) && (h.store.Gate.Err() != nil || r.Op == adopt) {
			break // as when all nodes stop; waiting for a host would only delay the stop
		}
		o = h.try(ctx, to, r, deadline, cutoff)
		if r.Op == Once && o.verdict == badRequest && !h.members.Load().isRepeatable(to) {
			return outcome{verdict: notRepeatable}
		}
		if !o.isUndelivered() {
			return o
		}
		r.scanned, cause = nil, cmp.Or(o.cause, cause)
		if attempts >= immediateAttempts {
			sleep.Jittered(ctx, min(delay, max(time.Until(deadline)/2, time.Millisecond)))
			delay = min(2*delay, maxAttemptDelay)
		}
		if time.Until(cutoff) <= 0 || attempts > immediateAttempts && time.Until(deadline) < minAttemptTime {
			break
		}
	}
	return outcome{verdict: unavailable, cause: cause}
}

// locate returns the host that should get a request, or zero. If no host is serving, a draining one
// still gets the requests of instances, which need them to finish. Other callers could keep up a
// backlog that no host would adopt.
func (h *Host) locate(r *Request) etf.Pid {
	if r.Sender != nil && h.active.Err() != nil && h.isServing(r.ID) {
		return h.self
	}
	members := h.members.Load()
	to := members.place(r.ID, r.version)
	if to == (etf.Pid{}) && r.Sender != nil {
		return members.placeDraining(r.ID)
	}
	return to
}

// isServing reports whether an entity has a serving instance on this host.
func (h *Host) isServing(id string) bool {
	h.mu.Lock()
	defer h.unlock()
	if h.mandate == nil {
		return false
	}
	e := h.mandate.entities[id]
	return e != nil && e.machine.State() == lifecycle.Serving
}

// try makes one attempt at one host, which may be zero.
func (h *Host) try(ctx context.Context, to etf.Pid, r Request, deadline, cutoff time.Time) outcome {
	outcomes := make(chan outcome, 1)
	a := &attempt{Request: r, deadline: deadline, respond: func(o outcome) { outcomes <- o }}
	switch {
	case to == h.self:
		h.accept(a)
	case to != etf.Pid{} && h.reach(ctx, to, cutoff):
		a.deadline = deadline.Add(r.replyGrace)
		h.forward(to, a, cutoff)
	default:
		return outcome{verdict: unavailable}
	}
	select {
	case o := <-outcomes:
		return o
	case <-ctx.Done():
	case <-h.alive.Done():
	}
	h.withdraw(a)
	return <-outcomes
}

// reach connects to the node of another host if necessary, and reports whether it is connected.
func (h *Host) reach(ctx context.Context, peer etf.Pid, deadline time.Time) bool {
	if h.isConnected(peer) {
		return true
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	dialed := h.store.Driver.Dial(string(peer.Node), peer.Creation)
	if dialed == nil {
		return false
	}
	// The host may be gone, so the caller places the request again without waiting for the whole
	// attempt.
	select {
	case <-dialed:
	case <-ctx.Done():
	case <-time.After(maxAttemptDelay):
	}
	return h.isConnected(peer)
}

// isConnected reports whether a message can be sent to a process without dialing its node.
func (h *Host) isConnected(p etf.Pid) bool {
	if p.Node == h.self.Node {
		return p.Creation == h.self.Creation
	}
	creation, serial := h.store.Driver.Peers().Transport().Link(string(p.Node))
	return serial != 0 && creation == p.Creation
}

// canMonitor reports whether ergo has registered the connection to a process, which it does shortly
// after isConnected is true. An earlier monitor would report an exit, and so make the requests that
// follow it indeterminate.
func (h *Host) canMonitor(p etf.Pid) bool {
	return p.Node == h.self.Node || slices.Contains(h.store.Node().Nodes(), string(p.Node))
}

// forward sends an attempt to another host.
func (h *Host) forward(to etf.Pid, a *attempt, cutoff time.Time) {
	h.mu.Lock()
	monitored := h.monitored[to]
	if !monitored && !h.canMonitor(to) {
		defer h.unlock()
		h.answer(a, outcome{verdict: unavailable})
		return
	}
	a.peer = to
	ref := h.expectReply(a)
	h.monitored[to] = true
	h.unlock()

	deliver := deliverCall(&a.Request, cutoff, h.members.Load().acceptsOptions(to))
	h.transmit(func() {
		if !monitored {
			h.router.MonitorProcess(to)
		}
		err := h.router.Send(to, etf.Tuple{etf.Atom("$gen_call"), etf.Tuple{h.self, ref}, deliver})
		if err != nil {
			h.mu.Lock()
			defer h.unlock()
			h.answer(a, outcome{verdict: unavailable})
		}
	})

	h.mu.Lock()
	defer h.unlock()
	h.begin(a) // after the send, which it would delay
}

// transmit calls send, in a new goroutine if the network stack may block it.
func (h *Host) transmit(send func()) {
	if h.store.Driver.Peers().Transport().Features().Blocks {
		go send()
	} else {
		send()
	}
}
