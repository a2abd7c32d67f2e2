package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

const (
	// imminentAttempt is the backoff below which a message is not changed. A change during an
	// attempt would fail its commit.
	imminentAttempt = time.Second
	// retryPollInterval is the time between the reads that await the result of an attempt.
	retryPollInterval = 100 * time.Millisecond
	// maxRetriedMessages is the number of messages in one request, which hosts limit to 4,096.
	maxRetriedMessages = 1024
)

// RetryResult is what has become of an alarm or a message.
type RetryResult string

// The results.
const (
	RetryOK       RetryResult = "ok"       // It no longer fails.
	RetryFailed   RetryResult = "failed"   // It has failed again.
	RetryRejected RetryResult = "rejected" // Its receiver has rejected it.
	RetryPending  RetryResult = "pending"  // Its attempt has not ended in time.
	RetryNotRun   RetryResult = "not_run"  // No host has begun an attempt.
)

// Retried is a Failing after its retry.
type Retried struct {
	Failing
	Result RetryResult
	// Cause explains any other result than RetryOK. It may be user text.
	Cause string
}

// retrier retries the failing work of one kind.
type retrier struct {
	*Cluster
	hosts []EntityHost
	now   func() time.Time
}

// Listing passes some work of one kind to yield, in the order of ListFailing.
type Listing func(yield func(Failing) error) error

// Retry ends the backoff of failing alarms and messages, makes rejected messages pending again, and
// passes their results to yield, one at a time. c.Timeout applies to each step. The hosts still
// check all other conditions, so nothing runs before its time or its predecessors.
func (c *Cluster) Retry(ctx context.Context, list Listing, yield func(Retried) error) error {
	var ids []string
	byID := make(map[string][]Failing)
	err := list(func(f Failing) error {
		f.isReadable, f.Request = f.Request != nil, nil // the requests of a backlog may not fit in memory
		if byID[f.ID] == nil {
			ids = append(ids, f.ID)
		}
		byID[f.ID] = append(byID[f.ID], f)
		return nil
	})
	if err != nil || len(ids) == 0 {
		return err
	}
	r := retrier{Cluster: c}
	r.hosts, err = c.servingHosts(ctx, byID[ids[0]][0].Kind)
	if err != nil {
		return err
	}
	r.now, err = c.quorumClock(ctx)
	if err != nil {
		return err
	}

	var mu sync.Mutex
	entities, ctx := errgroup.WithContext(ctx)
	entities.SetLimit(maxConcurrentEntities)
	for _, id := range ids {
		entities.Go(func() error {
			results, err := r.retryEntity(ctx, byID[id])
			mu.Lock()
			defer mu.Unlock()
			for _, result := range results {
				err = errors.Join(err, yield(result))
			}
			return err
		})
	}
	return entities.Wait()
}

// retryEntity retries the work of one entity, in the order of ListFailing.
func (r retrier) retryEntity(ctx context.Context, work []Failing) (results []Retried, _ error) {
	if work[0].Ticket == nil {
		result, err := r.retryAlarm(ctx, work[0])
		if err != nil {
			return nil, err
		}
		results, work = append(results, result), work[1:]
	}
	for messages := range slices.Chunk(work, maxRetriedMessages) {
		retried, err := r.retryMessages(ctx, messages)
		results = append(results, retried...)
		if err != nil {
			return results, err
		}
	}
	return results, nil
}

// errOldHost is the result of a request retry that no host knows.
var errOldHost = errors.New("the host cannot retry: it has release 0.6 or earlier, or is not repeatable; upgrade it, or wait for the next attempt")

// askHosts sends a request to one host after another, until one may have passed it to the entity.
func (r retrier) askHosts(ctx context.Context, call request.Call) (reply request.Reply, err error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	err = errors.New("the kind has no serving host; start one")
	for _, host := range r.hosts {
		node := string(host.Pid.Node)
		if err = r.reachHost(ctx, node); err != nil {
			continue
		}
		reply, err = r.Ask(ctx, node, call)
		switch reason := request.ReasonOf(err); {
		case reason == "bad_request":
			err = errOldHost
		case err != nil && reason == "":
			return reply, errIndeterminate
		default:
			return reply, err
		}
	}
	return reply, err
}

// refused returns the result after an error of askHosts that is not indeterminate.
func refused(f Failing, err error) Retried {
	failure, isReply := errors.AsType[*request.Failure](err)
	switch {
	case !isReply:
		return Retried{f, RetryNotRun, err.Error()}
	case failure.Reason == "start_failed":
		return Retried{f, RetryFailed, "the entity failed to start: " + failure.Text}
	}
	return Retried{f, RetryNotRun, fmt.Sprintf("the host returned %s; check its log", failure.Reason)}
}

func pending(f Failing) Retried {
	return Retried{f, RetryPending, "the attempt has not ended within the timeout; check it with --failing"}
}

// pause waits before the next read, and reports whether that is still before a deadline.
func pause(ctx context.Context, deadline time.Time) bool {
	return time.Now().Before(deadline) && sleep.For(ctx, retryPollInterval)
}

