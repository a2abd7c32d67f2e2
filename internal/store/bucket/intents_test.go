package bucket_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func defaultBucketOf(c *paxoskvtest.Cluster, node int) *bucket.Bucket {
	return bucket.OfNode(c.Node(node)).Bucket(bucket.DefaultBucket)
}

func setSteps(value string, keys ...string) (steps []bucket.Step) {
	for _, key := range keys {
		steps = append(steps, bucket.Step{Kind: txn.Set, Query: bucket.Query{Key: key, Value: value}})
	}
	return steps
}

// beforeDecision matches the swap of a record, and afterDecision the resolution of an intent.
func beforeDecision(r paxos.Request) bool { return r.Swaps() && bucket.BucketNameOf(r.Key) == "" }

func afterDecision(r paxos.Request) bool {
	return r.Swaps() && !(&paxos.Entry{Value: r.Value}).IsIntent()
}

// holdCommit starts a transaction, and returns when its owner is blocked before an operation that
// matches. resume lets it continue, and returns its result.
func holdCommit(t *testing.T, b *bucket.Bucket, matches func(paxos.Request) bool, steps []bucket.Step) (resume func() error) {
	reached, proceed, result := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	block := sync.OnceFunc(func() {
		close(reached)
		<-proceed
	})
	ctx := apptest.Context(t)
	go func() {
		result <- bucket.CommitThrough(ctx, b, steps, func(r paxos.Request) {
			if matches(r) {
				block()
			}
		})
	}()
	select {
	case <-reached:
	case err := <-result:
		t.Fatalf("the transaction ended early: %v", err)
	}
	resume = sync.OnceValue(func() error {
		close(proceed)
		return <-result
	})
	t.Cleanup(func() { _ = resume() })
	return resume
}

// listed returns the keys and values of a listing as KEY=VALUE.
func listed(t *testing.T, kv *paxoskv.Store) (all []string) {
	for e, err := range kv.Range(apptest.Context(t)) {
		require.NoError(t, err)
		all = append(all, fmt.Sprintf("%v=%v", e.Key, e.Value))
	}
	return all
}

// snapshot returns the values that a watch reports up to Current.
func snapshot(t *testing.T, kv *paxoskv.Store) (all []string) {
	ctx, cancel := context.WithCancel(apptest.Context(t))
	defer cancel()
	events, err := kv.WatchAll(ctx)
	require.NoError(t, err)
	for e := range events {
		switch e.Kind {
		case paxoskv.Current:
			return all
		case paxoskv.Chosen:
			all = append(all, fmt.Sprintf("%v=%v", e.Key, e.Value))
		}
	}
	t.Fatal("the watch has ended")
	return nil
}

func TestNoReaderSeesUncommittedValue(t *testing.T) {
	t.Parallel()
	readers := map[string]func(*testing.T, *paxoskv.Store){
		"listing": func(t *testing.T, kv *paxoskv.Store) { require.Equal(t, []string{"a=old"}, listed(t, kv)) },
		"watch":   func(t *testing.T, kv *paxoskv.Store) { require.Equal(t, []string{"a=old"}, snapshot(t, kv)) },
		"stale get": func(t *testing.T, kv *paxoskv.Store) {
			e, err := kv.Get(t.Context(), "a", paxoskv.Stale())
			require.NoError(t, err)
			require.Equal(t, "old", e.Value)
			_, err = kv.Get(t.Context(), "b", paxoskv.Stale())
			require.ErrorIs(t, err, paxoskv.ErrNotFound)
		},
		"put": func(t *testing.T, kv *paxoskv.Store) {
			e, err := kv.Put(t.Context(), "a", "other")
			require.NoError(t, err)
			require.Equal(t, "old", e.Value)
		},
		"swap": func(t *testing.T, kv *paxoskv.Store) {
			e, err := kv.Swap(t.Context(), paxoskv.Entry{Key: "a", Rev: paxoskv.Rev{Token: 1}}, "other")
			require.ErrorIs(t, err, paxoskv.ErrChanged)
			require.Equal(t, "old", e.Value)
		},
	}
	// The owner's node has learned the intents, and the spare nothing. Each case has its own
	// cluster, because a stale get may return a value that an earlier case has committed.
	for role, node := range map[string]int{"owner": 0, "spare": 3} {
		for name, read := range readers {
			t.Run(name+" on "+role, func(t *testing.T) {
				t.Parallel()
				c := apptest.ClusterWith(t, 4, paxoskvtest.Options{Store: app.Options{Size: 3}})
				_, err := c.Store(0).Set(t.Context(), "a", "old")
				require.NoError(t, err)
				resume := holdCommit(t, defaultBucketOf(c, 0), beforeDecision, setSteps("new", "a", "b"))
				read(t, c.Store(node))
				require.NoError(t, resume())
				require.NoError(t, c.Store(node).Txn().Set("a", "old").Delete("b").Commit(t.Context()))
			})
		}
	}
}

