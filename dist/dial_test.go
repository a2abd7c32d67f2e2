package dist_test

import (
	"context"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"
)

// two starts two disconnected nodes that have each other's address.
func two(t testing.TB, a, b childConfig) (*child, *child) {
	a.Name, b.Name = "a@127.0.0.1", "b@127.0.0.1"
	x, y := startChild(t, a), startChild(t, b)
	x.do(nil, "address", y.name, y.address())
	y.do(nil, "address", x.name, x.address())
	return x, y
}

func TestSendDoesNotDialUnrequestedNode(t *testing.T) {
	t.Parallel()
	a, b := two(t, childConfig{}, childConfig{})
	require.Equal(t, 1000, get[int](a, "burst", b.name, "agent", 1000, 10))
	require.False(t, hasPeer(a, b.name))
}

// The peer is suspended during the send, so the handshake cannot finish before the send returns.
func TestAllowDialsOnDemand(t *testing.T) {
	t.Parallel()
	a, b := two(t, childConfig{Shake: patience}, childConfig{})
	a.do(nil, "allow", b.name)
	require.False(t, hasPeer(a, b.name), "Allow alone does not dial")

	require.NoError(t, b.Signal(syscall.SIGSTOP))
	require.Equal(t, 1, get[int](a, "burst", b.name, "agent", 1, 10), "failed sends")
	require.NoError(t, b.Signal(syscall.SIGCONT))

	a.do(nil, "wait", b.name)
	a.requireCall(b.name, "x")
}

func TestDisconnectClosesConnectionOnBothSides(t *testing.T) {
	t.Parallel()
	a, b := two(t, childConfig{}, childConfig{})
	for range 20 {
		a.connect(b.name)
		a.do(nil, "disconnect", b.name)
		expect.Eventually(t, "both to be apart", func() bool { return !hasPeer(a, b.name) && !hasPeer(b, a.name) })
	}
	requireEvents(t, a, slices.Repeat([]string{b.name + " true", b.name + " false"}, 20)...)
}

func TestExitDuringMonitorOrLinkIsReported(t *testing.T) {
	t.Parallel()
	a, b := pair(t, childConfig{})
	a.do(nil, "trap", "agent")
	const n = 300
	for i := range n {
		pid := get[etf.Pid](b, "spawn", "x", "", 0)
		done := make(chan error, 1)
		go func() { done <- b.try(nil, "end", "x", "gone") }()
		a.do(nil, "watch", "agent", pid)
		if i%2 == 0 {
			a.do(nil, "link", "agent", pid)
		}
		require.NoError(t, <-done)
	}
	log := waitLog(t, a, "agent", n+n/2)
	require.Equal(t, n, count(log, "DOWN pid"))
	require.Equal(t, n/2, count(log, "EXIT"))
	requireClean(t, a)
	requireClean(t, b)
}

func TestStopLeavesNothingBehind(t *testing.T) {
	peer := startChild(t, childConfig{Name: "b@127.0.0.1"})
	before := runtime.NumGoroutine()
	for range 3 {
		w, n, err := dist.Start(context.Background(), "here@127.0.0.1", node.Options{}, dist.Options{
			Cookie:    "secret",
			EPMD:      dist.EPMD{Port: ports.One(t)},
			Addresses: map[string]string{peer.name: peer.address(), "no@127.0.0.1": "127.0.0.1:1"},
			Log:       slog.New(slog.DiscardHandler),
		})
		require.NoError(t, err)
		require.NoError(t, w.Connect("no@127.0.0.1"))
		require.NoError(t, w.Connect(peer.name))
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		require.NoError(t, w.Wait(ctx, peer.name))
		cancel()
		events := w.Subscribe()
		n.Stop()
		w.Stop()
		up, down := <-events.C, <-events.C
		require.True(t, up.Up)
		require.False(t, down.Up)
		events.Close()
		require.ErrorIs(t, w.Attach(n), dist.ErrStopped)
	}
	expect.Eventually(t, "goroutines to end", func() bool { return runtime.NumGoroutine() <= before })
}

// The other nodes run in the same process.
func TestStartWaitingForDNSDoesNotBlockOtherNodes(t *testing.T) {
	t.Parallel()
	peer := startChild(t, childConfig{Name: "b@127.0.0.1"})
	o := dist.Options{Cookie: "secret", EPMD: dist.EPMD{Off: true}, Log: slog.New(slog.DiscardHandler),
		Addresses: map[string]string{peer.name: peer.address()}}
	w, n, err := dist.Start(context.Background(), "here@127.0.0.1", node.Options{}, o)
	require.NoError(t, err)
	defer w.Stop()
	defer n.Stop()
	var log spawn.Logs
	o.Log = slog.New(slog.NewTextHandler(&log, nil))
	ctx, giveUp := context.WithCancel(context.Background())
	var late sync.WaitGroup
	late.Go(func() { dist.Start(ctx, "late@no..host", node.Options{}, o) })
	defer late.Wait()
	defer giveUp()
	expect.Eventually(t, "it to wait", func() bool { return strings.Contains(log.String(), "cannot listen") })
	require.NoError(t, w.Connect(peer.name))
	soon, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	require.NoError(t, w.Wait(soon, peer.name))
}

func TestDialConnectsRightAfterForget(t *testing.T) {
	t.Parallel()
	peer := startChild(t, childConfig{Name: "b@127.0.0.1"})
	w, _ := startDialerOf(t, peer)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for range 50 {
		require.NoError(t, w.Connect(peer.name))
		require.NoError(t, w.Wait(ctx, peer.name))
		w.Forget(peer.name)
		require.NoError(t, w.Dial(ctx, peer.name))
	}
}

