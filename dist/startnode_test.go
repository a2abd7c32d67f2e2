package dist_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/big"
	"strings"
	"sync"
	"testing"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/spawn"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"
)

type order struct {
	ID    int
	Item  string
	Price float64
}

func init() {
	if _, err := etf.RegisterType(order{}, etf.RegisterTypeOptions{Name: "order", Strict: true}); err != nil {
		panic(err)
	}
}

func TestActorsReceiveWhatErgoDelivers(t *testing.T) {
	t.Parallel()
	huge := new(big.Int).Lsh(big.NewInt(0x123456), 100)
	eachPair(t, func(t *testing.T, startA, startB startFunc) {
		a, b := actors(t, startA, startB)
		for _, c := range [][2]any{
			{"text", "text"},
			{"", ""},
			{nil, nil},
			{1000, int64(1000)},
			{math.Inf(1), math.Inf(1)},
			{huge, huge},
			{order{1, "tea", 2.5}, order{1, "tea", 2.5}},
			{etf.Tuple{&order{ID: 2}, nil, []int{}}, etf.Tuple{order{ID: 2}, etf.List{}, etf.List{}}},
			{struct{ A []string }{[]string{"x"}}, etf.Map{etf.Atom("A"): etf.List{"x"}}},
			{etf.Map{"k": etf.List{true, []byte("v")}}, etf.Map{"k": etf.List{true, []byte("v")}}},
			{etf.ListImproper{1, 2}, etf.List{1, 2}},
			{a.Self(), a.Self()},
		} {
			require.NoError(t, a.Send(b.Self(), c[0]))
			require.Equal(t, c[1], b.next(t))
			if c[0] != nil {
				require.Equal(t, c[1], a.call(t, b.Self(), c[0]))
			}
		}
		alias, err := b.CreateAlias()
		require.NoError(t, err)
		require.Equal(t, "by alias", a.call(t, alias, "by alias"))
	})
}

// ergo's encoder never returns for these, and its decoder panics on [].
func TestEmptyListsAreDelivered(t *testing.T) {
	a, b := actors(t, dist.StartNode, dist.StartNode)
	for _, empty := range []any{etf.List{}, []string{}, &[]int{}, etf.ListImproper{}} {
		require.NoError(t, a.Send(b.Self(), empty))
		require.Equal(t, etf.List{}, b.next(t))
	}
}

type panicking struct{}

func (panicking) MarshalETF() ([]byte, error) { panic("cannot marshal") }

func TestTermThatErgoCannotHandleCostsOneMessage(t *testing.T) {
	parts.Long(t)
	var log spawn.Logs
	logged := startWith(dist.Options{DropIn: true, Log: slog.New(slog.NewTextHandler(&log, nil))})
	a, b := actors(t, logged, logged)
	require.NoError(t, a.node.Connect(b.NodeName()))
	_, serial := wireOf(a.node).Link(b.NodeName())
	cyclic := etf.List{nil}
	cyclic[0] = cyclic
	for _, unsendable := range []any{make(chan int), panicking{}, strings.Repeat("x", 70000), struct{ private int }{}, cyclic} {
		require.Error(t, a.Send(b.Self(), unsendable))
	}
	undecodable := []any{
		term.Map{{Key: []byte("binary"), Value: 1}},
		etf.List{etf.Map{1: term.Map{{Key: 1, Value: 1}, {Key: etf.Tuple{1}, Value: 1}}}},
		etf.Tuple{etf.Atom("order"), "not", "an", "order"},
		etf.Tuple{etf.Atom("$gen_cast"), term.Export{Module: "m", Function: "f"}},
		strings.Repeat("x", 65535),
		new(big.Int).Sub(big.NewInt(math.MinInt64), big.NewInt(1)),
	}
	for i, message := range undecodable {
		require.NoError(t, a.Send(b.Self(), message))
		require.NoError(t, a.Send(b.Self(), i))
		require.Equal(t, i, b.next(t))
	}
	require.EqualValues(t, len(undecodable), wireOf(b.node).Stats().BadPayloads)
	_, now := wireOf(a.node).Link(b.NodeName())
	require.Equal(t, serial, now)
	expect.Eventually(t, "log lines", func() bool {
		return strings.Count(log.String(), "message not sent") == 5 && strings.Count(log.String(), "message dropped") == len(undecodable)
	})
}

func TestStartDeliversRawByDefault(t *testing.T) {
	a, b := actors(t, dist.StartNode, startWith(dist.Options{}))
	require.NoError(t, a.Send(b.Self(), etf.Atom("x")))
	require.Equal(t, dist.Raw("\x83w\x01x"), b.next(t))
}

func TestConcurrentFirstMessagesAllArrive(t *testing.T) {
	parts.Long(t)
	for range 10 {
		a, b := actors(t, dist.StartNode, dist.StartNode)
		const senders = 20
		errs := make(chan error, 2*senders)
		for i := range senders {
			go func() { errs <- a.Send(b.Self(), i) }()
			go func() { errs <- b.Send(a.Self(), i) }()
		}
		for range senders {
			require.NoError(t, errors.Join(<-errs, <-errs))
			a.next(t)
			b.next(t)
		}
	}
}

