package api_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// presenceLog applies the events of a presence watch, and checks that they are consistent. It
// receives events only inside await, so it is a slow receiver at all other times.
type presenceLog struct {
	name    string
	next    func(*testing.T) paxoskv.Event
	present map[any]any
	status  paxoskv.EventKind
	counts  map[paxoskv.EventKind]int
}

func newPresenceLog(name string, next func(*testing.T) paxoskv.Event) *presenceLog {
	return &presenceLog{name: name, next: next, present: map[any]any{}, counts: map[paxoskv.EventKind]int{}}
}

func followStore(t *testing.T, kv *paxoskv.Store) *presenceLog {
	events, err := kv.WatchPresence(t.Context())
	require.NoError(t, err)
	return newPresenceLog("store", func(t *testing.T) paxoskv.Event { return expect.Receive(t, "an event of the store", events) })
}

func followServers(t *testing.T, name string, n node.Node, servers paxoskv.Servers, prefix any) *presenceLog {
	a := apptest.Spawn(t, n)
	require.NoError(t, storetest.ErrorOf(a, servers.WatchPresence(prefix)))
	return newPresenceLog(name, func(t *testing.T) paxoskv.Event {
		for {
			message := expect.Receive(t, "an event of the "+name, a.Messages)
			require.Equal(t, "*paxoskv.presenceNotice", fmt.Sprintf("%T", message), "the actor gets no other message")
			if m, isFirst := paxoskv.DecodeMessage(message).(paxoskv.MessagePresence); isFirst {
				require.Equal(t, prefix, m.Prefix)
				return m.Event
			}
		}
	})
}

func (f *presenceLog) await(t *testing.T, isDone func() bool) {
	t.Helper()
	for !isDone() {
		e := f.next(t)
		old, isPresent := f.present[e.Key]
		f.counts[e.Kind]++
		switch e.Kind {
		case paxoskv.Arrived, paxoskv.Updated:
			require.Equal(t, e.Kind == paxoskv.Updated, isPresent, "%s: %v", f.name, e)
			f.present[e.Key] = e.Value
		case paxoskv.Departed:
			require.True(t, isPresent && old == e.Value, "%s: %v", f.name, e)
			delete(f.present, e.Key)
		default:
			require.Contains(t, []paxoskv.EventKind{paxoskv.Current, paxoskv.Behind, paxoskv.Damaged}, e.Kind, f.name)
			f.status = e.Kind
		}
	}
}

// awaitCounts waits until the watch is current after these events, and starts to count again.
func (f *presenceLog) awaitCounts(t *testing.T, arrived, updated, departed int) {
	t.Helper()
	counts := func() [3]int {
		return [3]int{f.counts[paxoskv.Arrived], f.counts[paxoskv.Updated], f.counts[paxoskv.Departed]}
	}
	f.await(t, func() bool {
		c := counts()
		return f.status == paxoskv.Current && c[0]+c[1]+c[2] >= arrived+updated+departed
	})
	require.Equal(t, [3]int{arrived, updated, departed}, counts(), f.name)
	clear(f.counts)
}

