package api_test

import (
	"context"
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func increment(e paxoskv.Entry) (any, error) {
	n := 0
	if e.Value != nil {
		if err := e.Decode(&n); err != nil {
			return nil, err
		}
	}
	return n + 1, nil
}

// succeeding returns a function that requires a call to succeed, and returns its entry.
func succeeding(t *testing.T) func(paxoskv.Entry, error) paxoskv.Entry {
	return func(e paxoskv.Entry, err error) paxoskv.Entry {
		t.Helper()
		require.NoError(t, err)
		return e
	}
}

// requireErasedSoon waits until a key has no value.
func requireErasedSoon(t *testing.T, kv *paxoskv.Store, key any) {
	t.Helper()
	require.Eventually(t, func() bool {
		_, err := kv.Get(t.Context(), key)
		return errors.Is(err, paxoskv.ErrNotFound)
	}, 10*time.Second, 2*time.Millisecond)
}

func TestChanges(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := apptest.ClusterWith(t, 3, paxoskvtest.Options{Buckets: map[string]sup.BucketOptions{"emptiable": {Emptiable: true}}})
	for _, bucket := range []string{"PaxosKV", "emptiable"} {
		for name, test := range map[string]func(t *testing.T, a, b *paxoskv.Store){
			"swap and delete": testSwapAndDelete, "permanent key": testPermanentKeyCannotChange, "renewal": testRenewalKeepsTenure,
			"new tenure": testNewTenureNotifiesHolder, "update": testUpdate,
		} {
			t.Run(bucket+"/"+name, func(t *testing.T) { test(t, c.Store(0).Bucket(bucket), c.Store(1).Bucket(bucket)) })
		}
	}
	t.Run("Empty erases swapped entries", func(t *testing.T) {
		ctx, ok, kv := t.Context(), succeeding(t), c.Store(2).Bucket("emptiable")
		e := ok(kv.Put(ctx, "emptied", 1, paxoskv.Mutable()))
		e = ok(kv.Swap(ctx, e, 2, paxoskv.TiedToNode(c.Node(0).Name())))
		e = ok(kv.Swap(ctx, e, 3))
		require.NoError(t, kv.Empty(ctx))
		_, err := kv.Swap(ctx, e, 4)
		require.ErrorIs(t, err, paxoskv.ErrNotFound)
		require.EqualValues(t, 1, ok(kv.Update(ctx, "emptied", increment)).Value)
	})
}

func testSwapAndDelete(t *testing.T, a, b *paxoskv.Store) {
	ctx, ok := t.Context(), succeeding(t)
	first := ok(a.Put(ctx, "swapped", "one", paxoskv.Mutable()))
	require.Equal(t, paxoskv.Ties{Mutable: true}, first.Ties)
	require.Equal(t, first.Rev, first.Since)
	second := ok(b.Swap(ctx, first, "two"))
	require.Equal(t, paxoskv.Entry{Key: "swapped", Value: "two", Raw: second.Raw, Rev: second.Rev, Since: first.Rev, Ties: first.Ties, Created: true}, second)
	require.Greater(t, second.Rev.Token, first.Rev.Token)
	require.Equal(t, "two", ok(a.Put(ctx, "swapped", "three")).Value)

	current, err := a.Swap(ctx, first, "three")
	require.ErrorIs(t, err, paxoskv.ErrChanged)
	require.Equal(t, second.Rev, current.Rev)
	require.Equal(t, "two", current.Value)
	_, err = a.Swap(ctx, second, "three", paxoskv.TiedToKey("swapped"))
	require.ErrorIs(t, err, paxoskv.ErrInvalidValue)

	require.ErrorIs(t, a.Delete(ctx, first), paxoskv.ErrChanged)
	require.NoError(t, a.Delete(ctx, second))
	require.ErrorIs(t, b.Delete(ctx, second), paxoskv.ErrNotFound)
	_, err = b.Swap(ctx, second, "three")
	require.ErrorIs(t, err, paxoskv.ErrNotFound)
	require.NoError(t, a.Release(ctx, ok(b.Put(ctx, "swapped", "four", paxoskv.Mutable()))))
	requireErasedSoon(t, b, "swapped")
}

func testPermanentKeyCannotChange(t *testing.T, a, b *paxoskv.Store) {
	ctx, ok := t.Context(), succeeding(t)
	e := ok(a.Put(ctx, "permanent", 1))
	_, swapErr := b.Swap(ctx, e, 2, paxoskv.Mutable())
	_, updateErr := b.Update(ctx, e.Key, increment)
	_, renewErr := b.Renew(ctx, e, time.Now().Add(time.Hour))
	for _, err := range []error{swapErr, updateErr, renewErr, b.Delete(ctx, e)} {
		require.ErrorIs(t, err, paxoskv.ErrRefused)
		require.ErrorContains(t, err, "permanent")
	}
	require.Equal(t, e.Rev, ok(b.Get(ctx, e.Key)).Rev)
}

func testRenewalKeepsTenure(t *testing.T, a, b *paxoskv.Store) {
	ctx, ok := t.Context(), succeeding(t)
	events, err := b.Watch(ctx, "lease")
	require.NoError(t, err)
	require.Equal(t, paxoskv.Current, (<-events).Kind)
	requireEvent := func(e paxoskv.Entry) {
		t.Helper()
		got := <-events
		require.Equal(t, []any{paxoskv.Chosen, e.Rev, e.Since, e.Value}, []any{got.Kind, got.Rev, got.Since, got.Value})
	}
	hours := func(n time.Duration) time.Time { return time.Now().Add(n * time.Hour).Truncate(time.Millisecond) }
	first := ok(a.Put(ctx, "lease", "one", paxoskv.Mutable(), paxoskv.Until(hours(1))))
	require.False(t, first.Ties.Mutable)
	requireEvent(first)
	ok(a.Put(ctx, "tied before", 1, paxoskv.TiedToKey("lease")))
	held, cancel := a.While(ctx, first)
	defer cancel()

	requireEvent(ok(b.Swap(ctx, first, "two")))
	until := hours(2)
	renewed := ok(a.Renew(ctx, first, until))
	requireEvent(renewed)
	require.Equal(t, []any{"two", first.Rev, until}, []any{renewed.Value, renewed.Since, renewed.Ties.Until})
	require.Equal(t, renewed.Rev, ok(b.Renew(ctx, first, hours(1))).Rev, "a renewal never shortens")
	ok(a.Put(ctx, "tied after", 1, paxoskv.TiedToKey("lease")))
	requireEvent(ok(a.Renew(ctx, renewed, hours(3))))
	ok(b.Get(ctx, "tied before"))
	ok(b.Get(ctx, "tied after"))
	require.NoError(t, context.Cause(held))

	require.NoError(t, a.Release(ctx, renewed)) // a rev in the middle of the tenure
	require.Equal(t, paxoskv.Erased, (<-events).Kind)
	<-held.Done()
	requireErasedSoon(t, b, "tied before")
	requireErasedSoon(t, b, "tied after")
	ok(b.Put(ctx, "lease", "successor", paxoskv.Until(hours(1))))
	_, err = a.Renew(ctx, renewed, hours(4))
	require.ErrorIs(t, err, paxoskv.ErrErased)
}

func testNewTenureNotifiesHolder(t *testing.T, a, b *paxoskv.Store) {
	ctx, ok := t.Context(), succeeding(t)
	for key, end := range map[string]func(paxoskv.Entry){
		"deleted": func(e paxoskv.Entry) { require.NoError(t, b.Delete(ctx, e)) },
		"shortened": func(e paxoskv.Entry) {
			next := ok(b.Swap(ctx, e, 2, paxoskv.Until(time.Now().Add(time.Minute))))
			require.Equal(t, next.Rev, next.Since)
		},
	} {
		e := ok(a.Put(ctx, key, 1, paxoskv.Until(time.Now().Add(time.Hour))))
		ok(a.Put(ctx, "tied to "+key, 1, paxoskv.TiedToKey(key)))
		held, cancel := a.While(ctx, e)
		end(e)
		<-held.Done()
		require.ErrorIs(t, context.Cause(held), paxoskv.ErrErased)
		cancel()
		requireErasedSoon(t, a, "tied to "+key)
	}
}

func testUpdate(t *testing.T, a, b *paxoskv.Store) {
	ctx, ok := t.Context(), succeeding(t)
	require.True(t, ok(a.Update(ctx, "counter", increment)).Ties.Mutable)
	e := ok(b.Update(ctx, "counter", increment))
	require.EqualValues(t, 2, e.Value)
	_, err := a.Update(ctx, "counter", func(paxoskv.Entry) (any, error) { return nil, paxoskv.ErrChanged })
	require.Same(t, paxoskv.ErrChanged, err, "the error of change is returned as it is")
	require.Panics(t, func() { _, _ = a.Update(ctx, "counter", func(paxoskv.Entry) (any, error) { panic("in change") }) })

	_, err = a.Update(ctx, "counter", func(paxoskv.Entry) (any, error) {
		short, cancel := context.WithTimeout(ctx, time.Millisecond)
		defer cancel()
		return a.Update(short, "counter", increment) // it waits for this one
	})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.NoError(t, a.Delete(ctx, e))
	require.EqualValues(t, 1, ok(b.Update(ctx, "counter", increment)).Value)
}

func TestContendedUpdatesAreExactAndFair(t *testing.T) {
	parts.Long(t)
	const nodes, updates = 3, 4500
	c := apptest.Cluster(t, nodes)
	for _, clients := range []int{1, 20} {
		var shares [nodes]atomic.Int64
		var all errgroup.Group
		for i := range nodes * clients {
			all.Go(func() error {
				for {
					n, err := paxoskv.As[int](c.Store(i%nodes).Update(t.Context(), clients, increment))
					shares[i%nodes].Add(1)
					if err != nil || n >= updates {
						return err
					}
				}
			})
		}
		require.NoError(t, all.Wait())
		var sum int64
		for i := range shares {
			t.Logf("%d clients per node: node %d made %d updates", clients, i, shares[i].Load())
			require.Greater(t, shares[i].Load(), int64(updates/nodes/2))
			sum += shares[i].Load()
		}
		require.EqualValues(t, sum, succeeding(t)(c.Store(0).Get(t.Context(), clients)).Value)
	}
}

func TestUpdatesKeepMemoryLevel(t *testing.T) {
	parts.Long(t)
	kv := apptest.Cluster(t, 1).Store(0) // make bench measures three nodes
	heapAfter := func(updates int) int64 {
		for range updates {
			succeeding(t)(kv.Update(t.Context(), "counter", increment))
		}
		var m runtime.MemStats
		runtime.GC()
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	const updates = 20_000
	before := heapAfter(updates)
	require.Less(t, heapAfter(updates)-before, int64(32*updates), "bytes")
}

func TestSwappedEntrySurvivesRestart(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	o := paxoskvtest.Options{}
	o.Store.DataDir = t.TempDir()
	c := apptest.ClusterWith(t, 3, o)
	ctx, ok := t.Context(), succeeding(t)
	first := ok(c.Store(0).Update(ctx, "counter", increment))
	ok(c.Store(0).Put(ctx, "tied", 1, paxoskv.TiedToKey("counter")))
	ok(c.Store(1).Update(ctx, "counter", increment))
	c.Stop(0, 1, 2)
	c.Restart(0, 1, 2)
	e := ok(c.Store(2).Update(ctx, "counter", increment))
	require.EqualValues(t, 3, e.Value)
	require.Equal(t, first.Rev, e.Since)
	ok(c.Store(2).Get(ctx, "tied"))
}

func TestLockSetKeepsLock(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := apptest.Cluster(t, 3)
	ctx, ok, a, b := t.Context(), succeeding(t), c.Store(0), c.Store(1)
	l, err := a.Lock(ctx, "lock")
	require.NoError(t, err)
	ok(a.Put(ctx, "tied", 1, paxoskv.TiedToKey("lock")))
	acquired := make(chan *paxoskv.Lock)
	go func() {
		next, _ := b.Lock(ctx, "lock")
		acquired <- next
	}()
	for address := range 20 {
		require.NoError(t, l.Set(ctx, address))
		e := ok(b.Get(ctx, "lock"))
		require.EqualValues(t, address, e.Value)
		require.Equal(t, l.Token, e.Since.Token)
	}
	require.NoError(t, l.Context().Err())
	ok(b.Get(ctx, "tied"))

	l.Unlock()
	next := <-acquired
	require.Greater(t, next.Token, l.Token)
	require.ErrorIs(t, l.Set(ctx, "former holder"), paxoskv.ErrErased)
	require.NoError(t, a.Delete(ctx, ok(a.Get(ctx, "lock")))) // an operator breaks the lock
	<-next.Context().Done()
	require.ErrorIs(t, context.Cause(next.Context()), paxoskv.ErrErased)
	next.Unlock()

	ok(a.Put(ctx, "lock", 1, paxoskv.Mutable()))
	_, err = b.Lock(ctx, "lock")
	require.ErrorIs(t, err, paxoskv.ErrNeverFree)
}
