package watch

import (
	"maps"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Subscriber watches one key, or all keys of the bucket. Its events wait until it takes
// them. If there are too many, they are dropped, and the subscriber gets Missed and the
// current state.
type Subscriber struct {
	// Wake holds a token if there may be something to take.
	Wake chan struct{}
	// holder is set instead for one who takes nothing, but looks at his key when there is news.
	holder *Holder

	feed      *Feed
	key       paxos.Key
	wide      bool
	maxQueued int
	// some restricts a wide subscriber; the zero value selects all keys.
	some Selection

	// missed says that everything that was reported is invalid.
	missed bool
	queue  []Event
	bytes  int // about what queue holds
	// slot is the first slot whose keys have not been reported: waiting before the first,
	// paxos.Slots after the last. Events for later keys are left out, because the state
	// that is reported later includes them.
	slot int
	// wantedRound is the round that has to be complete for the subscriber to be current; 0 if
	// it is current, or about to be.
	wantedRound uint64
	// since is the serial of the last get when it began to wait for that.
	since uint64
	// ready says that Current has to be sent after everything else.
	ready bool
	// behind says that Behind was sent since.
	behind bool
}

const waiting = -1

// maxQueueBytes is about how many bytes of entries wait for a subscriber.
const maxQueueBytes = 16 << 20

func (f *Feed) add(s *Subscriber) *Subscriber {
	s.feed, s.slot = f, waiting
	key := s.key
	if s.wide {
		f.widen()
		f.wide[s] = struct{}{}
		f.paths.add(s)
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

// Unsubscribe removes a subscriber, and returns whether any are left.
func (f *Feed) Unsubscribe(s *Subscriber) (left bool) {
	f.awaiting.drop(s)
	if s.wide {
		delete(f.wide, s)
		f.paths.remove(s)
		if len(f.wide) == 0 {
			f.narrowDown()
		}
	} else if subs := f.narrow[s.key]; subs != nil {
		delete(subs, s)
		if len(subs) == 0 {
			delete(f.narrow, s.key)
			f.onKeyUnwatched(s.key)
		}
	}
	return len(f.wide)+len(f.narrow) > 0
}

// widen prepares for the first subscriber to all keys: they have to be listed.
func (f *Feed) widen() {
	if len(f.wide) == 0 {
		f.listed = false
		for _, r := range f.readers {
			*r = reader{}
		}
	}
}

// onKeyUnwatched takes note that a key has no subscriber of its own any more. Very many may go at
// once, so it looks at this key alone.
func (f *Feed) onKeyUnwatched(key paxos.Key) {
	if len(f.wide) == 0 {
		delete(f.known[paxos.SlotOf(key)], key)
		for _, r := range f.readers {
			delete(r.unreported, key)
		}
	} else if k, _ := f.lookup(key); !k.live() {
		f.rememberErased(key)
	}
}

// narrowDown forgets the keys that nobody watches any more.
func (f *Feed) narrowDown() {
	for _, keys := range f.known {
		for key := range keys {
			if len(f.narrow[key]) == 0 {
				delete(keys, key)
			}
		}
	}
	for _, r := range f.readers {
		maps.DeleteFunc(r.unreported, func(key paxos.Key, _ paxos.Rev) bool { return len(f.narrow[key]) == 0 })
	}
	f.erasedKeys = nil
}

// await makes the subscriber wait until everything that was chosen by now is known.
func (s *Subscriber) await(f *Feed) {
	s.ready, s.wantedRound, s.since = false, f.round+1, f.serial
	f.urgent = true
	f.awaiting.add(s)
}

// beginSnapshot reports the current state to the subscriber.
func (s *Subscriber) beginSnapshot() {
	s.wantedRound, s.ready, s.behind = 0, true, false
	s.slot = max(s.slot, 0)
	if s.holder != nil {
		s.slot = paxos.Slots
	}
	s.wake()
}

// restart sends Missed, and the current state as soon as it is known.
func (s *Subscriber) restart(f *Feed) {
	s.missed = s.missed || s.slot != waiting
	s.queue, s.bytes, s.slot = nil, 0, waiting
	s.await(f)
	s.wake()
}

// fallBehind sends Behind, once.
func (s *Subscriber) fallBehind(f *Feed) {
	s.await(f)
	if s.slot != waiting && !s.behind {
		s.behind = true
		s.push(f, Event{Kind: Behind})
	}
}

func (s *Subscriber) deliver(f *Feed, slot int, missed bool, e Event) {
	if !s.wide {
		slot = 0
	}
	if s.slot <= slot {
		return
	}
	if missed {
		s.push(f, Event{Kind: Missed, Key: e.Key})
	}
	s.push(f, e)
}

func (s *Subscriber) push(f *Feed, e Event) {
	switch {
	case s.holder != nil:
		s.wake()
	case s.slot == waiting: // its queue has just overflowed
	case len(s.queue) >= s.maxQueued, s.bytes > maxQueueBytes:
		s.restart(f)
	default:
		s.queue = append(s.queue, e)
		s.bytes += e.Entry.Weight()
		s.wake()
	}
}

func (s *Subscriber) wake() {
	if s.holder != nil {
		s.feed.holdersToCheck = append(s.feed.holdersToCheck, s.holder)
		return
	}
	select {
	case s.Wake <- struct{}{}:
	default:
	}
}

// Take returns the next events for the subscriber: about most of them, and none if there
// is nothing now.
func (f *Feed) Take(s *Subscriber, limit int) []Event {
	var events []Event
	if s.missed {
		s.missed = false
		events = append(events, Event{Kind: Missed})
	}
	for indexed := 0; s.slot != waiting && s.slot < paxos.Slots && len(events) < limit; s.slot++ {
		if indexed > maxIndexedPerTake {
			s.wake() // the next Take continues
			break
		}
		indexed += f.index(s)
		events = f.appendSnapshot(s, events)
	}
	if s.slot < paxos.Slots {
		return events
	}
	n := min(len(s.queue), max(0, limit-len(events)))
	events = append(events, s.queue[:n]...)
	for _, e := range s.queue[:n] {
		s.bytes -= e.Entry.Weight()
	}
	if s.queue = s.queue[n:]; len(s.queue) == 0 {
		s.queue = nil
		if s.ready {
			s.ready = false
			events = append(events, Event{Kind: Current})
		}
	}
	return events
}

// appendSnapshot adds what the keys of the subscriber's slot hold.
func (f *Feed) appendSnapshot(s *Subscriber, events []Event) []Event {
	add := func(key paxos.Key, k keyState) {
		if k.live() {
			events = append(events, Event{Kind: Chosen, Key: key, Rev: k.rev(), Entry: k.entry})
		}
	}
	if !s.wide {
		k, _ := f.lookup(s.key)
		add(s.key, k)
		s.slot = paxos.Slots - 1 // the last
		return events
	}
	if s.some.Has != nil {
		f.paths.selected(s.slot, s.some, func(key paxos.Key) { add(key, f.known[s.slot][key]) })
		return events
	}
	for key, k := range f.known[s.slot] {
		add(key, k)
	}
	return events
}
