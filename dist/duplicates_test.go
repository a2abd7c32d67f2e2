package dist_test

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/expect"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/stretchr/testify/require"
)

// twinsOf returns the result of a child's Wire.Twins.
func twinsOf(c *child) (twins map[string][]string) {
	c.t.Helper()
	c.do(&twins, "twins")
	return twins
}

// startConnecting makes a node connect to others, without waiting.
func startConnecting(c *child, others ...*child) {
	for _, o := range others {
		c.do(nil, "address", o.name, o.address())
		c.do(nil, "connect", o.name)
	}
}

// Each peer and the duplicate log the conflict once.
func TestDuplicateNameIsRejectedUntilFirstNodeStops(t *testing.T) {
	t.Parallel()
	loud := func(name string) *child { return startChild(t, childConfig{Name: name, Verbose: true}) }
	a, b, first := loud("a@127.0.0.1"), loud("b@127.0.0.1"), loud("x@127.0.0.1")
	startConnecting(first, a)
	startConnecting(b, first)
	first.do(nil, "wait", a.name)
	first.do(nil, "wait", b.name)
	second := loud(first.name)
	startConnecting(second, a, b)
	for _, c := range []*child{a, b} {
		expect.Eventually(t, "several attempts", func() bool {
			stats := get[struct{ Refused int }](c, "stats")
			return stats.Refused > 5
		})
		require.Equal(t, map[string][]string{first.name: {first.address(), second.address()}}, twinsOf(c))
		require.Len(t, c.awaitLog("name=x@127.0.0.1 accepted="), 1)
		require.Empty(t, c.said("handshake rejected"))
		requireEvents(t, c, first.name+" true")
		trouble := get[map[string]string](second, "trouble")
		require.Contains(t, trouble[c.name], dist.ErrNameTaken.Error())
		require.Contains(t, trouble[c.name], first.name)
		require.Contains(t, trouble[c.name], first.address())
		require.Equal(t, status.Refused, contact(second, c.name))
	}
	require.Len(t, second.awaitLog("name=x@127.0.0.1 accepted="), 1)
	require.Empty(t, twinsOf(first))
	first.Kill()
	second.do(nil, "wait", a.name)
	second.do(nil, "wait", b.name)
}

// Each of two nodes with one name is connected to a different part of the cluster, until some node
// sees both.
func TestDuplicateNamesConvergeOnFirstStarted(t *testing.T) {
	t.Parallel()
	a, b := startChild(t, childConfig{Name: "a@127.0.0.1"}), startChild(t, childConfig{Name: "b@127.0.0.1"})
	first := startChild(t, childConfig{Name: "x@127.0.0.1"})
	second := startChild(t, childConfig{Name: first.name})
	startConnecting(first, a)
	startConnecting(second, b)
	first.do(nil, "wait", a.name)
	second.do(nil, "wait", b.name)
	startConnecting(first, b)
	startConnecting(second, a)
	first.do(nil, "wait", b.name)
	expect.Eventually(t, "the second to be alone", func() bool { return second.alone() && len(twinsOf(a)) == 1 })
	requireEvents(t, a, "x@127.0.0.1 true")
	requireEvents(t, b, "x@127.0.0.1 true", "x@127.0.0.1 false", "x@127.0.0.1 true")
}

// The earlier incarnation does not close its connections, because its host died or its process is
// suspended.
func TestNewIncarnationReplacesUnresponsiveOne(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(first *child, p *proxy){
		"partitioned": func(_ *child, p *proxy) { p.pass(false, false) },
		"frozen":      func(first *child, _ *proxy) { first.Signal(syscall.SIGSTOP) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startChild(t, childConfig{Name: "a@127.0.0.1"})
			first := startChild(t, childConfig{Name: "x@127.0.0.1"})
			p := startProxy(t, a.address())
			first.do(nil, "address", a.name, p.address())
			first.connect(a.name)
			a.do(nil, "wait", first.name)
			end(first, p)
			second := startChild(t, childConfig{Name: first.name})
			startConnecting(second, a)
			second.do(nil, "wait", a.name) // the test's timeout is shorter than the silence timeout
			requireEvents(t, a, "x@127.0.0.1 true", "x@127.0.0.1 false", "x@127.0.0.1 true")
			require.Empty(t, twinsOf(a))
		})
	}
}

