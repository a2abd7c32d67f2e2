package bucket_test

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/badvalue"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// damagedCluster has three members with data directories and without a value cache.
type damagedCluster struct {
	*paxoskvtest.Cluster
	t       *testing.T
	dirs    []string
	buckets []*bucket.Bucket
}

func startDamagedCluster(t *testing.T, o sup.BucketOptions) *damagedCluster {
	dir := t.TempDir()
	store := app.Options{DataDir: dir, Limits: paxoskv.Limits{Cache: 1}, Logger: slog.New(slog.DiscardHandler)}
	c := &damagedCluster{t: t, Cluster: apptest.ClusterWith(t, 3, paxoskvtest.Options{Store: store, Buckets: map[string]sup.BucketOptions{"B": o}})}
	for i := range 3 {
		c.buckets = append(c.buckets, bucket.OfNode(c.Node(i)).Bucket("B"))
	}
	c.dirs = badvalue.Directories(t, dir)
	return c
}

// put stores a long value, and waits until every member has voted for it and evicted it.
func (c *damagedCluster) put(key string, ties ...paxos.Tie) bucket.Answer {
	a, err := bucket.Propose(apptest.Context(c.t), c.buckets[0], bucket.Query{Key: key, Value: []byte(badvalue.Named(key)), Ties: ties})
	require.NoError(c.t, err)
	c.awaitEviction(key)
	return a
}

func (c *damagedCluster) awaitEviction(key any) {
	for _, b := range c.buckets {
		expect.Eventually(c.t, "an evicted vote", func() (isEvicted bool) {
			encoded := mustKey(c.t, b, key)
			b.Store().Driver.View(func(v machine.View) { isEvicted = v.Entry(encoded).IsStub() })
			cached, _ := bucket.CacheOf(b).Get(encoded)
			return isEvicted && cached == nil
		})
	}
}

// lose stores a key, and damages its value on all members.
func (c *damagedCluster) lose(key string, ties ...paxos.Tie) bucket.Answer {
	a := c.put(key, ties...)
	badvalue.Damage(c.t, key, c.dirs...)
	return a
}

// damageUntilLost damages a stored value until a read fails. A repair of earlier damage, or a copy
// that was still in memory, can otherwise leave the value intact.
func (c *damagedCluster) damageUntilLost(key string) {
	badvalue.Lose(c.t, key, filepath.Dir(c.dirs[0]), func() bool {
		_, err := bucket.Read(apptest.Context(c.t), c.buckets[0], bucket.Query{Key: key})
		return errors.Is(err, status.ErrDamaged)
	})
}

// requireDamaged requires a definite error that names the keys.
func requireDamaged(t *testing.T, err error, keys ...string) {
	t.Helper()
	require.ErrorIs(t, err, status.ErrDamaged)
	require.NotErrorIs(t, err, status.ErrIndeterminate)
	require.ErrorContains(t, err, `in the bucket "B"`)
	for _, key := range keys {
		require.ErrorContains(t, err, `the key "`+key+`"`)
	}
}

func nameOf(key paxos.Key) string { return bucket.DecodeKey(key).(string) }

// scanKeys returns the sorted keys of a listing, and its error.
func scanKeys(ctx context.Context, b *bucket.Bucket, some *bucket.Selection) (keys []string, _ error) {
	for e, err := range bucket.Range(ctx, b, some, "", 0) {
		if err != nil {
			return keys, err
		}
		keys = append(keys, nameOf(e.Key))
	}
	return keys, nil
}

// readSnapshot returns the sorted keys that a watch reports before Current or an error.
func readSnapshot(ctx context.Context, sub *bucket.Subscription) (keys []string, _ error) {
	for {
		switch e, err := sub.Next(ctx); {
		case err != nil, e.Kind == watch.Current:
			return slices.Sorted(slices.Values(keys)), err
		case e.Kind == watch.Chosen:
			keys = append(keys, nameOf(e.Key))
		}
	}
}