// withoutStore starts a node without a store that can connect to the given nodes of a cluster.
func withoutStore(t *testing.T, c *paxoskvtest.Cluster, nodes ...int) node.Node {
	wire, n, err := dist.Start(context.Background(), "outside@127.0.0.1", node.Options{System: node.System{DisableAnonMetrics: true}},
		dist.Options{Cookie: c.Cookie(), Listen: "127.0.0.1:0", EPMD: dist.EPMD{Off: true}, Silence: expect.Silence,
			DropIn: true, Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	t.Cleanup(func() {
		n.Stop()
		wire.Stop()
	})
	for _, i := range nodes {
		setRoute(n, c.Node(i))
	}
	return n
}

func wireOf(n node.Node) *dist.Wire { return n.Env(dist.EnvKey).(*dist.Wire) }

func setRoute(from, to node.Node) {
	wireOf(from).SetAddress(to.Name(), fmt.Sprint("127.0.0.1:", wireOf(to).Port()))
}

// holdKeys ties the keys d/0 to d/count-1 to a new process.
func holdKeys(t *testing.T, c *paxoskvtest.Cluster, count int) (holder *apptest.Actor) {
	holder = apptest.Spawn(t, c.Node(1))
	kv, errs := c.Store(1).Bucket("devices").Text(), make([]error, count)
	var wg sync.WaitGroup
	const writers = 50
	for first := range writers {
		wg.Go(func() {
			for i := first; i < count; i += writers {
				expect.Within(expect.Silence, func() bool { // until the previous holder's entry is erased
					_, errs[i] = kv.Set(t.Context(), fmt.Sprint("d/", i), "v", paxoskv.TiedToPID(holder.Self()))
					return errs[i] == nil
				})
			}
		})
	}
	wg.Wait()
	for _, err := range errs {
		require.NoError(t, err)
	}
	return holder
}

func TestPresenceStaysRightThroughOutages(t *testing.T) {
	t.Parallel()
	c := apptest.ClusterWith(t, 3, paxoskvtest.Options{Store: app.Options{Logger: slog.New(slog.DiscardHandler)},
		Buckets: map[string]sup.BucketOptions{"devices": {}}})
	kv, servers := c.Store(1).Bucket("devices").Text(), paxoskv.Servers{Bucket: "devices"}.Text()
	remote, outside := servers, withoutStore(t, c, 0)
	remote.Node = c.Node(0).Name()
	set := func(key, value string) {
		_, err := kv.Set(t.Context(), key, value)
		require.NoError(t, err)
	}
	set("d/stays", "0")
	set("other", "0")
	const many = 1200 // more events than a watch queues
	holder := holdKeys(t, c, many)
	all := []*presenceLog{
		followStore(t, c.Store(0).Bucket("devices").Text().WithPrefix("d/")),
		followServers(t, "local actor", c.Node(0), servers, "d/"),
		followServers(t, "remote actor", outside, remote, "d/"),
	}
	awaitCounts := func(arrived, updated, departed int) {
		t.Helper()
		for _, f := range all {
			f.awaitCounts(t, arrived, updated, departed)
		}
	}
	awaitCounts(many+1, 0, 0)

	t.Log("the receivers are slow, while each key passes to another holder with the same value")
	holder.Kill()
	holder = holdKeys(t, c, many)
	awaitCounts(many, 0, many)

	t.Log("the node has no quorum, while most keys depart and ten return")
	c.Partition(0)
	for _, f := range all {
		f.await(t, func() bool { return f.status == paxoskv.Behind })
	}
	holder.Kill()
	holder = holdKeys(t, c, 10)
	set("d/stays", "1")
	c.Heal()
	awaitCounts(10, 1, many)

	for i, name := range []string{"devices.Learner", "devices.Acceptor", "PaxosKV.Cluster", ""} {
		t.Logf("%q restarts, or else the connection closes", name)
		if name != "" {
			apptest.KillAndAwaitRestart(t, c.Node(0), name)
		} else {
			require.NoError(t, c.Node(0).Disconnect(outside.Name()))
		}
		holder.Kill()
		holder = holdKeys(t, c, 9-i)
		awaitCounts(9-i, 0, 10-i)
	}
	for _, f := range all {
		require.Len(t, f.present, 7)
		require.Equal(t, "1", f.present["d/stays"])
	}
}

// The servers' node is a cluster of its own, which restarts without its state.
func TestActorPresenceOutlastsCluster(t *testing.T) {
	t.Parallel()
	c := apptest.Cluster(t, 1)
	servers, outside := paxoskv.Servers{Node: c.Node(0).Name()}.Text(), withoutStore(t, c, 0)
	set := func(keys ...string) {
		for _, key := range keys {
			_, err := c.Store(0).Text().Set(t.Context(), key, "v")
			require.NoError(t, err)
		}
	}
	set("returns", "vanishes")
	events, err := c.Store(0).WatchPresence(t.Context())
	require.NoError(t, err)
	f := followServers(t, "actor", outside, servers, nil)
	f.awaitCounts(t, 2, 0, 0)

	c.Stop(0)
	for expect.Receive(t, "the end of the store's watch", events).Kind != 0 {
	}
	c.Restart(0)
	set("returns")
	setRoute(outside, c.Node(0))
	f.awaitCounts(t, 1, 0, 2)
	require.Equal(t, map[any]any{"returns": "v"}, f.present)
}

func TestPresenceOutlastsLostValue(t *testing.T) {
	t.Parallel()
	c, kv := startWithLostKey(t)
	all := []*presenceLog{followStore(t, kv), followServers(t, "actor", c.Node(0), paxoskv.Servers{}.Text(), nil)}
	for _, f := range all {
		f.await(t, func() bool { return f.status == paxoskv.Damaged })
		require.Equal(t, map[any]any{"a": "1", "z": "2"}, f.present)
	}
	require.NoError(t, kv.DeleteKey(t.Context(), "a"))
	for _, f := range all {
		f.await(t, func() bool { return len(f.present) == 1 })
	}
	_, err := kv.Set(t.Context(), "lost", "new")
	require.NoError(t, err)
	for _, f := range all {
		f.await(t, func() bool { return f.status == paxoskv.Current })
		require.Equal(t, 1, f.counts[paxoskv.Damaged])
		require.Equal(t, map[any]any{"lost": "new", "z": "2"}, f.present)
	}
}

// callingFollower makes an ergo Call for each event. During a Call, ergo drops the messages that
// exceed the size of the mailbox.
type callingFollower struct {
	gen.Server
	events chan paxoskv.Event
}

func (*callingFollower) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	_, err := paxoskv.Servers{}.Text().WatchPresence("d/").Call(p)
	return err
}

func (f *callingFollower) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	m, isEvent := paxoskv.DecodeMessage(message).(paxoskv.MessagePresence)
	if !isEvent {
		return gen.ServerStatusOK
	}
	f.events <- m.Event
	_, err := p.CallWithTimeout("PaxosKV.Cluster", etf.Atom("ping"), 60)
	return err
}

