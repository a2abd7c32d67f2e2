package dist_test

import (
	"cmp"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/expect"

	"github.com/stretchr/testify/require"
)

// eachOTP runs a test against every Erlang.
func eachOTP(t *testing.T, f func(t *testing.T, o beam.OTP)) {
	beam.Need(t, beam.Erlang)
	beam.Each(t, f)
}

// network configures Erlang nodes to use the EPMD at a port.
func network(mapper uint16) beam.Network { return beam.Network{Cookie: "secret", EPMDPort: mapper} }

// mapper starts an EPMD server for a test.
func mapper(t testing.TB) uint16 {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := epmd.Serve(l)
	t.Cleanup(s.Close)
	return uint16(l.Addr().(*net.TCPAddr).Port)
}

// erlangAddress returns where an Erlang node listens.
func erlangAddress(t testing.TB, mapper uint16, e *beam.Node) string {
	t.Helper()
	alive, _, _ := strings.Cut(e.Name, "@")
	port, err := epmd.Lookup(t.Context(), fmt.Sprintf("127.0.0.1:%d", mapper), alive)
	require.NoError(t, err)
	return fmt.Sprintf("127.0.0.1:%d", port)
}

// besideErlang starts a Go node and an Erlang node that share an EPMD, for each OTP version.
func besideErlang(t *testing.T, config childConfig, f func(t *testing.T, g *child, e *beam.Node), flags ...string) {
	eachOTP(t, func(t *testing.T, o beam.OTP) {
		port, own := mapper(t), config
		own.Name, own.EPMD = cmp.Or(config.Name, "g@127.0.0.1"), port
		f(t, startChild(t, own), beam.StartErlang(t, o, "e@127.0.0.1", network(port), flags...))
	})
}

// goAndErlang runs a test on two connected nodes, once with each side dialing.
func goAndErlang(t *testing.T, f func(t *testing.T, g *child, e *beam.Node)) {
	for _, dialer := range []string{"go", "erlang"} {
		t.Run(dialer+"Dials", func(t *testing.T) {
			besideErlang(t, childConfig{}, func(t *testing.T, g *child, e *beam.Node) {
				if dialer == "go" {
					g.do(nil, "connect", e.Name)
				} else {
					require.Equal(t, "pong", e.Eval("net_adm:ping('%s')", g.name))
				}
				g.do(nil, "wait", e.Name)
				f(t, g, e)
			})
		})
	}
}

// erlangTerms are expressions for terms of every kind.
var erlangTerms = []string{
	"0", "255", "256", "-1", "2147483647", "-2147483648", "2147483648", "-2147483649",
	"1 bsl 63", "(1 bsl 64) - 1", "1 bsl 64", "-(1 bsl 63) - 1", "-(1 bsl 64)", "-(1 bsl 64) + 1",
	"1 bsl 5000", "-(1 bsl 5000)", "1 bsl (8*254)", "1 bsl (8*255 - 1)", "1 bsl (8*256)",
	"1.5", "-0.0", "0.0", "1.0e308",
	"a", "''", "'with space'", "true", "nil", "undefined", "list_to_atom(lists:duplicate(255, $a))",
	"list_to_atom(lists:duplicate(255, 16#20AC))", "'\\x{e9}t\\x{e9}'",
	"<<>>", "<<1,2,3>>", "<<\"text\">>", "<<1:3>>", "<<1,2,5:7>>", "binary:copy(<<7>>, 200000)",
	"[]", "[[]]", "[1,2,3]", "\"abc\"", "[a|b]", "[1,2|3]", "[[a|b]|c]", "lists:seq(1, 70000)",
	"lists:duplicate(65534, 1)", "lists:duplicate(65535, 1)", "lists:duplicate(65536, 1)", "[1, 2, 300, a]",
	"{}", "{a}", "{a, {b, {c}}}", "list_to_tuple(lists:seq(1, 300))",
	"#{}", "#{a => 1}", "#{<<\"b\">> => 1}", "#{{1,2} => 3}", "#{[a] => 1}", "#{#{} => #{}}", "#{1 => a, 1.0 => b}",
	"maps:from_list([{I, I} || I <- lists:seq(1, 100)])", "#{\"str\" => [1|2]}",
	"self()", "erlang:list_to_pid(\"<0.1.0>\")", "make_ref()", "alias()", "monitor(process, self())",
	"hd(erlang:ports())", "fun lists:map/2", "fun(X) -> X + 1 end", "(fun(Y) -> fun(X) -> {X, Y} end end)(#{a => [b|c]})",
	"{ok, [{<<\"k\">>, 1.0, [x|y], <<1:1>>, #{<<\"z\">> => fun erlang:node/0}}]}",
	"lists:foldl(fun(_, A) -> [A] end, [], lists:seq(1, 5000))",
	"'$gen_call'", "{'$gen_call', {self(), make_ref()}, x}", "{'$gen_cast', x}", "{make_ref(), x}",
}

