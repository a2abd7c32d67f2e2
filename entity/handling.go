package entity

import (
	"bytes"
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/paxoskv/paxoskv/internal/handlerenv"
	"github.com/paxoskv/paxoskv/internal/hosting"
	"github.com/paxoskv/paxoskv/internal/statemerge"
	"github.com/paxoskv/paxoskv/term"
)

// instance runs the handlers of a typed entity atomically. It implements handlerenv.Instance.
type instance[S any] struct {
	of  *Type[S]
	env handlerenv.Env
	// state is nil after a failure, which the next handler undoes by loading the saved state.
	state *S
	// saved is the encoding of state after the last load or save.
	saved term.Raw
}

func (t *Type[S]) start(env handlerenv.Env) (handlerenv.Instance, error) {
	in := &instance[S]{of: t, env: env}
	return in, in.load()
}

func (in *instance[S]) load() error {
	state := new(S)
	if err := in.env.Load(state); err != nil {
		return err
	}
	in.state = state
	in.saved, _ = statemerge.Elixir.Encode(state) // commit returns the error if it persists
	return nil
}

func (in *instance[S]) HandleCall(request any) (reply any, stop bool) {
	result, stop, err := in.handle(request)
	return replyOf(result, err), stop
}

func (in *instance[S]) HandleCast(request any) (stop bool) {
	_, stop, err := in.handle(request)
	if err != nil {
		name, _ := splitTagged(request)
		in.env.Logger().Warn("cast failed, and its changes are undone", "request", name, "err", err)
	}
	return stop
}

func (in *instance[S]) HandleAlarm() (stop bool, err error) {
	return in.atomically(true, func(c *Context) error { return in.of.Alarm(in.state, c) })
}

func (in *instance[S]) handle(request any) (result term.Raw, stop bool, err error) {
	name, argument := splitTagged(request)
	h := in.of.handlers[name]
	if h == nil {
		return nil, false, ErrUnknownRequest
	}
	stop, err = in.atomically(false, func(c *Context) error {
		run, err := h(argument)
		if err != nil {
			in.env.Logger().Warn("request does not fit the type of its handler", "request", name, "err", err)
			return ErrBadRequest
		}
		value, err := run(in.state, c)
		if err != nil {
			return err
		}
		if result, err = statemerge.Elixir.Encode(value); err != nil {
			return fmt.Errorf("cannot encode the reply: %w", err)
		}
		return nil
	})
	return result, stop, err
}

// atomically calls a handler, and then saves or discards its changes.
func (in *instance[S]) atomically(isAlarm bool, handle func(*Context) error) (stop bool, err error) {
	c, cancel := in.newContext(isAlarm)
	defer cancel()
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
			in.env.Logger().Error("handler panicked, and its changes are undone", "err", err, "stack", string(debug.Stack()))
		}
		if err != nil {
			in.state = nil
		}
	}()
	if in.state == nil {
		err = in.load()
	}
	if err == nil {
		err = handle(c)
	}
	if err == nil {
		err = in.commit(c, isAlarm)
	}
	return c.stops && err == nil, err
}

func (in *instance[S]) newContext(isAlarm bool) (c *Context, cancel context.CancelFunc) {
	c = &Context{Local: in.env.Local, ID: in.env.ID, kind: in.of.Name, env: &in.env}
	if isAlarm {
		c.SetAlarm(time.Time{})
	}
	if deadline := in.env.Deadline(); isAlarm || deadline.IsZero() {
		c.Context, cancel = context.WithCancel(in.env.Context)
	} else {
		c.Context, cancel = context.WithDeadline(in.env.Context, deadline)
	}
	return c, cancel
}

// commit saves the changes of a handler, if there are any.
func (in *instance[S]) commit(c *Context, isAlarm bool) error {
	if c.deletes {
		return in.env.Erase()
	}
	encoded, err := statemerge.Elixir.Encode(in.state)
	if err != nil {
		return fmt.Errorf("cannot encode the state: %w", err)
	}
	alarm := c.alarm
	if alarm != nil && !isAlarm && isSameAlarm(*alarm, in.env.Alarm()) { // a firing one must be replaced
		alarm = nil
	}
	if alarm == nil && bytes.Equal(encoded, in.saved) {
		return nil
	}
	in.saved = encoded
	return in.env.Commit(in.state, encoded, alarm)
}

func isSameAlarm(at, saved time.Time) bool {
	if at.IsZero() {
		return saved.IsZero()
	}
	ms, err := hosting.AlarmTime(at)
	return err == nil && ms == saved.UnixMilli()
}
