package sim

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// goroutines runs blocking code, with its own goroutines and timers, as a deterministic part of a
// schedule. It needs a synctest bubble, and relies on three rules:
//
//   - A goroutine accesses the world only through inWorld.
//   - An event wakes one goroutine, and then waits until all are blocked again. Their calls become
//     events in an order that does not depend on the Go scheduler.
//   - Each such event has its own nanosecond on the bubble's clock, so timers fire one at a time.
type goroutines struct {
	w *world
	// ctx is canceled at the end of the schedule.
	ctx    context.Context
	cancel context.CancelFunc
	// started counts the calls of start.
	started int

	mu    sync.Mutex
	calls []worldCall
}

// A worldCall is a call of inWorld that has no event yet.
type worldCall struct {
	at time.Time
	// caller is the number of the call of start that it belongs to, or 0 for background work.
	caller int
	key    paxos.Key
	run    func()
}

// callerKey is the context key of worldCall.caller.
type callerKey struct{}

var errScheduleEnded = errors.New("the schedule has ended")

func newGoroutines(w *world) *goroutines {
	ctx, cancel := context.WithCancel(context.Background())
	return &goroutines{w: w, ctx: ctx, cancel: cancel}
}

// start runs f in a goroutine, and then onReturn in an event. cancel cancels the context of f.
func (g *goroutines) start(f func(context.Context), onReturn func()) (cancel func()) {
	g.started++
	ctx, cancelContext := context.WithCancel(context.WithValue(g.ctx, callerKey{}, g.started))
	g.wake(func() {
		go func() {
			f(ctx)
			g.post(ctx, "", onReturn)
		}()
	})
	return func() { g.wake(cancelContext) }
}

// wake schedules an event in which f may start or unblock goroutines.
func (g *goroutines) wake(f func()) {
	g.w.after(0, func() {
		f()
		g.advance(time.Nanosecond)
	})
}

// advance lets d pass on the bubble's clock, and schedules the calls that were made meanwhile.
func (g *goroutines) advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
	g.mu.Lock()
	defer g.mu.Unlock()
	slices.SortFunc(g.calls, func(a, b worldCall) int {
		return cmp.Or(a.at.Compare(b.at), cmp.Compare(a.caller, b.caller), cmp.Compare(a.key, b.key))
	})
	for _, c := range g.calls {
		g.w.after(0, c.run)
	}
	g.calls = g.calls[:0]
}

func (g *goroutines) post(ctx context.Context, key paxos.Key, run func()) {
	caller, _ := ctx.Value(callerKey{}).(int)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.calls = append(g.calls, worldCall{time.Now(), caller, key, run})
}

// inWorld runs f in an event, and blocks until that or a later event calls reply. The calls that a
// caller makes at the same time must have different keys.
func inWorld[T any](ctx context.Context, g *goroutines, key paxos.Key, f func(reply func(T, error))) (T, error) {
	type response struct {
		value T
		err   error
	}
	responses := make(chan response, 1)
	reply := func(value T, err error) {
		g.wake(func() { responses <- response{value, err} })
	}
	g.post(ctx, key, func() { f(reply) })
	select {
	case r := <-responses:
		return r.value, r.err
	case <-g.ctx.Done():
		var none T
		return none, errScheduleEnded
	}
}

// stop returns once all goroutines have exited.
func (g *goroutines) stop() {
	g.cancel()
	time.Sleep(time.Minute) // longer than any of their timers
}
