package watch

import (
	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A Chosen event whose value is not in memory is deferred: the feed reads the key again, as fast as
// the subscriber takes the results. A later event of the key replaces a deferred one, which
// therefore always stands for the key's reported state. Current waits until no event is deferred.

const (
	// maxWindowBytes bounds the values that are being read or queued for one subscriber's deferred
	// events, and maxWindowsBytes those of all wide subscribers of a feed. One value is always
	// allowed.
	maxWindowBytes, maxWindowsBytes = 1 << 20, 16 << 20
	// maxDeferredKeys is the number of deferred events at which a snapshot pauses.
	maxDeferredKeys = 2 * maxRefreshes
)

// deferredEvents has the deferred events of a subscriber.
type deferredEvents struct {
	byKey containers.Map[paxos.Key, deferredEvent]
	// unrequested has the keys whose values have yet to be requested, oldest first.
	unrequested containers.Queue[paxos.Key]
	// queued is the number of events in the subscriber's queue that were deferred. They count
	// toward windowBytes instead of the limits of the queue.
	queued int
	// windowBytes is the size of those events and of the requested values.
	windowBytes int
}

type deferredEvent struct {
	// inSnapshot is set if the subscriber has received nothing for the key, and so misses nothing.
	inSnapshot bool
	// missed is set if Missed must precede the event.
	missed bool
	// requestedBytes is the event's share of the window, or 0 until its value is requested.
	requestedBytes int
}

// len returns the number of deferred events. d may be nil.
func (d *deferredEvents) len() int {
	if d == nil {
		return 0
	}
	return len(d.byKey.Items)
}

// get returns the deferred event of a key. d may be nil.
func (d *deferredEvents) get(key paxos.Key) (e deferredEvent, isDeferred bool) {
	if d != nil {
		e, isDeferred = d.byKey.Items[key]
	}
	return e, isDeferred
}

func (d *deferredEvents) remove(key paxos.Key) {
	d.windowBytes -= d.byKey.Items[key].requestedBytes
	d.byKey.Delete(key)
}

// deferEvent defers the event of a key that has no deferred one.
func (s *Subscriber) deferEvent(key paxos.Key, e deferredEvent) {
	if s.deferred == nil {
		s.deferred = new(deferredEvents)
	}
	s.deferred.byKey.Set(key, e)
	s.deferred.unrequested.Push(key)
}

// replaceDeferred delivers e instead of the deferred event of its key.
func (s *Subscriber) replaceDeferred(f *feed, old deferredEvent, e Event) {
	old.missed = !old.inSnapshot
	if e.Entry.IsStub() {
		s.deferred.byKey.Set(e.Key, old)
		return
	}
	s.deferred.remove(e.Key)
	if old.inSnapshot && e.Kind == Erased {
		s.wake() // the snapshot or Current may have waited for the key
		return
	}
	s.pushChange(f, old.missed, e)
}

// queueDeferred queues the deferred event of a key, whose entry is e.
func (s *Subscriber) queueDeferred(key paxos.Key, e *paxos.Entry) {
	d := s.deferred
	add := func(e Event) {
		s.queue = append(s.queue, queuedEvent{Event: e, wasDeferred: true})
		d.queued++
		d.windowBytes += e.weight()
	}
	if d.byKey.Items[key].missed {
		add(Event{Kind: Missed, Key: key})
	}
	add(EventOf(key, e))
	d.remove(key)
	s.wake()
}

// requestValues fills the window of a subscriber once half of it is free, so that the reads share
// a survey.
func (f *feed) requestValues(s *Subscriber) {
	d, window := s.deferred, min(maxWindowBytes, maxWindowsBytes/max(len(f.wide), 1))
	if d == nil || d.windowBytes > window/2 {
		return
	}
	for d.windowBytes <= window && !d.unrequested.Empty() {
		key := d.unrequested.Pop()
		event, isDeferred := d.get(key)
		if !isDeferred || event.requestedBytes > 0 {
			continue
		}
		k, _ := f.lookup(key)
		if e := f.values.complete(key, k.entry); !e.IsStub() {
			s.queueDeferred(key, e)
			continue
		}
		event.requestedBytes = len(key) + k.entry.WholeWeight()
		d.byKey.Set(key, event)
		d.windowBytes += event.requestedBytes
		f.readValue(key)
	}
}

// readValue ensures that a key is read with its value. Subscribers share a running get.
func (f *feed) readValue(key paxos.Key) {
	p := f.pending[key]
	if p == nil {
		p = f.refresh(key)
	}
	p.needsValue = true
}

// supplyValue passes the value that a read has found to the subscribers that have requested it.
// p.needsValue stays set if the read has found another entry than the one that they wait for.
func (f *feed) supplyValue(key paxos.Key, p *pending, found *paxos.Entry) {
	k, _ := f.lookup(key)
	e := k.entry
	if e.IsStub() && hasValueOf(found, e) {
		e = e.WithValue(found.Value)
		f.values.keep(key, e)
	}
	if !p.needsValue {
		return
	}
	p.needsValue = false
	f.eachOf(key, func(s *Subscriber) {
		switch event, _ := s.deferred.get(key); {
		case event.requestedBytes == 0:
		case e.IsStub():
			p.needsValue = true
		default:
			s.queueDeferred(key, e)
		}
	})
}
