package app_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// userTree is a user's supervisor with transient children.
type userTree struct {
	gen.Supervisor
	strategy gen.SupervisorStrategyType
	children []gen.SupervisorChildSpec
}

func (u *userTree) Init(...etf.Term) (gen.SupervisorSpec, error) {
	return gen.SupervisorSpec{Children: slices.Clone(u.children), Strategy: gen.SupervisorStrategy{
		Type: u.strategy, Restart: gen.SupervisorStrategyRestartTransient, Intensity: 10, Period: 10}}, nil
}

func treeOf(child gen.ProcessBehavior) *userTree {
	return &userTree{strategy: gen.SupervisorStrategyOneForOne, children: []gen.SupervisorChildSpec{{Child: child}}}
}

func (h host) spawn(t *testing.T, name string, b gen.ProcessBehavior) gen.Process {
	t.Helper()
	p, err := apptest.Start(t, h, name, b)
	require.NoError(t, err)
	return p
}

// stopApp stops an application as ApplicationStop does, which races with the application's exit
// inside ergo.
func stopApp(t *testing.T, p gen.Process) {
	t.Helper()
	require.NoError(t, p.Exit("normal"))
	expect.Eventually(t, "the application has stopped", func() bool { return p.Behavior() == nil })
}

func (h host) startApp(t *testing.T, name string) gen.Process {
	t.Helper()
	p, err := h.ApplicationStart(name)
	require.NoError(t, err)
	return p
}

func (h host) loadAndStart(t *testing.T, a gen.ApplicationBehavior) gen.Process {
	t.Helper()
	name, err := h.ApplicationLoad(a)
	require.NoError(t, err)
	return h.startApp(t, name)
}

// awaitClosed reads events until the channel is closed.
func awaitClosed(t *testing.T, events <-chan paxoskv.Event) {
	t.Helper()
	for expect.Receive(t, "the end of the watch", events).Kind != 0 {
	}
}

// await returns the actor's next message of type M, and discards the messages before it.
func await[M any](t *testing.T, c client) M {
	t.Helper()
	for {
		if m, ok := c.next(t).(M); ok {
			return m
		}
	}
}

func TestStoppingBucketStopsOnlyThatBucket(t *testing.T) {
	t.Parallel()
	exit := func(p gen.Process, reason string) func() { return func() { _ = p.Exit(reason) } }
	inApp := func(t *testing.T, h host, child gen.ProcessBehavior) func() {
		p := h.loadAndStart(t, apptest.Application("user", child))
		return func() {
			stopApp(t, p)
			require.NoError(t, h.ApplicationUnload("user"))
		}
	}
	onEveryKind(t, func(t *testing.T, k kind) {
		h := k.host(t, app.New(app.Options{Size: 1, InMemory: true}))
		kv := h.store(t)
		for name, start := range map[string]func(b gen.ProcessBehavior) (stop func()){
			"shutdown":            func(b gen.ProcessBehavior) func() { return exit(h.spawn(t, "", b), "shutdown") },
			"normal":              func(b gen.ProcessBehavior) func() { return exit(h.spawn(t, "", b), "normal") },
			"kill":                func(b gen.ProcessBehavior) func() { return h.spawn(t, "", b).Kill },
			"parent":              func(b gen.ProcessBehavior) func() { return exit(h.spawn(t, "", treeOf(b)), "shutdown") },
			"application":         func(b gen.ProcessBehavior) func() { return inApp(t, h, b) },
			"application's child": func(b gen.ProcessBehavior) func() { return inApp(t, h, treeOf(b)) },
		} {
			t.Log(name)
			ctx, stop, b := apptest.Context(t), start(sup.Bucket(name)), kv.Bucket(name)
			c := client{Actor: apptest.Spawn(t, h), Servers: paxoskv.Servers{Bucket: name}}
			e := storetest.ResultOf(t, c.Process, c.Put("k", 1, paxoskv.TiedToPID(c.Self())))
			storetest.ResultOf(t, c.Process, c.Watch("k"))
			holder := client{Actor: apptest.Spawn(t, h)}
			storetest.ResultOf(t, holder.Process, c.WatchLoss(e))
			events, err := b.Watch(context.Background(), "k")
			require.NoError(t, err)
			held, cancel := b.While(ctx, e)
			lock, err := b.Lock(ctx, "lock")
			require.NoError(t, err)
			waited := make(chan error, 1)
			go func() {
				_, err := b.Lock(context.Background(), "lock")
				waited <- err
			}()

			stop()
			require.Equal(t, paxoskv.MessageClosed{Bucket: name}, await[paxoskv.MessageClosed](t, c))
			require.ErrorIs(t, await[paxoskv.MessageLost](t, holder).Err, paxoskv.ErrClosed)
			awaitClosed(t, events)
			<-held.Done()
			require.ErrorIs(t, context.Cause(held), paxoskv.ErrClosed)
			cancel()
			expect.Receive(t, "the loss of the lock", lock.Context().Done())
			require.ErrorIs(t, expect.Receive(t, "the end of the wait", waited), paxoskv.ErrUnknownBucket)
			lock.Unlock()
			_, err = b.Get(ctx, "k")
			require.ErrorIs(t, err, paxoskv.ErrUnknownBucket)
			_, err = kv.Put(ctx, name, 1)
			require.NoError(t, err, "the other buckets continue")

			h.spawn(t, "", sup.Bucket(name))
			again, err := b.Get(ctx, "k")
			require.NoError(t, err)
			require.Equal(t, e.Rev, again.Rev, "a restarted bucket has its keys")
			events, err = b.Watch(ctx, "k")
			require.NoError(t, err)
			require.Equal(t, paxoskv.Chosen, expect.Receive(t, "the entry", events).Kind)
		}
		require.NoError(t, kv.Err())
		require.True(t, h.IsAlive())
	})
}

