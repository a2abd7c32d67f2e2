package driver

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/observer"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// observerOptions returns the configuration of the node's observer.
func (d *Driver) observerOptions() observer.Options {
	return observer.Options{Validity: d.Silence().Milliseconds() / 2, CanProbe: d.peers.Transport().Features().Probes,
		CachedFinal: d.listener.Recall, IsGeneration: d.listener.IsGeneration}
}

// watchClient is the client of a watch.Subscriber.
type watchClient interface {
	// onEventsReady is called with Driver.mu held.
	onEventsReady()
}

// A Subscriber is the client of a watch.
type Subscriber struct {
	// Wake is signaled when TakeEvents may have events to return.
	Wake chan struct{}

	queue *watch.Subscriber
}

func (s *Subscriber) onEventsReady() { wakeUp(s.Wake) }

// Subscribe watches one key of a bucket, or all its keys if key is empty. Up to limit events are
// queued. It returns nil if the driver is not running.
func (d *Driver) Subscribe(bucket, key paxos.Key, limit int) *Subscriber {
	s := &Subscriber{Wake: make(chan struct{}, 1)}
	s.queue = watch.NewSubscriber(s, key, limit)
	return d.subscribe(bucket, s)
}

// SubscribeSome is Subscribe for the selected keys of a bucket.
func (d *Driver) SubscribeSome(bucket paxos.Key, some watch.Selection, limit int) *Subscriber {
	s := &Subscriber{Wake: make(chan struct{}, 1)}
	s.queue = watch.NewSelectionSubscriber(s, some, limit)
	return d.subscribe(bucket, s)
}

func (d *Driver) subscribe(bucket paxos.Key, s *Subscriber) (added *Subscriber) {
	d.stepAndWait(func(_ *machine.Node, out *paxos.Output) {
		d.observer.Subscribe(now(), bucket, s.queue, out)
		added = s
	})
	return added
}

// Unsubscribe ends a subscription.
func (d *Driver) Unsubscribe(sub *Subscriber) {
	d.stepAndWait(func(_ *machine.Node, out *paxos.Output) { d.observer.Unsubscribe(now(), sub.queue, out) })
}

// TakeEvents removes and returns up to about limit queued events of a subscription. It does not
// wait for events.
func (d *Driver) TakeEvents(sub *Subscriber, limit int) (events []watch.Event) {
	d.stepAndWait(func(_ *machine.Node, out *paxos.Output) { events = d.observer.Take(now(), sub.queue, limit, out) })
	return events
}

// InterruptWatches notifies the subscribers of a bucket that their events may be late.
func (d *Driver) InterruptWatches(bucket paxos.Key) {
	d.stepAndWait(func(_ *machine.Node, out *paxos.Output) { d.observer.Interrupt(now(), bucket, out) })
}

// startWatchReads starts the reads that the watches requested. It runs in its own goroutine,
// because it may wait for a survey, and because a get that completes immediately may request the
// next.
func (d *Driver) startWatchReads(rs []paxos.Read) {
	single, shared := observer.SplitReads(rs)
	d.startWatchGets(single)
	for len(shared) > 0 {
		shared = d.surveyWatchReads(shared)
	}
}

// surveyWatchReads runs one survey, and returns the reads that it has not reached, so that only the
// values of one reply are in memory. It completes the decided reads in one step, and starts gets
// for the others.
func (d *Driver) surveyWatchReads(rs []paxos.Read) (rest []paxos.Read) {
	keys, withoutValues := make([]paxos.Key, len(rs)), true
	for i, r := range rs {
		keys[i], withoutValues = r.Key, withoutValues && r.WithoutValue
	}
	results := d.listener.SurveyFirst(keys, withoutValues)
	var undecided []paxos.Read
	d.stepAndWait(func(_ *machine.Node, out *paxos.Output) {
		undecided = d.observer.OnSurveyResults(now(), rs[:len(results)], results, out)
	})
	d.startWatchGets(undecided)
	return rs[len(results):]
}

func (d *Driver) startWatchGets(rs []paxos.Read) {
	for _, r := range rs {
		wait := d.listener.Read(r.Key)
		if wait == nil {
			continue // a bucket that was never started has no watchers
		}
		go func() {
			result, err := wait()
			d.stepAndWait(func(_ *machine.Node, out *paxos.Output) { d.observer.OnReadResult(now(), r, result, err == nil, out) })
		}()
	}
}
