// Package messages delivers the durable messages of a kind, by the rules of
// docs/internals/entities.md. A Store decides whether a message may run, and a Feeder passes
// those that polls and notifications have found to their entities.
package messages

import (
	"context"
	"errors"
	"iter"
	"math"
	"time"

	"github.com/ergo-services/ergo/etf"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// RetryDelay is the delay after an error that is no failure of the message.
	RetryDelay = 500 * time.Millisecond
	// maxDelay is the longest delay before a message is read again.
	maxDelay = time.Minute
	// maxTimerDelay is that delay for a timer that is not due, because the clocks may be set.
	maxTimerDelay = 2 * time.Second
)

// Ticket identifies a message.
type Ticket = entitykey.Ticket

// Ended selects the predecessors of a message that are known to have ended, and need no read.
type Ended uint8

// The values of Ended.
const (
	NoneEnded Ended = iota
	SequenceEnded
	AllEnded
)

// State is what a check or an attempt has found out about a message.
type State uint8

// The states.
const (
	// Runnable: a handler may run.
	Runnable State = iota
	// Handled: the message has ended after its handler, so all its predecessors have ended too.
	Handled
	// Absent: it has ended in any way, or is no longer this host's task.
	Absent
	// Delayed: it must be checked again after Outcome.Delay.
	Delayed
	// Postponed: the obstacle concerns the store or the entity, so all messages of the entity wait
	// for Outcome.Delay.
	Postponed
	// Blocked: it waits for Outcome.Predecessor.
	Blocked
	// Failed: the attempt has failed with Outcome.Cause, and no backoff is recorded yet.
	Failed
)

// Outcome is the result of a check or an attempt.
type Outcome struct {
	State       State
	Delay       time.Duration
	Predecessor Ticket
	Cause       string
}

// After returns the outcome of a message that is checked again after a delay.
func After(delay time.Duration) Outcome { return Outcome{State: Delayed, Delay: delay} }

// Postpone returns the outcome that pauses all messages of an entity.
func Postpone(delay time.Duration) Outcome { return Outcome{State: Postponed, Delay: delay} }

// Stored is a message as a linearizable read has found it.
type Stored struct {
	entitykey.Message
	Rev paxos.Rev
	// Bytes is the size of its value.
	Bytes int
}

// Store has the messages of one kind.
type Store struct {
	Bucket *bucket.Bucket
	Kind   etf.Term
	// Backoff returns the delay after a failure that follows a number of others.
	Backoff func(earlier uint64) time.Duration
}

func (s Store) now() time.Time {
	now, _ := s.Bucket.Store().Driver.Clocks.QuorumTime()
	return now
}

// Read reads a message linearizably.
func (s Store) Read(ctx context.Context, t Ticket) (Stored, error) {
	a, err := bucket.Read(ctx, s.Bucket, bucket.Query{Key: t.Key()})
	if err != nil {
		return Stored{}, err
	}
	m, err := entitykey.ParseMessage(t, term.Raw(a.Value))
	return Stored{Message: m, Rev: a.Rev, Bytes: len(a.Value)}, err
}

// read returns a message with the state Runnable, or why there is none.
func (s Store) read(ctx context.Context, t Ticket) (Stored, Outcome) {
	m, err := s.Read(ctx, t)
	switch {
	case errors.Is(err, status.ErrNotFound):
		return Stored{}, Outcome{State: Absent}
	case errors.Is(err, entitykey.ErrForeignMessage), errors.Is(err, status.ErrDamaged):
		return Stored{}, After(maxDelay) // it stays pending until an operator drops it
	case err != nil:
		return Stored{}, Postpone(RetryDelay)
	}
	return m, Outcome{}
}

// Check returns a message, and whether it may run. It reads the message before its predecessors,
// which the same transaction may have created.
func (s Store) Check(ctx context.Context, t Ticket, ended Ended) (Stored, Outcome) {
	m, o := s.read(ctx, t)
	if o.State != Runnable {
		return m, o
	}
	if left := s.timeLeft(ctx, &m.Message); left > 0 {
		return m, After(left)
	}
	for predecessor := range predecessors(&m.Message, ended) {
		if exists, err := s.exists(ctx, predecessor); err != nil {
			return m, Postpone(RetryDelay)
		} else if exists {
			return m, Outcome{State: Blocked, Predecessor: predecessor}
		}
	}
	return m, o
}

