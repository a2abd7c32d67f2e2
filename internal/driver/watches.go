package driver

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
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
