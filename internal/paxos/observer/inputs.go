package observer

import (
	"cmp"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
	"github.com/paxoskv/paxoskv/internal/paxos/lockqueue"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// Options configures the observer of a node.
type Options struct {
	// Validity is how long a confirmation counts: half of the silence timeout, in milliseconds. 0
	// means confirm.DefaultValidity.
	Validity int64
	// CanProbe reports whether the driver carries out paxos.Output.Probes.
	CanProbe bool
	// CachedFinal looks up permanent entries that the local acceptor does not store. It may be nil.
	CachedFinal func(paxos.Key) *paxos.Entry
	// IsGeneration reports whether a tie is to the generation of a bucket. It may be nil.
	IsGeneration func(paxos.Tie) bool
	// EvictValues is watch.Options.EvictValues.
	EvictValues bool
}

// Inputs is the driver's only access to the observer of a node. Each method with an Output runs as
// one input of the machine.Node, so the node also processes everything that follows from it. now is
// the time of day in milliseconds.
type Inputs struct{ o *observer }

// Attach adds an observer to a node, before its first input. elapsed is as for SetElapsed.
func Attach(n *machine.Node, elapsed int64, opt Options) Inputs {
	validity := cmp.Or(opt.Validity, confirm.DefaultValidity)
	o := &observer{node: n, now: elapsed}
	o.feeds = watch.NewFeeds(n, watch.Options{CachedFinal: opt.CachedFinal, IsGeneration: opt.IsGeneration, EvictValues: opt.EvictValues})
	n.FollowReadCaches(opt.CachedFinal)
	o.tracker = confirm.NewTracker(n, o.feeds, validity, opt.IsGeneration)
	o.responder = confirm.NewResponder(n, validity)
	o.responder.CanProbe = opt.CanProbe
	o.locks = lockqueue.New(n, o.tracker, validity)
	n.SetObserver(o)
	return Inputs{o}
}

// SetElapsed sets the elapsed time for the following inputs of the node, including those that are
// not methods of Inputs. It must have been read after those inputs arrived.
func (in Inputs) SetElapsed(ms int64) { in.o.now = ms }

// Subscribe adds a subscriber to the feed of a bucket.
func (in Inputs) Subscribe(now int64, bucket paxos.Key, s *watch.Subscriber, out *paxos.Output) {
	in.o.node.Watch(now, out, func(out *paxos.Output) { in.o.feeds.Subscribe(in.o.now, bucket, s, out) })
}

// Unsubscribe ends a subscription.
func (in Inputs) Unsubscribe(now int64, s *watch.Subscriber, out *paxos.Output) {
	in.o.node.Watch(now, out, func(*paxos.Output) { in.o.feeds.Unsubscribe(s) })
}

// Take removes and returns up to about limit queued events of a subscription.
func (in Inputs) Take(now int64, s *watch.Subscriber, limit int, out *paxos.Output) (events []watch.Event) {
	in.o.node.Watch(now, out, func(out *paxos.Output) { events = in.o.feeds.Take(s, limit, out) })
	return events
}

// Interrupt notifies the subscribers of a bucket that their events may be late.
func (in Inputs) Interrupt(now int64, bucket paxos.Key, out *paxos.Output) {
	in.o.node.Watch(now, out, func(out *paxos.Output) { in.o.feeds.Interrupt(bucket, out) })
}

// AddHolder starts to track a holder.
func (in Inputs) AddHolder(now int64, h *confirm.Holder, out *paxos.Output) {
	o := in.o
	o.node.Watch(now, out, func(out *paxos.Output) {
		o.tracker.AddHolder(o.now, h, o.locks.HasRemoteWaiters(h.Key), out)
		o.locks.FollowTracker(o.now, out)
	})
}

// RemoveHolder stops tracking a holder.
func (in Inputs) RemoveHolder(now int64, h *confirm.Holder, out *paxos.Output) {
	o := in.o
	o.node.Watch(now, out, func(out *paxos.Output) {
		o.tracker.RemoveHolder(o.now, h)
		o.locks.FollowTracker(o.now, out)
	})
}

// OnReadResult handles the result of a paxos.Read that the node has output. ok is false if the read
// failed.
func (in Inputs) OnReadResult(now int64, r paxos.Read, result paxos.Result, ok bool, out *paxos.Output) {
	in.o.node.Watch(now, out, func(out *paxos.Output) { in.o.onReadResult(r, result, ok, out) })
}

// OnProbeReply handles the reply of a node in paxos.Output.Probes.
func (in Inputs) OnProbeReply(now int64, node string, out *paxos.Output) {
	in.o.node.Watch(now, out, func(out *paxos.Output) { in.o.responder.OnProbeReply(node, out) })
}

// AddWaiter appends a waiter to the queue of its key.
func (in Inputs) AddWaiter(now int64, x *lockqueue.Waiter, seen paxos.Rev, out *paxos.Output) {
	in.o.node.Watch(now, out, func(out *paxos.Output) { in.o.locks.AddWaiter(in.o.now, x, seen, out) })
}

// Requeue ends the turn of a waiter whose put has found another entry.
func (in Inputs) Requeue(now int64, x *lockqueue.Waiter, seen paxos.Rev, out *paxos.Output) {
	in.o.node.Watch(now, out, func(out *paxos.Output) { in.o.locks.Requeue(in.o.now, x, seen, out) })
}

// RemoveWaiter removes a waiter that has acquired its key or gives up.
func (in Inputs) RemoveWaiter(now int64, x *lockqueue.Waiter, acquired paxos.Rev, out *paxos.Output) {
	in.o.node.Watch(now, out, func(out *paxos.Output) { in.o.locks.RemoveWaiter(in.o.now, x, acquired, out) })
}

// Waiters returns the number of this node's waiters.
func (in Inputs) Waiters() int { return in.o.locks.Waiters() }

// IsContended reports whether a key is known to have waiters.
func (in Inputs) IsContended(key paxos.Key) bool { return in.o.locks.IsContended(key) }

// HoldersDependOn reports whether a holder would be notified if the named nodes stopped now.
func (in Inputs) HoldersDependOn(stopping []string) bool {
	return in.o.tracker.DependsOn(in.o.now, stopping)
}
