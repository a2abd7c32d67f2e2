package entitytest

import (
	"cmp"
	"context"
	"fmt"

	"go.opentelemetry.io/otel/trace"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
	"github.com/paxoskv/paxoskv/term"
)

// deliver is the transport of a World.
func (w *World) deliver(ctx context.Context, r handlerenv.Request) (reply term.Raw, err error) {
	a := address{r.Kind, r.ID}
	if err := cmp.Or(hosting.CheckSize(r.ID, r.Payload), w.read(a).failure); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("%w: %w", entity.ErrUnavailable, err)
	}
	w.begin()
	defer w.finish()
	if r.IsCast {
		return nil, w.queueCast(r)
	}
	handle, timeout := w.handle, hosting.DefaultTimeout
	if r.Key.ID != "" {
		handle, timeout = w.handleKeyed, hosting.KeyedTimeout
	}
	ctx, cancel := withDefaultTimeout(ctx, timeout)
	defer cancel()
	if r.IsDelete {
		return nil, w.exclusively(ctx, a, func() error {
			w.update(a, func(*record) { w.erase(a) })
			return nil
		})
	}
	reply, err = handle(ctx, r)
	if err == nil && ctx.Err() != nil { // the caller would have stopped waiting
		return nil, fmt.Errorf("%w: no reply (%w)", paxoskv.ErrIndeterminate, ctx.Err())
	}
	return reply, err
}

func (w *World) queueCast(r handlerenv.Request) error {
	if err := w.read(address{r.Kind, r.ID}).checkVersion(r.Code); err != nil {
		return err
	}
	if err := hosting.CheckCast(&r.Code, r.Payload); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.casts = append(w.casts, r)
	return nil
}

func (w *World) handle(ctx context.Context, r handlerenv.Request) (term.Raw, error) {
	result, err := w.run(ctx, address{r.Kind, r.ID}, r.Code, func(h *host, scope handlerenv.Scope) handlerenv.Result {
		h.lastUse = w.Now()
		if r.IsCast {
			return h.handlers.HandleCast(scope, r.Payload)
		}
		scope.Deadline, _ = ctx.Deadline()
		return h.handlers.HandleCall(scope, r.Payload)
	})
	return result.Reply, err
}

func (w *World) fire(ctx context.Context, a address) error {
	r := w.read(a)
	if r.alarm.IsZero() {
		return a.wrap(ErrNoAlarm)
	}
	w.begin()
	defer w.finish()
	result, err := w.run(ctx, a, r.alarmCode, (*host).fire)
	return a.wrap(cmp.Or(err, result.Err))
}

// exclusively waits until an entity runs no handler, and calls f.
func (w *World) exclusively(ctx context.Context, a address, f func() error) error {
	running := w.read(a).running
	select {
	case running <- struct{}{}:
		defer func() { <-running }()
	case <-ctx.Done():
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%w: %w", entity.ErrUnavailable, err)
	}
	return f()
}

// run calls f with the instance of an entity, which starts if necessary.
func (w *World) run(ctx context.Context, a address, code handlerenv.Code,
	f func(*host, handlerenv.Scope) handlerenv.Result) (result handlerenv.Result, err error) {
	err = w.exclusively(ctx, a, func() error {
		h, err := w.instanceOf(a, code)
		if err != nil {
			return err
		}
		traced := trace.ContextWithSpanContext(w.t.Context(), trace.SpanContextFromContext(ctx))
		result = f(h, handlerenv.Scope{Context: traced, Local: w})
		h.uncommitted = nil
		if result.Stops || h.isKilled {
			w.update(a, (*record).stop)
		}
		if h.isKilled {
			return errDiscarded
		}
		return nil
	})
	return result, err
}

// instanceOf returns the running instance, unless that is idle or has other code, as before a
// deploy.
func (w *World) instanceOf(a address, code handlerenv.Code) (_ *host, err error) {
	r := w.read(a)
	if err := r.checkVersion(code); err != nil {
		return nil, err
	}
	if h := r.instance; h != nil && h.code.Type == code.Type && !h.isIdle() {
		h.code = code // a test may change the options of its Type
		return h, nil
	}
	h := &host{world: w, address: a, code: code, codec: statemerge.Codec{Mode: statemerge.Elixir}, lastUse: w.Now()}
	report := func(err error) { w.t.Error(a.wrap(err)) }
	h.handlers, err = code.Start(handlerenv.Env{Host: h, ID: a.id, ReportChangedByRead: report})
	if err != nil {
		return nil, fmt.Errorf("%w: %v", entity.ErrStartFailed, err)
	}
	w.update(a, func(r *record) { r.instance, r.token = h, r.token+1 })
	return h, nil
}

func (w *World) begin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.active++
}

// finish follows begin. The last request in progress runs the casts and the due messages.
func (w *World) finish() {
	for work := w.takeWorkOrLeave(); work != nil; work = w.takeWorkOrLeave() {
		work()
	}
}

// takeWorkOrLeave returns a function that runs the next cast or message. If it returns nil, the
// request is no longer in progress.
func (w *World) takeWorkOrLeave() func() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.active == 1 {
		if len(w.casts) > 0 {
			cast := w.casts[0]
			w.casts = w.casts[1:]
			return func() { w.runCast(cast) }
		}
		if m := w.newestRunnable(); m != nil {
			return func() { w.runMessage(m) }
		}
	}
	w.active--
	return nil
}

func (w *World) runCast(cast handlerenv.Request) {
	if _, err := w.handle(w.t.Context(), cast); err != nil {
		w.log.Warn("cast is lost", "kind", cast.Kind, "id", cast.ID, "err", err)
	}
}
