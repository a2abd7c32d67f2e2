package watch

import "github.com/paxoskv/paxoskv/internal/paxos"

// Subscriber watches one key, a Selection or all keys of a bucket. Its events are queued until Take
// removes them. If the queue overflows, they are dropped, and the subscriber receives Missed and a
// snapshot of the current state.
type Subscriber struct {
	client paxos.Client
	// stateOnly is set for a subscriber without a queue: see NewStateSubscriber. awaitsAbsence is
	// also set for one of NewAbsenceSubscriber.
	stateOnly, awaitsAbsence bool
	// notified is set from a paxos.EventsReady until the next Feeds.Take.
	notified bool

	feed      *feed
	key       paxos.Key
	wide      bool
	maxQueued int
	// some restricts a wide subscriber; the zero value selects all keys.
	some Selection
	// listed is set once a quorum has listed the selected keys.
	listed bool

	// missed is set if the next event is Missed for all keys, which invalidates everything reported
	// so far.
	missed bool
	queue  []queuedEvent
	bytes  int // approximate size of the entries in queue that were not deferred
	// deferred is nil until an event lacks its value.
	deferred *deferredEvents
	// lost has the entries for which Damaged is due.
	lost map[paxos.Key]*paxos.Entry
	// slot is the next hash slot of the snapshot: waiting before the snapshot starts, and
	// paxos.Slots after it. Events for this and later slots are dropped, because the snapshot will
	// include their effects.
	slot int
	// wantedRound is the poll round that must complete before Current, or 0 if the subscriber waits
	// for none.
	wantedRound uint64
	// since is the serial of the feed's last get when that wait started.
	since uint64
	// ready is set if Current is to follow the snapshot and the queued events.
	ready bool
	// behind is set if Behind was sent and the subscriber has not caught up since.
	behind bool
}

type queuedEvent struct {
	Event
	wasDeferred bool
}

// NewSubscriber returns a subscriber to one key, or to all keys of a bucket if key is empty. At
// most limit events are queued for it. The client receives paxos.EventsReady.
func NewSubscriber(client paxos.Client, key paxos.Key, limit int) *Subscriber {
	return &Subscriber{client: client, key: key, wide: key == "", maxQueued: limit}
}

// NewStateSubscriber returns a subscriber that needs only the latest state of one key. It has no
// queue and gets no notice: after an event, Feeds.TakeChanged returns its client, which calls
// Latest.
func NewStateSubscriber(client paxos.Client, key paxos.Key) *Subscriber {
	return &Subscriber{client: client, key: key, stateOnly: true}
}

// NewAbsenceSubscriber returns a subscriber without a queue, whose client receives one
// paxos.EventsReady as soon as the key has no value.
func NewAbsenceSubscriber(client paxos.Client, key paxos.Key) *Subscriber {
	return &Subscriber{client: client, key: key, stateOnly: true, awaitsAbsence: true}
}

func (s *Subscriber) isKeyAbsent() bool {
	e, ok := s.Latest()
	return ok && !e.Live()
}

// Latest returns the newest known entry of a state subscriber's key, which may be nil, a stub or a
// tombstone. ok is false until the feed has caught up, and while the state is unknown.
func (s *Subscriber) Latest() (e *paxos.Entry, ok bool) {
	k, _ := s.feed.lookup(s.key)
	return k.entry, s.slot != waiting && !s.feed.unknown.has(s.key)
}

// weight returns the approximate size of the event in bytes.
func (e Event) weight() int { return len(e.Key) + e.Entry.Weight() }

// maxTakeBytes is the size of the events at which Take stops. The caller keeps what it has taken,
// however slow it is.
const maxTakeBytes = 256 << 10

// waiting is the value of Subscriber.slot before the snapshot starts.
const waiting = -1

// maxQueueBytes bounds the approximate size of the entries queued for one subscriber.
const maxQueueBytes = 16 << 20

// add registers a subscriber. Its snapshot starts once the feed has caught up, or at once for a
// permanent entry.
func (f *feed) add(s *Subscriber) *Subscriber {
	s.feed, s.slot = f, waiting
	key := s.key
	if s.wide {
		f.addWide(s)
	} else {
		if f.narrow[key] == nil {
			f.narrow[key] = make(map[*Subscriber]struct{})
		}
		f.narrow[key][s] = struct{}{}
	}
	if s.wide {
		s.await(f)
	} else if e := f.final(key); e != nil {
		f.learn(key, e, true)
		s.beginSnapshot() // nothing newer will ever be chosen
	} else {
		s.await(f)
	}
	return s
}