func TestFirstUseIgnoresBackoffButNotDisconnect(t *testing.T) {
	d, name := new(directory), newNodeName()
	a := spawnActor(t, d.start(t, dist.StartNode, node.Options{}))
	to := gen.ProcessID{Name: "b", Node: name}
	require.NoError(t, wireOf(a.node).Connect(name))
	require.Equal(t, lib.ErrNoRoute, a.Send(to, 1))
	expect.Eventually(t, "a failed attempt", func() bool { return wireOf(a.node).Contacts()[name] != "trying" })
	b := spawnActor(t, d.startAs(t, dist.StartNode, name, node.Options{}))
	require.NoError(t, b.RegisterName("b"))
	require.Equal(t, 2, a.call(t, to, 2))
	wireOf(a.node).Disconnect(name)
	require.Equal(t, lib.ErrNoRoute, a.Send(to, 3))
}

func TestStoreNeverDialsOnFirstUse(t *testing.T) {
	d := new(directory)
	a, b := d.start(t, dist.StartNode, node.Options{}), d.start(t, dist.StartNode, node.Options{})
	require.NoError(t, a.AddStaticRoutePort(b.Name(), d.port(b.Name()), node.RouteOptions{}))
	_, err := ergoext.Call(t.Context(), a, gen.ProcessID{Name: "net_kernel", Node: b.Name()}, 1)
	require.ErrorIs(t, err, lib.ErrNoRoute)
	require.Empty(t, a.Nodes())
	require.Zero(t, wireOf(a).Stats().FailedDials)
}

// ergo holds its mutex for links during this call.
func TestUnlinkDoesNotDial(t *testing.T) {
	a, b := actors(t, dist.StartNode, dist.StartNode)
	a.SetTrapExit(true)
	require.Equal(t, lib.ErrNoRoute, a.Unlink(b.Self()))
	require.Empty(t, a.node.Nodes())
}

func TestMonitorNodeConnectsAndReportsDown(t *testing.T) {
	t.Parallel()
	eachPair(t, func(t *testing.T, startA, startB startFunc) {
		a, b := actors(t, startA, startB)
		ref := a.MonitorNode(b.NodeName())
		require.Equal(t, []string{b.NodeName()}, a.node.Nodes())
		a.call(t, b.Self(), 1)
		b.node.Stop()
		require.Equal(t, gen.MessageNodeDown{Ref: ref, Name: b.NodeName()}, a.next(t))
	})
}

// On ergo's own network stack this can end with "concurrent map writes".
func TestConcurrentMonitorsOnUnreachableNodes(t *testing.T) {
	parts.Long(t)
	a := spawnActor(t, new(directory).start(t, startWith(dist.Options{DropIn: true}), node.Options{}))
	const callers, each = 20, 300
	var all sync.WaitGroup
	for i := range callers {
		all.Go(func() {
			for j := range each {
				a.MonitorNode(fmt.Sprintf("absent%d_%d@127.0.0.1", i, j))
			}
		})
	}
	all.Wait()
	for range callers * each {
		require.IsType(t, gen.MessageNodeDown{}, a.next(t))
	}
}

func TestExitsAndMonitorsFollowErgo(t *testing.T) {
	t.Parallel()
	eachPair(t, func(t *testing.T, startA, startB startFunc) {
		a, b := actors(t, startA, startB)
		for _, reason := range []string{"normal", "kill", "disk is full"} {
			target, linked := spawnActor(t, b.node), spawnActor(t, a.node)
			ref := a.MonitorProcess(target.Self())
			require.NoError(t, linked.Link(target.Self()))
			expect.Eventually(t, "the monitor and the link", func() bool { return len(target.MonitoredBy())+len(target.Links()) == 2 })
			require.Equal(t, []etf.Pid{a.Self()}, target.MonitoredBy())
			require.NoError(t, b.Send(target.Self(), etf.Tuple{etf.Atom("$gen_cast"), etf.Tuple{etf.Atom("stop"), etf.Atom(reason)}}))
			require.Equal(t, gen.MessageDown{Ref: ref, Pid: target.Self(), Reason: reason}, a.next(t))
			expect.Receive(t, "the linked process exits", linked.Context().Done())
		}
		stale := b.Self()
		stale.Creation++
		require.Equal(t, lib.ErrProcessIncarnation, a.Send(stale, 1))
	})
}

// trapper is a behavior other than gen.Server that traps exits, as supervisors do.
type trapper chan gen.ProcessGracefulExitRequest

func (trapper) ProcessInit(p gen.Process, _ ...etf.Term) (gen.ProcessState, error) {
	p.SetTrapExit(true)
	return gen.ProcessState{Process: p}, nil
}

func (signals trapper) ProcessLoop(p gen.ProcessState, started chan<- bool) string {
	started <- true
	select {
	case signal := <-p.ProcessChannels().GracefulExit:
		signals <- signal
	case <-p.Context().Done():
	}
	return "normal"
}

