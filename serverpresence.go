package paxoskv

import (
	"context"
	"errors"
	"iter"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/term"
)

// WatchPresence returns the request that subscribes the actor to the arrivals and departures of the
// keys that start with prefix, or of all keys if that is nil. The actor receives the events of
// [Store.WatchPresence], each as a [MessagePresence], until it unsubscribes or exits. It must pass
// its messages to [DecodeMessage], because each event waits until the previous one is decoded.
//
// The request fails like WatchPrefix. After it has succeeded, the watch subscribes again whenever
// the bucket restarts or the connection to the servers' node closes. The actor then receives
// Behind, and no MessageClosed or MessageDisconnected. A second watch of a prefix replaces the
// first, and begins with the arrival of each current entry. The note on ordering of [Servers.Watch]
// applies.
func (s Servers) WatchPresence(prefix any) Request[struct{}] {
	about, err := s.presenceTopic(prefix)
	if err != nil {
		return inSteps(func(*exchange) (struct{}, error) { return struct{}{}, err })
	}
	return s.withdrawing(about, Request[struct{}]{steps: func(x *exchange) func() (struct{}, error) {
		w := &actorPresence{servers: s, prefix: prefix, actor: x.actor, intent: s.intend(x.actor, about)}
		return func() (struct{}, error) { return struct{}{}, w.start() }
	}})
}

// UnwatchPresence returns the request that cancels the actor's WatchPresence of the same prefix.
// DecodeMessage then returns no further event of that watch. The request needs no server.
func (s Servers) UnwatchPresence(prefix any) Request[struct{}] {
	about, err := s.presenceTopic(prefix)
	done := inSteps(func(*exchange) (struct{}, error) { return struct{}{}, err })
	if err != nil {
		return done
	}
	return s.withdrawing(about, done)
}

func (s Servers) presenceTopic(prefix any) (topic, error) {
	if prefix == nil {
		return topic{kind: presenceTopic}, nil
	}
	canonical, err := term.Key(s.view().toTerm(prefix))
	return topic{presenceTopic, string(canonical)}, err
}

// actorPresence is a presence watch of an actor. It runs on the actor's node, so that the set of
// keys outlasts the servers.
type actorPresence struct {
	servers Servers
	prefix  any
	actor   gen.Process
	// intent lasts as long as the watch.
	intent *intent
}

// start subscribes, and leaves the watch to a goroutine. A watch that is withdrawn meanwhile
// succeeds, as in subscribing.
func (w *actorPresence) start() error {
	ctx := w.intent.ctx
	first, err := w.subscribe(ctx, 0)
	switch {
	case err == nil:
		go w.servers.view().followPresence(ctx, first, w.subscribe, w.deliver)
	case errors.Is(context.Cause(ctx), errWithdrawn):
		return nil
	default:
		w.intent.cancel(nil)
	}
	return err
}

// minRelayBacklog is the number of events that a relay queues in addition to two for each present
// key. The limit grows with the keys, so that a listing of any size eventually fits.
const minRelayBacklog = 8192

// subscribe is the presenceSource of an actor. Each subscription has a relay of its own, so no
// message of an earlier one can follow.
func (w *actorPresence) subscribe(ctx context.Context, present int) (iter.Seq[Event], error) {
	s := w.servers
	ctx, cancel := context.WithCancel(ctx)
	isRemote := s.Node != "" && s.Node != w.actor.NodeName()
	relay, messages, err := ergoext.StartRelay(ctx, w.actor, minRelayBacklog+2*present, isRemote)
	watch, isSelected := w.request()
	if err == nil {
		_, err = watch.Call(relay)
	}
	if err != nil {
		cancel()
		return nil, err
	}
	return func(yield func(Event) bool) {
		defer cancel()
		for message := range messages {
			switch m := s.DecodeMessage(message).(type) {
			case MessageEvent:
				if isSelected(m.Event) && !yield(m.Event) {
					return
				}
			case MessageClosed, MessageDisconnected:
				return
			}
		}
	}, nil
}

// request returns the request for one subscription that covers the prefix, and the filter for its
// events. WatchPrefix would start two for a prefix with two forms, each with its own Current.
func (w *actorPresence) request() (Request[struct{}], func(Event) bool) {
	s, all := w.servers, func(Event) bool { return true }
	if w.prefix == nil {
		return s.WatchAll(), all
	}
	v := s.view()
	if v.formsOf(w.prefix) == nil {
		return s.WatchPrefix(w.prefix), all
	}
	v.prefix = &w.prefix
	either, _ := v.scope() // both forms are valid terms
	return s.WatchAll(), func(e Event) bool {
		if e.Kind != Chosen { // the tracker ignores the erasure of a key that it does not have
			return true
		}
		canonical, _ := term.Key(v.toTerm(e.Key))
		return either.Has(string(canonical))
	}
}

// firstResendDelay is how long an event may stay undecoded before it is sent again. The delay then
// doubles.
const firstResendDelay = 5 * time.Second

// deliver sends an event to the actor, and waits until the actor has decoded it. ergo drops the
// messages that do not fit into a queue while an actor is in a Call. So a burst of events must not
// fill that queue, and an event is sent again in case other messages have.
func (w *actorPresence) deliver(e Event) {
	ctx := w.intent.ctx
	d := &presenceDelivery{message: MessagePresence{w.servers.bucket(), w.prefix, e}, watch: ctx, decoded: make(chan struct{})}
	for delay := firstResendDelay; ; delay *= 2 {
		ergoext.Deliver(w.actor, &presenceNotice{d})
		select {
		case <-d.decoded:
			return
		case <-ctx.Done():
			return
		case <-time.After(delay):
		}
	}
}

// presenceDelivery is an event on its way to an actor.
type presenceDelivery struct {
	message MessagePresence
	// watch is canceled when the actor has unsubscribed.
	watch context.Context
	// first is the notice that was decoded first, and decoded is closed once it is set.
	first   atomic.Pointer[presenceNotice]
	decoded chan struct{}
}

// presenceNotice is one message with a delivery.
type presenceNotice struct{ delivery *presenceDelivery }

// decode returns the MessagePresence, or n itself if it is a duplicate or its watch is canceled.
func (n *presenceNotice) decode() etf.Term {
	d := n.delivery
	if d.first.CompareAndSwap(nil, n) {
		close(d.decoded)
	}
	if d.first.Load() != n || d.watch.Err() != nil {
		return n
	}
	return d.message
}
