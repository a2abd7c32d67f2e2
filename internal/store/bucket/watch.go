package bucket

import (
	"context"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/stopstate"
)

// MaxQueuedEvents is the number of events that a subscription buffers before it drops them.
const MaxQueuedEvents = 1024

// watchScope ends a watch when its bucket stops, or the node refuses requests.
type watchScope struct {
	store *Store
	// bucket is the Context of the bucket.
	bucket context.Context
	// stopping is closed when the node refuses requests. It is nil after OutlastRequests.
	stopping <-chan struct{}
}

func scopeOf(b *Bucket) watchScope {
	return watchScope{store: b.Store(), bucket: b.Context(), stopping: b.Store().Gate.Closed()}
}

// OutlastRequests keeps the watch open during a clean stop, for the admitted requests that depend
// on it.
func (s *watchScope) OutlastRequests() { s.stopping = nil }

// isStopping is checked before each step, because a busy watch never reaches await.
func (s *watchScope) isStopping() bool { return s.stopping != nil && s.store.Gate.Err() != nil }

// await waits until wake is signaled, or the node refuses requests.
func (s *watchScope) await(ctx context.Context, wake <-chan struct{}) error {
	select {
	case <-wake:
	case <-s.stopping:
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-s.bucket.Done():
		return status.ErrClosed
	}
	return nil
}

// Subscription is a watch of a key or of a bucket. Except for Close, its methods are not
// safe for concurrent use.
type Subscription struct {
	watchScope
	// subscriber is nil if the store had already stopped.
	subscriber *driver.Subscriber
	events     []watch.Event
}

// Subscribe watches a key. The caller must close the subscription.
func Subscribe(b *Bucket, key any) (*Subscription, error) {
	k, err := b.Key(key)
	if err != nil {
		return nil, err
	}
	return subscribe(b, k), nil
}

// SubscribeAll watches all keys of a bucket.
func SubscribeAll(b *Bucket) *Subscription { return subscribe(b, "") }

func subscribe(b *Bucket, key paxos.Key) *Subscription {
	s := newSubscription(b)
	s.subscriber = s.store.Driver.Subscribe(b.Prefix(), key, MaxQueuedEvents)
	return s
}

func newSubscription(b *Bucket) *Subscription { return &Subscription{watchScope: scopeOf(b)} }

// Close cancels the subscription.
func (s *Subscription) Close() {
	if s.subscriber != nil {
		s.store.Driver.Unsubscribe(s.subscriber)
	}
}

// Next waits for the next event. It returns the cause of ctx when ctx is done, or ErrClosed when
// the bucket stops or the node refuses requests. It returns a *DamagedError after the events of the
// other keys if entries are lost. A caller that continues then receives no event for those entries.
func (s *Subscription) Next(ctx context.Context) (watch.Event, error) {
	for len(s.events) == 0 {
		if s.subscriber == nil {
			return watch.Event{}, status.ErrClosed
		}
		if s.isStopping() {
			return watch.Event{}, stopstate.ErrStopping
		}
		s.events = s.store.Driver.TakeEvents(s.subscriber, 64)
		if len(s.events) > 0 {
			break
		}
		if err := s.await(ctx, s.subscriber.Wake); err != nil {
			return watch.Event{}, err
		}
	}
	var damaged *DamagedError
	for ; len(s.events) > 0 && s.events[0].Kind == watch.Damaged; s.events = s.events[1:] {
		damaged = damaged.With(s.events[0].Key, s.events[0].Entry)
	}
	if damaged != nil {
		return watch.Event{}, damaged
	}
	e := s.events[0]
	s.events[0] = watch.Event{} // the array would keep its entry
	s.events = s.events[1:]
	return e, nil
}

// Each calls visit with each event until that or Next returns an error, and then closes the
// subscription.
func (s *Subscription) Each(ctx context.Context, visit func(watch.Event) error) error {
	defer s.Close()
	for {
		e, err := s.Next(ctx)
		if err == nil {
			err = visit(e)
		}
		if err != nil {
			return err
		}
	}
}

// SurveyFirst surveys the leading keys that belong to one bucket.
func (x listener) SurveyFirst(keys []paxos.Key, withoutValues bool) []paxos.Result {
	b, n := x.store.BucketOf(keys[0]), 1
	for bytes := len(keys[0]); b != nil && n < len(keys) && bytes < maxSurveyKeyBytes; n++ {
		if !strings.HasPrefix(string(keys[n]), b.prefix) {
			break
		}
		bytes += len(keys[n])
	}
	if n > 1 {
		request := paxos.Request{Survey: &paxos.Survey{Keys: keys[:n]}, Learns: true, WithoutValue: withoutValues}
		if f := b.runSurvey(context.Background(), request); f != nil {
			return f.Results
		}
	}
	return make([]paxos.Result, n)
}
