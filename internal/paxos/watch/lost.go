package watch

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A read of a key whose entry is lost has one of two results. Found with the lost entry means that
// this is chosen, so the feed records it like any stub. Damaged means that it may not be, so the
// state of the key is unknown until a later read succeeds. In both cases the refresh is complete,
// and delays no other key. The subscribers of the key receive Damaged after their other events.

// unknownReadInterval is how often a feed reads the keys whose state is unknown, in milliseconds.
const unknownReadInterval = 2000

// unknownKeys has the keys whose last read has found a newer entry that may not be chosen.
type unknownKeys struct {
	keys map[paxos.Key]struct{}
	// readAt is when they were last read again.
	readAt int64
}

func (u *unknownKeys) has(key paxos.Key) bool {
	_, isUnknown := u.keys[key]
	return isUnknown
}

// onLost handles a read that has found the lost entry e, after the feed has recorded it if it is
// chosen.
func (f *feed) onLost(key paxos.Key, e *paxos.Entry) {
	k, _ := f.lookup(key)
	if e.Rev.Less(k.rev()) {
		return // a newer entry was learned during the read
	}
	isUnknown := k.rev() != e.Rev
	if isUnknown {
		if f.unknown.keys == nil {
			f.unknown.keys = make(map[paxos.Key]struct{})
		}
		f.unknown.keys[key] = struct{}{}
	}
	f.eachOf(key, func(s *Subscriber) {
		// A subscriber that has received the value needs no event.
		if _, isDeferred := s.deferred.get(key); isDeferred || isUnknown && !s.stateOnly {
			s.addLost(key, e)
		}
	})
}

// markKnown records that the state of a key is known again.
func (f *feed) markKnown(key paxos.Key) {
	if f.unknown.has(key) {
		delete(f.unknown.keys, key)
		f.eachOf(key, (*Subscriber).wake)
	}
}

// refreshUnknown reads the keys again whose state is unknown, if that is due. No inventory shows
// that a member with the value has returned.
func (f *feed) refreshUnknown(now int64) {
	u := &f.unknown
	if len(u.keys) == 0 || now-u.readAt < unknownReadInterval {
		return
	}
	u.readAt = now
	for _, key := range slices.Sorted(maps.Keys(u.keys)) {
		if !f.watched(key) {
			delete(u.keys, key)
		} else if f.pending[key] == nil {
			f.refresh(key).forced = true
		}
	}
}

// addLost replaces the deferred event of a key, if there is one, by Damaged.
func (s *Subscriber) addLost(key paxos.Key, e *paxos.Entry) {
	if s.deferred != nil {
		s.deferred.remove(key)
	}
	if s.lost == nil {
		s.lost = make(map[paxos.Key]*paxos.Entry)
	}
	s.lost[key] = e
	s.wake()
}

// appendLost moves the Damaged events of the subscriber to events.
func (s *Subscriber) appendLost(events []Event) []Event {
	if s.lost == nil {
		return events
	}
	for _, key := range slices.Sorted(maps.Keys(s.lost)) {
		events = append(events, Event{Kind: Damaged, Key: key, Rev: s.lost[key].Rev, Entry: s.lost[key]})
	}
	s.lost = nil
	return events
}
