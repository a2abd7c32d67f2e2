package dist_test

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

// hasPeer reports whether a node is connected to another.
func hasPeer(c *child, name string) bool { return slices.Contains(names(c), name) }

// within waits for a condition and fails if that took longer than d. The bounds in these
// tests are those that Options promise, with room for a busy machine: if the test itself
// was held up meanwhile, ten times as much is allowed.
func within(t testing.TB, d time.Duration, what string, f func() bool) {
	t.Helper()
	held, start := heldUp(), time.Now()
	expect.Eventually(t, what, f)
	took, longest := time.Since(start), held()
	t.Logf("%s: %v, held up for %v", what, took.Round(time.Millisecond), longest.Round(time.Millisecond))
	require.Less(t, took, d+10*longest, what)
}

// heldUp measures this process's longest scheduling delay. The returned function stops the
// measurement.
func heldUp() (longest func() time.Duration) {
	const pause = 5 * time.Millisecond
	stop, most := make(chan struct{}), make(chan time.Duration)
	go func() {
		var late time.Duration
		for {
			start := time.Now()
			select {
			case <-time.After(pause):
				late = max(late, time.Since(start)-pause)
			case <-stop:
				most <- late
				return
			}
		}
	}()
	return func() time.Duration {
		close(stop)
		return <-most
	}
}

// othersGoOn checks that a node that lost a peer can still call another. On a busy machine, a 1 s
// stall (the silence timeout) can drop that connection briefly too.
func othersGoOn(t testing.TB, a, other *child) {
	t.Helper()
	var got string
	expect.Eventually(t, "others to go on", func() bool { return a.try(&got, "call", other.name, "others go on") == nil })
	require.Equal(t, "others go on", got)
}

func TestSuspendedPeerIsDisconnected(t *testing.T) {
	t.Parallel()
	a, b := pair(t, childConfig{Silence: time.Second})
	c := startChild(t, childConfig{Name: "c@127.0.0.1", Silence: time.Second})
	join(t, a, c)
	require.NoError(t, b.Signal(syscall.SIGSTOP))
	within(t, 3*time.Second, "frozen peer to be noticed", func() bool { return !hasPeer(a, b.name) })
	othersGoOn(t, a, c)
	require.NoError(t, b.Signal(syscall.SIGCONT))
	within(t, 5*time.Second, "link after the thaw", func() bool { return hasPeer(a, b.name) })
	var got string
	expect.Eventually(t, "a call after the thaw", func() bool { return a.try(&got, "call", b.name, "thawed") == nil })
}

func TestPartitionIsDetectedInEitherDirection(t *testing.T) {
	t.Parallel()
	for _, cut := range []struct {
		name        string
		there, back bool
	}{
		{"both ways", false, false},
		{"there", false, true},
		{"back", true, false},
	} {
		t.Run(cut.name, func(t *testing.T) {
			t.Parallel()
			a := startChild(t, childConfig{Name: "a@127.0.0.1", Silence: time.Second})
			b := startChild(t, childConfig{Name: "b@127.0.0.1", Silence: time.Second})
			c := startChild(t, childConfig{Name: "c@127.0.0.1", Silence: time.Second})
			join(t, a, c)
			p := startProxy(t, b.address())
			a.do(nil, "address", b.name, p.address())
			a.connect(b.name)
			pid := get[etf.Pid](b, "spawn", "w", "worker", 0)
			a.do(nil, "watch", "agent", pid)
			p.pass(cut.there, cut.back)
			var failed int
			a.do(&failed, "burst", b.name, "agent", 20000, 100) // nothing blocks
			within(t, 3*time.Second, "cut to be noticed by both", func() bool { return !hasPeer(a, b.name) && !hasPeer(b, a.name) })
			require.Equal(t, "DOWN pid noconnection", waitLog(t, a, "agent", 1)[0])
			othersGoOn(t, a, c)
			p.pass(true, true)
			within(t, 7*time.Second, "link after the heal", func() bool { return hasPeer(a, b.name) && hasPeer(b, a.name) })
			var got string
			expect.Eventually(t, "a call after the heal", func() bool { return a.try(&got, "call", b.name, "healed") == nil })
		})
	}
}

// The peers send ticks but read nothing. A Go peer may be behind a one-way partition. An Erlang
// peer is treated as overloaded, and stays connected while its queue has room.
func TestStalledGoPeerIsDisconnectedBeforeErlangPeer(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1", Silence: 3 * time.Second, Queue: 8 << 20})
	p := linked(t, a, "deaf@127.0.0.1")
	go p.tick()
	failed := get[int](a, "burst", p.self.Name, "x", 2000, 10000)
	require.NotZero(t, failed, "the queue is bounded")
	expect.Eventually(t, "cut", func() bool { return !hasPeer(a, p.self.Name) })

	p = knock(t, a, "go@127.0.0.1")
	p.self.Nonce = shake.Nonce{1}
	for _, p := range []*rawPeer{linked(t, a, "erlang@127.0.0.1"), p.link(a)} {
		go p.tick()
		a.do(&failed, "burst", p.self.Name, "x", 500, 10000)
		require.Zero(t, failed)
	}
	within(t, 6*time.Second, "a stalled write to be noticed", func() bool { return !hasPeer(a, p.self.Name) })
	require.True(t, hasPeer(a, "erlang@127.0.0.1"))
}

