package entitytest

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// maxRepeats ends a loop that would never let the time advance. It is how often Advance fires the
// alarms of one entity at one time, and the length of a chain of messages that post one another.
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
// Due messages run after the casts, before the request that has posted them returns. Unless their
// order is guaranteed, the newest runs first, which exposes a missing entity.After. Timers,
// backoffs and receipts use the World's clock.
//
// Of the methods of entity.Kind, only Delete and ForceDelete work, and neither ends a handler; the
// others return paxoskv.ErrClosed. A World has no processes, so test an actor that uses
// entity.Method.Send with package paxoskvtest. A save has the size limits of a cluster with the
// default paxoskv.Limits; see [World.SetValueLimit]. Timeouts and Kind.Deadline use real time.
//
// A World is safe for concurrent use.
type World struct {
	transport
	t   testing.TB
	log *slog.Logger
	// valueLimit is the argument of SetValueLimit.
	valueLimit atomic.Int64

	// mu protects the following fields, and those of the records.
	mu      sync.Mutex
	now     time.Time
	records map[address]*record
	casts   []handlerenv.Request
	// receipts includes the expired ones.
	receipts map[receiptKey]receipt
	messages messageSet
	// active counts the requests and alarms in progress.
	active int
}

type transport = handlerenv.Transport

// New returns a World without entities, whose time is the start of the year 2030 in UTC. It writes
// the log of its entities to the output of t.
func New(t testing.TB) *World {
	w := &World{t: t, log: slog.New(slog.NewTextHandler(t.Output(), nil)),
		now: time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC), records: make(map[address]*record),
		receipts: make(map[receiptKey]receipt), messages: messageSet{byTicket: make(map[entitykey.Ticket]*message)}}
	w.transport = w.deliver
	w.SetValueLimit(0)
	return w
}

// SetValueLimit limits the saves as in a cluster with this paxoskv.Limits.Value. 0 is the default.
func (w *World) SetValueLimit(bytes int) {
	w.valueLimit.Store(int64(cmp.Or(bytes, driver.DefaultLimits.Value)))
}

// ProcessByName returns nil. It makes the World an entity.Local.
func (*World) ProcessByName(string) gen.Process { return nil }

// Now returns the time of the World.
func (w *World) Now() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now
}

// SetTime sets the time and fires neither alarms nor timers, so that a request can arrive before a
// late one.
func (w *World) SetTime(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.now = now
}

// Advance moves the time forward, and fires each alarm and timer that becomes due at its own time,
// including those that the handlers set. Timers precede the alarms of the same time.
//
// If an alarm fails, Advance stops at that time and returns the error of [FireAlarm]. The next
// Advance repeats that alarm. A message that fails is no error of Advance: it is repeated after
// 1 s, and then with a delay that doubles up to 1 min. [Pending] shows its failures.
func (w *World) Advance(d time.Duration) error {
	type firing struct {
		address
		unixMilli int64
	}
	end, repeats := w.Now().Add(d), make(map[firing]int)
	for {
		w.runDueMessages()
		a, isDue := w.dueAlarm()
		if !isDue {
			if w.advanceToNext(end) {
				continue
			}
			return nil
		}
		f := firing{a, w.Now().UnixMilli()}
		repeats[f]++
		if repeats[f] > maxRepeats {
			return a.wrap(fmt.Errorf("its alarm is still due after %d firings; check the times that it sets", maxRepeats))
		}
		if err := w.fire(w.t.Context(), a); err != nil && !errors.Is(err, errDiscarded) {
			return err
		}
	}
}

// dueAlarm returns the entity with the earliest due alarm.
func (w *World) dueAlarm() (first address, isDue bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	earliest := w.now
	for a, r := range w.records {
		if r.alarm.IsZero() || r.alarm.After(earliest) {
			continue
		}
		if !isDue || cmp.Or(r.alarm.Compare(earliest), cmp.Compare(a.kind, first.kind), cmp.Compare(a.id, first.id)) < 0 {
			first, earliest, isDue = a, r.alarm, true
		}
	}
	return first, isDue
}

// advanceToNext moves the time to the first alarm or waiting message that is due by end, and
// reports whether there is one. Otherwise it moves the time to end.
func (w *World) advanceToNext(end time.Time) (isFound bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := later(w.now, end)
	consider := func(at time.Time) {
		if !at.After(next) {
			next, isFound = at, true
		}
	}
	for _, r := range w.records {
		if !r.alarm.IsZero() {
			consider(r.alarm)
		}
	}
	for _, m := range w.messages.posted {
		if m.isWaiting {
			consider(w.timeOf(m.DueAt()))
		}
	}
	w.now = later(w.now, next)
	return isFound
}

// timeOf converts Unix milliseconds to a time in the World's zone. It is called with mu held.
func (w *World) timeOf(unixMilli int64) time.Time {
	return time.UnixMilli(unixMilli).In(w.now.Location())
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
// with nil. It tests a handler whose request fails, for example with entity.ErrUnavailable. Its
// messages wait meanwhile, as without a host, and then run with the next request or Advance.
func (w *World) Fail(kind entity.Kind, id string, err error) {
	w.update(address{kind.Name, id}, func(r *record) { r.failure = err })
}

// FailNextSave discards the next save of an entity and stops its instance, like a crash of its host
// after the handler. A keyed call, a message and an alarm in Advance then run again, which exposes
// effects that must not be repeated. A plain call and [FireAlarm] return paxoskv.ErrIndeterminate,
// and a cast is lost.
func (w *World) FailNextSave(kind entity.Kind, id string) {
	w.update(address{kind.Name, id}, func(r *record) { r.failsNextSave = true })
}