func TestStoppingDefaultBucketFailsCallsInFlight(t *testing.T) {
	n := withoutQuorum(t)
	c, ended := client{Actor: apptest.Spawn(t, n), Servers: paxoskv.Servers{Timeout: expect.Timeout}}, make(chan error, 1)
	c.Put("k", 1).Send(c.Process, nil)
	go func() {
		_, err := paxoskv.Put(context.Background(), "k", 1)
		ended <- err
	}()
	expect.Eventually(t, "both are in flight", func() bool { return bucket.OfNode(n).Driver.Stats.Puts.Load() == 2 })
	require.NoError(t, n.ProcessByName("PaxosKV").Exit("shutdown"))
	require.ErrorIs(t, expect.Receive(t, "the Go caller", ended), paxoskv.ErrUnknownBucket)
	require.Error(t, await[paxoskv.MessageReply[paxoskv.Entry]](t, c).Err)
	require.NoError(t, paxoskv.Default().Err())
}

func TestApplicationStopsAndStartsOnRunningNode(t *testing.T) {
	t.Parallel()
	onEveryKind(t, func(t *testing.T, k kind) {
		h, ctx := k.host(t), apptest.Context(t)
		running := h.loadAndStart(t, app.New(app.Options{Size: 1, DataDir: t.TempDir()}))
		h.spawn(t, "", treeOf(sup.Bucket("mine")))
		kv, c := h.store(t), client{Actor: apptest.Spawn(t, h), Servers: paxoskv.Servers{Bucket: "mine", Timeout: expect.Timeout}}
		e := storetest.ResultOf(t, c.Process, c.Put("k", 1, paxoskv.TiedToPID(c.Self())))
		lock, err := kv.Lock(ctx, "lock")
		require.NoError(t, err)
		storetest.ResultOf(t, c.Process, c.Subscribe())
		require.True(t, await[paxoskv.MessageQuorum](t, c).Reached)
		watcher := client{Actor: apptest.Spawn(t, h)}
		storetest.ResultOf(t, watcher.Process, watcher.WatchAll())

		stopApp(t, running)
		expect.Receive(t, "the stop of the store", kv.Done())
		expect.Receive(t, "the loss of the lock", lock.Context().Done())
		await[paxoskv.MessageClosed](t, watcher)
		require.False(t, await[paxoskv.MessageQuorum](t, c).Reached)
		require.ErrorIs(t, storetest.ErrorOf(c.Process, c.Put("other", 1)), paxoskv.ErrClosed)

		running = h.startApp(t, app.Name)
		require.True(t, await[paxoskv.MessageQuorum](t, c).Reached, "the subscription continues")
		kv = h.store(t)
		require.NoError(t, kv.Bucket("mine").WaitForBucket(ctx))
		require.Equal(t, e.Rev, storetest.ResultOf(t, c.Process, c.Get("k")).Rev)
		_, err = kv.Lock(ctx, "lock")
		require.NoError(t, err, "the lock of the stopped store is free")
		stopApp(t, running) // it closes the data directory
	})
}

