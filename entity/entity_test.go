package entity_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/leaks"
)

func TestOneInstanceServesAllNodes(t *testing.T) {
	t.Parallel()
	actor := new(counter)
	f := start(t, 3, entity.Kind{Actor: actor})
	require.Equal(t, []string{"node0@127.0.0.1", "node1@127.0.0.1", "node2@127.0.0.1"}, f.Hosts(f.Node(1)))
	var callers sync.WaitGroup
	for i := range 300 { // more than fit into the mailbox
		callers.Go(func() {
			_, err := f.try(i%3, "alice", add)
			assert.NoError(t, err)
		})
	}
	callers.Wait()
	require.NoError(t, f.Cast(apptest.Context(t), f.Node(1), "alice", add))
	require.Equal(t, 301, f.call(1, "alice", get))
	require.Equal(t, 1, actor.started())
	require.Equal(t, f.pid(0, "alice"), f.pid(2, "alice"))
}

func TestWarmCallUsesNoStoreOperationAndSaveOneSwap(t *testing.T) {
	t.Parallel()
	f := start(t, 3, entity.Kind{Actor: new(counter)})
	id := f.idOn(1)
	operations := func() (puts, gets uint64) {
		for i := range 3 {
			puts += f.stats(i).Puts.Load()
			gets += f.stats(i).Gets.Load()
		}
		return puts, gets
	}
	// A host that has just started may still repeat the put of its info key.
	expect.Eventually(t, "20 reads and 20 saves take 20 puts and no get", func() (bool, any) {
		puts, gets := operations()
		for range 20 {
			f.call(0, id, get)
			f.call(0, id, add)
		}
		putsAfter, getsAfter := operations()
		used := [2]uint64{putsAfter - puts, getsAfter - gets}
		return used == [2]uint64{20, 0}, used
	})
}

func TestRequestsAreConvertedToTerms(t *testing.T) {
	t.Parallel()
	type order struct {
		Item  string
		Count int
	}
	f := start(t, 1, entity.Kind{Actor: new(counter)})
	var received any
	require.NoError(t, f.Call(t.Context(), f.Node(0), "", order{"tea", 2}, &received))
	var decoded order
	require.NoError(t, entity.Decode(received, &decoded))
	require.Equal(t, order{"tea", 2}, decoded)

	require.ErrorIs(t, f.Call(t.Context(), f.Node(0), "", get, &decoded), term.ErrMisfit)
	require.ErrorIs(t, f.send(0, "", func() {}), paxoskv.ErrBadTerm)
	require.ErrorIs(t, entity.Kind{Name: "other"}.Call(t.Context(), f.Node(0), "", get, nil), paxoskv.ErrClosed)
	require.Error(t, entity.Save(apptest.Spawn(t, f.Node(0)), 1))
}

func TestCallsBehindCrashGoToNextInstance(t *testing.T) {
	t.Parallel()
	g := newGate(t)
	f := start(t, 1, entity.Kind{Actor: &counter{custom: func(*gen.ServerProcess, gen.ServerFrom) (etf.Term, gen.ServerStatus) {
		g.pass()
		return nil, errors.New("broken")
	}}})
	caller := apptest.Spawn(t, f.Node(0))
	f.Send(caller, "alice", custom, "first")
	g.awaitEntered(t)
	for range 5 {
		f.Send(caller, "alice", add, "later")
	}
	g.open()
	for range 6 {
		reply := expect.Receive(t, "a reply", caller.Messages).(entity.MessageReply)
		if reply.Tag == "first" {
			require.ErrorIs(t, reply.Err, paxoskv.ErrIndeterminate)
		} else {
			require.NoError(t, reply.Decode(new(int)))
		}
	}
	require.Equal(t, 5, f.call(0, "alice", get))
	f.log.await(t, "broken")
}