// timeLeft returns how long a message has to wait for its time or its backoff, or when to check
// that again.
func (s Store) timeLeft(ctx context.Context, m *entitykey.Message) time.Duration {
	if m.IsTimer {
		reached, _, _ := s.Bucket.Store().Driver.Clocks.Bounds(ctx) // it is zero after an error
		if delay := timerDelay(m.At, reached); delay > 0 {
			return delay
		}
	}
	if m.Failures == 0 {
		return 0
	}
	return min(time.UnixMilli(m.RetryAt).Sub(s.now()), maxDelay)
}

// timerDelay returns 0 if the clocks of a quorum have reached the time of a timer, and otherwise
// when to check that again. reached is zero if too few members have reported their clocks.
func timerDelay(at int64, reached time.Time) time.Duration {
	left := time.UnixMilli(at).Sub(reached) // it saturates, so it is limited before the addition
	if left <= 0 {
		return 0
	}
	return min(left, maxTimerDelay-time.Millisecond) + time.Millisecond
}

// predecessors includes all earlier messages of the sequence, because the previous one may have
// been canceled or dropped.
func predecessors(m *entitykey.Message, ended Ended) iter.Seq[Ticket] {
	return func(yield func(Ticket) bool) {
		for earlier := range m.Earlier() {
			if ended == NoneEnded && !yield(earlier) {
				return
			}
		}
		for _, followed := range m.Follows {
			if ended != AllEnded && !yield(followed) {
				return
			}
		}
	}
}

func (s Store) exists(ctx context.Context, t Ticket) (bool, error) {
	_, err := bucket.Read(ctx, s.Bucket, bucket.Query{Key: t.Key(), WithoutValue: true})
	if errors.Is(err, status.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// AddFailure notes a failed attempt in a message, and the time of the next.
func AddFailure(m *entitykey.Message, cause string, retryAt time.Time) {
	m.Failures, m.RetryAt = m.Failures+1, retryAt.UnixMilli()
	m.Error = entitykey.ErrorText(cause)
}

// BackOff records a failed attempt. The delay applies on this host even if the swap fails.
func (s Store) BackOff(ctx context.Context, t Ticket, cause string) Outcome {
	for {
		stored, o := s.read(ctx, t)
		if o.State != Runnable {
			return o
		}
		m, delay := stored.Message, s.Backoff(stored.Failures)
		now := s.now()
		AddFailure(&m, cause, now.Add(delay))
		m.SetOrigin(now.UnixMilli(), s.Bucket.Store().Node().Name())
		err := s.swap(ctx, &m, stored.Rev)
		if errors.Is(err, status.ErrFull) || errors.Is(err, status.ErrTooLarge) {
			err = s.swap(ctx, withoutGrowth(stored.Message, m.RetryAt), stored.Rev)
		}
		if !errors.Is(err, status.ErrChanged) { // the abort of a failed commit can change the rev
			return After(delay)
		}
	}
}

// withoutGrowth returns a message with a further backoff and the same size, which needs no room.
func withoutGrowth(m entitykey.Message, retryAt int64) *entitykey.Message {
	m.RetryAt = retryAt
	if m.Failures != math.MaxUint8 {
		m.Failures++
	}
	return &m
}

// DropAll deletes the messages to an entity. It lists the keys of all messages of the kind.
func (s Store) DropAll(ctx context.Context, id string) error {
	var deletes errgroup.Group
	deletes.SetLimit(maxChecks)
	for t, err := range s.List(ctx, 0, entitykey.MaxTime+1, func(t Ticket) bool { return t.ID == id }) {
		if err != nil {
			return errors.Join(err, deletes.Wait())
		}
		deletes.Go(func() error { return s.drop(ctx, t) })
	}
	return deletes.Wait()
}

func (s Store) drop(ctx context.Context, t Ticket) error {
	_, err := bucket.DeleteIf(ctx, s.Bucket, bucket.Query{Key: t.Key()}, bucket.Condition{})
	if errors.Is(err, status.ErrNotFound) {
		return nil
	}
	return err
}

func (s Store) swap(ctx context.Context, m *entitykey.Message, rev paxos.Rev) error {
	_, err := bucket.Swap(ctx, s.Bucket, bucket.Query{Key: m.Key(), Value: m.Value()}, rev)
	return err
}

// List iterates over the wanted messages from one time to before another, and reads no request.
func (s Store) List(ctx context.Context, from, to int64, isWanted func(Ticket) bool) iter.Seq2[Ticket, error] {
	return bucket.Messages(ctx, s.Bucket, s.Kind, from, to, isWanted)
}
