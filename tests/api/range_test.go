package api_test

import (
	"context"
	"fmt"
	"iter"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func keysIn(t *testing.T, entries iter.Seq2[paxoskv.Entry, error]) (keys []string) {
	t.Helper()
	for e, err := range entries {
		require.NoError(t, err)
		keys = append(keys, e.Key.(string))
	}
	return keys
}

// Each page is read on another node, of which one has restarted without its index.
func TestRangeReturnsPagesInKeyOrder(t *testing.T) {
	t.Parallel()
	c, ctx := apptest.Cluster(t, 3), apptest.Context(t)
	want := []string{"user/", "user/1", "user/10", "user/2", "user/a", "user/ab", "user/b"}
	for i, key := range append([]string{"user", "users/1", "a", "user/erased"}, want...) {
		e, err := c.Store(i%3).Put(ctx, key, i, paxoskv.Mutable())
		require.NoError(t, err)
		if key == "user/erased" {
			require.NoError(t, c.Store(0).Delete(ctx, e))
		}
	}
	got := keysIn(t, c.Store(0).WithPrefix("user/").Range(ctx, paxoskv.Limit(2)))
	c.Restart(1)
	for page, node := got, 1; len(page) == 2; node = (node + 1) % 3 {
		page = keysIn(t, c.Store(node).WithPrefix("user/").Range(ctx, paxoskv.StartAfter(got[len(got)-1]), paxoskv.Limit(2)))
		got = append(got, page...)
	}
	require.Equal(t, want, got)
	require.ElementsMatch(t, want, keysIn(t, c.Store(1).WithPrefix("user/").Scan(ctx)))

	for _, err := range c.Store(0).Range(ctx, paxoskv.Limit(0)) {
		require.ErrorIs(t, err, paxoskv.ErrInvalidValue)
	}
}

// The bound is below the size of the other keys, which a listing or watch of the whole bucket would
// transfer. It holds once the members have built their indexes.
func TestPrefixCostsWhatItReturns(t *testing.T) {
	t.Parallel()
	const others, maxBytes = 5000, 20_000
	c := apptest.Cluster(t, 3)
	storetest.Fill(t, c.Store(0), 0, others)
	service := storetest.PutService(t, c.Store(0))
	for name, read := range map[string]func(context.Context) int{
		"Scan": func(ctx context.Context) int { return storetest.Count(t, service.Scan(ctx)) },
		"Keys": func(ctx context.Context) int { return storetest.Count(t, service.Keys(ctx)) },
		"Range": func(ctx context.Context) int {
			return storetest.Count(t, c.Store(0).Range(ctx, paxoskv.StartAfter(storetest.FillerKey(others/2)), paxoskv.Limit(storetest.Instances)))
		},
		"WatchAll": func(ctx context.Context) int {
			events, err := service.WatchAll(ctx)
			require.NoError(t, err)
			return len(keysUntilCurrent(t, events))
		},
	} {
		expect.Eventually(t, name+" is cheap", func() (bool, any) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			before := storetest.BytesSent(t, c, 3)
			require.Equal(t, storetest.Instances, read(ctx), name)
			sent := storetest.BytesSent(t, c, 3) - before
			return sent < maxBytes, sent
		})
	}
}

func TestRangeOmitsKeysWhoseTiesHaveEnded(t *testing.T) {
	t.Parallel()
	kv, ctx := apptest.Cluster(t, 3).Store(0), apptest.Context(t)
	session, err := kv.NewSession(ctx)
	require.NoError(t, err)
	for i := range 4 {
		var ties []paxoskv.PutOption
		if i%2 == 1 {
			ties = append(ties, paxoskv.TiedToPID(session.PID()))
		}
		_, err := kv.Put(ctx, fmt.Sprint("service/", i), i, ties...)
		require.NoError(t, err)
	}
	services := kv.WithPrefix("service/")
	require.Len(t, keysIn(t, services.Range(ctx)), 4)
	require.NoError(t, session.CloseContext(ctx))
	require.Equal(t, []string{"service/0", "service/2"}, keysIn(t, services.Range(ctx)))
}
