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

// Subscribe watches one key of a bucket, or all its keys if key is empty. Up to limit events are queued. It returns nil
// if the driver is not running.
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

// Rely registers a holder with the state machine, and calls notify once: with ErrErased or ErrNoQuorum, with Err if the
// driver stops first, or with the cause of ctx. Rely does not wait, and notify must not block. A holder uses no
// goroutine, because a program may have very many.
func (d *Driver) Rely(ctx context.Context, o *watch.Holder, notify func(why error)) {
	d.RelyDuring(d.ctx, ctx, o, notify)
}

// RelyDuring is Rely, except that the holder is also notified with the cause of scope, which is derived from Context.
func (d *Driver) RelyDuring(scope, ctx context.Context, o *watch.Holder, notify func(why error)) {
	r := &holderWatch{notify: notify}
	o.OnLoss = r.onLoss
	d.submit(input{run: func(b *batch) {
		if d.core != nil {
			d.watches.AddHolder(now(), o, &b.out)
		} else {
			b.callbacks = append(b.callbacks, func() { r.finish(cmp.Or(d.Err(), status.ErrClosed)) })
		}
	}}, false)
	r.driver.register(scope, func() { d.removeHolder(o, r, context.Cause(scope)) })
	r.caller.register(ctx, func() { d.removeHolder(o, r, context.Cause(ctx)) })
}

func (d *Driver) removeHolder(o *watch.Holder, r *holderWatch, why error) {
	d.step(func(_ *machine.Node, out *paxos.Output) { d.watches.RemoveHolder(now(), o, out) })
	r.finish(why)
}

// holderWatch notifies a holder exactly once: of a loss, or when the context of its caller or of the driver is done.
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

// startWatchReads starts the gets that the watches requested. It runs in its own goroutine, because a get that
// completes immediately may request the next.
func (d *Driver) startWatchReads(rs []paxos.Read) {
	for _, r := range rs {
		wait := d.listener.Read(r.Key)
		if wait == nil {
			continue // a bucket that was never started has no watchers
		}
		go func() {
			result, err := wait()
			d.stepAndWait(func(_ *machine.Node, out *paxos.Output) { d.watches.OnReadResult(now(), r, result, err == nil, out) })
		}()
	}
}