func TestErlangTermsPassUnaltered(t *testing.T) {
	t.Parallel()
	require.Greater(t, len(erlangTerms), 60)
	goAndErlang(t, func(t *testing.T, g *child, e *beam.Node) {
		for _, text := range erlangTerms {
			got := e.Eval("(fun(T) -> gen_server:call({agent, '%s'}, T) =:= T end)(%s)", g.name, text)
			require.Equal(t, "true", got, "%.200s", text)
		}
		// Copying a single byte so often would block a loaded VM beyond the silence timeout.
		const large = "binary:copy(binary:copy(<<1>>, 1000), 50000)"
		require.Equal(t, "true", e.Eval("(fun(T) -> gen_server:call({agent, '%s'}, T, 60000) =:= T end)(%s)", g.name, large))
	})
}

// The idle time exceeds both timeouts. One peer disconnects after 2.5 s without traffic, and the
// other sends nothing for 15 s unless probed.
func TestIdleErlangConnectionStaysUp(t *testing.T) {
	t.Parallel()
	for _, ticktime := range []string{"2", "60"} {
		t.Run("ticktime"+ticktime, func(t *testing.T) {
			t.Parallel()
			besideErlang(t, childConfig{Silence: 3 * time.Second}, func(t *testing.T, g *child, e *beam.Node) {
				g.connect(e.Name)
				expect.Eventually(t, "the link to have stood for some time", func() bool {
					peers := get[[]dist.Peer](g, "peers")
					return len(peers) == 1 && time.Since(peers[0].Since) > 6*time.Second
				})
				requireEvents(t, g, e.Name+" true")
			}, "-kernel", "net_ticktime", ticktime)
		})
	}
}

// The message takes longer than the peer's timeout, and Erlang counts whole frames, not bytes.
func TestSlowMessageKeepsErlangConnectionUp(t *testing.T) {
	t.Parallel()
	eachOTP(t, func(t *testing.T, o beam.OTP) {
		t.Parallel()
		port := mapper(t)
		e := beam.StartErlang(t, o, "e@127.0.0.1", network(port), "-kernel", "net_ticktime", "2")
		g := startChild(t, childConfig{Name: "g@127.0.0.1", Silence: 3 * time.Second})
		p := startProxy(t, erlangAddress(t, port, e))
		p.pace = 2 << 20
		g.do(nil, "address", e.Name, p.address())
		g.connect(e.Name)
		e.Eval("register(me, self())")
		g.do(nil, "burst", e.Name, "me", 1, 6<<20)
		require.Equal(t, "6291456", e.Eval("receive B -> byte_size(B) after 20000 -> none end"))
		requireEvents(t, g, e.Name+" true")
	})
}

