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
func (d *Driver) watchOptions() watch.Options {
	return watch.Options{CachedFinal: d.listener.Recall, Confirm: d.Silence().Milliseconds() / 2, Clock: monotonic,
		Lasting: d.listener.IsGeneration, Probe: d.newProbe()}
}

// Subscribe watches one key of a bucket, or all its keys if key is empty. Up to limit events are queued. It returns
// nil if the store is not running.
func (d *Driver) Subscribe(bucket, key paxos.Key, limit int) (sub *watch.Subscriber) {
	d.stepAndWait(func(_ *machine.Node, out *paxos.Output) { sub = d.watches.Subscribe(now(), bucket, key, limit, out) })
	return sub
}

// SubscribeSome is Subscribe for the selected keys of a bucket.
func (d *Driver) SubscribeSome(bucket paxos.Key, some watch.Selection, limit int) (sub *watch.Subscriber) {
	d.stepAndWait(func(_ *machine.Node, out *paxos.Output) {
		sub = d.watches.SubscribeSome(now(), bucket, some, limit, out)
	})
	return sub
}

// Unsubscribe ends a subscription.
func (d *Driver) Unsubscribe(sub *watch.Subscriber) {
	d.stepAndWait(func(_ *machine.Node, out *paxos.Output) { d.watches.Unsubscribe(now(), sub, out) })
}

// TakeEvents removes and returns up to about limit queued events of a subscription. It does not wait for events.
func (d *Driver) TakeEvents(sub *watch.Subscriber, limit int) (events []watch.Event) {
	d.stepAndWait(func(_ *machine.Node, out *paxos.Output) { events = d.watches.Take(now(), sub, limit, out) })
	return events
}

// InterruptWatches notifies the subscribers of a bucket that their events may be late.
func (d *Driver) InterruptWatches(bucket paxos.Key) {
	d.stepAndWait(func(_ *machine.Node, out *paxos.Output) { d.watches.Interrupt(now(), bucket, out) })
}

// Rely has the node look after an owner, and calls told once: with ErrErased or ErrNoQuorum, with the error of the store
// if that ends first, or with the cause of ctx. It does not wait, and told must not block. An owner takes no goroutine,
// because a program may have very many.
func (d *Driver) Rely(ctx context.Context, o *watch.Holder, notify func(why error)) {
	r := &holderWatch{notify: notify}
	o.Told = r.onLoss
	d.submit(input{run: func(b *batch) {
		if d.core != nil {
			d.watches.AddHolder(now(), o, &b.out)
		} else {
			b.callbacks = append(b.callbacks, func() { r.finish(cmp.Or(d.Err(), status.ErrClosed)) })
		}
	}}, false)
	r.driver.register(d.ctx, func() { r.finish(d.Err()) })
	r.caller.register(ctx, func() {
		d.step(func(_ *machine.Node, out *paxos.Output) { d.watches.RemoveHolder(now(), o, out) })
		r.finish(context.Cause(ctx))
	})
}

// holderWatch is an owner that has not been told yet, and waits for the ends of its caller's context and of the store.
type holderWatch struct {
	notify         func(why error)
	notified       atomic.Bool
	caller, driver contextHook
}

func (r *holderWatch) onLoss(erased bool) {
	if erased {
		r.finish(status.ErrErased)
	} else {
		r.finish(status.ErrNoQuorum)
	}
}

func (r *holderWatch) finish(why error) {
	if !r.notified.Swap(true) {
		r.caller.release()
		r.driver.release()
		r.notify(why)
	}
}

// startWatchReads runs the gets that those who watch need. One that ends at once may ask for the next, so
// they have a goroutine of their own.
func (d *Driver) startWatchReads(rs []paxos.Read) {
	for _, r := range rs {
		wait := d.listener.Read(r.Key)
		if wait == nil {
			continue // nobody watches a bucket that is not here
		}
		go func() {
			result, err := wait()
			d.stepAndWait(func(_ *machine.Node, out *paxos.Output) { d.watches.OnReadResult(now(), r, result, err == nil, out) })
		}()
	}
}
