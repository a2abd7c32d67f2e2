package api_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// putTied puts a key that is tied to the session. The key was just erased, and its tombstone may be
// collected during the put, which can make the outcome indeterminate.
func putTied(t *testing.T, by *paxoskv.Store, key string, value int, session *paxoskv.Session) paxoskv.Entry {
	t.Helper()
	for {
		e, err := by.Put(apptest.Context(t), key, value, paxoskv.TiedToPID(session.PID()))
		if !errors.Is(err, paxoskv.ErrIndeterminate) {
			require.NoError(t, err)
			return e
		}
	}
}

// After a session is closed or a lock is released, the next put finds the key free on any node,
// regardless of which nodes held and put it.
func TestKeyIsFreeOnAllNodesAfterRelease(t *testing.T) {
	ctx, stores := apptest.Context(t), storetest.StartFour(t)
	for i := range 5 * len(stores) * len(stores) {
		home, other := stores[i%len(stores)], stores[i/len(stores)%len(stores)]
		key, again := fmt.Sprint("key ", i%7), fmt.Sprint("lock ", i%7)

		session, err := home.NewSession(ctx)
		require.NoError(t, err)
		by := []*paxoskv.Store{home, other}[i%2]
		e := putTied(t, by, key, i, session)
		require.True(t, e.HeldBy(session.PID()), "round %d: %s still holds %v", i, key, e.Value)
		session.Close()
		next, err := other.NewSession(ctx)
		require.NoError(t, err)
		e = putTied(t, other, key, -i-1, next)
		require.True(t, e.HeldBy(next.PID()), "round %d: %s still holds %v", i, key, e.Value)
		require.NoError(t, next.CloseContext(ctx))

		l, err := home.Lock(ctx, again)
		require.NoError(t, err)
		l.Unlock()
		_, err = other.Get(ctx, again)
		require.ErrorIs(t, err, paxoskv.ErrNotFound, "round %d", i)
	}
}

// Measures the lock handover latency:
//
//	go test ./tests/api -run '^$' -bench NextHolder -benchtime 100x
func BenchmarkNextHolder(b *testing.B) {
	ctx, stores := b.Context(), storetest.StartFour(b)
	for _, i := range []int{1, 3} {
		b.Run(map[int]string{1: "member", 3: "no seat"}[i], func(b *testing.B) {
			var took []time.Duration
			for b.Loop() {
				l, err := stores[len(took)%len(stores)].Lock(ctx, "lock")
				require.NoError(b, err)
				next := make(chan time.Time)
				go func() {
					l, err := stores[i].Lock(ctx, "lock")
					next <- time.Now()
					if err != nil {
						b.Error(err)
						return
					}
					l.Unlock()
				}()
				time.Sleep(100 * time.Millisecond) // by then it watches the key
				began := time.Now()
				go l.Unlock()
				took = append(took, (<-next).Sub(began))
			}
			slices.Sort(took)
			b.ReportMetric(0, "ns/op") // it would be that of all
			b.ReportMetric(float64(took[len(took)/2].Microseconds())/1000, "median-ms")
			b.ReportMetric(float64(took[len(took)*95/100].Microseconds())/1000, "p95-ms")
			b.ReportMetric(float64(took[len(took)-1].Microseconds())/1000, "max-ms")
		})
	}
}

// The session's other keys remain, and another holder's entry is never erased.
func TestReleaseErasesOnlyTheGivenEntry(t *testing.T) {
	t.Parallel()
	ctx, stores := apptest.Context(t), storetest.StartThree(t)
	session, err := stores[0].NewSession(ctx)
	require.NoError(t, err)
	one, other := putTied(t, stores[0], "one", 1, session), putTied(t, stores[0], "other", 1, session)
	require.NoError(t, stores[0].Release(ctx, one))
	next, err := stores[1].NewSession(ctx)
	require.NoError(t, err)
	later := putTied(t, stores[1], "one", 2, next)
	require.True(t, later.HeldBy(next.PID()))
	require.NoError(t, stores[0].Release(ctx, one), "once more")
	for _, held := range []paxoskv.Entry{later, other} {
		e, err := stores[2].Get(ctx, held.Key)
		require.NoError(t, err)
		require.Equal(t, held.Rev, e.Rev)
	}
	stays, err := stores[0].Put(ctx, "stays", 1)
	require.NoError(t, err)
	require.ErrorIs(t, stores[0].Release(ctx, stays), paxoskv.ErrRefused)
}
