package paxoskvtest_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/pauseuntil"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/leaks"
)

func requireValue(t *testing.T, kv *paxoskv.Store, key, want any) {
	t.Helper()
	e, err := kv.Get(apptest.Context(t), key)
	require.NoError(t, err)
	require.Equal(t, want, e.Value)
}

func put(t *testing.T, kv *paxoskv.Store, key, value any) {
	t.Helper()
	_, err := kv.Put(apptest.Context(t), key, value)
	require.NoError(t, err)
}

func TestLockIsLostBeforeAnotherNodeAcquiresIt(t *testing.T) {
	t.Parallel()
	c, ctx := paxoskvtest.Start(t, 3), apptest.Context(t)
	for holder := range 3 { // a node dials, accepts, or does both
		first, err := c.Store(holder).Lock(ctx, "printer")
		require.NoError(t, err)
		var lost error
		next := make(chan *paxoskv.Lock)
		go func() {
			l, _ := c.Store((holder+1)%3).Lock(ctx, "printer")
			lost = context.Cause(first.Context())
			next <- l
		}()

		c.Partition(holder)
		second := expect.Receive(t, "the next holder", next)
		require.ErrorIs(t, lost, paxoskv.ErrNoQuorum)
		require.Greater(t, second.Token, first.Token)
		_, err = c.Store(holder).Put(ctx, "k", 1, paxoskv.FailFast())
		require.ErrorIs(t, err, paxoskv.ErrNoQuorum)

		c.Heal()
		require.Len(t, c.Store(holder).Cluster().Members, 3)
		require.NoError(t, second.Context().Err())
		second.Unlock()
	}
}

func TestClustersWithEqualNamesAreIndependent(t *testing.T) {
	t.Parallel()
	a, b, ctx := paxoskvtest.Start(t, 1), paxoskvtest.Start(t, 1), apptest.Context(t)
	require.Equal(t, a.Node(0).Name(), b.Node(0).Name())
	for i, c := range []*paxoskvtest.Cluster{a, b} {
		kv, err := paxoskv.Of(c.Node(0))
		require.NoError(t, err)
		put(t, kv, "cluster", i)
		requireValue(t, c.Store(0), "cluster", i)

		e, err := paxoskv.Get(apptest.Spawn(t, c.Node(0)).Context(), "cluster")
		require.NoError(t, err)
		require.Equal(t, i, e.Value, "Default uses the node of the context")
	}

	// The waiter of one cluster does not queue behind a waiter of the other.
	var held []*paxoskv.Lock
	acquired := make(chan *paxoskvtest.Cluster, 2)
	for _, c := range []*paxoskvtest.Cluster{a, b} {
		l, err := c.Store(0).Lock(ctx, "lock")
		require.NoError(t, err)
		held = append(held, l)
		go func() {
			if _, err := c.Store(0).Lock(ctx, "lock"); err == nil {
				acquired <- c
			}
		}()
	}
	held[1].Unlock()
	require.Same(t, b, expect.Receive(t, "the second cluster's waiter", acquired))

	old := a.Node(0)
	a.Restart(0)
	_, err := paxoskv.Of(old)
	require.ErrorIs(t, err, paxoskv.ErrClosed)
}

func TestRestartOfEachNodeKeepsKeys(t *testing.T) {
	t.Parallel()
	c := paxoskvtest.Start(t, 3)
	put(t, c.Store(0), "k", 7)
	_, err := c.Store(0).Lock(apptest.Context(t), "lock")
	require.NoError(t, err)

	c.Stop(0)
	require.ErrorIs(t, c.Store(0).Err(), paxoskv.ErrClosed)
	require.Len(t, c.Store(1).Cluster().Nodes, 2)
	_, err = c.Store(1).Lock(apptest.Context(t), "lock")
	require.NoError(t, err)

	for i := range 3 {
		c.Restart(i)
	}
	requireValue(t, c.Store(2), "k", 7)
}

func TestPersistentClusterSurvivesFullRestart(t *testing.T) {
	t.Parallel()
	c := paxoskvtest.StartWith(t, 3, paxoskvtest.Options{Store: app.Options{DataDir: t.TempDir()},
		Buckets: map[string]sup.BucketOptions{"jobs": {}}})
	put(t, c.Store(0).Bucket("jobs"), "k", 7)
	c.Restart(0, 1, 2)
	requireValue(t, c.Store(1).Bucket("jobs"), "k", 7)
}

func TestPartitionsNestAndOutlastRestarts(t *testing.T) {
	t.Parallel()
	c := paxoskvtest.StartWith(t, 5, paxoskvtest.Options{Store: app.Options{Size: 3}})
	connected := func() (counts []int) {
		for i := range 5 {
			counts = append(counts, len(c.Store(i).Cluster().Nodes))
		}
		return counts
	}
	require.Len(t, c.Store(4).Cluster().Members, 3)
	c.Partition(3, 4)
	require.Equal(t, []int{3, 3, 3, 2, 2}, connected())
	c.Restart(4)
	require.Equal(t, []int{3, 3, 3, 2, 2}, connected())
	c.Partition(0, 3)
	require.Equal(t, []int{1, 2, 2, 1, 1}, connected())
	c.Stop(2)
	c.Heal()
	require.Equal(t, []int{4, 4, 0, 4, 4}, connected())
}

// service returns an application that supervises the store itself, and waits for it with ready.
func service(ready func(context.Context) error) gen.ApplicationBehavior {
	return apptest.Application("service", apptest.Supervisor(
		gen.SupervisorChildSpec{Child: sup.Cluster(sup.Options{InMemory: true})},
		gen.SupervisorChildSpec{Child: sup.Bucket("B")},
		pauseuntil.Child("", expect.Timeout, ready),
		gen.SupervisorChildSpec{Name: "echo", Child: &echo{}}))
}

