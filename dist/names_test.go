package dist_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"

	"github.com/stretchr/testify/require"
)

// names are the nodes that a node is connected with.
func names(c *child) (names []string) {
	c.t.Helper()
	for _, p := range get[[]dist.Peer](c, "peers") {
		names = append(names, p.Name)
	}
	return names
}

// The node is connected under its real name, also after a restart. An alias of the dialing node
// itself is ignored.
func TestAliasesShareOneConnection(t *testing.T) {
	t.Parallel()
	port := mapper(t)
	config := childConfig{Name: "a@localhost", EPMD: port}
	a := startChild(t, config)
	b := startChild(t, childConfig{Name: "b@127.0.0.1", EPMD: port})
	others := []string{"a@LOCALHOST", "a@127.0.0.1"}
	for _, asked := range others {
		b.connect(asked)
		require.Equal(t, status.Linked, contact(b, asked))
	}
	require.Equal(t, []string{a.name}, names(b))
	c := startChild(t, childConfig{Name: "c@127.0.0.1", EPMD: port, Polite: true})
	for _, asked := range append(others, a.name, others[0]) {
		c.do(nil, "dial", asked)
	}
	c.do(nil, "wait", a.name) // Dial returns before ergo has the connection
	require.Equal(t, []string{a.name}, names(c))
	b.do(nil, "connect", a.name)
	a.Kill()
	expect.Eventually(t, "the end to show", func() bool { return contact(b, others[0]) == status.Absent && contact(b, others[1]) == status.Absent })
	a = startChild(t, config)
	for _, asked := range append(others, a.name) {
		expect.Eventually(t, "a new connection", func() bool { return contact(b, asked) == status.Linked })
	}
	b.do(nil, "wait", a.name)
	require.Equal(t, []string{a.name}, names(b))

	a.do(nil, "connect", "a@127.0.0.1")
	expect.Eventually(t, "the node to know itself", func() bool {
		return len(get[map[string]string](a, "contacts")) == 0 && len(get[map[string]string](a, "trouble")) == 0
	})
	require.Zero(t, get[int](a, "knocks"))
}

// The node stays disconnected until one of its names is requested again.
func TestDisconnectAppliesToAllAliases(t *testing.T) {
	t.Parallel()
	port := mapper(t)
	a := startChild(t, childConfig{Name: "a@localhost", EPMD: port})
	b := startChild(t, childConfig{Name: "b@127.0.0.1", EPMD: port})
	all := []string{a.name, "a@LOCALHOST", "a@127.0.0.1"}
	for _, by := range all { // also if the node was asked for by its own name alone
		b.connect(a.name)
		b.do(nil, "disconnect", by)
		expect.Eventually(t, "both to be apart, by "+by, func() bool { return len(names(b)) == 0 && len(names(a)) == 0 })
	}
	for _, by := range all {
		for _, asked := range all {
			b.connect(asked)
		}
		b.do(nil, "disconnect", by)
		expect.Eventually(t, "both to be apart, by "+by, func() bool { return len(names(b)) == 0 && len(names(a)) == 0 })
		require.Empty(t, get[map[string]string](b, "contacts"), "nobody asks for it")
		for _, asked := range all {
			b.connect(asked)
			b.do(nil, "disconnect", asked)
		}
	}
}

// Erlang does not resolve aliases when it dials.
func TestAliasOfErlangNodeConnects(t *testing.T) {
	t.Parallel()
	besideErlang(t, childConfig{Name: "g@LOCALHOST"}, func(t *testing.T, g *child, e *beam.Node) {
		require.Equal(t, "pang", e.Eval("net_adm:ping('g@127.0.0.1')"))
		g.connect("e@localhost")
		require.Equal(t, []string{e.Name}, names(g))
		require.Equal(t, "pong", e.Eval("net_adm:ping('%s')", g.name))
	})
}

// known reports whether a node is registered with an EPMD.
func known(port uint16, name string) bool {
	_, err := epmd.Lookup(context.Background(), fmt.Sprintf("127.0.0.1:%d", port), name)
	return err == nil
}

// A node on a different port needs a static address.
func TestFixedPortNeedsNoEPMD(t *testing.T) {
	t.Parallel()
	free := ports.Free(t, 2)
	at := func(port int) string { return fmt.Sprintf(":%d", port) }
	a := startChild(t, childConfig{Name: "a@127.0.0.2", Listen: at(free[0]), Fixed: true})
	b := startChild(t, childConfig{Name: "b@127.0.0.3", Listen: at(free[0]), Fixed: true})
	c := startChild(t, childConfig{Name: "c@127.0.0.3", Listen: at(free[1]), Fixed: true})
	a.connect(b.name)
	b.do(nil, "connect", c.name)
	expect.Eventually(t, "an attempt at a port that nobody knows", func() bool { return contact(b, c.name) == status.Silent })
	b.do(nil, "address", c.name, "127.0.0.3"+at(free[1]))
	b.do(nil, "wait", c.name)
}

func TestEmbeddedEPMDFailsOver(t *testing.T) {
	t.Parallel()
	port := ports.One(t)
	nodes := map[string]*child{}
	for _, name := range []string{"n1", "n2", "n3"} {
		nodes[name] = startChild(t, childConfig{Name: name + "@127.0.0.1", EPMD: port})
	}
	connect := func(a, b string) {
		nodes[a].connect(nodes[b].name)
	}
	connect("n2", "n1")
	connect("n2", "n3")
	nodes["n1"].Kill() // it was the first, so it served
	expect.Eventually(t, "the others to register again", func() bool {
		return known(port, "n2") && known(port, "n3") && !known(port, "n1")
	})
	nodes["n1"] = startChild(t, childConfig{Name: "n1@127.0.0.1", EPMD: port})
	nodes["n3"].connect("n1@127.0.0.1")
	nodes["n2"].do(nil, "wait", "n1@127.0.0.1") // n2 keeps dialling
}
