package paxoskv_test

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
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
	names := []string{"a@127.0.0.1", "b@127.0.0.1", "c@127.0.0.1"}
	allowed := [][]string{{"*@127.0.0.1"}, names, names}
	apptest.Stores(t, 3, func(i int) (*paxoskv.Store, error) {
		return paxoskv.Start(apptest.Context(t), names[i], paxoskv.Join(names...), paxoskv.Cookie("secret"), paxoskv.Allow(allowed[i]...))
	})
	d, err := paxoskv.Start(apptest.Context(t), "d@127.0.0.1", paxoskv.Join(names...), paxoskv.Cookie("secret"))
	require.NoError(t, err)
	defer d.Close()
	_, err = d.Put(apptest.Context(t), "k", 1)
	require.NoError(t, err)
	short, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err = d.NewSession(short)
	require.ErrorIs(t, err, paxoskv.ErrNoQuorum)
	require.ErrorContains(t, err, "1 of 3 members connected")
}

func TestLockReturnsErrNeverFreeImmediately(t *testing.T) {
	n := apptest.Store(t)
	ctx, kv := apptest.Context(t), paxoskv.Default()
	_, err := kv.Put(ctx, "forever", 1)
	require.NoError(t, err)
	_, err = kv.Put(ctx, "as long as that", 2, paxoskv.TiedToKey("forever"))
	require.NoError(t, err)
	for _, key := range []string{"forever", "as long as that"} {
		_, err = kv.Lock(ctx, key)
		require.ErrorIs(t, err, paxoskv.ErrNeverFree)
		require.ErrorContains(t, err, key)
		require.ErrorIs(t, kv.Campaign(ctx, key, nil), paxoskv.ErrNeverFree)
	}

	// A key tied to this node outlasts the caller's wait, so Lock does not wait for it.
	_, err = kv.Put(ctx, "node", 3, paxoskv.TiedToNode(n.Name()))
	require.NoError(t, err)
	_, err = kv.Lock(ctx, "node")
	require.ErrorIs(t, err, paxoskv.ErrNeverFree)

	l, err := kv.Lock(ctx, "mine")
	require.NoError(t, err)
	_, err = kv.Put(ctx, "beside mine", 4, paxoskv.TiedToKey("mine"))
	require.NoError(t, err)
	_, err = kv.Lock(l.Context(), "beside mine")
	require.ErrorIs(t, err, paxoskv.ErrNeverFree)
	mine, cancel := context.WithCancel(l.Context())
	defer cancel()
	_, err = kv.Lock(mine, "mine")
	require.ErrorIs(t, err, paxoskv.ErrNeverFree)
	other, err := kv.Lock(mine, "another")
	require.NoError(t, err)
	_, err = kv.Lock(other.Context(), "mine")
	require.ErrorIs(t, err, paxoskv.ErrNeverFree)
	require.NoError(t, other.UnlockContext(ctx))

	// Lock does wait for a key with a deadline or a tie to a process.
	shortLived(t, ctx, "soon", 500*time.Millisecond, paxoskv.TiedToPID(apptest.Spawn(t, n).Self()))
	later, err := kv.Lock(ctx, "soon")
	require.NoError(t, err)
	later.Unlock()
	l.Unlock()
	free, err := kv.Lock(mine, "beside mine")
	require.ErrorIs(t, err, context.Canceled, "%v", free)
	free, err = kv.Lock(context.WithoutCancel(mine), "beside mine")
	require.NoError(t, err, "the lock is not held any more")
	free.Unlock()
}

// TryLock's error has the holder's value, as set with WithValue. Each lock is released
// independently.
func TestTryLockReportsHolder(t *testing.T) {
	apptest.Store(t)
	ctx, kv := apptest.Context(t), paxoskv.Default()
	first, err := kv.WithValue("10.0.0.1:9000").TryLock(ctx, "first")
	require.NoError(t, err)
	second, err := kv.WithValue(nil).TryLock(ctx, "second")
	require.NoError(t, err)
	_, err = kv.TryLock(ctx, "first")
	require.ErrorIs(t, err, paxoskv.ErrLocked)
	require.ErrorContains(t, err, `"first" has the value "10.0.0.1:9000"`)
	_, err = kv.TryLock(first.Context(), "first")
	require.ErrorIs(t, err, paxoskv.ErrNeverFree)
	first.Unlock()
	require.NoError(t, second.Context().Err())
	e, err := kv.Get(ctx, "second")
	require.NoError(t, err)
	require.Equal(t, etf.List{}, e.Value)
	again, err := kv.TryLock(ctx, "first")
	require.NoError(t, err)
	require.Greater(t, again.Token, first.Token)
}

