package sup_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/pauseuntil"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// tree is a user's own supervisor.
type tree struct {
	gen.Supervisor
	children func() []gen.SupervisorChildSpec
	strategy gen.SupervisorStrategy
}

func (s *tree) Init(...etf.Term) (gen.SupervisorSpec, error) {
	return gen.SupervisorSpec{Children: s.children(), Strategy: s.strategy}, nil
}

var permanent = gen.SupervisorStrategy{Type: gen.SupervisorStrategyOneForOne,
	Restart: gen.SupervisorStrategyRestartPermanent, Intensity: 10, Period: 10}

func spawn(t *testing.T, n node.Node, name string, b gen.ProcessBehavior) gen.Process {
	t.Helper()
	p, err := apptest.Start(t, n, name, b)
	require.NoError(t, err)
	return p
}

// children puts the parts of the store under a supervisor, as a user would, and waits for
// them.
func children(names ...string) []gen.SupervisorChildSpec {
	name := func(i int) string {
		if len(names) == 0 {
			return ""
		}
		return names[i]
	}
	return []gen.SupervisorChildSpec{
		{Name: name(0), Child: sup.Cluster(sup.Options{Size: 1, InMemory: true})},
		{Name: name(1), Child: sup.Bucket("B")},
		pauseuntil.Child(name(2), expect.Timeout, in("B").WaitForBucket),
		{Name: name(3), Child: sup.Bucket("C")},
	}
}

func in(bucket string) *paxoskv.Store { return paxoskv.Default().Bucket(bucket) }

func put(t *testing.T, kv *paxoskv.Store, key, value any) {
	t.Helper()
	res, err := kv.Put(apptest.Context(t), key, value)
	require.NoError(t, err)
	require.True(t, res.Created)
}

func holds(t *testing.T, kv *paxoskv.Store, key, value any) {
	t.Helper()
	res, err := kv.Get(apptest.Context(t), key)
	require.NoError(t, err)
	require.Equal(t, value, res.Value)
}

// The supervisors run in any order, named or not, and more buckets can be added later.
func TestSupervisorsRunInUserTree(t *testing.T) {
	for name, children := range map[string][]gen.SupervisorChildSpec{
		"no names": children(),
		"names":    children("my.cluster", "my.B", "my.pause", "my.C"),
		"pause first on the bucket, cluster last": {
			{Child: sup.Bucket("B")},
			pauseuntil.Child("", expect.Timeout, in("B").WaitForBucket),
			{Child: sup.Bucket("C")},
			{Child: sup.Cluster(sup.Options{Size: 1, InMemory: true})},
			pauseuntil.Child("", expect.Timeout, paxoskv.Default().WaitForQuorum),
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := apptest.Node(t)
			spawn(t, n, "", &tree{strategy: permanent, children: func() []gen.SupervisorChildSpec { return children }})
			require.NoError(t, paxoskv.Default().WaitForQuorum(apptest.Context(t)))
			put(t, in("B"), "k", 1)
			put(t, in("C"), "k", 2)
			holds(t, in("B"), "k", 1)
			holds(t, in("C"), "k", 2)

			_, err := paxoskv.Get(apptest.Context(t), "k")
			require.ErrorIs(t, err, paxoskv.ErrUnknownBucket, "the default bucket was not started")
			spawn(t, n, "", sup.Bucket(bucket.DefaultBucket))
			require.NoError(t, paxoskv.Default().WaitForBucket(apptest.Context(t)))
			put(t, paxoskv.Default(), "k", 3)
			require.Equal(t, 1, paxoskv.Cluster().Size)
		})
	}
}