func TestDiagnosticsShowNoIntent(t *testing.T) {
	t.Parallel()
	c := apptest.Cluster(t, 3)
	b := defaultBucketOf(c, 0)
	old, err := bucket.Update(t.Context(), b, bucket.Query{Key: "a"}, func(*bucket.Answer) (any, error) { return "old", nil })
	require.NoError(t, err)
	holdCommit(t, b, beforeDecision, setSteps("new", "a", "b"))
	for key, want := range map[string]paxos.Value{"a": old.Value, "b": ""} {
		members, err := bucket.DescribeMembers(t.Context(), b, key)
		require.NoError(t, err)
		require.Len(t, members, 3)
		for _, m := range members {
			require.True(t, m.Entry == nil || m.Entry.Value == want, "%s: %+v", key, m.Entry)
		}
		require.False(t, b.Replica(t.Context(), key).IsIntent())
	}
	changes, _ := b.Store().History(0)
	for _, change := range changes {
		require.False(t, change.Entry.IsIntent())
	}
}

func TestWatchReportsOnlyOutcomes(t *testing.T) {
	t.Parallel()
	c, ctx := apptest.Cluster(t, 3), apptest.Context(t)
	kv := c.Store(0)
	before, err := kv.Set(ctx, "a", 0)
	require.NoError(t, err)
	events, err := kv.Watch(ctx, "a")
	require.NoError(t, err)
	for (<-events).Kind != paxoskv.Current {
	}
	next := func() paxoskv.Event {
		e := <-events
		for ; e.Kind == paxoskv.Chosen && e.Value == before.Value; e = <-events { // the watch has aborted a slow attempt
			before = e.Entry
		}
		return e
	}
	for value := 1; value <= 20; value++ {
		require.NoError(t, kv.Txn().IfAbsent("guard").Set("a", value).Set("b", value).Commit(ctx))
		e := next()
		require.Equal(t, []any{paxoskv.Chosen, value, before.Rev}, []any{e.Kind, e.Value, e.Prev})
		before = e.Entry
	}
	require.NoError(t, kv.Txn().Delete("a").Delete("b").Commit(ctx))
	e := next()
	require.Equal(t, []any{paxoskv.Erased, before.Rev}, []any{e.Kind, e.Rev})
}

func storedIntents(c *paxoskvtest.Cluster, nodes ...int) (n int) {
	for _, node := range nodes {
		bucket.OfNode(c.Node(node)).Driver.View(func(v machine.View) { n += len(v.Intents()) })
	}
	return n
}