func TestOtherBehaviorsTrapRemoteExitsAsOnErgo(t *testing.T) {
	t.Parallel()
	eachPair(t, func(t *testing.T, startA, startB startFunc) {
		a, b := actors(t, startA, startB)
		signals := make(trapper, 1)
		p, err := a.node.Spawn("", gen.ProcessOptions{}, signals)
		require.NoError(t, err)
		require.NoError(t, p.Link(b.Self()))
		expect.Eventually(t, "the link", func() bool { return len(b.Links()) == 1 })
		b.Kill()
		require.Equal(t, gen.ProcessGracefulExitRequest{From: b.Self(), Reason: "kill"}, expect.Receive(t, "the signal", signals))
	})
}

func TestRemoteSpawnFollowsErgo(t *testing.T) {
	t.Parallel()
	eachPair(t, func(t *testing.T, startA, startB startFunc) {
		a, b := actors(t, startA, startB)
		require.NoError(t, b.node.ProvideRemoteSpawn("actor", &actorBehavior{messages: b.messages}))
		options := gen.RemoteSpawnOptions{Name: "spawned", Function: "f", Monitor: a.MakeRef()}
		pid, err := a.RemoteSpawn(b.NodeName(), "actor", options, 1, order{ID: 7})
		require.NoError(t, err)
		require.Equal(t, etf.List{1, order{ID: 7}}, b.next(t))
		p := b.node.ProcessByName("spawned")
		require.Equal(t, pid, p.Self())
		require.Equal(t, gen.RemoteSpawnOptions{Name: "spawned", Function: "f"}, p.Env(node.EnvKeyRemoteSpawn))

		_, err = a.RemoteSpawn(b.NodeName(), "actor", options, 1)
		require.Equal(t, lib.ErrTaken, err)
		_, err = a.RemoteSpawn(b.NodeName(), "other", options, 1)
		require.Equal(t, lib.ErrBehaviorUnknown, err)

		expect.Eventually(t, "the monitor", func() bool { return len(p.MonitoredBy()) == 1 })
		p.Kill()
		require.Equal(t, gen.MessageDown{Ref: options.Monitor, Pid: pid, Reason: "kill"}, a.next(t))
		if a.Env(dist.EnvKey) != nil { // ergo's own encoder never returns without arguments
			_, err = a.RemoteSpawn(b.NodeName(), "actor", gen.RemoteSpawnOptions{})
			require.NoError(t, err)
		}
	})
}

func TestCompressionFollowsErgo(t *testing.T) {
	t.Parallel()
	eachPair(t, func(t *testing.T, startA, startB startFunc) {
		a, b := actors(t, startA, startB)
		a.SetCompression(true)
		zeros, hex := make([]byte, 1<<20), []byte(lib.RandomString(1<<20)) // the second is fragmented
		for _, message := range [][]byte{zeros, hex} {
			require.NoError(t, a.Send(b.Self(), message))
			require.True(t, bytes.Equal(message, b.next(t).([]byte)))
		}
		require.Less(t, a.bytesOut(t, b), uint64(len(hex)))
		if a.Env(dist.EnvKey) != nil { // ergo's own reader fails if the data ends with a full window
			for size := 32<<10 - 100; size <= 32<<10; size++ {
				require.NoError(t, a.Send(b.Self(), zeros[:size]))
				require.Len(t, b.next(t), size)
			}
		}
	})
}

func TestFastSenderWaitsForQueue(t *testing.T) {
	parts.Long(t)
	a, b := actors(t, startWith(dist.Options{DropIn: true, QueueBytes: 1 << 20}), dist.StartNode)
	const senders, each = 8, 50
	message, errs := make([]byte, 200<<10), make(chan error, senders*each)
	for range senders {
		go func() {
			for range each {
				errs <- a.Send(b.Self(), message)
			}
		}()
	}
	for range senders * each {
		require.NoError(t, <-errs)
		b.next(t)
	}
}

func TestStartNodeWithContextStopsWithContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	n, err := dist.StartNodeWithContext(ctx, newNodeName(), "secret", node.Options{StaticRoutesOnly: true})
	require.NoError(t, err)
	require.Equal(t, "2.2.4", n.Env(node.EnvKeyVersion).(node.Version).Release)
	_, err = n.ApplicationInfo("erlang")
	require.NoError(t, err)
	cancel()
	require.NoError(t, n.WaitWithTimeout(patience))
}

// ergo.StartNode accepts both.
func TestStartNodeRefusesUnprotectedNode(t *testing.T) {
	_, err := dist.StartNode(newNodeName(), "", node.Options{StaticRoutesOnly: true})
	require.ErrorIs(t, err, dist.ErrOptions)
	require.ErrorContains(t, err, "the cookie is empty")

	listeners := []node.Listener{{Hostname: "127.0.0.1"}, {Hostname: "0.0.0.0"}}
	_, err = dist.StartNode(newNodeName(), "secret", node.Options{StaticRoutesOnly: true, Listeners: listeners})
	require.ErrorIs(t, err, dist.ErrPlaintext)
	require.ErrorContains(t, err, "dist.Start and dist.Options{Cookie: cookie, DropIn: true}")
}