// Starting a running bucket or service again fails: Spawn returns an error, and a parent supervisor
// does not hang.
func TestSecondStartIsRejected(t *testing.T) {
	for name, again := range map[string]func() gen.SupervisorBehavior{
		"bucket":          func() gen.SupervisorBehavior { return sup.Bucket("B") },
		"cluster service": func() gen.SupervisorBehavior { return sup.Cluster(sup.Options{Size: 1, InMemory: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			n := apptest.Node(t)
			spawn(t, n, "", &tree{strategy: permanent, children: func() []gen.SupervisorChildSpec { return children() }})
			_, err := apptest.Start(t, n, "", again())
			require.ErrorIs(t, err, status.ErrAlreadyStarted)
			require.ErrorContains(t, err, name)

			second := spawn(t, n, "", &tree{strategy: permanent,
				children: func() []gen.SupervisorChildSpec { return []gen.SupervisorChildSpec{{Child: again()}} }})
			apptest.WaitExit(t, n, second.Self()) // by its intensity
			goesOn(t)
		})
	}
}

// goesOn checks that the first store is still running.
func goesOn(t *testing.T) {
	t.Helper()
	require.NoError(t, paxoskv.Default().WaitForQuorum(apptest.Context(t)))
	put(t, in("B"), "after", true)
}

func TestActorRestartsAloneAndKeepsState(t *testing.T) {
	n := apptest.Store(t)
	put(t, paxoskv.Default(), "kept", 7)
	for _, name := range []string{bucket.ActorName(bucket.DefaultBucket, bucket.Acceptor),
		bucket.ActorName(bucket.DefaultBucket, bucket.Learner), bucket.ActorName(bucket.DefaultBucket, bucket.Proposer),
		driver.ClusterName, driver.MonitorName} {
		t.Run(name, func(t *testing.T) {
			others := make(map[string]etf.Pid)
			for _, o := range []string{bucket.ActorName(bucket.DefaultBucket, bucket.Acceptor), driver.ClusterName, driver.MonitorName} {
				others[o] = n.ProcessByName(o).Self()
			}
			for _, s := range []string{"PaxosKV.Sup", "PaxosKV.ClusterSup"} {
				_, err := n.ProcessByName(s).Children() // returns once the supervisor has finished the last restart
				require.NoError(t, err)
			}
			owner := apptest.Spawn(t, n)
			_, err := paxoskv.Put(apptest.Context(t), "tied before "+name, 1, paxoskv.TiedToPID(owner.Self()))
			require.NoError(t, err)
			apptest.KillAndAwaitRestart(t, n, name)
			apptest.Ready(t)
			for o, pid := range others {
				if o != name {
					require.Equal(t, pid, n.ProcessByName(o).Self(), "nobody else was started again")
				}
			}
			holds(t, paxoskv.Default(), "kept", 7)
			res, err := paxoskv.Put(apptest.Context(t), "kept", 8)
			require.NoError(t, err)
			require.False(t, res.Created, "the choice is kept")
			put(t, paxoskv.Default(), "after "+name, 9)
			holds(t, paxoskv.Default(), "after "+name, 9)
			owner.Kill()
			expect.Eventually(t, "what was observed is observed again", func() bool {
				_, err := paxoskv.Get(apptest.Context(t), "tied before "+name)
				return errors.Is(err, paxoskv.ErrNotFound)
			})
		})
	}
}

func TestGoCallersSurviveActorRestarts(t *testing.T) {
	n := apptest.Store(t)
	ctx, stop := context.WithCancel(apptest.Context(t))
	kv, failed := paxoskv.Default(), make(chan error, 10)
	var callers sync.WaitGroup
	calls := func(call func(i int) error) {
		callers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if err := call(i); err != nil && ctx.Err() == nil {
					failed <- err
					return
				}
			}
		})
	}
	calls(func(i int) error {
		_, err := kv.Put(ctx, i, i)
		return err
	})
	calls(func(int) error {
		l, err := kv.Lock(ctx, "lock")
		if err != nil {
			return err
		}
		return l.UnlockContext(ctx)
	})
	calls(func(int) error {
		for _, err := range kv.WithPrefix("none").Keys(ctx) {
			return err
		}
		return nil
	})
	calls(func(int) error { return kv.Resize(ctx, 1) })
	calls(func(int) error {
		watch, end := context.WithCancel(ctx)
		defer end()
		infos, err := kv.WatchCluster(watch)
		if err == nil && (<-infos).Size != 1 || kv.Cluster().Size != 1 {
			err = errors.New("the size is 1")
		}
		return err
	})
	calls(func(int) error { return kv.Err() })
	for _, name := range []string{bucket.ActorName(bucket.DefaultBucket, bucket.Learner),
		bucket.ActorName(bucket.DefaultBucket, bucket.Proposer), driver.ClusterName, driver.MonitorName} {
		for range 3 {
			for _, s := range []string{"PaxosKV.Sup", "PaxosKV.ClusterSup"} {
				_, err := n.ProcessByName(s).Children() // returns once the supervisor has finished the last restart
				require.NoError(t, err)
			}
			old := n.ProcessByName(name)
			old.Kill()
			expect.Eventually(t, "it runs again", func() bool {
				p := n.ProcessByName(name)
				return p != nil && p.Self() != old.Self() && p.IsAlive()
			})
			apptest.Ready(t)
		}
	}
	stop()
	callers.Wait()
	close(failed)
	for err := range failed {
		require.NoError(t, err)
	}
}