// addWide registers a wide subscriber, and has the members list its keys if the feed does not track
// them yet.
func (f *feed) addWide(s *Subscriber) {
	if s.some.Has == nil {
		f.widen()
		f.dense++
	} else {
		f.listPath(s.some.Path)
	}
	f.wide[s] = struct{}{}
	f.paths.add(s)
}

// removeWide removes a wide subscriber, and releases the state of the keys that only it has
// watched.
func (f *feed) removeWide(s *Subscriber) {
	if _, subscribed := f.wide[s]; !subscribed {
		return
	}
	delete(f.wide, s)
	f.paths.remove(s)
	if s.some.Has == nil {
		f.dense--
	}
	switch {
	case f.dense > 0:
	case s.some.Has != nil && len(f.wide) > 0:
		f.forgetPath(s.some.Path)
	default:
		f.narrowDown()
	}
}

// Unsubscribe removes a subscriber, and reports whether the feed has others.
func (f *feed) Unsubscribe(s *Subscriber) (left bool) {
	f.awaiting.drop(s)
	if s.wide {
		f.removeWide(s)
	} else if subs := f.narrow[s.key]; subs != nil {
		delete(subs, s)
		if len(subs) == 0 {
			delete(f.narrow, s.key)
			f.onKeyUnwatched(s.key)
		}
	}
	return len(f.wide)+len(f.narrow) > 0
}

// widen restarts the polls for a new subscriber to all keys, which needs a full listing, unless the
// feed tracks them.
func (f *feed) widen() {
	if f.dense == 0 {
		f.listed = false
		for _, r := range f.readers {
			*r = reader{}
		}
	}
}

// onKeyUnwatched releases the state of a key that has lost its last narrow subscriber. It takes
// constant time, because very many subscriptions may be canceled at once.
func (f *feed) onKeyUnwatched(key paxos.Key) {
	if !f.watched(key) {
		f.forget(paxos.SlotOf(key), key)
		for _, r := range f.readers {
			delete(r.unreported, key)
		}
	} else if k, _ := f.lookup(key); !k.live() {
		f.rememberErased(key)
	}
}

// forget removes the state of a key.
func (f *feed) forget(slot int, key paxos.Key) {
	delete(f.known[slot], key)
	f.values.drop(key)
	f.paths.update(slot, key, false)
}

// narrowDown releases the state of the keys that are no longer watched, after a wide subscriber was
// removed.
func (f *feed) narrowDown() {
	for slot, keys := range f.known {
		for key := range keys {
			if !f.watched(key) {
				f.forget(slot, key)
			}
		}
	}
	f.forgetUnreported()
	if len(f.wide) == 0 {
		f.erasedKeys = nil
	}
}

// await makes the subscriber wait until the feed has learned everything that was chosen up to now.
func (s *Subscriber) await(f *feed) {
	s.ready, s.wantedRound, s.since = false, f.round+1, f.serial
	f.urgent = true
	f.awaiting.add(s)
}

// beginSnapshot ends that wait. Take then returns the rest of the snapshot, the queued events and
// Current.
func (s *Subscriber) beginSnapshot() {
	s.wantedRound, s.ready, s.behind = 0, true, false
	s.slot, s.listed = max(s.slot, 0), s.some.Has != nil
	if s.stateOnly {
		s.slot = paxos.Slots
	}
	s.wake()
}

// restart drops the queued events. The subscriber receives Missed, and a new snapshot once the feed
// has caught up.
func (s *Subscriber) restart(f *feed) {
	s.missed = s.missed || s.slot != waiting
	s.queue, s.bytes, s.deferred, s.lost, s.slot = nil, 0, nil, nil, waiting
	s.await(f)
	s.wake()
}

// fallBehind sends Behind, at most once until the subscriber has caught up.
func (s *Subscriber) fallBehind(f *feed) {
	s.await(f)
	if s.slot != waiting && !s.behind {
		s.behind = true
		s.push(f, Event{Kind: Behind})
	}
}

// deliver queues an event, preceded by Missed if missed is set, unless the snapshot has yet to
// reach the key's slot.
func (s *Subscriber) deliver(f *feed, slot int, missed bool, e Event) {
	if !s.wide {
		slot = 0
	}
	switch old, isDeferred := s.deferred.get(e.Key); {
	case s.slot <= slot:
	case isDeferred:
		s.replaceDeferred(f, old, e)
	case e.Entry.IsStub() && !s.stateOnly:
		s.deferEvent(e.Key, deferredEvent{missed: missed})
		s.wake() // Take requests the value
	default:
		s.pushChange(f, missed, e)
	}
}

