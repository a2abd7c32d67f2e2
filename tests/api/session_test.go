package api_test

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// A session also closes when the store stops.
func TestSessionCloseErasesItsKeys(t *testing.T) {
	n := apptest.Store(t)
	ctx, kv := apptest.Context(t), paxoskv.Default()
	session, err := kv.NewSession(ctx)
	require.NoError(t, err)
	e, err := kv.Put(ctx, "k", 1, paxoskv.TiedToPID(session.PID()))
	require.NoError(t, err)
	require.True(t, e.HeldBy(session.PID()))
	session.Close()
	expect.Receive(t, "the end of the session", session.Done())
	holds, stop := kv.While(ctx, e)
	defer stop()
	expect.Receive(t, "the end of the entry", holds.Done())
	require.ErrorIs(t, context.Cause(holds), paxoskv.ErrErased)

	// Another process may kill the session's process.
	session, err = kv.NewSession(ctx)
	require.NoError(t, err)
	require.NoError(t, n.ProcessByPid(session.PID()).Exit("enough"))
	expect.Receive(t, "the end of the session", session.Done())
	require.NoError(t, session.CloseContext(ctx), "once more")
	l, err := kv.Lock(ctx, "l")
	require.NoError(t, err)
	got, err := kv.Get(ctx, "l")
	require.NoError(t, err)
	n.ProcessByPid(got.Ties.PIDs[0]).Kill()
	expect.Receive(t, "the end of the lock", l.Context().Done())
	require.ErrorIs(t, context.Cause(l.Context()), paxoskv.ErrErased)

	kv, err = paxoskv.Of(n)
	require.NoError(t, err)
	session, err = kv.NewSession(ctx)
	require.NoError(t, err)
	n.Stop()
	expect.Receive(t, "the end of the session", session.Done())
	err = session.CloseContext(ctx)
	require.ErrorIs(t, err, paxoskv.ErrClosed)
	require.ErrorIs(t, err, paxoskv.ErrIndeterminate, "its keys are erased later")
	_, err = kv.NewSession(ctx)
	require.ErrorIs(t, err, paxoskv.ErrClosed)
}

// unlucky puts a key that is tied to it, and then fails to start.
type unlucky struct{ gen.Server }

func (unlucky) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	_, err := paxoskv.Put(context.Background(), "k", 1, paxoskv.TiedToPID(p.Self()))
	p.Kill()
	return errors.Join(err, errors.New("no luck"))
}

// A process that fails to start leaves no key behind if it kills itself.
func TestKillInFailedInitErasesKey(t *testing.T) {
	n := apptest.Store(t)
	_, err := n.Spawn("", gen.ProcessOptions{}, &unlucky{})
	require.EqualError(t, err, "no luck")
	expect.Eventually(t, "the key is free", func() bool {
		_, err := paxoskv.Get(apptest.Context(t), "k")
		return errors.Is(err, paxoskv.ErrNotFound)
	})
}

// A session depends on its own node's connections. A node connected to one of three members cannot
// start one, although it can put and get through that member.
func TestSessionNeedsDirectQuorum(t *testing.T) {
	t.Parallel()
	nodes, names := storetest.NewNetwork(t), storetest.NodeNames[:3]
	allowed := [][]string{{"*@127.0.0.1"}, names, names}
	apptest.Stores(t, 3, func(i int) (*paxoskv.Store, error) {
		return nodes.TryStart(i, paxoskv.Allow(allowed[i]...))
	})
	d := nodes.Start(3)
	_, err := d.Put(apptest.Context(t), "k", 1)
	require.NoError(t, err)
	short, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err = d.NewSession(short)
	require.ErrorIs(t, err, paxoskv.ErrNoQuorum)
	require.ErrorContains(t, err, "1 of 3 members")
}

// A program may have very many sessions.
func TestSessionUsesLittleMemory(t *testing.T) {
	heap, stack, _ := memoryOfSessions(t, 3000)
	require.Less(t, heap+stack, 10_000.0, "bytes for each: %v of heap, and a stack of %v", heap, stack)
}

// Measures the memory per session:
//
//	go test ./tests/api -run '^$' -bench Sessions -benchtime 20000x
func BenchmarkSessions(b *testing.B) {
	heap, stack, sys := memoryOfSessions(b, b.N)
	b.ReportMetric(heap, "heap-B/session")
	b.ReportMetric(stack, "stack-B/session")
	b.ReportMetric(sys, "sys-B/session")
}

// memoryOfSessions starts count sessions, and returns the bytes used per session.
func memoryOfSessions(t testing.TB, count int) (heap, stack, sys float64) {
	apptest.Store(t)
	memory := func() (m runtime.MemStats) {
		runtime.GC()
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m
	}
	sessions, before := make([]*paxoskv.Session, count), memory()
	for i := range sessions {
		var err error
		sessions[i], err = paxoskv.Default().NewSession(context.Background())
		require.NoError(t, err)
	}
	after := memory()
	runtime.KeepAlive(sessions)
	each := func(before, after uint64) float64 { return (float64(after) - float64(before)) / float64(count) }
	return each(before.HeapAlloc, after.HeapAlloc), each(before.StackInuse, after.StackInuse), each(before.Sys, after.Sys)
}

// The session ends right after its put, while the other members may have only provisional votes for
// the entry.
func TestClosedSessionFreesItsKeysWithFiveMembers(t *testing.T) {
	c, ctx := apptest.Cluster(t, 5), apptest.Context(t)
	for key := range 100 {
		kv, other := c.Store(key%5), c.Store((key+1)%5)
		session, err := kv.NewSession(ctx)
		require.NoError(t, err)
		_, err = kv.Put(ctx, key, "first", paxoskv.TiedToPID(session.PID()))
		require.NoError(t, err)
		require.NoError(t, session.CloseContext(ctx))
		e, err := other.Put(ctx, key, "second")
		require.NoError(t, err)
		require.Equal(t, "second", e.Value)
	}
}
