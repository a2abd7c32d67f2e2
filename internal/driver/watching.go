package driver

import (
	"cmp"
	"context"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/status"
)

// watchOptions returns the configuration of the node's watches.
func (s *Driver) watchOptions() watch.Options {
	return watch.Options{CachedFinal: s.listener.Recall, Confirm: s.Silence().Milliseconds() / 2, Clock: monotonic,
		Lasting: s.listener.IsGeneration, Probe: s.newProbe()}
}

// Subscribe watches one key of a bucket, or all its keys if key is empty. Up to limit events are queued. It returns
// nil if the store is not running.
func (s *Driver) Subscribe(bucket, key paxos.Key, limit int) (sub *watch.Subscriber) {
	s.await(func(_ *machine.Node, out *paxos.Output) { sub = s.watches.Subscribe(now(), bucket, key, limit, out) })
	return sub
}

// SubscribeSome is Subscribe for the selected keys of a bucket.
func (s *Driver) SubscribeSome(bucket paxos.Key, some watch.Selection, limit int) (sub *watch.Subscriber) {
	s.await(func(_ *machine.Node, out *paxos.Output) {
		sub = s.watches.SubscribeSome(now(), bucket, some, limit, out)
	})
	return sub
}

// Unsubscribe ends a subscription.
func (s *Driver) Unsubscribe(sub *watch.Subscriber) {
	s.await(func(_ *machine.Node, out *paxos.Output) { s.watches.Unsubscribe(now(), sub, out) })
}

// TakeEvents removes and returns up to about limit queued events of a subscription. It does not wait for events.
func (s *Driver) TakeEvents(sub *watch.Subscriber, limit int) (events []watch.Event) {
	s.await(func(_ *machine.Node, out *paxos.Output) { events = s.watches.Take(now(), sub, limit, out) })
	return events
}

// InterruptWatches notifies the subscribers of a bucket that their events may be late.
func (s *Driver) InterruptWatches(bucket paxos.Key) {
	s.await(func(_ *machine.Node, out *paxos.Output) { s.watches.Interrupt(now(), bucket, out) })
}

// Rely has the node look after an owner, and calls told once: with ErrErased or ErrNoQuorum, with the error of the store
// if that ends first, or with the cause of ctx. It does not wait, and told must not block. An owner takes no goroutine,
// because a program may have very many.
func (s *Driver) Rely(ctx context.Context, o *watch.Holder, told func(why error)) {
	r := &reliance{told: told}
	o.Told = r.lost
	s.submit(input{do: func(t *task) {
		if s.core != nil {
			s.watches.AddHolder(now(), o, &t.out)
		} else {
			t.ends = append(t.ends, func() { r.end(cmp.Or(s.Err(), status.ErrClosed)) })
		}
	}}, false)
	r.store.hold(s.over, func() { r.end(s.Err()) })
	r.caller.hold(ctx, func() {
		s.step(func(_ *machine.Node, out *paxos.Output) { s.watches.RemoveHolder(now(), o, out) })
		r.end(context.Cause(ctx))
	})
}

// reliance is an owner that has not been told yet, and waits for the ends of its caller's context and of the store.
type reliance struct {
	told          func(why error)
	over          atomic.Bool
	caller, store waiter
}

func (r *reliance) lost(erased bool) {
	if erased {
		r.end(status.ErrErased)
	} else {
		r.end(status.ErrNoQuorum)
	}
}

func (r *reliance) end(why error) {
	if !r.over.Swap(true) {
		r.caller.release()
		r.store.release()
		r.told(why)
	}
}

// readWatched runs the gets that those who watch need. One that ends at once may ask for the next, so
// they have a goroutine of their own.
func (s *Driver) readWatched(rs []paxos.Read) {
	for _, r := range rs {
		wait := s.listener.Read(r.Key)
		if wait == nil {
			continue // nobody watches a bucket that is not here
		}
		go func() {
			result, err := wait()
			s.await(func(_ *machine.Node, out *paxos.Output) { s.watches.OnReadResult(now(), r, result, err == nil, out) })
		}()
	}
}
