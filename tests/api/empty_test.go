package api_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// startBucket starts a bucket on the node of a store.
func startBucket(t *testing.T, on *paxoskv.Store, name string, o sup.BucketOptions) (gen.Process, *paxoskv.Store) {
	t.Helper()
	n := storetest.Internals(on).Node()
	p, err := n.Spawn("", gen.ProcessOptions{}, sup.BucketWith(name, o))
	require.NoError(t, err)
	kv := on.Bucket(name)
	require.NoError(t, kv.WaitForBucket(apptest.Context(t)))
	return p, kv
}

func puts(t *testing.T, kv *paxoskv.Store, key any) {
	t.Helper()
	e, err := kv.Put(apptest.Context(t), key, "v")
	require.NoError(t, err)
	require.True(t, e.Created)
}

func listKeys(t *testing.T, kv *paxoskv.Store) (keys []any) {
	t.Helper()
	for e, err := range kv.Keys(apptest.Context(t)) {
		require.NoError(t, err)
		keys = append(keys, e.Key)
	}
	return keys
}

// The first use of a bucket determines for all nodes whether it is emptiable, regardless of their
// own options. A bucket that already had keys stays as it is.
func TestFirstUseDeterminesWhetherBucketIsEmptiable(t *testing.T) {
	t.Parallel()
	stores, ctx := storetest.StartThree(t), apptest.Context(t)
	var jobs []*paxoskv.Store
	for i, n := range stores {
		_, kv := startBucket(t, n, "jobs", sup.BucketOptions{Emptiable: i == 0})
		if i == 0 {
			puts(t, kv, "first")
		}
		jobs = append(jobs, kv)
	}
	watched, err := jobs[2].Watch(ctx, 0)
	require.NoError(t, err)
	require.Equal(t, paxoskv.Current, expect.Receive(t, "the beginning", watched).Kind)
	for i, kv := range jobs {
		puts(t, kv, i)
		require.Contains(t, listKeys(t, jobs[(i+1)%3]), i)
		require.NoError(t, kv.Empty(ctx))
		require.Empty(t, listKeys(t, jobs[(i+1)%3]))
		_, err := jobs[(i+2)%3].Get(ctx, i)
		require.ErrorIs(t, err, paxoskv.ErrNotFound)
	}

	require.Equal(t, paxoskv.Chosen, expect.Receive(t, "the put", watched).Kind)
	require.Equal(t, paxoskv.Erased, expect.Receive(t, "its end", watched).Kind)

	_, old := startBucket(t, stores[1], "old", sup.BucketOptions{})
	puts(t, old, "k")
	_, same := startBucket(t, stores[0], "old", sup.BucketOptions{Emptiable: true})
	for _, kv := range []*paxoskv.Store{same, old, stores[0]} {
		require.ErrorIs(t, kv.Empty(ctx), paxoskv.ErrRefused)
	}
	require.Len(t, listKeys(t, same), 1)
	_, err = storetest.Internals(stores[0]).Node().Spawn("", gen.ProcessOptions{}, sup.BucketWith("PaxosKV", sup.BucketOptions{Emptiable: true}))
	require.ErrorIs(t, err, paxoskv.ErrRefused)
	over, cancel := context.WithCancel(ctx)
	cancel()
	require.ErrorIs(t, jobs[0].Empty(over), context.Canceled)
}

