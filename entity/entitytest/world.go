package entitytest

import (
	"cmp"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/handlerenv"
	"github.com/paxoskv/paxoskv/internal/statemerge"
)

// maxRepeats is how often Advance fires the alarms of one entity at one time.
const maxRepeats = 10_000

// World has typed entities in memory, and a clock that only the test changes. Pass it to any
// entity.Method instead of a node:
//
//	w := entitytest.New(t)
//	_, err := Open(t.Context(), w, "lamp", w.Now().Add(time.Hour))
//	err = w.Advance(time.Hour) // fires the alarm
//	closed := entitytest.State(w, Auctions, "lamp").Closed
//
// Handlers run as in a cluster, and may use the Methods of any type. An instance keeps its state in
// memory until it stops: by [Stop], by its handler, or after Kind.Idle on the World's clock. A
// handler of entity.HandleRead that changes its entity fails the test. Casts run in order as soon
// as no handler is running.
//
// Of the methods of entity.Kind, only Delete works; the others return paxoskv.ErrClosed. The limits
// of a store do not apply. Timeouts and Kind.Deadline use real time.
//
// A World is safe for concurrent use.
type World struct {
	transport
	t   testing.TB
	log *slog.Logger

	// mu protects the following fields, and those of the records.
	mu      sync.Mutex
	now     time.Time
	records map[address]*record
	casts   []handlerenv.Request
	// active counts the requests and alarms in progress.
	active int
}

type transport = handlerenv.Transport

// New returns a World without entities, whose time is the start of the year 2030 in UTC. It writes
// the log of its entities to the output of t.
func New(t testing.TB) *World {
	w := &World{t: t, log: slog.New(slog.NewTextHandler(t.Output(), nil)),
		now: time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC), records: make(map[address]*record)}
	w.transport = w.deliver
	return w
}

// ProcessByName returns nil. It makes the World an entity.Local.
func (*World) ProcessByName(string) gen.Process { return nil }

// Now returns the time of the World.
func (w *World) Now() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now
}

// SetTime sets the time and fires no alarm, so that a request can arrive before a late one.
func (w *World) SetTime(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.now = now
}

// Advance moves the time forward, and fires each alarm that becomes due at its own time, including
// those that the handlers set. If one fails, Advance stops at that time and returns the error of
// [FireAlarm]. The next Advance repeats that alarm.
func (w *World) Advance(d time.Duration) error {
	type firing struct {
		address
		unixMilli int64
	}
	end, repeats := w.Now().Add(d), make(map[firing]int)
	for {
		a, isDue := w.advanceToAlarm(end)
		if !isDue {
			return nil
		}
		f := firing{a, w.Now().UnixMilli()}
		repeats[f]++
		if repeats[f] > maxRepeats {
			return a.wrap(fmt.Errorf("its alarm is still due after %d firings; check the times that it sets", maxRepeats))
		}
		if err := w.fire(w.t.Context(), a); err != nil {
			return err
		}
	}
}

// advanceToAlarm moves the time to the first alarm that is due by end, or else to end.
func (w *World) advanceToAlarm(end time.Time) (first address, isDue bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for a, r := range w.records {
		if r.alarm.IsZero() || r.alarm.After(end) {
			continue
		}
		if !isDue || cmp.Or(r.alarm.Compare(end), cmp.Compare(a.kind, first.kind), cmp.Compare(a.id, first.id)) < 0 {
			first, end, isDue = a, r.alarm, true
		}
	}
	w.now = later(w.now, end)
	return first, isDue
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Alarm returns the time of an entity's pending alarm, or the zero time.
func (w *World) Alarm(kind entity.Kind, id string) time.Time {
	return w.read(address{kind.Name, id}).alarm
}

// Fail makes the requests for an entity return err without being delivered, until Fail is called
// with nil. It tests a handler whose request fails, for example with entity.ErrUnavailable.
func (w *World) Fail(kind entity.Kind, id string, err error) {
	w.update(address{kind.Name, id}, func(r *record) { r.failure = err })
}

// State returns a copy of an entity's saved state, or the zero S if it has none.
func State[S any](w *World, t *entity.Type[S], id string) (state S) {
	w.t.Helper()
	a := address{t.Name, id}
	if stored := w.read(a).state; stored != nil {
		if err := statemerge.Elixir.Decode(stored, &state); err != nil {
			w.t.Fatal(a.wrap(err))
		}
	}
	return state
}

// SetState replaces an entity's saved state, and keeps its alarm. The next request loads it.
func SetState[S any](w *World, t *entity.Type[S], id string, state S) {
	w.t.Helper()
	a := address{t.Name, id}
	encoded, err := statemerge.Elixir.Encode(&state)
	if err != nil {
		w.t.Fatal(a.wrap(err))
	}
	w.update(a, func(r *record) { r.instance, r.state, r.version = nil, encoded, t.Version })
}
