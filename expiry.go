package paxoskv

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// A lossRelay serves a WatchLoss of an entry with a deadline on another node. That node's notice
// does not arrive during a partition, so the relay also runs a timer. It subscribes instead of the
// actor, and delivers whichever notice comes first.
type lossRelay struct {
	ergoext.Server
	lossSubject
	rev     Rev
	actor   gen.Process
	process gen.Process
	// timeLeft requests the time to the deadline, and notice is the message for its expiry.
	timeLeft Request[time.Duration]
	notice   MessageLost
	// ctx is canceled when the relay has delivered a notice or was stopped. mu orders the delivery
	// against that.
	ctx    context.Context
	cancel context.CancelFunc
	mu     sync.Mutex
}

// lossSubject is what an Unwatch names: a server and a canonical key.
type lossSubject struct{ server, key string }

// lossRelays has the running relays.
var lossRelays = struct {
	sync.Mutex
	of map[subscribedNode]map[lossSubject]map[Rev]*lossRelay
}{of: make(map[subscribedNode]map[lossSubject]map[Rev]*lossRelay)}

// minPollDelay is the shortest time for which a relay waits before it checks for a renewal.
const minPollDelay = 5 * time.Millisecond

func (c call) subjectOf(key any) lossSubject {
	canonical, _ := term.Key(c.to.view().toTerm(key)) // the request reports an invalid key
	return lossSubject{c.server, string(canonical)}
}

// timeLeft returns the request for the time until the deadline of e, counted from when the request
// is sent.
func (s Servers) timeLeft(e Entry) Request[time.Duration] {
	k, err := s.encode("key", e.Key)
	return Request[time.Duration]{call: s.fixed(request.TimeLeftCall(k, e.Rev.term()), err), read: request.TimeLeftOf}
}

// startLossRelay starts the relay of the request c for the actor p, and stops the one that it
// replaces.
func startLossRelay(p gen.Process, c call) (_ *lossRelay, err error) {
	e := *c.expiring
	r := &lossRelay{lossSubject: c.subjectOf(e.Key), rev: e.Rev, actor: p, timeLeft: c.to.timeLeft(e),
		notice: MessageLost{Bucket: c.to.bucket(), Key: e.Key, Rev: e.Rev}}
	r.ctx, r.cancel = context.WithCancel(p.Context())
	r.process, err = p.Spawn("", gen.ProcessOptions{MailboxSize: 4, DirectboxSize: 1}, r)
	if err != nil {
		r.cancel()
		return nil, err
	}
	at := subscribedNode{p.Context(), c.to.Node}
	r.register(at).stop()
	context.AfterFunc(r.ctx, func() {
		r.unregister(at)
		ergoext.Kill(r.process) // the server monitors it, and drops the subscription
	})
	return r, nil
}

// register adds r to lossRelays, and returns the relay that it replaces, or nil.
func (r *lossRelay) register(at subscribedNode) *lossRelay {
	lossRelays.Lock()
	defer lossRelays.Unlock()
	if lossRelays.of[at] == nil {
		lossRelays.of[at] = make(map[lossSubject]map[Rev]*lossRelay)
	}
	subjects := lossRelays.of[at]
	if subjects[r.lossSubject] == nil {
		subjects[r.lossSubject] = make(map[Rev]*lossRelay)
	}
	replaced := subjects[r.lossSubject][r.rev]
	subjects[r.lossSubject][r.rev] = r
	return replaced
}

func (r *lossRelay) unregister(at subscribedNode) {
	lossRelays.Lock()
	defer lossRelays.Unlock()
	subjects := lossRelays.of[at]
	if subjects[r.lossSubject][r.rev] == r {
		delete(subjects[r.lossSubject], r.rev)
	}
	if len(subjects[r.lossSubject]) == 0 {
		delete(subjects, r.lossSubject)
	}
	if len(subjects) == 0 {
		delete(lossRelays.of, at)
	}
}

// stopLossRelays stops the relays of an actor for one subject at a node, or for all if only is nil.
func stopLossRelays(at subscribedNode, only *lossSubject) {
	lossRelays.Lock()
	defer lossRelays.Unlock()
	subjects := lossRelays.of[at]
	if only != nil {
		subjects = map[lossSubject]map[Rev]*lossRelay{*only: subjects[*only]}
	}
	for _, relays := range subjects {
		for _, r := range relays {
			r.stop()
		}
	}
}

// stop ends the relay, which may be nil. It delivers nothing after stop has returned.
func (r *lossRelay) stop() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cancel()
}

// HandleInfo forwards the server's notice.
func (r *lossRelay) HandleInfo(_ *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if _, isNotice := DecodeMessage(message).(MessageLost); isNotice {
		r.deliver(message)
	}
	return gen.ServerStatusOK
}

// deliver sends the first notice to the actor, and ends the relay. While the actor's mailbox is
// full, a goroutine retries.
func (r *lossRelay) deliver(notice etf.Term) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() == nil && r.actor.Send(r.actor.Self(), notice) != nil {
		time.AfterFunc(minPollDelay, func() { r.deliver(notice) })
		return
	}
	r.cancel()
}

func (r *lossRelay) reportLoss(why error) {
	notice := r.notice
	notice.Err = why
	r.deliver(notice)
}

// begin starts the timer, given the error of the subscription. It blocks until it knows the
// deadline, or has reported that it cannot confirm it. r may be nil.
func (r *lossRelay) begin(subscribed error) {
	if r == nil || subscribed != nil {
		r.stop()
		return
	}
	expiry, err := r.poll(time.Time{})
	switch {
	case err == nil:
		go r.follow(expiry)
	case errors.Is(err, request.ErrBadRequest): // a node of release 0.3
	case errors.Is(err, ErrErased), errors.Is(err, ErrClosed):
		r.reportLoss(err)
	default:
		r.reportLoss(ErrNoQuorum)
	}
}

// follow reports the loss at the expiry. It checks for a renewal whenever half of the remaining
// time has passed.
func (r *lossRelay) follow(expiry time.Time) {
	timer := time.AfterFunc(time.Until(expiry), func() { r.reportLoss(ErrErased) })
	defer timer.Stop()
	for sleep.For(r.ctx, max(time.Until(expiry)/2, minPollDelay)) {
		next, err := r.poll(expiry)
		if err == nil {
			expiry = next
			timer.Reset(time.Until(expiry))
		}
	}
}

// poll returns the latest local time at which the deadline has certainly not passed. known is its
// previous result.
func (r *lossRelay) poll(known time.Time) (time.Time, error) {
	sent := time.Now()
	left, err := r.timeLeft.Call(r.process)
	if err != nil {
		return known, err
	}
	// The deadline is between these bounds. A slow reply must not move the expiry back further than
	// it proves.
	earliest, latest := sent.Add(left), time.Now().Add(left)
	switch {
	case known.Before(earliest):
		return earliest, nil
	case known.After(latest):
		return latest, nil
	}
	return known, nil
}