func TestCallersDoNotNoticeDamageOnTwoMembers(t *testing.T) {
	t.Parallel()
	c := startDamagedCluster(t, sup.BucketOptions{})
	ctx, b, keys := apptest.Context(t), c.buckets[0], []string{"get", "list", "stale"}
	for _, key := range keys {
		c.put(key, paxos.Mutable)
		badvalue.Damage(t, key, c.dirs[:2]...)
	}
	for _, q := range []bucket.Query{{Key: "get"}, {Key: "stale", Stale: true}} {
		a, err := bucket.Read(ctx, b, q)
		require.NoError(t, err)
		require.Contains(t, string(a.Value), badvalue.Named(q.Key.(string)))
	}
	listed, err := scanKeys(ctx, b, nil)
	require.NoError(t, err)
	require.Equal(t, keys, listed)

	c.put("watch")
	badvalue.Damage(t, "watch", c.dirs[:2]...)
	sub := bucket.SubscribeAll(b)
	defer sub.Close()
	watched, err := readSnapshot(ctx, sub)
	require.NoError(t, err)
	require.Equal(t, append(keys, "watch"), watched)
}

func TestOperationsThatNeedLostValueFail(t *testing.T) {
	t.Parallel()
	c := startDamagedCluster(t, sup.BucketOptions{})
	ctx, b, old := apptest.Context(t), c.buckets[0], c.lose("k", paxos.Mutable)
	q := bucket.Query{Key: "k", Value: 1}

	_, err := bucket.Read(ctx, b, bucket.Query{Key: "k", Stale: true})
	requireDamaged(t, err, "k")
	_, err = bucket.Read(ctx, b, q)
	requireDamaged(t, err, "k")
	_, err = bucket.Propose(ctx, b, q)
	requireDamaged(t, err, "k")
	_, err = bucket.Update(ctx, b, q, func(*bucket.Answer) (any, error) { return nil, errors.New("called without the value") })
	requireDamaged(t, err, "k")
	_, err = bucket.Swap(ctx, b, q, paxos.Rev{Counter: 1})
	requireDamaged(t, err, "k")
	onlyAbsent := bucket.Condition{NotIn: &bucket.RevSet{All: true}}
	_, _, err = bucket.Set(ctx, b, q, onlyAbsent)
	requireDamaged(t, err, "k")
	_, _, err = bucket.WriteIf(ctx, b, q, onlyAbsent)
	requireDamaged(t, err, "k")
	requireDamaged(t, bucket.Commit(ctx, b, []bucket.Step{{Kind: txn.Create, Query: bucket.Query{Key: "other", Value: 1}}, {Kind: txn.Create, Query: q}}, driver.Retry), "k")
	d, err := bucket.Describe(ctx, b, "k")
	require.NoError(t, err)
	requireDamaged(t, d.Err(), "k")

	a, err := bucket.Read(ctx, b, bucket.Query{Key: "k", WithoutValue: true})
	require.NoError(t, err)
	require.Equal(t, old.Rev, a.Rev, "an operation has replaced the entry")
}