func TestMembersContinueWithoutStoppedStore(t *testing.T) {
	t.Parallel()
	onEveryKind(t, func(t *testing.T, k kind) {
		ctx, last := apptest.Context(t), k.host(t)
		running := last.loadAndStart(t, app.New(app.Options{InMemory: true}))
		a, b := k.host(t, app.New(app.Options{InMemory: true})), k.host(t, app.New(app.Options{InMemory: true}))
		a.connect(t, b)
		a.connect(t, last)
		b.connect(t, last)
		kv := a.store(t)
		members := func(n int) {
			t.Helper()
			expect.Eventually(t, "the number of members", func() (bool, any) {
				return len(kv.Cluster().Members) == n && len(b.store(t).Cluster().Members) == n, kv.Cluster()
			})
		}
		members(3)
		owner := apptest.Spawn(t, last)
		_, err := last.store(t).Put(ctx, "tied", 1, paxoskv.TiedToPID(owner.Self()))
		require.NoError(t, err)

		stopApp(t, running)
		members(2)
		require.Contains(t, a.Nodes(), last.Name(), "the nodes stay connected")
		c := client{Actor: owner, Servers: paxoskv.Servers{Node: a.Name(), Timeout: expect.Timeout}}
		storetest.ResultOf(t, c.Process, c.Put("meanwhile", 2))
		owner.Kill()
		expect.Eventually(t, "the key of the process is erased", func() bool {
			_, err := kv.Get(ctx, "tied")
			return errors.Is(err, paxoskv.ErrNotFound)
		})

		last.startApp(t, app.Name)
		members(3)
		got, err := paxoskv.As[int](last.store(t).Get(ctx, "meanwhile"))
		require.NoError(t, err)
		require.Equal(t, 2, got)
	})
}

// As in OTP, only a permanent application takes its node with it.
func TestStoreFailureStopsNodeOnlyIfPermanent(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	temporary, permanent := rawKind.host(t, app.New(app.Options{DataDir: file})), rawKind.host(t)
	kv, err := paxoskv.Of(temporary)
	require.NoError(t, err)
	require.ErrorContains(t, kv.Err(), "data directory")

	_, err = permanent.ApplicationLoad(app.New(app.Options{DataDir: file}))
	require.NoError(t, err)
	_, err = permanent.ApplicationStartPermanent(app.Name)
	require.NoError(t, err)
	require.NoError(t, permanent.WaitWithTimeout(expect.Timeout))
	require.Error(t, temporary.WaitWithTimeout(2*time.Second), "an owned node stops after one second")
}

func TestOwnedNodeStopsWithItsStore(t *testing.T) {
	parts.Long(t)
	t.Setenv(epmd.PortEnv, fmt.Sprint(ports.One(t)))
	kv, err := paxoskv.Start(apptest.Context(t), "owned@127.0.0.1", paxoskv.InMemory(), paxoskv.Cookie("a cookie of this test only"), paxoskv.Size(1))
	require.NoError(t, err)
	defer kv.Close()
	n := bucket.Any("owned@127.0.0.1").Node()
	n.ProcessByName("PaxosKV").Kill()
	require.NoError(t, n.WaitWithTimeout(expect.Timeout))
	require.ErrorContains(t, kv.Err(), "supervisor")
	require.ErrorContains(t, kv.Err(), `bucket "PaxosKV"`)
}

func TestSpareReplacesStoppedStore(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	timing := paxos.DefaultTiming
	timing.Replace = 200
	store := func() gen.ApplicationBehavior {
		return actors.Application(actors.Cluster(driver.Options{Timing: timing}))
	}
	a, b, last := dropInKind.host(t, store()), dropInKind.host(t, store()), dropInKind.host(t)
	running := last.loadAndStart(t, store())
	b.connect(t, a)
	last.connect(t, a)
	kv := a.store(t)
	seated := func(h host) {
		t.Helper()
		expect.Eventually(t, "the node has a seat", func() (bool, any) { return slices.Contains(kv.Cluster().Seats, h.Name()), kv.Cluster() })
	}
	seated(b)
	seated(last)
	spare := dropInKind.host(t, store())
	spare.connect(t, a)
	spare.store(t)

	stopApp(t, running)
	seated(spare)
	require.NotContains(t, kv.Cluster().Seats, last.Name())
	require.Contains(t, a.Nodes(), last.Name())
}

// A member of a released version learns of the stop only from a closed connection.
func TestStoppedStoreDisconnectsOldMember(t *testing.T) {
	t.Parallel()
	h, old := rawKind.host(t), rawKind.host(t)
	running := h.loadAndStart(t, app.New(app.Options{InMemory: true}))
	old.spawn(t, driver.ClusterName, &scripted{reply: failed(tuple{atom("bad_request"), []byte("?")})})
	old.connect(t, h)
	a := apptest.Spawn(t, old)
	a.MonitorProcess(gen.ProcessID{Name: "net_kernel", Node: h.Name()})
	stopApp(t, running)
	require.Equal(t, "noconnection", expect.Receive(t, "the DOWN message", a.Messages).(gen.MessageDown).Reason)
}