func TestFailedInitBacksOffAndLeavesNoProcess(t *testing.T) {
	t.Parallel()
	var broken atomic.Bool
	var failed atomic.Value
	broken.Store(true)
	f := start(t, 3, entity.Kind{Actor: &counter{init: func(p *gen.ServerProcess, id string) error {
		switch {
		case id == "nobody":
			return entity.ErrIgnore
		case id == "panics":
			panic("in Init")
		case broken.Load():
			failed.Store(p.Self())
			return errors.New("no database")
		}
		return nil
	}}})
	for i := range 3 {
		require.ErrorIs(t, f.send(i, "nobody", get), entity.ErrIgnore)
		require.ErrorContains(t, f.send(i, "panics", get), "in Init")
		err := f.send(i, "alice", get)
		require.ErrorIs(t, err, entity.ErrStartFailed)
		require.ErrorContains(t, err, "no database")
	}
	f.log.await(t, "no database")
	f.awaitRecord(0, "nobody", nil)
	pid := failed.Load().(etf.Pid)
	apptest.WaitExit(t, f.Node(indexOf(pid)), pid)
	require.NotZero(t, f.stats(indexOf(pid)).Entities.Of(f.Name).FailedStarts.Load())

	broken.Store(false)
	expect.Eventually(t, "it starts", func() bool { return f.send(0, "alice", get) == nil })
}

func TestReplyMayComeLaterFromAnotherProcess(t *testing.T) {
	t.Parallel()
	callers := make(chan gen.ServerFrom, 1)
	f := start(t, 1, entity.Kind{Actor: &counter{custom: func(_ *gen.ServerProcess, from gen.ServerFrom) (etf.Term, gen.ServerStatus) {
		callers <- from
		return nil, gen.ServerStatusIgnore
	}}})
	caller, worker := apptest.Spawn(t, f.Node(0)), apptest.Spawn(t, f.Node(0))
	f.Send(caller, "alice", custom, 7)
	from := expect.Receive(t, "the call arrives", callers)
	require.Zero(t, f.call(0, "alice", get))
	// The mailbox of the caller is not blocked.
	caller.Do(t, func(*gen.ServerProcess) (etf.Term, error) { return nil, nil })

	worker.Do(t, func(p *gen.ServerProcess) (etf.Term, error) { return nil, p.SendReply(from, "done") })
	reply := expect.Receive(t, "the reply", caller.Messages).(entity.MessageReply)
	var text string
	require.NoError(t, reply.Decode(&text))
	require.Equal(t, []any{"alice", 7, "done"}, []any{reply.ID, reply.Tag, text})
}

func TestExpiredRequestIsNotDelivered(t *testing.T) {
	t.Parallel()
	g := newGate(t)
	f := start(t, 1, entity.Kind{Actor: &counter{init: func(*gen.ServerProcess, string) error {
		g.pass()
		return nil
	}}})
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	err := f.Call(ctx, f.Node(0), "alice", add, nil)
	require.ErrorIs(t, err, entity.ErrUnavailable)
	require.NotErrorIs(t, err, paxoskv.ErrIndeterminate)
	g.open()
	require.Zero(t, f.call(0, "alice", get))
}

// Another host gives up before the caller does. The error still names the deadline.
func TestRemoteTimeoutIsDeadlineExceeded(t *testing.T) {
	t.Parallel()
	f := start(t, 2, entity.Kind{Actor: &counter{custom: func(*gen.ServerProcess, gen.ServerFrom) (etf.Term, gen.ServerStatus) {
		return nil, gen.ServerStatusIgnore
	}}})
	id := f.idOn(1)
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	require.ErrorIs(t, f.Call(ctx, f.Node(0), id, custom, nil), context.DeadlineExceeded)
}

func TestHostLeavesNothingBehind(t *testing.T) {
	leaks.Check(t, func() {
		t.Run("cluster", func(t *testing.T) {
			f := start(t, 2, entity.Kind{Actor: new(counter), Remember: true, Idle: time.Hour})
			for _, id := range ids(10) {
				f.call(0, id, add)
			}
			require.NoError(t, f.Store(0).Close())
		})
	})
}