func TestCampaignRegistersNameAgainAfterLoss(t *testing.T) {
	n := apptest.Store(t)
	ctx, cancel := context.WithCancel(apptest.Context(t))
	kv, name, ended := paxoskv.Default(), etf.Tuple{"worker", 7}, make(chan error, 1)
	leaders, err := kv.Leader(ctx, name)
	require.NoError(t, err)
	go func() { ended <- kv.WithValue("10.0.0.7:9000").Campaign(ctx, name, nil) }()
	for last, times := (paxoskv.Rev{}), 0; times < 3; {
		e := expect.Receive(t, "the holder of the name", leaders)
		if e.Rev.Compare(last) <= 0 {
			continue // the name is unregistered at the moment
		}
		require.Equal(t, "10.0.0.7:9000", e.Value)
		last, times = e.Rev, times+1
		n.ProcessByPid(e.Ties.PIDs[0]).Kill() // as after a partition
	}
	cancel()
	require.ErrorIs(t, expect.Receive(t, "the end", ended), context.Canceled)
}

// The errors of lead are logged, the backoff grows, and the result wraps the last error.
func TestCampaignBacksOffAfterErrors(t *testing.T) {
	var log spawn.Logs
	apptest.Node(t, app.New(app.Options{Size: 1, Logger: slog.New(slog.NewTextHandler(&log, nil))}))
	apptest.Ready(t)
	ctx, cancel := context.WithCancel(apptest.Context(t))
	defer cancel()
	terms, failed := 0, errors.New("not today")
	go func() {
		expect.Within(expect.Timeout, func() bool { return strings.Count(log.String(), "not today") >= 3 })
		cancel()
	}()
	err := paxoskv.Default().Campaign(ctx, "leader", func(context.Context, uint64) error {
		terms++
		return failed
	})
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorIs(t, err, failed)
	require.GreaterOrEqual(t, terms, 3)
	for _, pause := range []string{"pause=100ms", "pause=200ms", "pause=400ms"} {
		require.Contains(t, log.String(), pause)
	}
}

func TestLockIsExclusiveWithIncreasingTokens(t *testing.T) {
	apptest.Store(t)
	ctx, kv := apptest.Context(t), paxoskv.Default()
	var (
		wait    sync.WaitGroup
		holders atomic.Int32
		last    uint64 // the lock guards it
	)
	for range 8 {
		wait.Go(func() {
			for range 5 {
				l, err := kv.Lock(ctx, "lock")
				if err != nil {
					t.Error(err)
					return
				}
				if n := holders.Add(1); n != 1 || l.Token <= last || l.Context().Err() != nil {
					t.Errorf("%d holders, token %d after %d: %v", n, l.Token, last, context.Cause(l.Context()))
				}
				last = l.Token
				holders.Add(-1)
				l.Unlock()
				<-l.Context().Done()
			}
		})
	}
	wait.Wait()

	l, err := kv.Lock(ctx, "lock")
	require.NoError(t, err)
	defer l.Unlock()
	gone, cancel := context.WithCancel(ctx)
	cancel()
	_, err = kv.Lock(gone, "lock")
	require.ErrorIs(t, err, context.Canceled)
	_, err = kv.Lock(ctx, make(chan int))
	require.ErrorIs(t, err, paxoskv.ErrBadTerm)
	require.NoError(t, l.Context().Err())
}

// A candidate campaigns again after an error, and stops after nil.
func TestCampaignElectsOneLeaderAtATime(t *testing.T) {
	n := apptest.Store(t)
	ctx, kv := apptest.Context(t), paxoskv.Default()
	leaders, err := kv.Leader(ctx, "leader")
	require.NoError(t, err)
	require.Zero(t, expect.Receive(t, "that nobody leads", leaders).Rev)

	failed, tokens := errors.New("not today"), []uint64{}
	err = kv.Campaign(ctx, "leader", func(ctx context.Context, token uint64) error {
		tokens = append(tokens, token)
		for e := range leaders {
			if e.Rev.Token == token {
				require.Equal(t, etf.Atom(n.Name()), e.Value)
				break
			}
		}
		if len(tokens) < 3 {
			return failed
		}
		return ctx.Err()
	})
	require.NoError(t, err)
	require.Len(t, tokens, 3)
	require.IsIncreasing(t, tokens)
	for e := range leaders {
		if e.Rev == (paxoskv.Rev{}) {
			break
		}
	}

	// Canceling the campaign's context cancels the leader's.
	short, cancel := context.WithCancel(ctx)
	require.ErrorIs(t, kv.Campaign(short, "leader", func(ctx context.Context, _ uint64) error {
		cancel()
		<-ctx.Done()
		return context.Cause(ctx)
	}), context.Canceled)
	require.ErrorIs(t, kv.Campaign(short, "leader", nil), context.Canceled)
}

