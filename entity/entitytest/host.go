package entitytest

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"time"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
	"github.com/paxoskv/paxoskv/term"
)

// record is an entity of a World.
type record struct {
	state          term.Raw
	version, token uint64
	alarm          time.Time
	// alarmCode is the last code with an alarm handler that has saved the entity.
	alarmCode handlerenv.Code
	// messageCode is the last repeatable code that has saved the entity, or that a message to it
	// was posted with.
	messageCode handlerenv.Code
	// failure is the argument of World.Fail, and failsNextSave is set by World.FailNextSave.
	failure       error
	failsNextSave bool
	// instance is nil while the entity is stopped.
	instance *host
	// running has an element while a handler of the entity runs.
	running chan struct{}
}

func (r *record) stop() { r.instance = nil }

func (r *record) erase() { r.instance, r.state, r.alarm, r.version = nil, nil, time.Time{}, 0 }

// adopt selects the code that has saved the entity for its alarm and its messages.
func (r *record) adopt(code handlerenv.Code) {
	if code.HasAlarms {
		r.alarmCode = code
	}
	if code.Repeatable {
		r.messageCode = code
	}
}

func (r record) checkVersion(code handlerenv.Code) error {
	if r.version > code.Version {
		return fmt.Errorf("%w: its state has version %d, and the Type has %d", entity.ErrStartFailed, r.version, code.Version)
	}
	return nil
}

// load decodes and migrates the state. It also validates the schema, because a World calls no Host.
func (r record) load(codec *statemerge.Codec, s statemerge.Schema, v any) error {
	if err := s.Validate(reflect.TypeOf(v).Elem()); err != nil {
		return err
	}
	return codec.LoadVersion(r.state, r.version, s, v)
}

func (w *World) update(a address, change func(*record)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(w.recordOf(a))
}

// recordOf returns a record, which it creates if necessary. It is called with mu held.
func (w *World) recordOf(a address) *record {
	if w.records[a] == nil {
		w.records[a] = &record{running: make(chan struct{}, 1)}
	}
	return w.records[a]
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
	// lastUse is the time of the start or the last request. firing is that of the running alarm or
	// message.
	lastUse, firing time.Time
	// uncommitted is the keyed call or the message of the running handler, until its commit.
	uncommitted *repeatable
	// isKilled is set when World.FailNextSave has discarded a save.
	isKilled bool
}

func (h *host) Load(v any) error { return h.record().load(&h.codec, h.code.Schema(), v) }

func (h *host) record() record        { return h.world.read(h.address) }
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
