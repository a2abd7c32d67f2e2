package paxoskv

import (
	"context"
	"errors"

	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// EventKind is the kind of an Event.
type EventKind uint8

// The kinds of events.
const (
	// Chosen: this is now the entry of Key. It supersedes all earlier entries.
	Chosen = EventKind(watch.Chosen)
	// Erased: the entry of Rev and all earlier entries are erased, and Key has no value.
	Erased = EventKind(watch.Erased)
	// Missed: events were dropped. If Key is set, they concerned that key, and the next event has
	// its current state. Otherwise discard everything reported so far: all current entries follow,
	// and then Current.
	Missed = EventKind(watch.Missed)
	// Behind: this node lost the connection to a member. Events may be delayed until the next
	// Current.
	Behind = EventKind(watch.Behind)
	// Current: the watch is up to date. It has reported everything that was chosen before the watch
	// started, before the last Missed without a Key, and before the last Behind.
	Current = EventKind(watch.Current)
	// Damaged: the value of Key is lost, and [Event.Err] is ErrDamaged. It is the last event. It
	// follows the pending events of all other keys, and replaces Current.
	Damaged = EventKind(watch.Damaged)
)

// The kinds of events that [Store.WatchPresence] sends instead of Chosen, Erased and Missed.
const (
	// Arrived: a tenure of Key has begun, and this is its entry.
	Arrived EventKind = Damaged + 1 + iota
	// Updated: the value of Key has changed within its tenure.
	Updated
	// Departed: the tenure of Key has ended, and this is the last entry that was seen of it.
	Departed
)

// String returns the name of the kind.
func (k EventKind) String() string {
	if k >= Arrived {
		return [...]string{"arrived", "updated", "departed"}[k-Arrived]
	}
	return watch.Kind(k).String()
}

// Event is a notification from Watch, WatchAll or WatchPresence.
type Event struct {
	Kind EventKind
	// Entry is the chosen entry. For Erased only Key and Rev are set, for Damaged also Value, which
	// is the error, and for Missed only Key, if the event concerns one key. The Rev of a key only
	// increases.
	Entry
	// Prev is the rev of the entry or tombstone that a chosen entry replaced, or zero if there was
	// none.
	Prev Rev
}

// Err returns the error of a Damaged event, which also names further keys whose values are lost. It
// is nil for any other event.
func (e Event) Err() error {
	err, _ := e.Value.(error)
	return err
}

// Watch sends the current entry of a key and then each change. The channel is closed when ctx is
// canceled, after Damaged, or when the bucket or the store stops on this node. A slow receiver does
// not block the store: it gets a Missed event instead.
//
// The first event arrives after a quorum of members has replied. On a member, later events arrive
// as soon as the node learns of a change; on a spare, one or two round trips later.
//
// Errors: ErrBadTerm, ErrUnknownBucket, ErrClosed.
func (s *Store) Watch(ctx context.Context, key any) (<-chan Event, error) {
	if forms := s.formsOf(key); forms != nil {
		return s.watchBoth(ctx, forms)
	}
	return s.follow(ctx, func(b *bucket.Bucket) (*bucket.Subscription, error) { return bucket.Subscribe(b, s.toTerm(key)) })
}

// WatchAll is like Watch for all keys of the bucket. It sends their current entries in any order,
// then Current, then each change. On a spare, changes arrive up to 100 ms late. [Store.WithPrefix]
// restricts the watch to a key prefix.
func (s *Store) WatchAll(ctx context.Context) (<-chan Event, error) {
	return s.follow(ctx, func(b *bucket.Bucket) (*bucket.Subscription, error) {
		if s.prefix == nil {
			return bucket.SubscribeAll(b), nil
		}
		some, err := s.scope()
		if err != nil {
			return nil, err
		}
		return bucket.SubscribeSome(b, some), nil
	})
}

func (s *Store) follow(ctx context.Context, subscribe func(*bucket.Bucket) (*bucket.Subscription, error)) (<-chan Event, error) {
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
		for isLast := false; !isLast; {
			e, err := s.nextEvent(ctx, sub)
			if err != nil {
				return
			}
			isLast = e.Kind == Damaged
			select {
			case events <- e:
			case <-b.Store().Driver.Ended():
				return
			case <-ctx.Done():
				return
			}
		}
	}()
	return events, nil
}

// nextEvent waits for the next event of a subscription.
func (v *view) nextEvent(ctx context.Context, sub *bucket.Subscription) (Event, error) {
	c, err := sub.Next(ctx)
	if damaged, isDamaged := errors.AsType[*bucket.DamagedError](err); isDamaged {
		e := v.event(watch.Event{Kind: watch.Damaged, Key: damaged.Keys[0], Rev: damaged.Entry.Rev})
		e.Value = err
		return e, nil
	}
	return v.event(c), err
}

// event converts an internal watch event to an Event. A key or value that cannot be decoded is left
// nil, but Raw always has the value.
func (v *view) event(c watch.Event) (e Event) {
	if c.Kind == watch.Chosen {
		e.Prev = revOf(c.Entry.Prev)
	}
	e.Kind = EventKind(c.Kind)
	v.fillFrom(&e.Entry, &c)
	return e
}

// fillFrom sets a zero e to the entry of an event. An erased one has only its key and rev.
func (v *view) fillFrom(e *Entry, c *watch.Event) {
	if c.Kind == watch.Chosen {
		_ = e.fill(nil, &bucket.Answer{Entry: *c.Entry}, nil)
		v.convert(e)
	}
	if len(c.Key) > 0 {
		e.Key = v.fromTerm(bucket.DecodeKey(c.Key))
	}
	e.Rev = revOf(c.Rev)
}

// While returns a context that is canceled as soon as this node cannot confirm that e is live.
// context.Cause returns the reason:
//
//   - ErrErased: the entry was erased, or its deadline has passed on the clocks of a quorum. A swap
//     or renewal that continues the tenure does not count.
//   - ErrNoQuorum: too few members are connected to the node of a tie, so the entry may be erased
//     at any time. It may still be live; repeat the Put to find out.
//   - ErrClosed: the bucket or the store has stopped on this node.
//
// The holder of a key should call While right after Put, on the node that the key is tied to. If
// the network then stops delivering packets, the context is canceled before another holder can
// acquire the key. This is not guaranteed if connections are reset, the node is paused, or members
// restart at the same time. Therefore pass the fencing token, e.Since.Token, to the protected
// resource, which must reject lower tokens. docs/reference/timeouts.md#failure-timing gives the
// time bounds.
//
// Other callers can use While to wait until the key may be free.
func (s *Store) While(ctx context.Context, e Entry) (context.Context, context.CancelFunc) {
	holds, end := context.WithCancelCause(ctx)
	if b := s.scoped(ctx).last.Load(); b != nil && b.Up() {
		s.rely(holds, b, e, end)
	} else {
		go func(e Entry) { // the bucket may be restarting
			if b, err := s.findBucket(holds); err != nil {
				end(err)
			} else {
				s.rely(holds, b, e, end)
			}
		}(e)
	}
	return holds, func() { end(nil) }
}