// retryAlarm takes the result from the store unless the host returns one, as after a crash.
func (r retrier) retryAlarm(ctx context.Context, f Failing) (Retried, error) {
	if f.alarm.At > r.now().UnixMilli() { // the entity has failed to start ahead of its alarm
		return Retried{f, RetryNotRun, "the alarm is not due yet"}, nil
	}
	for deadline, mustAsk := time.Now().Add(r.Timeout), true; ; {
		if mustAsk {
			reply, err := request.ValueOf[any](r.askHosts(ctx, request.RetryAlarmCall(f.Kind, f.ID)))
			switch parts := request.Elements(reply); {
			case isUnknown(err):
				deadline, mustAsk = time.Now().Add(r.Timeout), false
			case err != nil:
				return refused(f, err), nil
			case len(parts) == 2: // {failed, Text}
				text, _ := parts[1].([]byte)
				return Retried{f, RetryFailed, entitykey.ErrorText(string(text))}, nil
			case reply == any(etf.Atom("ok")):
				return Retried{f, RetryOK, ""}, nil
			}
			// After no_alarm, the alarm has changed, or the host's time is not current yet.
		}
		switch current, err := r.failingAlarmOf(ctx, f.Kind, f.ID); {
		case err != nil:
			return Retried{}, err
		case current == nil:
			return Retried{f, RetryOK, ""}, nil
		case current.alarm != f.alarm:
			return Retried{f, RetryFailed, current.Error}, nil
		case !pause(ctx, deadline):
			return pending(f), ctx.Err()
		}
	}
}

// retryMessages ends the backoff in the messages of one entity, notifies its host, and waits until
// each has ended or failed again. It waits for as long as they make progress.
func (r retrier) retryMessages(ctx context.Context, messages []Failing) (results []Retried, _ error) {
	var due []Failing
	var positions []byte
	for _, f := range messages {
		if !f.isReadable {
			results = append(results, Retried{f, RetryNotRun, f.Error + "; drop the message"})
			continue
		}
		if f.IsRejected {
			if err := r.reinstate(ctx, *f.Ticket); errors.Is(err, errNotRejected) {
				results = append(results, Retried{f, RetryNotRun, err.Error()})
				continue
			} else if err != nil {
				return results, err
			}
			f.IsRejected = false
		}
		if err := r.endBackoff(ctx, &f); err != nil {
			return results, err
		}
		due, positions = append(due, f), f.Ticket.Append(positions)
	}
	if len(due) == 0 {
		return results, nil
	}
	if _, err := r.askHosts(ctx, request.RetryMessagesCall(due[0].Kind, due[0].ID, positions)); err != nil && !isUnknown(err) {
		for _, f := range due {
			results = append(results, refused(f, err))
		}
		return results, nil
	}
	deadline := time.Now().Add(r.Timeout)
	for _, f := range due {
		result, err := r.awaitMessage(ctx, f, deadline)
		if err != nil {
			return results, err
		} else if result.Result != RetryPending {
			deadline = time.Now().Add(r.Timeout)
		}
		results = append(results, result)
	}
	return results, nil
}

// readMessage returns a message with its rev, or nil if it has ended.
func (r retrier) readMessage(ctx context.Context, t entitykey.Ticket) (_ *entitykey.Message, rev etf.Term, _ error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	e, err := r.Get(ctx, request.GetCall(t.Key()), request.OptRev)
	if request.ReasonOf(err) == "not_found" {
		return nil, nil, nil
	} else if err != nil {
		return nil, nil, err
	}
	m, err := entitykey.ParseMessage(t, encoded(e.Value))
	return &m, request.RevTerm(e.Rev), err
}

// endBackoff sets the next attempt of a message to the present, and updates f.NextAttempt. The swap
// cannot recreate a message that has ended.
func (r retrier) endBackoff(ctx context.Context, f *Failing) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	for {
		m, rev, err := r.readMessage(ctx, *f.Ticket)
		if err != nil || m == nil {
			return err
		}
		if now := r.now(); m.RetryAt > now.Add(imminentAttempt).UnixMilli() {
			m.RetryAt = now.UnixMilli()
			_, err = r.Swap(ctx, m.Key(), rev, m.Value())
		}
		f.NextAttempt = m.RetryAt
		if !isConflict(err) && (!isUnknown(err) || ctx.Err() != nil) {
			return err
		}
	}
}

func (r retrier) awaitMessage(ctx context.Context, f Failing, deadline time.Time) (Retried, error) {
	for {
		switch m, _, err := r.readMessage(ctx, *f.Ticket); {
		case err != nil:
			return Retried{}, err
		case m == nil:
			return r.resultOfEnded(ctx, f)
		case m.RetryAt != f.NextAttempt:
			return Retried{f, RetryFailed, m.Error}, nil
		case !pause(ctx, deadline):
			return pending(f), ctx.Err()
		}
	}
}

// resultOfEnded returns the result of a message that is not pending. The commit that ends a
// rejected one has created its other key.
func (r retrier) resultOfEnded(ctx context.Context, f Failing) (Retried, error) {
	stored, err := r.readStored(ctx, rejectedMessages, *f.Ticket)
	if err != nil {
		return Retried{f, RetryOK, ""}, ignoreAbsence(err)
	}
	f.IsRejected = true
	return Retried{f, RetryRejected, rejectedMessage(stored).Error}, nil
}