func TestPresenceOnOneNode(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv, servers := apptest.Handle(t, n).Text(), paxoskv.Servers{}.Text()
	want := map[any]any{}
	for i := range 300 {
		want[fmt.Sprint("d/", i)] = "v"
	}
	for key := range want {
		_, err := kv.Set(t.Context(), key, "v")
		require.NoError(t, err)
	}

	t.Run("an actor that makes calls misses no event", func(t *testing.T) {
		events := make(chan paxoskv.Event, 2*len(want))
		p, err := n.Spawn("", gen.ProcessOptions{MailboxSize: 4}, &callingFollower{events: events})
		require.NoError(t, err)
		defer p.Kill()
		f := newPresenceLog("actor", func(t *testing.T) paxoskv.Event { return expect.Receive(t, "an event", events) })
		f.awaitCounts(t, len(want), 0, 0)
		require.Equal(t, want, f.present)
	})

	t.Run("unwatch discards the event in the mailbox", func(t *testing.T) {
		a := apptest.Spawn(t, n)
		require.NoError(t, storetest.ErrorOf(a, servers.WatchPresence("d/")))
		message := expect.Receive(t, "an event", a.Messages)
		require.NoError(t, storetest.ErrorOf(a, servers.UnwatchPresence("d/")))
		require.Equal(t, message, paxoskv.DecodeMessage(message))
		expect.Eventually(t, "the watch and its relay have ended", func() bool {
			children, _ := a.Children()
			return storetest.Intents(a) == 0 && len(children) == 0
		})
	})

	t.Run("a prefix with two forms", func(t *testing.T) {
		for _, key := range []any{etf.Tuple{etf.List{10, 0}, 1}, etf.Tuple{[]byte{10, 0}, 2}, etf.Tuple{[]byte{11, 0}, 3}} {
			_, err := kv.Set(t.Context(), key, "v")
			require.NoError(t, err)
		}
		f := followServers(t, "actor", n, servers, etf.Tuple{net.IP{10, 0}})
		require.Equal(t, []paxoskv.EventKind{paxoskv.Arrived, paxoskv.Arrived, paxoskv.Current},
			[]paxoskv.EventKind{f.next(t).Kind, f.next(t).Kind, f.next(t).Kind})
	})

	t.Run("mistakes", func(t *testing.T) {
		a := apptest.Spawn(t, n)
		require.ErrorIs(t, storetest.ErrorOf(a, paxoskv.Servers{Bucket: "none"}.WatchPresence("d/")), paxoskv.ErrUnknownBucket)
		require.ErrorIs(t, storetest.ErrorOf(a, servers.WatchPresence(make(chan int))), paxoskv.ErrBadTerm)
		_, err := kv.Bucket("none").WatchPresence(context.Background())
		require.ErrorIs(t, err, paxoskv.ErrUnknownBucket)
	})
}