func TestLostEntryIsReplacedWithoutItsValue(t *testing.T) {
	t.Parallel()
	c := startDamagedCluster(t, sup.BucketOptions{})
	ctx, b := apptest.Context(t), c.buckets[0]
	for key, write := range map[string]func(bucket.Query, paxos.Rev) error{
		"set": func(q bucket.Query, _ paxos.Rev) error {
			_, _, err := bucket.Set(ctx, b, q, bucket.Condition{})
			return err
		},
		"write if present": func(q bucket.Query, _ paxos.Rev) error {
			_, _, err := bucket.WriteIf(ctx, b, q, bucket.Condition{In: &bucket.RevSet{All: true}})
			return err
		},
		"swap": func(q bucket.Query, rev paxos.Rev) error {
			_, err := bucket.Swap(ctx, b, q, rev)
			return err
		},
		"set in tenure": func(q bucket.Query, rev paxos.Rev) error {
			_, err := bucket.SetValue(ctx, b, q, rev)
			return err
		},
	} {
		old := c.lose(key, paxos.Mutable)
		require.NoError(t, write(bucket.Query{Key: key, Value: []byte("new"), Text: true}, old.Rev), key)
		a, err := bucket.Read(ctx, c.buckets[1], bucket.Query{Key: key})
		require.NoError(t, err, key)
		require.True(t, strings.HasSuffix(string(a.Value), "new"), key)
	}

	old := c.lose("released", paxos.Mutable)
	require.NoError(t, bucket.Release(ctx, b, bucket.Query{Key: "released"}, old.Rev))
	c.lose("deleted", paxos.Mutable)
	_, err := bucket.DeleteIf(ctx, b, bucket.Query{Key: "deleted"}, bucket.Condition{})
	require.NoError(t, err)
	c.lose("prefixed", paxos.Mutable)
	deletion, err := bucket.DeletePrefix(ctx, b, "prefix")
	require.NoError(t, err)
	require.Equal(t, bucket.Deletion{Deleted: 1}, deletion)
	keys, err := scanKeys(ctx, b, nil)
	require.NoError(t, err)
	require.Equal(t, []string{"set", "set in tenure", "swap", "write if present"}, keys)
}

func TestOnlyLostPermanentKeyCanBeDeleted(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"permanent", "emptiable"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			c := startDamagedCluster(t, sup.BucketOptions{Emptiable: kind == "emptiable"})
			ctx, b := apptest.Context(t), c.buckets[0]
			c.put("intact")
			badvalue.Damage(t, "intact", c.dirs[:2]...)
			_, err := bucket.DeleteIf(ctx, b, bucket.Query{Key: "intact"}, bucket.Condition{})
			require.ErrorIs(t, err, status.ErrRefused)

			c.put("k")
			c.damageUntilLost("k")
			_, _, err = bucket.Set(ctx, b, bucket.Query{Key: "k", Value: 1}, bucket.Condition{})
			requireDamaged(t, err, "k")
			require.ErrorContains(t, err, "delete the key, which is permanent")
			_, err = bucket.DeleteIf(ctx, b, bucket.Query{Key: "k"}, bucket.Condition{})
			require.NoError(t, err)
			for _, each := range c.buckets {
				_, err = bucket.Read(ctx, each, bucket.Query{Key: "k", WithoutValue: true})
				require.ErrorIs(t, err, status.ErrNotFound)
			}
			created, err := bucket.Propose(ctx, b, bucket.Query{Key: "k", Value: 2})
			require.NoError(t, err)
			require.True(t, created.Created)
			for _, each := range c.buckets {
				a, err := bucket.Read(ctx, each, bucket.Query{Key: "k"})
				require.NoError(t, err)
				require.Equal(t, created.Value, a.Value)
			}

			c.put("member down")
			c.Stop(2)
			c.damageUntilLost("member down")
			_, err = bucket.DeleteIf(ctx, b, bucket.Query{Key: "member down"}, bucket.Condition{})
			requireDamaged(t, err, "member down")
		})
	}
}

func TestEmptyErasesLostEntries(t *testing.T) {
	t.Parallel()
	c := startDamagedCluster(t, sup.BucketOptions{Emptiable: true})
	c.lose("k")
	require.NoError(t, c.buckets[0].Empty(apptest.Context(t)))
	_, err := bucket.Read(apptest.Context(t), c.buckets[1], bucket.Query{Key: "k"})
	require.ErrorIs(t, err, status.ErrNotFound)
}