// pushChange queues the event of a key, preceded by Missed if missed is set.
func (s *Subscriber) pushChange(f *feed, missed bool, e Event) {
	if missed {
		s.push(f, Event{Kind: Missed, Key: e.Key})
	}
	s.push(f, e)
}

// push queues an event, or restarts the subscriber if its queue is full.
func (s *Subscriber) push(f *feed, e Event) {
	switch {
	case s.stateOnly:
		s.wake()
	case s.slot == waiting: // its queue has just overflowed
	case s.isQueueFull():
		s.restart(f)
	default:
		s.queue = append(s.queue, queuedEvent{Event: e})
		s.bytes += e.weight()
		s.wake()
	}
}

func (s *Subscriber) isQueueFull() bool {
	queued := len(s.queue)
	if s.deferred != nil {
		queued -= s.deferred.queued
	}
	return queued >= s.maxQueued || s.bytes > maxQueueBytes
}

// wake records that the subscriber may have events.
func (s *Subscriber) wake() {
	switch {
	case s.stateOnly && !s.awaitsAbsence:
		s.feed.changed = append(s.feed.changed, s.client)
	case s.awaitsAbsence && !s.isKeyAbsent():
	case !s.notified:
		s.notified = true
		s.feed.woken = append(s.feed.woken, s)
	}
}

// notifyWoken outputs the notices for the subscribers that were woken.
func (f *feed) notifyWoken(out *paxos.Output) {
	for _, s := range f.woken {
		out.Notices = append(out.Notices, paxos.Notice{Kind: paxos.EventsReady, Client: s.client})
	}
	clear(f.woken)
	f.woken = f.woken[:0]
}

// Take removes and returns the next events of a subscriber, up to about limit and maxTakeBytes. It
// does not wait.
func (f *feed) Take(s *Subscriber, limit int) []Event {
	var events []Event
	if s.missed {
		s.missed = false
		events = append(events, Event{Kind: Missed})
	}
	bytes := 0
	for indexed := 0; s.slot != waiting && s.slot < paxos.Slots && len(events) < limit; s.slot++ {
		if s.deferred.len() >= maxDeferredKeys {
			break
		}
		if indexed > maxIndexedPerTake || bytes > maxTakeBytes {
			s.wake() // the next Take continues
			break
		}
		if s.some.Has != nil {
			indexed += f.index(s.slot)
		}
		before := len(events)
		events = f.appendSnapshot(s, events)
		for _, e := range events[before:] {
			bytes += e.weight()
		}
	}
	if s.slot < paxos.Slots && s.deferred == nil {
		return events
	}
	events = s.appendQueued(events, limit, bytes)
	f.requestValues(s)
	if s.slot == paxos.Slots && len(s.queue)+s.deferred.len() == 0 {
		s.queue, s.deferred = nil, nil
		events = s.appendLost(events)
		if s.ready {
			s.ready = false
			events = append(events, Event{Kind: Current})
		}
	}
	return events
}

// appendQueued moves queued events to events, whose size is bytes, up to limit and maxTakeBytes.
func (s *Subscriber) appendQueued(events []Event, limit, bytes int) []Event {
	n := min(len(s.queue), max(0, limit-len(events)))
	for i, e := range s.queue[:n] {
		bytes += e.weight()
		if bytes > maxTakeBytes && len(events) > 0 {
			n = i
			s.wake() // the next Take continues
			break
		}
		events = append(events, e.Event)
		if e.wasDeferred {
			s.deferred.queued--
			s.deferred.windowBytes -= e.weight()
		} else {
			s.bytes -= e.weight()
		}
	}
	clear(s.queue[:n]) // the array would keep their entries
	s.queue = s.queue[n:]
	return events
}

// appendSnapshot appends a Chosen event for each live key that the subscriber watches in its
// current slot, or defers it.
func (f *feed) appendSnapshot(s *Subscriber, events []Event) []Event {
	add := func(key paxos.Key, k keyState) {
		switch e := f.values.complete(key, k.entry); {
		case e.IsStub():
			s.deferEvent(key, deferredEvent{inSnapshot: true})
		case e.Live():
			events = append(events, EventOf(key, e))
		}
	}
	if !s.wide {
		k, _ := f.lookup(s.key)
		add(s.key, k)
		s.slot = paxos.Slots - 1 // one key completes the snapshot
		return events
	}
	if s.some.Has != nil {
		for _, k := range f.paths.within(s.slot, s.some.Path) {
			if s.some.Has(k.key) {
				add(k.key, f.known[s.slot][k.key])
			}
		}
		return events
	}
	for key, k := range f.known[s.slot] {
		add(key, k)
	}
	return events
}
