package hosting

import (
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/handlerenv"
	"github.com/paxoskv/paxoskv/internal/statemerge"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

// failedCallLogInterval is the minimum time between two log lines for failed calls of one method.
const failedCallLogInterval = 10 * time.Second

// typedInstance passes the requests of an Instance to the handlers of an entity.Type. It is their
// handlerenv.Host. worker.go decides which goroutine runs them.
type typedInstance struct {
	*Instance
	handlers handlerenv.Instance
	server   *typedServer
	groupCommit
}

func newTypedInstance(in *Instance) *typedInstance {
	in.loaded.codec.Mode = statemerge.Elixir
	t := &typedInstance{Instance: in}
	t.server = newTypedServer(t)
	return t
}

// init loads the state, which may call decoders of the user.
func (t *typedInstance) init() (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = t.logPanic(startFailedMessage, r)
		}
	}()
	t.handlers, err = t.host.code.Start(handlerenv.Env{Host: t, ID: t.slot.id})
	return err
}

// handle runs the handler for an attempt that next has returned.
func (t *typedInstance) handle(a *attempt) gen.ServerStatus {
	if a.Op.isAlarm() {
		return t.handleAlarm(a, t.callAlarm)
	}
	if err := term.Valid(a.Payload); err != nil {
		t.reject(a, err)
		return gen.ServerStatusOK
	}
	span := t.startSpan(a)
	var r handlerenv.Result
	if a.Op == Cast {
		t.withDeadline(func() { r = t.handlers.HandleCast(t.scopeUntil(time.Time{}), a.Payload) })
		t.observe(a, resultOfReply(r.Reply))
	} else {
		t.mayShare = t.host.code.Batch
		r = t.handlers.HandleCall(t.scopeUntil(a.deadline), a.Payload)
		t.logFailedCall(a, r)
		t.span.Store(nil)
		t.finishCall(heldReply{call: a, reply: r.Reply, span: span}, r.Confirms)
	}
	return statusOf(r)
}

// scopeUntil returns the scope of the running request.
func (t *typedInstance) scopeUntil(deadline time.Time) handlerenv.Scope {
	return handlerenv.Scope{Context: t.span.Load().Context(t.ctx), Local: t.server.self, Deadline: deadline}
}

func statusOf(r handlerenv.Result) gen.ServerStatus {
	if r.Stops {
		return gen.ServerStatusStop
	}
	return gen.ServerStatusOK
}

func (t *typedInstance) callAlarm() error {
	r := t.handlers.HandleAlarm(t.scopeUntil(time.Time{}))
	if r.Err != nil {
		return fmt.Errorf("%w", r.Err) // unwrapped, a gen.ServerStatus would count as a success
	}
	return statusOf(r)
}

func (t *typedInstance) logFailedCall(a *attempt, r handlerenv.Result) {
	const message = "handler failed, and its changes are undone"
	hasFailed := r.Err != nil && resultOfReply(r.Reply) == status.ResultFailed
	if hasFailed && !t.isFenced() && t.host.mayLog(message+a.method, failedCallLogInterval) {
		t.Logger().Warn(message, "request", a.method, "err", r.Err)
	}
}

// Load decodes the state that the last successful handler has left.
func (t *typedInstance) Load(v any) error {
	if unsaved := t.unsavedState(); unsaved != nil {
		return t.loaded.codec.Load(unsaved, v)
	}
	return t.Instance.Load(v)
}

// Commit is like Save, but an invalid state or one without room does not kill the instance, because
// the caller undoes its changes.
func (t *typedInstance) Commit(state any, encoded term.Raw, alarm *time.Time) error {
	t.liftDeadline()
	change := statemerge.Change{Stored: t.unsavedState(), State: state, Encoded: encoded}
	t.loaded.mu.Lock()
	defer t.loaded.mu.Unlock()
	err := t.mergeAndWrite(change, func(merged term.Raw) error {
		if alarm == nil && t.stage(merged) {
			return nil
		}
		if err := t.Flush(t.ctx); err != nil {
			return err
		}
		return t.commit(merged, alarm)
	})
	isRejected := errors.Is(err, status.ErrTooLarge) || errors.Is(err, status.ErrFull) || errors.Is(err, term.ErrBadTerm)
	if !isRejected || errors.Is(err, status.ErrIndeterminate) {
		return t.afterSave(err)
	}
	t.host.stats.FailedSaves.Add(1)
	return fmt.Errorf("cannot save the state: %w", err)
}

// Erase removes the state and the alarm, after the saves of earlier handlers.
func (t *typedInstance) Erase() error {
	t.liftDeadline()
	if err := t.Flush(t.ctx); err != nil {
		return err
	}
	return t.Instance.Erase()
}

// confirm kills the instance unless the store shows that its saved state is the current one.
func (t *typedInstance) confirm() {
	if err := t.record.Confirm(); err != nil {
		t.fence(fmt.Errorf("cannot confirm the state: %w", err))
	}
}