type echo struct{ gen.Server }

func (*echo) HandleCall(_ *gen.ServerProcess, _ gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	return etf.Tuple{fmt.Sprintf("%T", request), request}, gen.ServerStatusOK
}

func TestApplicationsStartWithEachIncarnation(t *testing.T) {
	t.Parallel()
	var starts atomic.Int64
	c := paxoskvtest.StartWith(t, 3, paxoskvtest.Options{Node: func(i int, o *node.Options) {
		o.Applications = []gen.ApplicationBehavior{service(func(ctx context.Context) error {
			kv := paxoskv.Default().Bucket("B")
			session, err := kv.NewSession(ctx) // waits for a quorum
			if err == nil {
				_, err = kv.Put(ctx, starts.Add(1), etf.Tuple{i, session.PID().Node})
			}
			return err
		})}
	}})
	c.Restart(2)
	require.EqualValues(t, 4, starts.Load())
	requireValue(t, c.Store(0).Bucket("B"), 4, etf.Tuple{2, etf.Atom(c.Node(2).Name())})

	reply := apptest.Spawn(t, c.Node(2)).Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
		return p.Call(gen.ProcessID{Name: "echo", Node: c.Node(0).Name()}, etf.Map{etf.Atom("k"): 1})
	})
	require.Equal(t, etf.Tuple{"etf.Map", etf.Map{etf.Atom("k"): 1}}, reply, "messages arrive as on ergo's own network")
}

// Each node is a quorum, so it could bootstrap a cluster of its own.
func TestClusterWithSpareDelaysBootstrapForSlowStore(t *testing.T) {
	t.Parallel()
	const delay = time.Second // several times that of a bootstrap
	var earlyPut error
	attempted := make(chan struct{})
	pause := func(f func(context.Context) error) gen.ApplicationBehavior {
		return apptest.Application("pause", apptest.Supervisor(pauseuntil.Child("", expect.Timeout, f)))
	}
	putEarly := pause(func(ctx context.Context) error {
		defer close(attempted)
		ctx, cancel := context.WithTimeout(ctx, delay)
		defer cancel()
		_, earlyPut = paxoskv.Put(ctx, "early", 1)
		return nil
	})
	awaitAttempt := pause(func(context.Context) error {
		<-attempted
		return nil
	})
	c := paxoskvtest.StartWith(t, 2, paxoskvtest.Options{Store: app.Options{Size: 1}, Node: func(i int, o *node.Options) {
		store := o.Applications[0]
		o.Applications = [][]gen.ApplicationBehavior{{store, putEarly}, {awaitAttempt, store}}[i]
	}})
	require.ErrorIs(t, earlyPut, context.DeadlineExceeded)
	put(t, c.Store(0), "k", 1)
	requireValue(t, c.Store(1), "k", 1)
}

func TestClusterLeavesNothingBehind(t *testing.T) {
	leaks.Check(t, func() {
		t.Run("cluster", func(t *testing.T) {
			c := paxoskvtest.StartWith(t, 3, paxoskvtest.Options{Store: app.Options{DataDir: t.TempDir()}})
			_, err := c.Store(0).Lock(apptest.Context(t), "lock")
			require.NoError(t, err)
			c.Restart(1)
			c.Partition(2)
		})
	})
}

// fatalRecorder records the message of Fatalf instead of failing the test.
type fatalRecorder struct {
	testing.TB
	message chan string
}

func (r fatalRecorder) Fatalf(format string, args ...any) {
	r.message <- fmt.Sprintf(format, args...)
	runtime.Goexit()
}

type unloadable struct{ gen.ApplicationBehavior }

func (*unloadable) Load(...etf.Term) (gen.ApplicationSpec, error) {
	return gen.ApplicationSpec{}, errors.New("no configuration")
}

func TestMistakesFailTheTestImmediately(t *testing.T) {
	with := func(applications ...gen.ApplicationBehavior) func(testing.TB) {
		return func(t testing.TB) {
			paxoskvtest.StartWith(t, 1, paxoskvtest.Options{Node: func(_ int, o *node.Options) { o.Applications = applications }})
		}
	}
	for want, mistake := range map[string]func(testing.TB){
		"at least one": func(t testing.TB) { paxoskvtest.Start(t, 0) },
		"no node 1":    func(t testing.TB) { paxoskvtest.Start(t, 1).Partition(1) },
		"no quorum": func(t testing.TB) {
			paxoskvtest.StartWith(t, 1, paxoskvtest.Options{Store: app.Options{Size: 3}})
		},
		"no store runs":    with(),
		"no configuration": with(&unloadable{service(nil)}),
	} {
		leaks.Check(t, func() {
			t.Run(want, func(t *testing.T) {
				r := fatalRecorder{t, make(chan string, 1)}
				go mistake(r)
				require.Contains(t, expect.Receive(t, "the failure", r.message), want)
			})
		})
	}
}

func TestClusterContinuesAfterStoreIsStoppedFromWithin(t *testing.T) {
	t.Parallel()
	c := paxoskvtest.Start(t, 3)
	put(t, c.Store(0), "k", 7)
	stopApplication := func() error { // ergo's ApplicationStop has a data race
		info, err := c.Node(1).ApplicationInfo(app.Name)
		require.NoError(t, err)
		return c.Node(1).ProcessByPid(info.PID).Exit("normal")
	}
	for i, stop := range []func() error{c.Store(0).Close, stopApplication} {
		require.NoError(t, stop())
		expect.Receive(t, "the store stops", c.Store(i).Done())
		c.Partition(2)
		c.Heal()
		c.Restart(i)
		requireValue(t, c.Store(i), "k", 7)
	}
}
