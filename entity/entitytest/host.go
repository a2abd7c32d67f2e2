package entitytest

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/handlerenv"
	"github.com/paxoskv/paxoskv/internal/hosting"
	"github.com/paxoskv/paxoskv/internal/statemerge"
	"github.com/paxoskv/paxoskv/term"
)

// record is an entity of a World.
type record struct {
	state          term.Raw
	version, token uint64
	alarm          time.Time
	// alarmCode is the last code with an alarm handler that has saved the entity.
	alarmCode handlerenv.Code
	// failure is the argument of World.Fail.
	failure error
	// instance is nil while the entity is stopped.
	instance *host
	// running has an element while a handler of the entity runs.
	running chan struct{}
}

func (r *record) stop() { r.instance = nil }

func (r *record) erase() { r.instance, r.state, r.alarm, r.version = nil, nil, time.Time{}, 0 }

func (r record) checkVersion(code handlerenv.Code) error {
	if r.version > code.Version {
		return fmt.Errorf("%w: its state has version %d, and the Type has %d", entity.ErrStartFailed, r.version, code.Version)
	}
	return nil
}

func (w *World) update(a address, change func(*record)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.records[a] == nil {
		w.records[a] = &record{running: make(chan struct{}, 1)}
	}
	change(w.records[a])
}

func (w *World) read(a address) (copied record) {
	w.update(a, func(r *record) { copied = *r })
	return copied
}

// host is the handlerenv.Host of one instance in a World.
type host struct {
	address
	world    *World
	code     handlerenv.Code
	codec    statemerge.Codec
	handlers handlerenv.Instance
	// lastUse is the time of the start or the last request. firing is that of the running alarm.
	lastUse, firing time.Time
}

func (h *host) record() record        { return h.world.read(h.address) }
func (h *host) Load(v any) error      { return h.codec.Load(h.record().state, v) }
func (h *host) Alarm() time.Time      { return h.record().alarm }
func (h *host) Token() uint64         { return h.record().token }
func (h *host) Now() time.Time        { return later(h.world.Now(), h.firing) }
func (h *host) QuorumTime() time.Time { return h.world.Now() }
func (h *host) Logger() *slog.Logger  { return h.world.log.With("kind", h.kind, "id", h.id) }

// Flush has nothing to wait for, because a World saves after each handler.
func (h *host) Flush(context.Context) error { return nil }

func (h *host) isIdle() bool { return h.code.Idle > 0 && h.world.Now().Sub(h.lastUse) >= h.code.Idle }

func (h *host) fire(scope handlerenv.Scope) handlerenv.Result {
	h.firing = h.Alarm()
	if h.firing.IsZero() { // a concurrent request has canceled it
		return handlerenv.Result{Err: ErrNoAlarm}
	}
	r := h.handlers.HandleAlarm(scope)
	h.firing = time.Time{}
	if r.Err != nil {
		r.Err = fmt.Errorf("alarm %w: %v", entity.ErrFailed, r.Err)
	}
	return r
}

func (h *host) Commit(state any, encoded term.Raw, alarm *time.Time, _ handlerenv.Effects) error {
	at, err := h.nextAlarm(alarm)
	if err != nil {
		return err
	}
	saved := h.record()
	change := statemerge.Change{Stored: saved.state, State: state, Encoded: encoded, DropUnknown: saved.version < h.code.Version}
	loss, err := h.codec.Save(change, func(merged term.Raw) error {
		h.world.update(h.address, func(r *record) {
			r.state, r.alarm, r.version = merged, at, h.code.Version
			if h.code.HasAlarms {
				r.alarmCode = h.code
			}
		})
		return nil
	})
	if loss != "" {
		h.Logger().Warn(hosting.UnmergedMessage, "cause", loss)
	}
	return err
}

func (h *host) nextAlarm(alarm *time.Time) (time.Time, error) {
	switch {
	case alarm == nil:
		return h.Alarm(), nil
	case alarm.IsZero():
		return time.Time{}, nil
	case !h.code.HasAlarms:
		return time.Time{}, fmt.Errorf("%w: nothing would handle it; set Type.Alarm", entity.ErrBadAlarm)
	}
	ms, err := hosting.AlarmTime(*alarm)
	return time.UnixMilli(ms).In(h.world.Now().Location()), err
}

func (h *host) Erase(handlerenv.Effects) error {
	h.world.update(h.address, (*record).erase)
	return nil
}
