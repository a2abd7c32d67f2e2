package entitytest

import (
	"context"
	"fmt"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/handlerenv"
	"github.com/paxoskv/paxoskv/internal/hosting"
	"github.com/paxoskv/paxoskv/internal/statemerge"
	"github.com/paxoskv/paxoskv/term"
)

// deliver is the transport of a World.
func (w *World) deliver(ctx context.Context, r handlerenv.Request) (reply term.Raw, err error) {
	a := address{r.Kind, r.ID}
	if err := w.read(a).failure; err != nil {
		return nil, err
	}
	w.begin()
	defer w.finish()
	if r.IsCast {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.casts = append(w.casts, r)
		return nil, nil
	}
	if _, hasDeadline := ctx.Deadline(); !hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, hosting.DefaultTimeout)
		defer cancel()
	}
	return w.handle(ctx, r)
}

func (w *World) handle(ctx context.Context, r handlerenv.Request) (reply term.Raw, _ error) {
	request, err := term.Decode(r.Payload)
	if err != nil {
		return nil, err
	}
	err = w.run(ctx, address{r.Kind, r.ID}, r.Code, func(_ *host, in handlerenv.Instance) (err error) {
		if r.IsCast {
			in.HandleCast(request)
			return nil
		}
		result, _ := in.HandleCall(request)
		reply, err = term.Encode(result)
		return err
	})
	return reply, err
}

func (w *World) fire(ctx context.Context, a address) error {
	r := w.read(a)
	if r.alarm.IsZero() {
		return a.wrap(ErrNoAlarm)
	}
	w.begin()
	defer w.finish()
	return a.wrap(w.run(ctx, a, r.alarmCode, func(h *host, in handlerenv.Instance) error {
		h.firing = h.Alarm()
		if h.firing.IsZero() { // a concurrent request has canceled it
			return ErrNoAlarm
		}
		if _, err := in.HandleAlarm(); err != nil {
			return fmt.Errorf("alarm %w: %v", entity.ErrFailed, err)
		}
		return nil
	}))
}

// run waits until an entity has no instance, and calls f with a new one.
func (w *World) run(ctx context.Context, a address, code handlerenv.Code, f func(*host, handlerenv.Instance) error) error {
	running := w.read(a).running
	select {
	case running <- struct{}{}:
		defer func() { <-running }()
	case <-ctx.Done():
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%w: %w", entity.ErrUnavailable, err)
	}
	if saved := w.read(a).version; saved > code.Version {
		return fmt.Errorf("%w: its state has version %d, and the Type has %d", entity.ErrStartFailed, saved, code.Version)
	}
	h := &host{world: w, address: a, code: code, codec: statemerge.Codec{Mode: statemerge.Elixir}}
	h.deadline, _ = ctx.Deadline()
	w.update(a, func(r *record) { r.token++ })
	in, err := code.Start(handlerenv.Env{Host: h, ID: a.id, Context: w.t.Context(), Local: w})
	if err != nil {
		return fmt.Errorf("%w: %v", entity.ErrStartFailed, err)
	}
	return f(h, in)
}

func (w *World) begin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.active++
}

// finish follows begin. The last request in progress runs the casts.
func (w *World) finish() {
	for cast, ok := w.takeCastOrLeave(); ok; cast, ok = w.takeCastOrLeave() {
		if _, err := w.handle(w.t.Context(), cast); err != nil {
			w.log.Warn("cast was not delivered", "kind", cast.Kind, "id", cast.ID, "err", err)
		}
	}
}

func (w *World) takeCastOrLeave() (cast handlerenv.Request, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.active > 1 || len(w.casts) == 0 {
		w.active--
		return cast, false
	}
	cast, w.casts = w.casts[0], w.casts[1:]
	return cast, true
}