// Each side has the greater name in turn.
func TestSimultaneousConnectWithErlangSucceeds(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"a@127.0.0.1", "g@127.0.0.1"} {
		besideErlang(t, childConfig{Name: name}, func(t *testing.T, g *child, e *beam.Node) {
			for range 20 {
				done := make(chan error, 1)
				go func() { done <- g.try(nil, "connect", e.Name) }()
				// The attempt that has to yield may do so before the other one
				// reaches Erlang; then ping returns pang.
				require.Contains(t, []string{"pong", "pang"}, e.Eval("net_adm:ping('%s')", g.name))
				require.NoError(t, <-done)
				g.do(nil, "wait", e.Name)
				expect.Eventually(t, "pong", func() bool { return e.Eval("net_adm:ping('%s')", g.name) == "pong" })
				require.Equal(t, "x", e.Eval("gen_server:call({agent, '%s'}, x)", g.name))
				require.Equal(t, fmt.Sprintf("['%s']", g.name), e.Eval("nodes(hidden)"))
				g.do(nil, "disconnect", e.Name)
				expect.Eventually(t, "both to be apart", func() bool { return g.alone() && e.Eval("nodes(hidden)") == "[]" })
			}
		})
	}
}

// nextNodeEvent is an Erlang expression for the next message about a node.
const nextNodeEvent = "receive {What, N, Info} when What =:= nodeup; What =:= nodedown -> " +
	"{What, N, proplists:get_value(node_type, Info)}; {nodedown, N} -> {nodedown, N} after 10000 -> nothing end"

// nodeEvent returns the Erlang node's next message about a node.
func nodeEvent(e *beam.Node) string {
	return e.Eval("(fun() -> %s end)()", nextNodeEvent)
}

func TestErlangMonitorsAndDisconnectsGoNode(t *testing.T) {
	t.Parallel()
	besideErlang(t, childConfig{}, func(t *testing.T, g *child, e *beam.Node) {
		up, down := "{nodeup,'g@127.0.0.1',hidden}", "{nodedown,'g@127.0.0.1',hidden}"
		e.Eval("net_kernel:monitor_nodes(true, [{node_type, all}])")

		// Connect was not called on the Go node, so it does not reconnect when Erlang disconnects.
		require.Equal(t, "pong", e.Eval("net_adm:ping('%s')", g.name))
		require.Equal(t, up, nodeEvent(e))
		e.Eval("monitor_node('%s', true)", g.name)
		beam.Disconnect(t, e, g.name)
		require.ElementsMatch(t, []string{down, "{nodedown,'g@127.0.0.1'}"}, []string{nodeEvent(e), nodeEvent(e)})
		expect.Eventually(t, "the Go node to be alone", g.alone)
		require.Equal(t, "pong", e.Eval("net_adm:ping('%s')", g.name))
		require.Equal(t, up, nodeEvent(e))

		// The Go node disconnects.
		g.do(nil, "disconnect", e.Name)
		require.Equal(t, down, nodeEvent(e))

		// Connect was called on the Go node, so it reconnects.
		g.do(nil, "connect", e.Name)
		require.Equal(t, up, nodeEvent(e))
		beam.Disconnect(t, e, g.name)
		require.Equal(t, down, nodeEvent(e))
		require.Equal(t, up, nodeEvent(e))
		require.Equal(t, "x", e.Eval("gen_server:call({agent, '%s'}, x)", g.name))
		g.Kill()
		require.Equal(t, down, nodeEvent(e))
		require.Equal(t, "pang", e.Eval("net_adm:ping('%s')", g.name))
		require.Equal(t, "none", e.Eval("receive {nodeup, _, _} -> nodeup after 0 -> none end"), "another connection was lost")
	})
}