// A node persists a bucket's entries and that it was emptied, even if it stops before the erased
// keys are collected.
func TestEmptySurvivesRestart(t *testing.T) {
	t.Parallel()
	dir, ctx := t.TempDir(), apptest.Context(t)
	start := func() *paxoskv.Store {
		kv, err := paxoskv.Start(ctx, "d@127.0.0.1", paxoskv.Size(1), paxoskv.DataDir(dir), paxoskv.Cookie("secret"),
			paxoskv.EmptiableBuckets("jobs"), paxoskv.NoEPMD(), storetest.ListenOnFreePort(t))
		require.NoError(t, err)
		t.Cleanup(func() { kv.Close() })
		return kv
	}
	kv := start()
	for k := range 500 {
		puts(t, kv.Bucket("jobs"), k)
	}
	require.NoError(t, kv.Close())
	kv = start()
	require.Len(t, listKeys(t, kv.Bucket("jobs")), 500)
	require.NoError(t, kv.Bucket("jobs").Empty(ctx))
	require.NoError(t, kv.Close())
	kv = start()
	require.Empty(t, listKeys(t, kv.Bucket("jobs")))
	puts(t, kv.Bucket("jobs"), 1)
	expect.Eventually(t, "the others are forgotten", func() bool {
		records, _, _ := storetest.Internals(kv).Held()
		return records < 10
	})
	require.Len(t, listKeys(t, kv.Bucket("jobs")), 1)
}

// A bucket is emptied with its last supervisor if each one shut down cleanly. A node that stops
// does not count, because it is expected to return.
func TestEndsWithLastEmptiesAfterCleanShutdowns(t *testing.T) {
	t.Parallel()
	cluster, nodes := storetest.NewNetwork(t), storetest.NodeNames[:3]
	stores := cluster.StartMembers()
	supervisors := make([]gen.Process, 3)
	var kv *paxoskv.Store
	for i := range nodes {
		supervisors[i], kv = startBucket(t, stores[i], "jobs", sup.BucketOptions{EndsWithLast: true})
		e, err := kv.Put(apptest.Context(t), "k", "v")
		require.NoError(t, err)
		require.Equal(t, i == 0, e.Created)
	}
	left := func(nodes ...string) {
		t.Helper()
		expect.Eventually(t, fmt.Sprint("these are left: ", nodes), func() bool {
			return slices.Equal(nodes, supervisorsIn(t, storetest.Internals(stores[0]).Own()))
		})
	}
	left(nodes...)
	require.NoError(t, stores[2].Close())
	require.NoError(t, supervisors[1].Exit("shutdown"))
	left(nodes[0], nodes[2])
	require.NoError(t, supervisors[0].Exit("normal"))
	left(nodes[2])
	require.NoError(t, stores[0].Err(), "the node goes on")

	stores[2] = cluster.Start(2)
	last, kv := startBucket(t, stores[2], "jobs", sup.BucketOptions{EndsWithLast: true})
	require.Len(t, listKeys(t, kv), 1, "it has not ended")
	require.NoError(t, last.Exit("shutdown"))
	left()
	expect.Eventually(t, "the bucket is empty", func() bool {
		return !holdsAny(t, storetest.Internals(stores[0]).Own(), bucket.OwnKey("generation"))
	})
	_, kv = startBucket(t, stores[1], "jobs", sup.BucketOptions{EndsWithLast: true})
	puts(t, kv, "k")
	require.Len(t, listKeys(t, kv), 1)
}

// holdsAny reports whether an internal bucket has keys with the given prefix.
func holdsAny(t *testing.T, own *bucket.Bucket, begins any) bool {
	t.Helper()
	wanted, err := bucket.WithPrefix(begins)
	require.NoError(t, err)
	for _, err := range bucket.Scan(apptest.Context(t), own, wanted) {
		require.NoError(t, err)
		return true
	}
	return false
}

// supervisorsIn returns the nodes on which a supervisor has started and has not shut down cleanly.
func supervisorsIn(t *testing.T, own *bucket.Bucket) []string {
	t.Helper()
	begins, err := bucket.WithPrefix(bucket.OwnKey("supervisor", "jobs"))
	require.NoError(t, err)
	nodes := []string{}
	for c, err := range bucket.Scan(apptest.Context(t), own, begins) {
		require.NoError(t, err)
		key, err := term.Decode(bucket.TermOf(c.Key))
		require.NoError(t, err)
		nodes = append(nodes, string(key.(etf.Tuple)[2].([]byte)))
	}
	slices.Sort(nodes)
	return nodes
}