func TestSecondHandshakeForConnectedNameGetsAlive(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1"})
	old := linked(t, a, "x@127.0.0.1")
	serial := func() uint64 {
		peers := get[[]dist.Peer](a, "peers")
		require.Len(t, peers, 1)
		return peers[0].Serial
	}
	before := serial()

	p := knock(t, a, "x@127.0.0.1")
	status, err := p.hello()
	require.NoError(t, err)
	require.Equal(t, shake.Alive, status)
	require.NoError(t, p.send(shake.AppendStatus(nil, shake.False)))
	require.True(t, p.cut())

	p = knock(t, a, "x@127.0.0.1")
	p.cookie = "guess"
	p.hello()
	p.send(shake.AppendStatus(nil, shake.True))
	require.Error(t, p.prove())
	require.Equal(t, etf.Atom("still"), old.ask(etf.Atom("still")), "who does not know the cookie replaces nothing")
	require.Equal(t, before, serial())

	p = knock(t, a, "x@127.0.0.1")
	p.hello()
	require.NoError(t, p.send(shake.AppendStatus(nil, shake.True)))
	require.NoError(t, p.prove(), "long before the old link would be taken for silent")
	require.True(t, old.cut())
	require.Equal(t, etf.Atom("new"), p.ask(etf.Atom("new")))
	require.NotEqual(t, before, serial())
	requireEvents(t, a, "x@127.0.0.1 true", "x@127.0.0.1 false", "x@127.0.0.1 true")
}

func TestSimultaneousConnectsYieldOneConnection(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1"})
	b := startChild(t, childConfig{Name: "b@127.0.0.1"})
	a.do(nil, "address", b.name, b.address())
	b.do(nil, "address", a.name, a.address())
	for range 50 {
		done := make(chan error, 1)
		go func() { done <- a.try(nil, "connect", b.name) }()
		b.do(nil, "connect", a.name)
		require.NoError(t, <-done)
		a.do(nil, "wait", b.name)
		b.do(nil, "wait", a.name)
		var got string
		expect.Eventually(t, "a call", func() bool { return a.try(&got, "call", b.name, "x") == nil })
		go func() { done <- a.try(nil, "disconnect", b.name) }()
		b.do(nil, "disconnect", a.name)
		require.NoError(t, <-done)
		expect.Eventually(t, "both to be apart", func() bool { return !hasPeer(a, b.name) && !hasPeer(b, a.name) })
	}
}

// Connections with links and monitors in both directions close at the same instant: three of them
// many times, and many a few times. ergo can crash on concurrent node-down reports, and on a
// process linked to two processes of one node. The peers are raw sockets, to keep the test fast.
func TestConcurrentDisconnectsDoNotCrashErgo(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for _, c := range []struct{ falls, width int }{{200, 3}, {5, 200}} {
		t.Run(fmt.Sprintf("%d times %d", c.falls, c.width), func(t *testing.T) {
			a := startChild(t, childConfig{Name: "a@127.0.0.1"})
			a.do(nil, "trap", "agent")
			for range c.falls {
				fallOfSockets(t, a, c.width)
			}
			ends := c.falls * c.width * 2
			log := waitLog(t, a, "agent", 2*ends+ends/2)
			require.Equal(t, ends, count(log, "DOWN pid noconnection"))
			require.Equal(t, ends, count(log, "EXIT noconnection"))
			require.Equal(t, ends/2, count(log, "NODEDOWN"))
			requireClean(t, a)
		})
	}
}

// fallOfSockets connects width peers to a node, and then closes all their sockets at once.
func fallOfSockets(t testing.TB, a *child, width int) {
	t.Helper()
	var peers []*rawPeer
	for i := range width {
		p := linked(t, a, fmt.Sprintf("p%d@127.0.0.1", i))
		a.do(nil, "watchnode", "agent", p.self.Name)
		for _, wish := range []etf.Atom{"watch", "link"} {
			p.tie(p.ask(etf.Tuple{etf.Atom("wish"), wish, etf.List{p.pid(20), p.pid(21)}}).(etf.Pid))
		}
		require.Equal(t, etf.Atom("x"), p.ask(etf.Atom("x")))
		peers = append(peers, p)
	}
	for _, p := range peers {
		p.conn.Close()
	}
	expect.Eventually(t, "all to be gone", func() bool { return a.alone() })
}

// alone reports whether a node has no connections.
func (c *child) alone() bool { return len(names(c)) == 0 }
