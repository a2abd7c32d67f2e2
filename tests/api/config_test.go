//lint:file-ignore SA1019 Config is deprecated, and has to keep working.

package api_test

import (
	"sync"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func openConfig(t *testing.T, kv *paxoskv.Store, key string) *paxoskv.Config {
	t.Helper()
	c, err := kv.Config(apptest.Context(t), key)
	require.NoError(t, err)
	return c
}

func latestValue(c *paxoskv.Config) any {
	e, _ := c.Latest()
	return e.Value
}

// With gaps in its versions, a Config has the highest one, and a Set is not replaced by an older
// value.
func TestConfigUsesHighestVersionDespiteGaps(t *testing.T) {
	t.Parallel()
	ctx, kv := apptest.Context(t), apptest.Handle(t, apptest.Store(t))
	for key, versions := range map[string][]int{"one gap": {1, 3}, "no first": {2}, "wide": {1, 2, 7, 100}} {
		t.Run(key, func(t *testing.T) {
			setter, reader := openConfig(t, kv, key), openConfig(t, kv, key)
			storetest.PutVersions(t, kv, key, versions...)
			_, err := setter.Set(ctx, "new")
			require.NoError(t, err)
			require.Equal(t, "new", latestValue(setter))
			require.Equal(t, "new", latestValue(openConfig(t, kv, key)))
			expect.Eventually(t, "the reader passes the gap", func() bool { return latestValue(reader) == "new" })

			storetest.PutVersions(t, kv, key+" unopened", versions...)
			require.Equal(t, versions[len(versions)-1], latestValue(openConfig(t, kv, key+" unopened")))
		})
	}
}

// A gap that is too wide to fill costs no put for each missing version.
func TestConfigDoesNotFillHugeGap(t *testing.T) {
	t.Parallel()
	ctx, kv := apptest.Context(t), apptest.Handle(t, apptest.Store(t))
	storetest.PutVersions(t, kv, "k", 1, 1<<30)
	c := openConfig(t, kv, "k")
	require.EqualValues(t, 1<<30, latestValue(c))
	e, err := c.Set(ctx, "new")
	require.NoError(t, err)
	require.Equal(t, etf.Tuple{etf.Atom("config"), "k", 1<<30 + 1}, e.Key)
	_, err = kv.Get(ctx, etf.Tuple{etf.Atom("config"), "k", 2})
	require.ErrorIs(t, err, paxoskv.ErrNotFound)
}

// A running Config agrees with a new one after the store has lost versions.
func TestConfigFollowsEmptiedBucket(t *testing.T) {
	t.Parallel()
	ctx := apptest.Context(t)
	all, err := paxoskv.Start(ctx, "a@127.0.0.1", paxoskv.InMemory(), paxoskv.Cookie("secret"), paxoskv.Size(1), paxoskv.EmptiableBuckets("jobs"),
		paxoskv.NoEPMD(), storetest.ListenOnFreePort(t))
	require.NoError(t, err)
	defer all.Close()
	kv := all.Bucket("jobs")
	setter, reader := openConfig(t, kv, "k"), openConfig(t, kv, "k")
	for _, value := range []string{"one", "two", "three"} {
		_, err := setter.Set(ctx, value)
		require.NoError(t, err)
	}
	expect.Eventually(t, "the reader has the last version", func() bool { return latestValue(reader) == "three" })
	require.NoError(t, kv.Empty(ctx))
	_, err = setter.Update(ctx, func(latest paxoskv.Entry) (any, error) {
		require.Zero(t, latest.Rev)
		return "after", nil
	})
	require.NoError(t, err)
	require.Equal(t, "after", latestValue(openConfig(t, kv, "k")))
	expect.Eventually(t, "the reader starts again", func() bool { return latestValue(reader) == "after" })
}

// Readers get all versions in order, and later readers get the latest.
func TestConfigLosesNoUpdate(t *testing.T) {
	t.Parallel()
	ctx, stores := apptest.Context(t), storetest.StartThree(t)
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
	kv := apptest.Handle(t, n)
	ctx := apptest.Context(t)
	reads := &bucket.Any(n.Name()).Driver.Stats.Gets
	for version := range 130 {
		before := reads.Load()
		c, err := kv.Config(ctx, "versions")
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
