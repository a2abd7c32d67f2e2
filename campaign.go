package paxoskv

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// Campaign runs a leader election on key and calls lead each time this program becomes the leader.
// It returns when lead returns nil, ctx is canceled, or the store stops.
//
//	err = kv.Campaign(ctx, "leader", func(ctx context.Context, token uint64) error {
//		return work(ctx, token)
//	})
//
// The context of lead is canceled as soon as leadership is uncertain. lead must then return the
// context's error, and Campaign rejoins the election after a short delay. It also rejoins after any
// other error, but logs the error and backs off exponentially, up to 30 s, so that other candidates
// can lead. If Campaign later fails, its error wraps the last error of lead. When lead returns, the
// next candidate becomes the leader immediately. The value of the key is the name of the leader's
// node, or the value given to [Store.WithValue].
//
// If lead is nil, Campaign only holds the key until ctx is canceled. This keeps a name registered,
// and registers it again after a partition:
//
//	err = kv.WithValue("10.0.0.7:9000").Campaign(ctx, etf.Tuple{"worker", 7}, nil)
//
// A leader has the guarantees of a lock holder (see [Store.Lock]): two programs may briefly both
// believe that they lead. Pass the fencing token to each resource, which must reject any token
// lower than the highest it has seen. Campaign returns ErrNeverFree in the same cases as Lock.
func (s *Store) Campaign(ctx context.Context, key any, lead func(ctx context.Context, token uint64) error) error {
	if lead == nil {
		lead = func(ctx context.Context, _ uint64) error {
			<-ctx.Done()
			return ctx.Err()
		}
	}
	var last error
	for wait := minCampaignBackoff; ; {
		l, err := s.Lock(ctx, key)
		if err != nil {
			if last != nil {
				err = fmt.Errorf("%w; last error of lead: %w", err, last)
			}
			return err
		}
		began, lost := time.Now(), false
		err = l.do(ctx, func(leads context.Context, token uint64) error {
			err := lead(leads, token)
			lost = leads.Err() != nil && (errors.Is(err, leads.Err()) || errors.Is(err, context.Cause(leads)))
			return err
		})
		switch {
		case err == nil || ctx.Err() != nil:
			return err
		case lost:
			last, wait = nil, minCampaignBackoff
			sleepBeforeRetry(ctx)
			continue
		case time.Since(began) > maxCampaignBackoff:
			wait = minCampaignBackoff
		}
		last = err
		l.session.on.Driver.Logger().Warn("leader function failed; campaigning again after a backoff",
			"key", coord.FormatName(key), "token", l.Token, "pause", wait, "err", err)
		sleep.Jittered(ctx, wait)
		wait = min(2*wait, maxCampaignBackoff)
	}
}

// Bounds of the exponential backoff after lead has failed, before jitter.
const minCampaignBackoff, maxCampaignBackoff = 100 * time.Millisecond, 20 * time.Second

// do calls f with the lock's context and fencing token, and then unlocks.
func (l *Lock) do(ctx context.Context, f func(ctx context.Context, token uint64) error) error {
	defer l.Unlock()
	ctx, stop := l.within(ctx)
	defer stop()
	return f(ctx, l.Token)
}

// Leader reports the leader of a Campaign key, or the holder of a lock. The channel receives the
// current entry and then each new one; an entry with a zero Rev means that there is no leader. A
// slow receiver gets only the latest entry. The channel is closed when ctx is canceled or the store
// stops, or if the leader's value is lost: see [ErrDamaged].
//
// An entry may be stale by the time it is received. Use it to locate the leader, not to authorize
// writes: a previous leader must itself reject requests that it cannot serve.
func (s *Store) Leader(ctx context.Context, key any) (<-chan Entry, error) {
	events, err := s.Watch(ctx, key)
	if err != nil {
		return nil, err
	}
	leaders := make(chan Entry)
	go forwardLeaders(key, events, leaders)
	return leaders, nil
}

// forwardLeaders converts the watch events of key into leader entries, keeping only the latest
// while the receiver is busy. It closes leaders when events is closed.
func forwardLeaders(key any, events <-chan Event, leaders chan<- Entry) {
	defer close(leaders)
	leader, known := Entry{Key: key}, false
	var to chan<- Entry // nil while there is nothing to send
	for {
		select {
		case e, open := <-events:
			switch {
			case !open:
				return
			case e.Kind == Chosen:
				leader, known, to = e.Entry, true, leaders
			case e.Kind == Erased, e.Kind == Current && !known:
				leader, known, to = Entry{Key: key}, true, leaders
			case e.Kind == Missed: // if there is no leader, only Current follows
				known = false
			}
		case to <- leader:
			to = nil
		}
	}
}