// If the cluster service exits permanently, the store stops and reports the cause.
func TestStoreStopsWithItsClusterService(t *testing.T) {
	kill := func(name string) func(*testing.T, node.Node) {
		return func(_ *testing.T, n node.Node) { n.ProcessByName(name).Kill() }
	}
	for name, c := range map[string]struct {
		end  func(*testing.T, node.Node)
		what string
	}{
		"eleven ends of the cluster service": {func(t *testing.T, n node.Node) {
			elevenEnds(t, n, "PaxosKV.ClusterSup", driver.ClusterName)
		}, "cluster service"},
		"the supervisor of the cluster service": {kill("PaxosKV.ClusterSup"), "cluster service"},
		"the application, as ApplicationStop does": {func(t *testing.T, n node.Node) {
			require.NoError(t, n.ProcessByPid(n.WhichApplications()[0].PID).Exit("normal"))
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			n := apptest.Store(t)
			kv, err := paxoskv.Of(n)
			require.NoError(t, err)
			require.NoError(t, kv.Err())
			c.end(t, n)
			expect.Receive(t, "the end of the store", kv.Done())
			why := kv.Err()
			require.ErrorIs(t, why, paxoskv.ErrClosed)
			require.ErrorContains(t, why, "the supervisor of the "+c.what)
		})
	}
}

func TestBucketStopsAloneAfterTooManyRestarts(t *testing.T) {
	n := apptest.Store(t)
	elevenEnds(t, n, "PaxosKV.Sup", bucket.ActorName(bucket.DefaultBucket, bucket.Learner))
	_, err := paxoskv.Get(apptest.Context(t), "k")
	require.ErrorIs(t, err, paxoskv.ErrUnknownBucket)
	require.NoError(t, paxoskv.Default().Err())
}

// elevenEnds kills an actor until its supervisor exceeds the restart intensity.
func elevenEnds(t *testing.T, n node.Node, supervisor, name string) {
	t.Helper()
	s := n.ProcessByName(supervisor)
	kills, last := 0, etf.Pid{}
	expect.Eventually(t, "the supervisor exits", func() bool {
		children, _ := s.Children()
		if p := n.ProcessByName(name); p != nil && p.Self() != last && slices.Contains(children, p.Self()) {
			last = p.Self()
			p.Kill()
			kills++
		}
		return !s.IsAlive()
	})
	require.Equal(t, 11, kills, "ten restarts are allowed")
}

// A parent restarts a supervisor of the store immediately, and as often as needed.
func TestSupervisorRestartsWithItsState(t *testing.T) {
	for _, name := range []string{"my.cluster", "my.B"} {
		t.Run(name, func(t *testing.T) {
			n := apptest.Node(t)
			top := spawn(t, n, "", &tree{strategy: permanent, children: func() []gen.SupervisorChildSpec {
				return children("my.cluster", "my.B", "my.pause", "my.C")
			}})
			require.NoError(t, paxoskv.Default().WaitForQuorum(apptest.Context(t)))
			put(t, in("B"), "kept", 7)
			for i := range 8 {
				_, err := top.Children() // returns once the parent has finished the last restart
				require.NoError(t, err)
				apptest.KillAndAwaitRestart(t, n, name)
				require.NoError(t, in("B").WaitForBucket(apptest.Context(t)))
				holds(t, in("B"), "kept", 7)
				put(t, in("B"), i, i)
			}
			require.True(t, top.IsAlive(), "it started each of them once")
		})
	}
}

