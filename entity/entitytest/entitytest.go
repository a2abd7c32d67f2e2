// Package entitytest tests entities without waiting for real time.
//
// A [World] runs the handlers of typed entities without a cluster. [Stop], [FireAlarm], [Pending],
// [FireMessage], [Rejected] and [RetryRejected] also work in a real cluster, such as that of
// package paxoskvtest.
package entitytest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
)

// ErrNoAlarm is the result of [FireAlarm] for an entity without a pending alarm.
var ErrNoAlarm = errors.New("no alarm is pending")

// Stop stops an entity as if it were idle, and waits until it has stopped. It keeps its state and
// its alarm, so the next request shows what it has saved. For an entity.Type, pass its Kind.
func Stop(ctx context.Context, on entity.Local, kind entity.Kind, id string) error {
	a := address{kind.Name, id}
	if w, isWorld := on.(*World); isWorld {
		w.update(a, (*record).stop)
		return nil
	}
	_, err := send(ctx, on, kind, hosting.Stop, id)
	return a.wrap(err)
}

// FireAlarm runs the pending alarm of an entity now, and waits for its handler, for which the
// current time is at least that of the alarm. If the handler fails, the error is entity.ErrFailed,
// and the alarm stays pending. The crash of an actor is paxoskv.ErrIndeterminate.
func FireAlarm(ctx context.Context, on entity.Local, kind entity.Kind, id string) error {
	a := address{kind.Name, id}
	if w, isWorld := on.(*World); isWorld {
		return w.fire(ctx, a)
	}
	result, err := send(ctx, on, kind, hosting.Fire, id)
	if failure, isTuple := result.(etf.Tuple); isTuple && len(failure) == 2 {
		err = fmt.Errorf("alarm %w: %s", entity.ErrFailed, failure[1])
	} else if result == any(hosting.NoAlarm) {
		err = ErrNoAlarm
	}
	return a.wrap(err)
}

func findHost(on entity.Local, kind string) (*hosting.Host, error) {
	h := hosting.Find(on, kind)
	if h == nil {
		return nil, fmt.Errorf("%w: this node runs no host of the kind; add its Host to a supervisor", paxoskv.ErrClosed)
	}
	return h, nil
}

func send(ctx context.Context, on entity.Local, kind entity.Kind, op hosting.Op, id string) (result any, _ error) {
	h, err := findHost(on, kind.Name)
	if err != nil {
		return nil, err
	}
	reply, err := h.Do(ctx, hosting.Request{Op: op, ID: id})
	if err == nil {
		err = hosting.DecodeReply(reply, &result)
	}
	return result, err
}

// withDefaultTimeout limits a context that has no deadline.
func withDefaultTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if _, hasDeadline := ctx.Deadline(); hasDeadline {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, timeout)
}

// address identifies an entity.
type address struct{ kind, id string }

// wrap names the entity in an error, which may be nil.
func (a address) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("entity %.64q of %s: %w", a.id, a.kind, err)
}
