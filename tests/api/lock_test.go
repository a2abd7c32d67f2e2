package api_test

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// waiters starts many Lock calls on a node, and returns when all are queued behind the earlier
// ones. got is called with each result.
func waiters(t testing.TB, ctx context.Context, kv *paxoskv.Store, earlier, many int, got func(*paxoskv.Lock, error)) *sync.WaitGroup {
	t.Helper()
	// The holder leaves the queue in the background.
	expect.Eventually(t, "only the earlier calls are queued", func() bool { return queued(kv) == earlier })
	all := new(sync.WaitGroup)
	for range many {
		all.Go(func() { got(kv.Lock(ctx, "lock")) })
	}
	expect.Eventually(t, "all are queued", func() bool { return queued(kv) == earlier+many })
	return all
}

// queued returns the number of waiters on a node.
func queued(kv *paxoskv.Store) int { return storetest.Internals(kv).Driver.Waiters() }

// putsBegun returns the number of puts started on a node.
func putsBegun(kv *paxoskv.Store) uint64 { return storetest.Internals(kv).Driver.Stats.Puts.Load() }

// useAndUnlock checks that a lock is held, and unlocks it.
func useAndUnlock(t testing.TB, kv *paxoskv.Store) func(*paxoskv.Lock, error) {
	return func(l *paxoskv.Lock, err error) {
		if assert.NoError(t, err) {
			_, err = kv.TryLock(l.Context(), "lock")
			assert.ErrorIs(t, err, paxoskv.ErrNeverFree)
			l.Unlock()
		}
	}
}

func TestUnlockWakesOneWaiter(t *testing.T) {
	t.Parallel()
	const many = 100
	ctx, kv := apptest.Context(t), storetest.StartThree(t)[0]
	first, err := kv.Lock(ctx, "lock")
	require.NoError(t, err)
	all := waiters(t, ctx, kv, 0, many, useAndUnlock(t, kv))
	before := putsBegun(kv)
	first.Unlock()
	all.Wait()
	require.Less(t, putsBegun(kv)-before, uint64(3*many))
}

// A canceled waiter blocks no other, whether or not it is at the head of the queue. A long queue
// does not prevent the detection of a self-deadlock.
func TestWaitQueueSkipsCanceledWaiters(t *testing.T) {
	t.Parallel()
	ctx, kv := apptest.Context(t), storetest.StartThree(t)[0]
	first, err := kv.Lock(ctx, "lock")
	require.NoError(t, err)
	why := errors.New("no more")
	impatient, giveUp := context.WithCancelCause(ctx)
	gaveUp := func(_ *paxoskv.Lock, err error) { assert.ErrorIs(t, err, why) }
	early := waiters(t, impatient, kv, 0, 3, gaveUp)
	patient := waiters(t, ctx, kv, 3, 3, useAndUnlock(t, kv))
	late := waiters(t, impatient, kv, 6, 3, gaveUp)

	_, err = kv.Lock(first.Context(), "lock")
	require.ErrorIs(t, err, paxoskv.ErrNeverFree)
	giveUp(why)
	early.Wait()
	late.Wait()
	first.Unlock()
	patient.Wait()
}

// A program may call While for very many entries.
func TestWhileTakesNoGoroutine(t *testing.T) {
	const many = 1000
	n, ctx := apptest.Store(t), apptest.Context(t)
	e, err := paxoskv.Put(ctx, "k", 1, paxoskv.TiedToNode(n.Name()))
	require.NoError(t, err)
	before := runtime.NumGoroutine()
	var all []context.Context
	for range many {
		holds, stop := paxoskv.Default().While(ctx, e)
		defer stop()
		all = append(all, holds)
	}
	require.Less(t, runtime.NumGoroutine(), before+many/2)
	require.NoError(t, paxoskv.Default().Release(ctx, e))
	for _, holds := range all {
		expect.Receive(t, "the loss", holds.Done())
		require.ErrorIs(t, context.Cause(holds), paxoskv.ErrErased)
	}
}

// BenchmarkManyWaiters measures how long it takes until 300 calls on one node have had a lock, one
// after the other.
func BenchmarkManyWaiters(b *testing.B) {
	ctx, kv := b.Context(), storetest.StartThree(b)[0]
	for b.Loop() {
		first, err := kv.Lock(ctx, "lock")
		require.NoError(b, err)
		all := waiters(b, ctx, kv, 0, 300, useAndUnlock(b, kv))
		first.Unlock()
		all.Wait()
	}
}

func TestLockReturnsErrNeverFreeImmediately(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	ctx, kv := apptest.Context(t), apptest.Handle(t, n)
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
	shortLived(t, ctx, kv, "soon", 500*time.Millisecond, paxoskv.TiedToPID(apptest.Spawn(t, n).Self()))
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
	t.Parallel()
	ctx, kv := apptest.Context(t), apptest.Handle(t, apptest.Store(t))
	first, err := kv.WithValue("10.0.0.1:9000").TryLock(ctx, "first")
	require.NoError(t, err)
	second, err := kv.WithValue(nil).TryLock(ctx, "second")
	require.NoError(t, err)
	_, err = kv.TryLock(ctx, "first")
	require.ErrorIs(t, err, paxoskv.ErrLocked)
	require.ErrorContains(t, err, `"first"`)
	require.ErrorContains(t, err, `"10.0.0.1:9000"`)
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

func TestLockIsExclusiveWithIncreasingTokens(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	ctx, kv := apptest.Context(t), apptest.Handle(t, n)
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
