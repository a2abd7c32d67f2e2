package paxoskv

import (
	"context"
	"iter"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

// WatchPresence reports the arrivals and departures of the bucket's keys, or of those that
// [Store.WithPrefix] selects:
//
//	events, err := kv.WithPrefix("workers/").WatchPresence(ctx)
//
// It sends Arrived for each current entry, then Current, and then Arrived, Updated and Departed as
// the keys change. For each key, Arrived and Departed alternate, and a key that has passed to
// another holder departs before it arrives again. A tenure that begins and ends while the watch is
// behind may not be reported.
//
// The watch continues through a slow receiver, a loss of the quorum and a restart of the bucket. It
// then sends Behind, and later the differences to what it has reported, and Current. A key whose
// value is lost counts as absent, and Damaged then replaces Current until no value is lost. The
// channel is closed when ctx is canceled or the store stops on this node.
//
// Errors are those of Watch.
func (s *Store) WatchPresence(ctx context.Context) (<-chan Event, error) {
	ctx, cancel := context.WithCancel(ctx)
	first, err := s.presenceEvents(ctx, 0)
	if err != nil {
		cancel()
		return nil, err
	}
	events, stopped := make(chan Event), s.scoped(ctx).Done()
	go func() {
		defer cancel()
		select {
		case <-stopped:
		case <-ctx.Done():
		}
	}()
	go func() {
		defer close(events)
		s.followPresence(ctx, first, s.presenceEvents, func(e Event) {
			select {
			case events <- e:
			case <-ctx.Done():
			}
		})
	}()
	return events, nil
}

// presenceEvents is the presenceSource of a Store.
func (s *Store) presenceEvents(ctx context.Context, _ int) (iter.Seq[Event], error) {
	events, err := s.WatchAll(ctx)
	return func(yield func(Event) bool) {
		for e := range events {
			if !yield(e) {
				return
			}
		}
	}, err
}

// A presenceSource starts a watch, whose events end when it does or ctx is done. present is the
// number of keys that have arrived.
type presenceSource func(ctx context.Context, present int) (iter.Seq[Event], error)

// Bounds of the exponential backoff before a presence watch subscribes again, before jitter.
const minPresenceBackoff, maxPresenceBackoff = 20 * time.Millisecond, time.Second

// followPresence sends the presence events for one watch after another, until ctx is done. events
// are those of the first watch. send must return when ctx is done.
func (v *view) followPresence(ctx context.Context, events iter.Seq[Event], watch presenceSource, send func(Event)) {
	tracker := newPresenceTracker(v)
	apply := func(e Event) {
		for _, change := range tracker.apply(e) {
			if ctx.Err() == nil {
				send(change)
			}
		}
	}
	var err error
	for backoff := minPresenceBackoff; ctx.Err() == nil; backoff = min(2*backoff, maxPresenceBackoff) {
		if err == nil {
			for e := range events {
				if e.Kind == Current {
					backoff = minPresenceBackoff
				}
				apply(e)
			}
			apply(Event{Kind: Missed})
		}
		sleep.Jittered(ctx, backoff)
		if ctx.Err() == nil {
			events, err = watch(ctx, len(tracker.present))
		}
	}
}
