package remote

import (
	"context"
	"errors"
	"time"

	"github.com/ergo-services/ergo/etf"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// backoffHorizon exceeds the longest backoff of an alarm, and the error of a host's estimate of
	// the time.
	backoffHorizon = 2 * time.Minute
	// maxConcurrentEntities limits the entities that are read or retried at a time.
	maxConcurrentEntities = 32
)

// Scope selects all entities, those of a kind, or one.
type Scope struct {
	Kind           etf.Atom
	ID             string
	HasKind, HasID bool
}

// Failing is an alarm or a message whose last attempt has failed, or a message that is rejected or
// cannot be read.
type Failing struct {
	Kind etf.Atom
	ID   string
	entitykey.Failure
	// NextAttempt is in Unix milliseconds. It is 0 for a rejected or unreadable message.
	NextAttempt int64
	// Ticket is nil for an alarm. Method is the atom with which the request of a message begins.
	Ticket *entitykey.Ticket
	Method string
	// Request is nil for an alarm, and for a message that cannot be read.
	Request    term.Raw
	IsRejected bool
	// isReadable replaces Request during a retry.
	isReadable bool
	// alarm is zero for a message.
	alarm entitykey.Alarm
}

// MethodOf returns the atom with which an encoded request begins, or "".
func MethodOf(request term.Raw) string {
	const versionBytes = 1
	name, _, _ := termfmt.LeadingAtom(request[min(len(request), versionBytes):])
	return string(name)
}

// ListFailing passes the failing alarms to yield, and then the failing messages. c.Timeout applies
// to each read. It lists the index and the messages, but no records.
func (c *Cluster) ListFailing(ctx context.Context, s Scope, yield func(Failing) error) error {
	yieldMessages := func(page []StoredMessage) error {
		for _, stored := range page {
			if f, isFailing := failingMessage(stored); isFailing {
				if err := yield(f); err != nil {
					return err
				}
			}
		}
		return nil
	}
	if s.HasID {
		f, err := c.failingAlarmOf(ctx, s.Kind, s.ID)
		if f != nil {
			err = yield(*f)
		}
		if err != nil {
			return err
		}
		return c.ListMessagesTo(ctx, s.Kind, s.ID, yieldMessages)
	}
	hints, messages := entitykey.AllHints(), entitykey.AllMessages()
	if s.HasKind {
		hints, messages = entitykey.HintsOf(s.Kind), entitykey.MessagesOf(s.Kind)
	}
	err := c.listFailingAlarms(ctx, hints, yield)
	if _, hasLost := errors.AsType[*LostKeysError](err); err != nil && !hasLost {
		return err
	}
	return errors.Join(c.listMessagesWithValues(ctx, pendingMessages, messages, yieldMessages), err)
}

// FindFailing returns a message that is failing or rejected. Its reason is not_found for any other.
func (c *Cluster) FindFailing(ctx context.Context, t entitykey.Ticket) (Failing, error) {
	stored, err := c.readStored(ctx, pendingMessages, t)
	if request.ReasonOf(err) == "not_found" {
		stored, err = c.readStored(ctx, rejectedMessages, t)
		return rejectedMessage(stored), err
	}
	f, isFailing := failingMessage(stored)
	if err == nil && !isFailing {
		err = request.Failed("not_found")
	}
	return f, err
}

func failingMessage(stored StoredMessage) (_ Failing, isFailing bool) {
	f := Failing{Kind: stored.Kind, ID: stored.ID, Ticket: new(stored.Ticket)}
	m, err := stored.Parse()
	if err != nil {
		f.Error = err.Error()
		return f, true
	}
	f.Failure, f.NextAttempt, f.Method, f.Request = m.LastFailure(), m.RetryAt, MethodOf(m.Request), m.Request
	return f, m.Failures > 0
}

