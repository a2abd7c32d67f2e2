package fenced

import (
	"errors"
	"fmt"

	"github.com/ergo-services/ergo/etf"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// An index lists the timers that an entity has posted to itself, so that a delete can drop them. A
// surplus index key costs its room until that delete, and a missing one lets a timer reach the next
// entity with the id. So the key is put before its timer, and deleted after it. The timers of a
// record without state are void, which makes the write of the record the moment of the delete.
// docs/internals/entities.md has the safety argument.

// maxTimerOperations limits the puts or deletes that one record has in flight for its timers.
const maxTimerOperations = 64

// eachTimer calls f concurrently, and returns its first error.
func eachTimer(timers []entitykey.Ticket, f func(entitykey.Ticket) error) error {
	var all errgroup.Group
	all.SetLimit(maxTimerOperations)
	for _, t := range timers {
		all.Go(func() error { return f(t) })
	}
	return all.Wait()
}

// index puts the index keys of timers that are about to be committed.
func (rs *Records) index(timers []entitykey.Ticket) error {
	return eachTimer(timers, func(t entitykey.Ticket) error {
		_, err := rs.put(t.TimerKey(), entitykey.TimerValue)
		return err
	})
}

// unindex deletes the index keys of timers that have ended, or can never be committed. After a
// failure a key stays until the delete of its entity.
func (rs *Records) unindex(timers []entitykey.Ticket) {
	_ = eachTimer(timers, func(t entitykey.Ticket) error { return rs.remove(t.TimerKey()) })
}

// remove deletes a key, if it exists.
func (rs *Records) remove(key etf.Term) error {
	_, _, err := rs.retry(func() (bucket.Answer, error) { return bucket.Answer{}, rs.store.remove(rs.ctx, key) })
	if errors.Is(err, status.ErrNotFound) {
		return nil
	}
	return err
}

// listTimers returns the timers in the index of an entity.
func (rs *Records) listTimers(id string) (timers []entitykey.Ticket, _ error) {
	if rs.mandate.Singleton {
		return nil, nil
	}
	_, _, err := rs.retry(func() (bucket.Answer, error) {
		keys, err := rs.store.list(rs.ctx, entitykey.TimersOf(rs.mandate.Kind, id))
		timers = nil
		for _, key := range keys {
			if t, isTimer := entitykey.ParseTimerKey(key); isTimer {
				timers = append(timers, t)
			}
		}
		return bucket.Answer{}, err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list the timers: %w", err)
	}
	return timers, nil
}

// dropTimersAfter lists the timers, and deletes them if makeVoid then succeeds. That must prove
// that the record has had no state since the listing, which therefore has no timer of a successor.
// It is called with mu held, so no commit of this instance can add one either.
func (r *Record) dropTimersAfter(makeVoid func(hasTimers bool) error) error {
	rs := r.records
	timers, err := rs.listTimers(r.id)
	if err != nil {
		return err
	}
	if err := makeVoid(len(timers) > 0); err != nil {
		return err
	}
	err = eachTimer(timers, func(t entitykey.Ticket) error {
		if err := rs.remove(t.Key()); err != nil {
			return err
		}
		return rs.remove(t.TimerKey())
	})
	if err != nil { // the instance must not continue, and the next start deletes the others
		return status.Indeterminate(fmt.Errorf("cannot drop the timers of the deleted entity: %w", err))
	}
	return nil
}

// DropVoidTimers finishes a delete that a crash has interrupted after the write of the record. It
// must follow the claim, and precede all requests.
func (r *Record) DropVoidTimers() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.saved.State != nil {
		return nil
	}
	return r.dropTimersAfter(func(hasTimers bool) error {
		if !hasTimers {
			return nil
		}
		return r.confirm()
	})
}