// After an error, the next caller tries.
func TestOnceGivesAllCallersOneResult(t *testing.T) {
	ctx, stores := apptest.Context(t), startThree(t)
	failed := errors.New("not today")
	_, err := stores[0].Once(ctx, "schema", func(context.Context) (any, error) { return nil, failed })
	require.ErrorIs(t, err, failed)
	var (
		wait  sync.WaitGroup
		calls atomic.Int32
	)
	for i := range 9 {
		wait.Go(func() {
			e, err := stores[i%3].Once(ctx, "schema", func(context.Context) (any, error) { return int(calls.Add(1)), nil })
			if err != nil || e.Value != 1 || e.Key != "schema" {
				t.Errorf("%v, %v", e, err)
			}
		})
	}
	wait.Wait()
	require.EqualValues(t, 1, calls.Load())

	// A waiter sees the result without acquiring the lock.
	_, err = stores[0].Lock(ctx, etf.Tuple{etf.Atom("once"), "later"})
	require.NoError(t, err)
	results := make(chan error, 3)
	for _, kv := range stores {
		go func() {
			e, err := kv.Once(ctx, "later", func(context.Context) (any, error) { return nil, failed })
			if err == nil && e.Value != "there" {
				err = errors.New("another result")
			}
			results <- err
		}()
	}
	_, err = stores[1].Put(ctx, "later", "there")
	require.NoError(t, err)
	for range stores {
		require.NoError(t, expect.Receive(t, "the result", results))
	}
}

// Readers get all versions in order, and later readers get the latest.
func TestConfigLosesNoUpdate(t *testing.T) {
	ctx, stores := apptest.Context(t), startThree(t)
	reader, err := stores[0].Config(ctx, "count")
	require.NoError(t, err)
	latest, changed := reader.Latest()
	require.Zero(t, latest)
	var wait sync.WaitGroup
	for i := range 4 {
		wait.Go(func() {
			c, err := stores[i%3].Config(ctx, "count")
			for i := 0; i < 10 && err == nil; i++ {
				_, err = c.Update(ctx, func(latest paxoskv.Entry) (any, error) {
					n, _ := latest.Value.(int)
					return n + 1, nil
				})
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	for last := 0; last < 40; {
		expect.Receive(t, "a change", changed)
		latest, changed = reader.Latest()
		require.Greater(t, latest.Value, last)
		last = latest.Value.(int)
	}
	wait.Wait()
	_, err = reader.Set(ctx, "done")
	require.NoError(t, err)
	late, err := stores[1].Config(ctx, "count")
	require.NoError(t, err)
	latest, _ = late.Latest()
	require.Equal(t, "done", latest.Value)
}

func TestConfigFindsLatestVersionWithFewReads(t *testing.T) {
	n := apptest.Store(t)
	ctx := apptest.Context(t)
	reads := &bucket.Any(n.Name()).Stats.Gets
	for version := range 130 {
		before := reads.Load()
		c, err := paxoskv.Default().Config(ctx, "versions")
		require.NoError(t, err)
		require.Less(t, int(reads.Load()-before), 17, "versions: %d", version)
		latest, _ := c.Latest()
		if version > 0 {
			require.Equal(t, version, latest.Value)
		} else {
			require.Zero(t, latest.Rev)
		}
		_, err = c.Set(ctx, version+1)
		require.NoError(t, err)
	}
}

// A program may have very many sessions.
func TestSessionUsesLittleMemory(t *testing.T) {
	heap, stack, _ := memoryOfSessions(t, 3000)
	require.Less(t, heap+stack, 10_000.0, "bytes for each: %v of heap, and a stack of %v", heap, stack)
}

// Measures the memory per session: go test . -run '^$' -bench Sessions -benchtime 20000x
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
	t.Parallel()
	c, ctx := paxoskvtest.Start(t, 5), apptest.Context(t)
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