// A supervisor that is restarted after a crash continues with the same bucket. A clean shutdown of
// the last one empties it.
func TestEndsWithLastIgnoresCrash(t *testing.T) {
	n := apptest.Node(t)
	transient := permanent
	transient.Restart = gen.SupervisorStrategyRestartTransient
	spawn(t, n, "", &tree{strategy: transient, children: func() []gen.SupervisorChildSpec {
		return []gen.SupervisorChildSpec{
			{Name: "my.jobs", Child: sup.BucketWith("jobs", sup.BucketOptions{EndsWithLast: true})},
			{Name: "my.cluster", Child: sup.Cluster(sup.Options{Size: 1, InMemory: true})},
		}
	}})
	require.NoError(t, paxoskv.Default().WaitForQuorum(apptest.Context(t)))
	put(t, in("jobs"), "k", 1)
	apptest.KillAndAwaitRestart(t, n, "my.jobs")
	require.NoError(t, in("jobs").WaitForBucket(apptest.Context(t)))
	holds(t, in("jobs"), "k", 1)
	again := n.ProcessByName("my.jobs")
	expect.Eventually(t, "its tree is linked to it", func() bool { // and would start what ends before that again
		return slices.Contains(again.Links(), again.Parent().Self())
	})
	require.NoError(t, again.Exit("shutdown"))
	expect.Eventually(t, "nothing is left but what the bucket is", func() bool {
		records, _, _ := bucket.Any(n.Name()).Held()
		return records == 1
	})
	require.NoError(t, paxoskv.Default().Err(), "the node goes on")

	// Without its cluster service the store is unusable, and will stop.
	spawn(t, n, "", sup.Bucket("other"))
	require.NoError(t, in("other").WaitForBucket(apptest.Context(t)))
	require.NoError(t, n.ProcessByName("my.cluster").Exit("shutdown"))
	expect.Eventually(t, "it has ended", func() bool { return n.ProcessByName("my.cluster") == nil })
	_, err := in("other").Get(apptest.Context(t), "k")
	require.ErrorIs(t, err, paxoskv.ErrClosed)
}

// An application that is listed before the store's can have a bucket, and actors that use it in
// their Init.
func TestRequestsBeforeClusterServiceStarts(t *testing.T) {
	jobs := paxoskv.Servers{Bucket: "jobs"}
	early := func(t *testing.T, request func(gen.Process)) any {
		n := apptest.Node(t)
		spawn(t, n, "", sup.Bucket(jobs.Bucket))
		a := apptest.Spawn(t, n)
		request(a.Process)
		// The request has been served by the time a later one has timed out.
		_, err := paxoskv.Servers{Bucket: jobs.Bucket, Timeout: 50 * time.Millisecond}.Put("k", 1).Call(a.Process)
		require.Error(t, err)
		spawn(t, n, "", sup.Cluster(sup.Options{Size: 1, InMemory: true}))
		return paxoskv.DecodeMessage(expect.Receive(t, "a message", a.Messages))
	}
	t.Run("a lock is acquired", func(t *testing.T) {
		m := early(t, func(p gen.Process) { jobs.Lock("printer", nil).Send(p, nil) })
		require.NoError(t, m.(paxoskv.MessageReply[paxoskv.Rev]).Err)
	})
	t.Run("a tied put is chosen", func(t *testing.T) {
		m := early(t, func(p gen.Process) {
			jobs.Put("owner", 1, paxoskv.TiedToPID(p.Self()), paxoskv.TiedToNode(p.NodeName())).Send(p, nil)
		})
		require.NoError(t, m.(paxoskv.MessageReply[paxoskv.Entry]).Err)
	})
	t.Run("a watch is reported as closed", func(t *testing.T) {
		m := early(t, func(p gen.Process) {
			_, err := jobs.Watch("config").Call(p)
			require.NoError(t, err)
		})
		require.IsType(t, paxoskv.MessageClosed{}, m)
	})
}