func TestRegistrarGivesErgoNoAddress(t *testing.T) {
	w, err := dist.New(dist.Options{Cookie: "x", Addresses: map[string]string{"b@h": "127.0.0.1:1"}})
	require.NoError(t, err)
	var o node.Options
	w.Plug(&o)
	require.True(t, o.System.DisableAnonMetrics)
	require.ErrorIs(t, w.Dial(t.Context(), "b@h"), dist.ErrStopped, "before Attach")
	require.NoError(t, w.Allow("b@h"))
	_, err = o.Registrar.Resolve("b@h")
	require.ErrorIs(t, err, lib.ErrNoRoute)
	_, err = o.Registrar.ResolveProxy("b@h")
	require.Error(t, err)
	_, err = o.Handshake.Start(nil, nil, false, "x")
	require.Error(t, err)
}

func TestDialConnectsOrReturnsCause(t *testing.T) {
	t.Parallel()
	a, b := two(t, childConfig{}, childConfig{})
	a.do(nil, "dial", b.name)
	a.do(nil, "wait", b.name)
	a.do(nil, "dial", b.name) // there is a link

	err := a.try(nil, "dial", "nobody@127.0.0.1")
	require.ErrorContains(t, err, dist.ErrNoLink.Error())
	require.ErrorContains(t, err, dist.ErrNoAddress.Error(), "it says why")
	require.ErrorContains(t, a.try(nil, "dial", a.name), dist.ErrName.Error())
	require.ErrorContains(t, a.try(nil, "dial", "nonsense"), dist.ErrName.Error())

	// A node passed to Disconnect stays disconnected until the next Connect or Allow.
	a.do(nil, "disconnect", b.name)
	expect.Eventually(t, "both to be apart", func() bool { return !hasPeer(a, b.name) && !hasPeer(b, a.name) })
	require.ErrorContains(t, a.try(nil, "dial", b.name), dist.ErrNoLink.Error())
	require.False(t, hasPeer(a, b.name))
	a.connect(b.name)
	require.Empty(t, get[map[string]string](a, "trouble"), "only what Connect was asked for, and has no link")

	// Dial leaves a node that Connect was called for to the background attempts.
	b.Kill()
	expect.Eventually(t, "the link to be gone", func() bool { return !hasPeer(a, b.name) })
	require.ErrorContains(t, a.try(nil, "dial", b.name), dist.ErrNoLink.Error())
}

func TestGiveWayKeepsConnectionOfSameName(t *testing.T) {
	t.Parallel()
	first, b := pair(t, childConfig{})
	second := startChild(t, childConfig{Name: first.name, Polite: true})
	second.do(nil, "address", b.name, b.address())
	require.ErrorContains(t, second.try(nil, "dial", b.name), dist.ErrNameTaken.Error())
	requireEvents(t, b, first.name+" true")

	first.Kill()
	expect.Eventually(t, "the name to be free", func() bool { return second.try(nil, "dial", b.name) == nil })
}

func TestDialDoesNotReconnect(t *testing.T) {
	t.Parallel()
	a, b := two(t, childConfig{}, childConfig{})
	a.do(nil, "dial", b.name)
	a.do(nil, "wait", b.name)
	b.do(nil, "disconnect", a.name)
	requireEvents(t, a, b.name+" true", b.name+" false")
	began := time.Now()
	for range 20 { // each takes as long as another attempt would
		require.Error(t, a.try(nil, "dial", "nobody@127.0.0.1"))
	}
	require.Greater(t, time.Since(began), 20*10*time.Millisecond, "there is a pause after each")
	requireEvents(t, a, b.name+" true", b.name+" false")
}

// The methods are called through the process environment.
func TestLinkDistinguishesIncarnations(t *testing.T) {
	t.Parallel()
	a, b := pair(t, childConfig{})
	var before, after, none linkTo
	a.do(&before, "link to", b.name)
	require.True(t, before.Env)
	require.NotZero(t, before.Creation)
	require.NotZero(t, before.Serial)
	a.do(&none, "link to", "nobody@127.0.0.1")
	require.Equal(t, linkTo{Env: true}, none)

	pid := get[etf.Pid](b, "spawn", "x", "", 0)
	require.Equal(t, before.Creation, pid.Creation)
	b.Kill()
	b = startChild(t, childConfig{Name: b.name})
	a.do(nil, "address", b.name, b.address())
	// One end may count the link as up before the other does.
	expect.Eventually(t, "the new link is known", func() bool {
		a.do(&after, "link to", b.name)
		return after.Serial > before.Serial
	})
	a.do(nil, "wait", b.name) // Link reports a connection before ergo has it
	require.NotZero(t, after.Creation)
	require.NotEqual(t, before.Creation, after.Creation)

	// No monitor is sent to the new incarnation for a process of the old one.
	a.do(nil, "watch", "agent", pid)
	require.Equal(t, []string{"DOWN pid incarnation"}, waitLog(t, a, "agent", 1))
	requireClean(t, a)
}

// startDialerOf starts a node in this process that has the address of peer.
func startDialerOf(t *testing.T, peer *child) (*dist.Wire, node.Node) {
	w, n, err := dist.Start(t.Context(), "here@127.0.0.1", node.Options{System: node.System{DisableAnonMetrics: true}},
		dist.Options{Cookie: "secret", EPMD: dist.EPMD{Off: true}, HandshakeTimeout: patience,
			Addresses: map[string]string{peer.name: peer.address()}, Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	t.Cleanup(n.Stop)
	return w, n
}