// listFailingAlarms reads the record of each hint that has a failure, or that may end a backoff: a
// hint has no failure after a restore, in a full cluster, or if a host of release 0.6 has put it.
func (c *Cluster) listFailingAlarms(ctx context.Context, start etf.Term, yield func(Failing) error) error {
	prefix, err := NewPrefix(start)
	if err != nil {
		return err
	}
	now, err := c.quorumClock(ctx)
	if err != nil {
		return err
	}
	listed := make(map[Scope]bool) // an entity has two hints while its alarm changes
	return c.ListPrefix(ctx, prefix, true, func(page []request.Entry) error {
		horizon := now().Add(backoffHorizon).UnixMilli()
		found := make([]*Failing, len(page))
		var reads errgroup.Group
		reads.SetLimit(maxConcurrentEntities)
		for i, e := range page {
			kind, hint, isHint := entitykey.ParseHintKey(encoded(e.Key))
			_, hasFailure := entitykey.ParseHintValue(encoded(e.Value))
			if isHint && hint.IsAlarm() && (hasFailure || hint.Wake < horizon) {
				reads.Go(func() (err error) {
					found[i], err = c.failingAlarmOf(ctx, kind, hint.ID)
					return err
				})
			}
		}
		err := reads.Wait()
		for _, f := range found {
			if f != nil && err == nil && !listed[Scope{Kind: f.Kind, ID: f.ID}] {
				listed[Scope{Kind: f.Kind, ID: f.ID}] = true
				err = yield(*f)
			}
		}
		return err
	}, request.OptSorted)
}

// failingAlarmOf returns the alarm of an entity if it is failing, and otherwise nil. No host
// attempts the alarm of a record that it cannot read.
func (c *Cluster) failingAlarmOf(ctx context.Context, kind etf.Atom, id string) (*Failing, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	e, err := c.readRecord(ctx, kind, id)
	if request.IsDamaged(err) || errors.Is(err, entitykey.ErrForeignRecord) || errors.Is(err, entitykey.ErrNewerRecord) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	failure, err := c.AlarmFailure(ctx, &e)
	if err != nil || failure.Failures == 0 {
		return nil, err
	}
	return &Failing{Kind: kind, ID: id, Failure: failure, NextAttempt: e.Record.Alarm.Wake, alarm: e.Record.Alarm}, nil
}

// AlarmFailure returns the last failure of an entity's alarm, or zero, within c.Timeout. It has
// only the count if the hint has no failure. If a further attempt has replaced the hint, it updates
// the alarm in e.
func (c *Cluster) AlarmFailure(ctx context.Context, e *Entity) (entitykey.Failure, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	for e.Record.Alarm.Failures > 0 {
		alarm := e.Record.Alarm
		hint, err := c.Get(ctx, request.GetCall(alarm.Hint(e.ID).Key(e.Kind)))
		if err == nil || request.IsDamaged(err) {
			failure, _ := entitykey.ParseHintValue(encoded(hint.Value))
			failure.Failures = alarm.Failures
			return failure, nil
		} else if request.ReasonOf(err) != "not_found" {
			return entitykey.Failure{}, err
		}
		current, err := c.readRecord(ctx, e.Kind, e.ID)
		if err != nil || current.Record.Alarm == alarm {
			return entitykey.Failure{Failures: alarm.Failures}, err
		}
		e.Record.Alarm = current.Record.Alarm
	}
	return entitykey.Failure{}, nil
}

// quorumClock returns a clock that continues from a time that the quorum has reached, because that
// of this machine may be wrong.
func (c *Cluster) quorumClock(ctx context.Context) (now func() time.Time, _ error) {
	micros, err := request.ValueOf[int64](c.Request(ctx, request.QuorumTimeCall()))
	if request.Unsupported(err) || err == nil && micros == 0 { // the time is unknown
		return time.Now, nil
	}
	readAt := time.Now()
	return func() time.Time { return time.UnixMicro(micros).Add(time.Since(readAt)) }, err
}