// The peers send no start time and do not implement the rule, so the node decides alone and never
// accepts both.
func TestDuplicatesWithoutStartTimeAreResolved(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1"})
	first := linked(t, a, "x@127.0.0.1") // its creation is 7
	go first.answerProbes()
	for _, c := range []struct {
		creation uint32
		start    shake.Start
	}{{8, shake.Start{}}, {6, shake.Start{Time: 1}}} {
		p := knock(t, a, "x@127.0.0.1")
		p.self.Creation, p.self.Start = c.creation, c.start
		if c.start != (shake.Start{}) {
			p.self.Nonce = shake.Nonce{1}
		}
		_, err := p.hello()
		require.NoError(t, err)
		require.NoError(t, p.send(shake.AppendStatus(nil, shake.True)))
		require.NoError(t, p.prove())
		require.Equal(t, "127.0.0.1", p.rival)
		require.True(t, p.cut())
	}
	requireEvents(t, a, "x@127.0.0.1 true")
	p := knock(t, a, "x@127.0.0.1")
	p.self.Creation = 6
	_, err := p.hello()
	require.NoError(t, err)
	require.NoError(t, p.send(shake.AppendStatus(nil, shake.True)))
	require.NoError(t, p.prove())
	require.Empty(t, p.rival)
	requireEvents(t, a, "x@127.0.0.1 true", "x@127.0.0.1 false", "x@127.0.0.1 true")
}

// Erlang accepts the latest connection, so the node that a Go peer rejected as a duplicate has to
// back off.
func TestDuplicateGivesWayAtErlangNode(t *testing.T) {
	t.Parallel()
	eachOTP(t, func(t *testing.T, o beam.OTP) {
		port := mapper(t)
		e := beam.StartErlang(t, o, "e@127.0.0.1", network(port))
		at := erlangAddress(t, port, e)
		a, first := startChild(t, childConfig{Name: "a@127.0.0.1"}), startChild(t, childConfig{Name: "x@127.0.0.1"})
		startConnecting(first, a)
		first.do(nil, "wait", a.name)
		second := startChild(t, childConfig{Name: first.name})
		startConnecting(second, a)
		expect.Eventually(t, "the second to know", func() bool { return len(twinsOf(second)) == 1 })
		for _, c := range []*child{first, second} {
			c.do(nil, "address", e.Name, at)
			c.do(nil, "connect", e.Name)
		}
		first.do(nil, "wait", e.Name)
		expect.Eventually(t, "the second to be refused", func() bool { return contact(second, e.Name) == status.Refused })
		first.Kill()
		second.do(nil, "wait", e.Name)
		require.Equal(t, "still", e.Eval("gen_server:call({agent, '%s'}, still)", second.name))
	})
}

// The two Erlang nodes run on hosts that are unaware of each other, and connect in either order.
func TestOneOfTwoDuplicateErlangNodesIsKept(t *testing.T) {
	t.Parallel()
	eachOTP(t, func(t *testing.T, o beam.OTP) {
		g := startChild(t, childConfig{Name: "g@127.0.0.1", EPMD: mapper(t)})
		var nodes []*beam.Node
		for range 2 {
			port := mapper(t)
			entry := epmd.Entry{Name: "g", Port: uint16(g.port), Hidden: true}
			registration, err := epmd.Register(t.Context(), fmt.Sprintf("127.0.0.1:%d", port), entry)
			require.NoError(t, err)
			t.Cleanup(func() { registration.Close() })
			nodes = append(nodes, beam.StartErlang(t, o, "e@127.0.0.1", network(port)))
		}
		ping := func(e *beam.Node) string { return e.Eval("net_adm:ping('%s')", g.name) }
		require.Equal(t, "pong", ping(nodes[0]))
		second := ping(nodes[1])
		require.Equal(t, map[string][]string{"e@127.0.0.1": {"127.0.0.1", "127.0.0.1"}}, twinsOf(g))
		keeps, other := nodes[0], nodes[1]
		if second == "pong" {
			keeps, other = other, keeps
		}
		for range 3 {
			require.Equal(t, "pang", ping(other))
			require.Equal(t, "pong", ping(keeps))
			require.Equal(t, "still", keeps.Eval("gen_server:call({agent, '%s'}, still)", g.name))
		}
	})
}