func TestListingsPassLostEntries(t *testing.T) {
	t.Parallel()
	c := startDamagedCluster(t, sup.BucketOptions{})
	ctx, b := apptest.Context(t), c.buckets[0]
	c.put("a")
	c.lose("b")
	c.put("c", paxos.Mutable)
	c.lose("d", paxos.Mutable)

	keys, err := scanKeys(ctx, b, (*bucket.Selection)(nil).WithoutValues())
	require.NoError(t, err)
	require.Equal(t, []string{"a", "b", "c", "d"}, keys)
	keys, err = scanKeys(ctx, b, nil)
	requireDamaged(t, err, "b", "d")
	require.Equal(t, []string{"a", "c"}, keys)
	require.Empty(t, bucket.Absent(ctx, b, []paxos.Key{mustKey(t, b, "b"), mustKey(t, b, "d")}))

	var paged []string
	for cursor := []byte{}; cursor != nil; {
		var entries []watch.Event
		entries, cursor, err = bucket.RangePage(ctx, b, nil, "", cursor, 0)
		if damaged, isDamaged := errors.AsType[*bucket.DamagedError](err); isDamaged {
			paged, err = append(paged, "lost "+nameOf(damaged.Keys[0])), nil
		}
		require.NoError(t, err)
		for _, e := range entries {
			paged = append(paged, nameOf(e.Key))
		}
	}
	require.Equal(t, []string{"a", "lost b", "c", "lost d"}, paged)

	var saved []string
	for cursor := []byte{}; cursor != nil; {
		page, err := bucket.NextBackupPage(ctx, b, nil, cursor)
		require.NoError(t, err)
		if cursor = page.Next; page.Lost != nil {
			saved = append(saved, "lost "+nameOf(page.Lost.Keys[0]))
		}
		for _, e := range page.Entries {
			saved = append(saved, nameOf(e.Key))
		}
	}
	require.ElementsMatch(t, paged, saved)
}

func TestWatchReportsLostEntryAfterOtherKeys(t *testing.T) {
	t.Parallel()
	for _, members := range []string{"all members", "one member down"} {
		t.Run(members, func(t *testing.T) {
			t.Parallel()
			c := startDamagedCluster(t, sup.BucketOptions{})
			ctx, b := apptest.Context(t), c.buckets[0]
			c.put("a")
			c.lose("b", paxos.Mutable)
			c.put("c")
			if members == "one member down" {
				c.Stop(2)
			}
			all := bucket.SubscribeAll(b)
			defer all.Close()
			keys, err := readSnapshot(ctx, all)
			requireDamaged(t, err, "b")
			require.Equal(t, []string{"a", "c"}, keys)

			watchKey := func(key string) ([]string, error) {
				sub, err := bucket.Subscribe(b, key)
				require.NoError(t, err)
				defer sub.Close()
				return readSnapshot(ctx, sub)
			}
			keys, err = watchKey("c")
			require.NoError(t, err)
			require.Equal(t, []string{"c"}, keys)
			_, err = watchKey("b")
			requireDamaged(t, err, "b")

			_, _, err = bucket.Set(ctx, b, bucket.Query{Key: "b", Value: 1}, bucket.Condition{})
			require.NoError(t, err)
			keys, err = watchKey("b")
			require.NoError(t, err)
			require.Equal(t, []string{"b"}, keys)
		})
	}
}

func TestLostLockIsUnlockedAndLostSessionEnded(t *testing.T) {
	t.Parallel()
	c, ctx := startDamagedCluster(t, sup.BucketOptions{}), apptest.Context(t)
	b := c.buckets[0]
	s, err := coord.OpenSession(ctx, b, "owner", time.Hour)
	require.NoError(t, err)
	tie, err := s.Tie()
	require.NoError(t, err)
	held := c.lose("lock", tie)
	token := held.Since().Counter
	lock := coord.SessionLock{Bucket: b, Session: s.ID, Owner: "owner", Key: "lock"}
	require.ErrorIs(t, lock.Unlock(ctx, token+1), status.ErrErased)
	require.NoError(t, lock.Unlock(ctx, token))
	_, err = bucket.Read(ctx, b, bucket.Query{Key: "lock"})
	require.ErrorIs(t, err, status.ErrNotFound)

	s, err = coord.OpenSession(ctx, b, badvalue.Named("owner"), time.Hour)
	require.NoError(t, err)
	c.awaitEviction(coord.SessionKey(s.ID))
	badvalue.Damage(t, "owner", c.dirs...)
	require.NoError(t, coord.EndSession(ctx, b, s.ID))
	require.ErrorIs(t, coord.EndSession(ctx, b, s.ID), status.ErrErased)
}
