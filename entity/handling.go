package entity

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
	"github.com/paxoskv/paxoskv/term"
)

// instance runs the handlers of a typed entity atomically. It implements handlerenv.Instance.
type instance[S any] struct {
	of  *Type[S]
	env handlerenv.Env
	// state is nil after a failure, which the next handler undoes by loading the saved state.
	state *S
	// saved is the encoding of state after the last load or save. It is nil until a handler may
	// change the state.
	saved term.Raw
}

// errChangedByRead is the failure of a handler that HandleRead has added.
var errChangedByRead = errors.New("a read-only handler has changed its entity; add it with Handle instead of HandleRead")

func (t *Type[S]) start(env handlerenv.Env) (handlerenv.Instance, error) {
	in := &instance[S]{of: t, env: env}
	return in, in.load()
}

// load decodes the saved state, unless the instance has it.
func (in *instance[S]) load() error {
	if in.state != nil {
		return nil
	}
	state := new(S)
	if err := in.env.Load(state); err != nil {
		return err
	}
	in.state, in.saved = state, nil
	return nil
}

func (in *instance[S]) HandleCall(scope handlerenv.Scope, request term.Raw) handlerenv.Result {
	r := in.handle(scope, request)
	if r.Err != nil {
		r.Reply = errorReply(r.Err)
		r.IsRefusal = r.IsRefusal || reasonOf(r.Err) == etf.Term(etf.Atom(ErrUnknownRequest))
	}
	return r
}

func (in *instance[S]) HandleCast(scope handlerenv.Scope, request term.Raw) handlerenv.Result {
	r := in.HandleCall(in.withKindDeadline(scope), request)
	if r.Err != nil {
		name, _ := splitTagged(request)
		in.env.Logger().Warn("cast failed, and its changes are undone", "request", name, "err", r.Err)
	}
	return r
}

func (in *instance[S]) HandleMessage(scope handlerenv.Scope, request term.Raw) handlerenv.Result {
	scope.Context = withinMessage(scope.Context)
	return in.HandleCall(in.withKindDeadline(scope), request)
}

func (in *instance[S]) HandleAlarm(scope handlerenv.Scope) handlerenv.Result {
	return in.run(in.withKindDeadline(scope), func(c *Context) error {
		c.isAlarm = true
		c.SetAlarm(time.Time{})
		return in.atomically(c, new(term.Raw), func() error { return in.of.Alarm(in.state, c) })
	})
}

func (in *instance[S]) withKindDeadline(scope handlerenv.Scope) handlerenv.Scope {
	if in.of.Deadline > 0 {
		scope.Deadline = time.Now().Add(in.of.Deadline)
	}
	return scope
}

func (in *instance[S]) handle(scope handlerenv.Scope, request term.Raw) handlerenv.Result {
	name, argument := splitTagged(request)
	h := in.of.handlers[name]
	if h == nil {
		return handlerenv.Result{Err: ErrUnknownRequest}
	}
	var reply term.Raw
	hasBegun := false
	r := in.run(scope, func(c *Context) error {
		bound, err := h.bind(argument)
		if err != nil {
			return err
		}
		hasBegun = true
		call := func() error {
			value, err := bound(in.state, c)
			if err == nil {
				reply, err = okReply(value)
			}
			return err
		}
		if h.isReadOnly {
			return in.readOnly(c, name, call)
		}
		return in.atomically(c, &reply, call)
	})
	r.Reply, r.IsRefusal = reply, !hasBegun
	return r
}

// run calls handle with a loaded state and a new Context, and converts a panic into an error.
func (in *instance[S]) run(scope handlerenv.Scope, handle func(*Context) error) (r handlerenv.Result) {
	c := &Context{Local: scope.Local, ID: in.env.ID, kind: in.of.Name, env: &in.env}
	var cancel context.CancelFunc
	if scope.Deadline.IsZero() {
		c.Context, cancel = context.WithCancel(scope.Context)
	} else {
		c.Context, cancel = context.WithDeadline(scope.Context, scope.Deadline)
	}
	defer cancel()
	defer func() {
		if value := recover(); value != nil {
			in.state, r.Err = nil, fmt.Errorf("panic: %v", value)
			in.env.Logger().Error("handler panicked, and its changes are undone", "err", r.Err, "stack", string(debug.Stack()))
		}
		r.Stops = c.stops && r.Err == nil
	}()
	r.Err = in.load()
	if r.Err == nil {
		r.Err = handle(c)
	}
	return r
}

// readOnly calls a handler that must change nothing. Only a test compares the states.
func (in *instance[S]) readOnly(c *Context, name etf.Atom, call func() error) error {
	report := in.env.ReportChangedByRead
	if report != nil {
		in.rememberSaved()
	}
	err := call()
	if c.alarm == nil && !c.deletes && c.outgoing == nil && (report == nil || in.isUnchanged()) {
		return err
	}
	if report != nil {
		report(fmt.Errorf("%s: %w", name, errChangedByRead))
	}
	in.state = nil
	return errChangedByRead
}

func (in *instance[S]) isUnchanged() bool {
	encoded, _ := statemerge.Elixir.Encode(in.state) // nil after an error, as in rememberSaved
	return bytes.Equal(encoded, in.saved)
}

// rememberSaved precedes a handler whose changes must be detected.
func (in *instance[S]) rememberSaved() {
	if in.saved == nil {
		in.saved, _ = statemerge.Elixir.Encode(in.state) // commit returns the error if it persists
	}
}

// atomically calls a handler, and then saves or discards its changes. call sets reply.
func (in *instance[S]) atomically(c *Context, reply *term.Raw, call func() error) error {
	in.rememberSaved()
	err := call()
	if err == nil {
		err = in.commit(c, *reply)
	}
	if err != nil {
		in.state = nil
	}
	return err
}

// commit saves the changes of a handler, if there are any.
func (in *instance[S]) commit(c *Context, reply term.Raw) error {
	effects, err := c.outgoing.effects(reply)
	if err != nil {
		return err
	}
	if c.deletes {
		return in.env.Erase(effects)
	}
	encoded, err := statemerge.Elixir.Encode(in.state)
	if err != nil {
		return fmt.Errorf("cannot encode the state: %w", err)
	}
	alarm := c.alarm
	if alarm != nil && !c.isAlarm && isSameAlarm(*alarm, in.env.Alarm()) { // a firing one must be replaced
		alarm = nil
	}
	switch {
	case alarm != nil || !bytes.Equal(encoded, in.saved) || effects.SetsTimer(etf.Atom(c.kind), c.ID):
		in.saved = encoded
		return in.env.Commit(in.state, encoded, alarm, effects)
	case effects.HasMessages():
		return in.env.Commit(nil, nil, nil, effects)
	}
	return nil
}

func isSameAlarm(at, saved time.Time) bool {
	if at.IsZero() {
		return saved.IsZero()
	}
	ms, err := hosting.AlarmTime(at)
	return err == nil && ms == saved.UnixMilli()
}
