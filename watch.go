package paxoskv

import (
	"context"

	"github.com/paxoskv/paxoskv/actors/learner"
	"github.com/paxoskv/paxoskv/actors/learner/watch"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// EventKind is the kind of an Event.
type EventKind uint8

// The kinds of events.
const (
	// Chosen: Key has this entry from now on. Every earlier one is over.
	Chosen = EventKind(watch.Chosen)
	// Erased: the entry of Rev, and all before it, are over, and Key has no value.
	Erased = EventKind(watch.Erased)
	// Missed: events were left out. With a Key they were about that key, and the next
	// event has its current state. Without one they were about any keys: forget what was
	// reported before. All current entries follow, up to Current.
	Missed = EventKind(watch.Missed)
	// Behind: this node lost the connection to a member. Events may be late from now on,
	// up to Current.
	Behind = EventKind(watch.Behind)
	// Current: the watch is up to date. Everything has been reported that was chosen
	// before it began, before the last Missed without a Key, and before the last Behind.
	Current = EventKind(watch.Current)
)

// String returns the kind as a word.
func (k EventKind) String() string { return watch.Kind(k).String() }

// Event is an event of a watch.
type Event struct {
	Kind EventKind
	// Entry is the entry that was chosen. For Erased it has the Key and the Rev, and for
	// Missed the Key if the event is about one key. The Rev of a key only grows.
	Entry
	// Prev identifies what a chosen entry replaced: the entry before it, or its erasure;
	// zero if there was nothing.
	Prev Rev
}

// Watch reports the current entry of a key, and then each change, until ctx ends. Then
// the channel is closed; it is also closed if the store ends on this node. A slow
// receiver delays nobody: it gets Missed.
//
// The first event comes after a quorum of members has answered. On a member, events come
// as soon as the node learns of a change, on other nodes one or two round trips later.
// Errors: ErrBadTerm, ErrUnknownBucket, ErrClosed.
func (s *Store) Watch(ctx context.Context, key any) (<-chan Event, error) {
	return s.follow(ctx, func(b *store.Bucket) (*learner.Subscription, error) { return learner.Subscribe(b, key) })
}

// WatchAll is Watch for all keys of the bucket: their current entries in any order, then
// Current, then each change. On a node that is no member changes take up to a tenth of a
// second. WithPrefix restricts it to some keys.
func (s *Store) WatchAll(ctx context.Context) (<-chan Event, error) {
	return s.follow(ctx, func(b *store.Bucket) (*learner.Subscription, error) {
		if s.prefix != nil {
			return learner.SubscribePrefix(b, *s.prefix)
		}
		return learner.SubscribeAll(b), nil
	})
}

func (s *Store) follow(ctx context.Context, subscribe func(*store.Bucket) (*learner.Subscription, error)) (<-chan Event, error) {
	b, err := s.findBucket(ctx)
	if err != nil {
		return nil, err
	}
	sub, err := subscribe(b)
	if err != nil {
		return nil, err
	}
	events := make(chan Event)
	go func() {
		defer close(events)
		defer sub.Close()
		for {
			c, err := sub.Next(ctx)
			if err != nil {
				return
			}
			select {
			case events <- event(c):
			case <-b.Store().Ended():
				return
			case <-ctx.Done():
				return
			}
		}
	}()
	return events, nil
}

// event converts an event. A part that cannot be decoded is left out, but Raw always has the value.
func event(c watch.Event) (e Event) {
	if c.Kind == watch.Chosen {
		e.Entry, _ = entryOf(nil, store.Answer{Entry: *c.Entry}, nil)
		e.Prev = revOf(c.Entry.Prev)
	}
	if len(c.Key) > 0 {
		e.Key, _ = term.Decode(store.TermOf(c.Key))
	}
	e.Kind, e.Rev = EventKind(c.Kind), revOf(c.Rev)
	return e
}

// While returns a context that ends as soon as this node is no longer certain that e
// holds. Its cause says why:
//
//   - ErrErased: the entry is over, or a quorum of clocks has passed its deadline;
//   - ErrNoQuorum: too few members are connected to what the entry is tied to, so others may
//     erase it from now on. It may still hold: put it again to find out;
//   - ErrClosed: the store has ended on this node.
//
// Owners of a key use it. Call it on the node that the key is tied to, right after the
// Put. If the network then falls silent, the context ends before anybody else can have
// the key. That is not certain if connections are broken, if the node is paused, or if
// members are restarted at the same time. So pass e.Rev.Token to the resource that the
// key protects, which has to refuse lower ones. docs/erasure.md has the bounds.
//
// Others can use it to wait until the key may be free.
func (s *Store) While(ctx context.Context, e Entry) (context.Context, context.CancelFunc) {
	return s.while(ctx, e, false)
}

// while is While, also for whoever wants to put the key next: see watch.Owner.
func (s *Store) while(ctx context.Context, e Entry, next bool) (context.Context, context.CancelFunc) {
	holds, end := context.WithCancelCause(ctx)
	key, o := e.Key, watch.Owner{Rev: e.Rev.internal(), Next: next}
	if b := s.last.Load(); b != nil && b.Up() {
		learner.Rely(holds, b, key, o, end)
	} else {
		go func() { // the bucket may be starting again
			if b, err := s.findBucket(holds); err != nil {
				end(err)
			} else {
				learner.Rely(holds, b, key, o, end)
			}
		}()
	}
	return holds, func() { end(nil) }
}