// One member also misses the resolutions, and all restart with the intents on their disks.
func TestSweepsRemoveWhatFailedOwnersLeave(t *testing.T) {
	t.Parallel()
	c := apptest.ClusterWith(t, 4, paxoskvtest.Options{Store: app.Options{Size: 3, DataDir: t.TempDir()}})
	owner := defaultBucketOf(c, 3)
	require.NoError(t, bucket.Commit(t.Context(), owner, setSteps("old", "a", "b", "c"), driver.Retry))
	missed := holdCommit(t, owner, afterDecision, setSteps("missed", "x", "y"))
	holdCommit(t, owner, beforeDecision, setSteps("aborted", "a", "d"))
	holdCommit(t, owner, afterDecision, setSteps("committed", "b", "e"))
	holdCommit(t, owner, afterDecision, setSteps("aborted", "c"))
	c.Stop(2)
	require.NoError(t, missed())
	c.Stop(3)
	c.Restart(0, 1, 2)
	require.Positive(t, storedIntents(c, 0, 1, 2))
	expect.Eventually(t, "no member stores an intent or a record", func() (bool, any) {
		n := storedIntents(c, 0, 1, 2)
		return n == 0, n
	})
	require.Equal(t, []string{"a=old", "b=committed", "c=old", "e=committed", "x=missed", "y=missed"}, listed(t, c.Store(2)))
}

// Release 0.4 saves no capabilities. Then only an earlier intent proves those of an absent member.
func TestTransactionsContinueAfterRestartWithoutOneMember(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ saved, committed bool }{
		"saved capabilities": {saved: true},
		"an earlier intent":  {committed: true},
		"no proof":           {},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			c := apptest.ClusterWith(t, 3, paxoskvtest.Options{Store: app.Options{DataDir: dir}})
			commit := func() error { return c.Store(0).Txn().Set("a", 1).Set("b", 1).Commit(apptest.Context(t)) }
			if test.committed {
				require.NoError(t, commit())
			}
			expect.Eventually(t, "the members have exchanged marks and capabilities", func() (bool, any) {
				var marks paxos.SavedMarks
				var unknown string
				_, err := c.Store(0).Set(t.Context(), "k", 1)
				bucket.OfNode(c.Node(0)).Driver.View(func(v machine.View) {
					marks = v.SavedMarks()
					unknown, _ = v.UnknownMember(paxos.CapTxn)
				})
				return err == nil && len(marks.Marks) == 3 && unknown == "", marks
			})
			c.Stop(0, 1, 2)
			if !test.saved {
				files, err := filepath.Glob(filepath.Join(dir, "*", disk.CapabilitiesName))
				require.NoError(t, err)
				require.Len(t, files, 3)
				for _, file := range files {
					require.NoError(t, os.Remove(file))
				}
			}
			c.Restart(0, 1)
			if test.saved || test.committed {
				require.NoError(t, commit())
				return
			}
			err := commit()
			require.ErrorIs(t, err, paxoskv.ErrRefused, "the member may run an earlier release")
			require.ErrorContains(t, err, "is disconnected")
			c.Restart(2)
			require.NoError(t, commit())
		})
	}
}

func TestEmptyAbortsTransactionBeforeItsValidation(t *testing.T) {
	t.Parallel()
	c := apptest.ClusterWith(t, 3, paxoskvtest.Options{Buckets: map[string]sup.BucketOptions{"jobs": {Emptiable: true}}})
	kv, ctx := c.Store(0).Bucket("jobs"), apptest.Context(t)
	b := bucket.OfNode(c.Node(0)).Bucket("jobs")
	require.NoError(t, kv.Txn().Create("a", "old").Create("b", "old").Commit(ctx))
	a, err := bucket.Read(ctx, b, bucket.Query{Key: "a"})
	require.NoError(t, err)
	steps := append(setSteps("new", "a", "c"), bucket.Step{Kind: txn.IfRev, Query: bucket.Query{Key: "a"}, Rev: a.Rev})
	locksC := func(r paxos.Request) bool { return r.Kind == paxos.Put && bucket.BucketNameOf(r.Key) == "jobs" }
	resume := holdCommit(t, b, locksC, steps)
	require.NoError(t, kv.Empty(ctx))
	require.ErrorIs(t, resume(), paxoskv.ErrNotFound)
	require.Empty(t, listed(t, kv))

	require.NoError(t, kv.Txn().Set("a", "later").Set("b", "later").Commit(ctx))
	require.Equal(t, []string{"a=later", "b=later"}, listed(t, kv))
	require.NoError(t, kv.Empty(ctx))
	require.Empty(t, listed(t, kv), "the keys that a transaction creates belong to the generation")
}

