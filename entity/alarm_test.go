package entity_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// tests/entities has the scenarios of alarms that all runtimes share.

// alarmCounter is a counter with an alarm handler.
type alarmCounter struct {
	counter
	alarm func(p *gen.ServerProcess) error
}

func (c *alarmCounter) HandleAlarm(p *gen.ServerProcess) error { return c.alarm(p) }

// awaitIndex waits until the hosts have repaired the index.
func (f *fixture) awaitIndex() {
	f.t.Helper()
	expect.Eventually(f.t, "the index is complete", func() bool {
		e, _ := f.Store(0).Get(f.t.Context(), entitykey.IndexKey(etf.Atom(f.Name)))
		return e.Value == etf.Term(entitykey.Complete)
	})
}

// putSleeper stores an idle entity with an alarm and its hint.
func (f *fixture) putSleeper(id string, at time.Time) {
	state, err := term.Encode(1)
	require.NoError(f.t, err)
	c := entitykey.Content{State: state}
	c.Alarm = entitykey.Alarm{At: at.UnixMilli(), Wake: at.UnixMilli(), Token: 1}
	_, err = f.Store(0).Set(f.t.Context(), f.key(id), c.Value(entitykey.Idle))
	require.NoError(f.t, err)
	_, err = f.Store(0).Set(f.t.Context(), c.Alarm.Hint(id).Key(etf.Atom(f.Name)), entitykey.HintValue)
	require.NoError(f.t, err)
}

func TestLateAndFailedAlarmsAreCounted(t *testing.T) {
	t.Parallel()
	var attempts atomic.Int64
	f := start(t, 1, entity.Kind{Actor: &alarmCounter{alarm: func(*gen.ServerProcess) error {
		if attempts.Add(1) == 1 {
			return errors.New("the bank is closed")
		}
		return gen.ServerStatusStop
	}}})
	f.putSleeper("alice", time.Now().Add(-time.Minute))
	_, err := f.Start(t.Context(), f.Node(0), "alice")
	require.NoError(t, err)
	f.awaitRecord(0, "alice", etf.Tuple{entitykey.Idle, 1})
	f.log.await(t, "the bank is closed")
	stats := f.stats(0).Entities.Of(f.Name)
	require.Equal(t, []uint64{2, 1, 1}, []uint64{stats.Alarms.Load(), stats.LateAlarms.Load(), stats.FailedAlarms.Load()})
}

func TestRefusedAlarmSavesNothingAndKeepsTheInstance(t *testing.T) {
	t.Parallel()
	for name, year := range map[string]int{"no handler": 2000, "too late": 10000} {
		t.Run(name, func(t *testing.T) {
			actor, errs := new(alarmCounter), make(chan error, 1)
			actor.custom = func(p *gen.ServerProcess, _ gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				errs <- entity.SaveWithAlarm(p, 7, time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC))
				return true, gen.ServerStatusStop
			}
			kind := entity.Kind{Actor: actor}
			if name == "no handler" {
				kind.Actor = &actor.counter
			}
			f := start(t, 1, kind)
			require.NoError(t, f.send(0, "alice", custom))
			require.ErrorIs(t, <-errs, entity.ErrBadAlarm)
			f.awaitRecord(0, "alice", nil)
		})
	}
}

func TestStaleInstanceDoesNotFireCanceledAlarm(t *testing.T) {
	t.Parallel()
	var fired atomic.Bool
	saved := newGate(t)
	actor := &alarmCounter{alarm: func(*gen.ServerProcess) error {
		fired.Store(true)
		return nil
	}}
	actor.custom = func(p *gen.ServerProcess, _ gen.ServerFrom) (etf.Term, gen.ServerStatus) {
		defer saved.pass()
		return true, entity.SaveWithAlarm(p, 1, entity.Now(p))
	}
	f := start(t, 1, entity.Kind{Actor: actor})
	require.NoError(t, f.Cast(t.Context(), f.Node(0), "alice", custom))
	saved.awaitEntered(t)
	_, err := f.Store(0).Set(t.Context(), f.key("alice"), etf.Tuple{entitykey.Idle, 2})
	require.NoError(t, err)
	saved.open()
	expect.Eventually(t, "the instance exits", func() bool { return len(actor.byNode()) == 0 })
	require.False(t, fired.Load(), "a canceled alarm has fired")
}

func TestJoinFailoverAndPollsReadNoSleepingEntity(t *testing.T) {
	t.Parallel()
	const sleeping, running = 500, 6
	fired := make(chan struct{}, 1)
	actor := &alarmCounter{alarm: func(*gen.ServerProcess) error {
		fired <- struct{}{}
		return nil
	}}
	f := startWith(t, 3, entity.Kind{Actor: actor, Remember: true}, paxoskvtest.Options{})
	f.host(0, f.Kind)
	f.awaitIndex()
	for i := range sleeping {
		f.putSleeper(fmt.Sprint("sleeper", i), time.Now().Add(time.Hour))
	}
	first, second := f.stats(0), f.stats(1)
	reads := func() int {
		return int(first.Gets.Load() + first.ListedKeys.Load() + second.Gets.Load() + second.ListedKeys.Load())
	}
	before := reads()

	f.host(1, f.Kind)
	f.awaitHosts(0, 2)
	for _, id := range ids(running) {
		f.call(0, id, add)
	}
	require.Positive(t, actor.byNode()[1])
	f.putSleeper("id-due", time.Now())
	expect.Receive(t, "the alarm fires", fired)
	f.Stop(1)
	expect.Eventually(t, "the entities run again", func() bool { return actor.byNode()[0] == running+1 })
	require.Less(t, reads()-before, sleeping/5)

	listed := 0
	for _, err := range f.List(t.Context(), f.Store(0).Bucket("other").WithPrefix("x")) {
		require.NoError(t, err)
		listed++
	}
	require.Equal(t, sleeping+running+1, listed)
	require.Greater(t, reads()-before, sleeping, "the counter includes the reads of a scan")
}

func TestListReturnsTheErrorOfTheStore(t *testing.T) {
	t.Parallel()
	f := startWith(t, 1, entity.Kind{}, paxoskvtest.Options{})
	kv := f.Store(0)
	require.NoError(t, kv.Close())
	var last error
	for _, last = range f.List(t.Context(), kv) {
	}
	require.ErrorIs(t, last, paxoskv.ErrClosed)
}
