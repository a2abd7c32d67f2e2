package entity_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// stuckActor blocks in the callback that its id names.
type stuckActor struct {
	gen.Server
	gate *gate
}

func (a *stuckActor) block(p *gen.ServerProcess, callback string) gen.ServerStatus {
	if p.State == callback {
		a.gate.pass()
	}
	return gen.ServerStatusOK
}

func (a *stuckActor) Init(p *gen.ServerProcess, args ...etf.Term) error {
	p.State = args[0]
	return cmp.Or[error](entity.SaveWithAlarm(p, 1, time.Now()), p.Send(p.Self(), "hello"), a.block(p, "init"))
}

func (a *stuckActor) HandleInfo(p *gen.ServerProcess, _ etf.Term) gen.ServerStatus {
	if p.State == "terminate" {
		return gen.ServerStatusStop
	}
	return a.block(p, "message")
}

func (a *stuckActor) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, _ etf.Term) (etf.Term, gen.ServerStatus) {
	return true, a.block(p, string(get))
}

func (a *stuckActor) HandleAlarm(p *gen.ServerProcess) error   { return a.block(p, "alarm") }
func (a *stuckActor) Terminate(p *gen.ServerProcess, _ string) { _ = a.block(p, "terminate") }

// briefly calls f with a context that expires after a second.
func briefly(t *testing.T, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	return f(ctx)
}

// deleteStuck repeats a delete with a short timeout, which does not wait for a long callback.
func (f *fixture) deleteStuck(remove func(context.Context, entity.Local, string) error, id string) {
	expect.Eventually(f.t, "the delete succeeds", func() (bool, any) {
		err := briefly(f.t, func(ctx context.Context) error { return remove(ctx, f.Node(0), id) })
		return err == nil, err
	})
}

func TestEveryLongCallbackIsReportedAndEndedByDelete(t *testing.T) {
	t.Parallel()
	kind := entity.Kind{Name: "counters", Actor: &stuckActor{gate: newGate(t)}, Shutdown: time.Second}
	f := startWithRouter(t, kind.Host(), paxoskvtest.Options{})
	var scenarios []func()
	for _, method := range []string{"init", "get", "alarm", "message", "terminate"} {
		scenarios = append(scenarios, func() {
			for caller := range 2 {
				expect.Eventually(t, "the error names the callback", func() (bool, any) {
					err := briefly(t, func(ctx context.Context) error { return f.Call(ctx, f.Node(caller), method, get, nil) })
					cause := fmt.Sprintf("not delivered: the entity's callback %q has been running for", method)
					return errors.Is(err, entity.ErrUnavailable) && strings.Contains(err.Error(), cause), err
				})
			}
			f.log.await(t, fmt.Sprintf(`requests wait for it" node=node0@127.0.0.1 kind=counters id=%s method=%[1]s`, method))
			assert.GreaterOrEqual(t, f.stats(0).Entities.Of(f.Name).Activity().OldestMs, int64(5000))
			f.deleteStuck(f.Delete, method)
			f.awaitRecord(0, method, nil)
		})
	}
	expect.Together(scenarios...)
	f.awaitMetric(0, "entity_oldest_callback_seconds", 0)
	f.awaitMetric(0, "entities", 0)
}

func TestForceDeleteEndsHandlerBehindFullQueueAndFencesIt(t *testing.T) {
	t.Parallel()
	n, g := newNotes(t), newGate(t)
	n.kind.Shutdown = time.Second
	n.startCluster()
	require.NoError(t, n.do(writeNote("saved", time.Time{})))
	n.script.Store(func(s *note, c *entity.Context) error {
		<-c.Done()
		g.pass()
		s.Text = "revived"
		return nil
	})
	var err error
	for err == nil {
		err = n.run.Cast(n.ctx, n.on, "a", nil)
	}
	require.ErrorIs(t, err, paxoskv.ErrBusy)
	err = briefly(t, func(ctx context.Context) error { return n.Delete(ctx, n.on, "a") })
	require.ErrorIs(t, err, paxoskv.ErrIndeterminate)
	require.ErrorContains(t, err, "use Kind.ForceDelete")
	n.deleteStuck(n.ForceDelete, "a")
	n.log.await(t, "id=a casts=4096")
	g.open()
	n.log.await(t, "cast failed, and its changes are undone")
	n.awaitRecord(0, "a", nil)
	n.awaitRequests("run", "failed", 1)
}

func TestForceDeleteWithEnoughTimeWaitsForLongHandler(t *testing.T) {
	t.Parallel()
	n := newNotes(t)
	n.kind.Shutdown = time.Millisecond
	n.startCluster()
	n.script.Store(func(_ *note, c *entity.Context) error {
		expect.Within(expect.Timeout, func() bool { return c.Err() != nil || n.stats(0).Entities.Of(n.Name).Activity().OldestMs > 500 })
		return c.Err()
	})
	require.NoError(t, n.run.Cast(n.ctx, n.on, "a", nil))
	require.NoError(t, n.ForceDelete(n.ctx, n.on, "a"))
	n.awaitRequests("run", "ok", 1)
}

func TestDeadlineKillsHandlerThatIgnoresItsContext(t *testing.T) {
	t.Parallel()
	n, g := newNotes(t), newGate(t)
	n.kind.Deadline = time.Millisecond
	n.startCluster()
	require.NoError(t, n.do(func(s *note, c *entity.Context) error {
		n.script.Store(func(*note, *entity.Context) error { g.pass(); return nil })
		return writeNote("saved", c.Now())(s, c)
	}))
	g.awaitEntered(t)
	require.Equal(t, "saved", n.text(), "the successor serves")
	n.log.await(t, "exceeded Kind.Deadline")
	g.awaitEntered(t) // the alarm is repeated
}