func TestHolderKeepsItsKeyThroughAbortAndCommit(t *testing.T) {
	t.Parallel()
	c, ctx := apptest.Cluster(t, 3), apptest.Context(t)
	kv := c.Store(1)
	lock, err := c.Store(0).Lock(ctx, "lock")
	require.NoError(t, err)
	_, err = kv.Put(ctx, "child", "v", paxoskv.TiedToKey("lock"))
	require.NoError(t, err)
	steps := append(setSteps("new", "lock", "other"), bucket.Step{Kind: txn.IfHeld, Query: bucket.Query{Key: "lock"}, Token: lock.Token})
	resume := holdCommit(t, defaultBucketOf(c, 1), beforeDecision, steps)
	require.NoError(t, lock.Set(ctx, "mine"), "this aborts the first attempt")
	require.NoError(t, resume())
	require.Equal(t, []string{"child=v", "lock=new", "other=new"}, listed(t, kv))
	require.NoError(t, lock.Context().Err())

	require.NoError(t, kv.Txn().Delete("lock").Delete("other").Commit(ctx))
	<-lock.Context().Done()
	require.ErrorIs(t, context.Cause(lock.Context()), paxoskv.ErrErased)
}

// A client that has lost the reply to a commit learns or decides its outcome with a put of a key
// that the commit creates.
func TestPutOfReceiptDecidesTransaction(t *testing.T) {
	t.Parallel()
	c, ctx := apptest.Cluster(t, 3), apptest.Context(t)
	for want, stage := range map[string]func(paxos.Request) bool{"no": beforeDecision, "yes": afterDecision} {
		receipt := bucket.Step{Kind: txn.Create, Query: bucket.Query{Key: "receipt " + want, Value: "yes"}}
		resume := holdCommit(t, defaultBucketOf(c, 0), stage, append(setSteps(want, "a"), receipt))
		e, err := c.Store(1).Put(ctx, receipt.Key, "no", paxoskv.TTL(time.Hour))
		require.NoError(t, err)
		require.Equal(t, want, e.Value)
		require.Equal(t, want == "yes", resume() == nil)
	}
}

// A client's retry on another node has a window, and the earlier attempt's window may contain the
// rev of the intent.
func TestRetriedPutWaitsForIntent(t *testing.T) {
	t.Parallel()
	c, ctx := apptest.Cluster(t, 3), apptest.Context(t)
	b := defaultBucketOf(c, 1)
	for key, stage := range map[string]func(paxos.Request) bool{"aborted": beforeDecision, "committed": afterDecision} {
		from := b.Store().Counter()
		holdCommit(t, defaultBucketOf(c, 0), stage, setSteps("theirs", key, key+" too"))
		to := defaultBucketOf(c, 0).Store().Counter()
		a, err := bucket.Propose(ctx, b, bucket.Query{Key: key, Value: "mine",
			Earlier: paxos.Window{From: from, To: to}, Window: paxos.Window{From: to, To: paxos.MaxCounter}})
		if err != nil { // the intent hides whether the earlier attempt has preceded it
			require.ErrorIs(t, err, paxoskv.ErrIndeterminate, key)
			a, err = bucket.Propose(ctx, b, bucket.Query{Key: key, Value: "mine"})
		}
		require.NoError(t, err)
		require.False(t, a.IsIntent())
		require.Equal(t, key == "aborted", a.Created, key)
	}
}