// The Go node restarts before Erlang notices that it stopped, and Erlang must drop the old
// connection immediately.
func TestRestartReplacesStaleErlangConnection(t *testing.T) {
	t.Parallel()
	eachOTP(t, func(t *testing.T, o beam.OTP) {
		port := mapper(t)
		e := beam.StartErlang(t, o, "e@127.0.0.1", network(port))
		p := startProxy(t, erlangAddress(t, port, e))
		start := func() *child {
			g := startChild(t, childConfig{Name: "g@127.0.0.1", Silence: time.Second})
			g.do(nil, "address", e.Name, p.address())
			return g
		}
		e.Eval("net_kernel:monitor_nodes(true, [{node_type, all}])")
		g := start()
		g.connect(e.Name)
		require.Equal(t, "{nodeup,'g@127.0.0.1',hidden}", nodeEvent(e))
		e.Eval("G = gen_server:call({agent, '%s'}, {wish, self, []}), monitor(process, G)", g.name)
		p.pass(false, false)
		g.Kill()
		require.Equal(t, "['g@127.0.0.1']", e.Eval("nodes(hidden)"), "Erlang knows of nothing")
		g = start()
		p.pass(true, true)
		g.do(nil, "connect", e.Name)
		within(t, 5*time.Second, "link of the new incarnation", func() bool { return hasPeer(g, e.Name) })
		require.Equal(t, "{nodedown,'g@127.0.0.1',hidden}", nodeEvent(e))
		require.Equal(t, "{nodeup,'g@127.0.0.1',hidden}", nodeEvent(e))
		require.Equal(t, "noconnection", e.Eval("receive {'DOWN', _, process, G, R} -> R after 10000 -> none end"))
		require.Equal(t, "new", e.Eval("gen_server:call({agent, '%s'}, new)", g.name))
		require.Equal(t, "noproc", e.Eval("begin monitor(process, G), receive {'DOWN', _, process, G, S} -> S after 10000 -> none end end"))
	})
}

// Three Erlang nodes form a full mesh, with global's default prevention of overlapping partitions.
// One loses its connection to a Go node, which must not disconnect the Erlang nodes from each
// other.
func TestErlangMeshSurvivesLossOfGoConnection(t *testing.T) {
	t.Parallel()
	eachOTP(t, func(t *testing.T, o beam.OTP) {
		port := mapper(t)
		g := startChild(t, childConfig{Name: "g@127.0.0.1", EPMD: port})
		var mesh []*beam.Node
		for _, name := range []string{"a@127.0.0.1", "b@127.0.0.1", "c@127.0.0.1"} {
			e := beam.StartErlang(t, o, name, network(port), "-kernel", "connect_all", "true", "prevent_overlapping_partitions", "true")
			if len(mesh) > 0 {
				require.Equal(t, "pong", e.Eval("net_adm:ping('a@127.0.0.1')"))
			}
			require.Equal(t, "pong", e.Eval("net_adm:ping('%s')", g.name))
			mesh = append(mesh, e)
		}
		whole := func() {
			for _, e := range mesh {
				require.Equal(t, "ok", e.Eval("global:sync()"))
				expect.Eventually(t, e.Name+" to see the others", func() bool { return e.Eval("length(nodes())") == "2" })
			}
		}
		whole()
		for _, e := range mesh {
			e.Eval("net_kernel:monitor_nodes(true)")
		}
		beam.Disconnect(t, mesh[0], g.name)
		expect.Eventually(t, "the Go node to be apart from one", func() bool { return !hasPeer(g, "a@127.0.0.1") })
		require.Equal(t, "yes", mesh[0].Eval("global:register_name(still, self())"))
		whole()
		g.Kill()
		for _, e := range mesh {
			expect.Eventually(t, "Erlang to miss the Go node", func() bool { return e.Eval("nodes(hidden)") == "[]" })
		}
		require.Equal(t, "yes", mesh[1].Eval("global:register_name(yet, self())"))
		whole()
		for _, e := range mesh {
			require.Equal(t, "none", e.Eval("receive {nodedown, _} = X -> X after 0 -> none end"), "%s", e.Name)
		}
		// Check that global is active: losing a connection between two Erlang nodes closes others.
		e := mesh[2]
		beam.Disconnect(t, mesh[0], mesh[1].Name)
		require.NotEqual(t, "none", e.Eval("receive {nodedown, Y} -> Y after 10000 -> none end"))
	})
}
