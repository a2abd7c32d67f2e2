package dist_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/beam"

	"github.com/stretchr/testify/require"
)

// It also sends to aliases and to names with Elixir's prefix.
func TestErlangCallsInEveryFormGetReplies(t *testing.T) {
	t.Parallel()
	besideErlang(t, childConfig{}, func(t *testing.T, g *child, e *beam.Node) {
		for call, want := range map[string]string{
			"gen_server:call(A, x, infinity)":                                   "x",
			"gen_server:multi_call([G], agent, x)":                              "{[{'g@127.0.0.1',x}],[]}",
			"gen_server:multi_call([G, node()], agent, x, 9000)":                "{[{'g@127.0.0.1',x}],['e@127.0.0.1']}",
			"gen_server:multi_call([G], nobody, x, 9000)":                       "{[],['g@127.0.0.1']}",
			"gen_server:wait_response(gen_server:send_request(A, x), 9000)":     "{reply,x}",
			"gen_statem:call(A, x, {clean_timeout, 9000})":                      "x",
			"gen_statem:wait_response(gen_statem:send_request(A, x), 9000)":     "{reply,x}",
			"rpc:call(G, erlang, node, [])":                                     "{badrpc,notsup}",
			"rpc:multicall([G], erlang, node, [])":                              "{[{badrpc,notsup}],[]}",
			"rpc:block_call(G, erlang, node, [])":                               "{badrpc,notsup}",
			"catch erpc:call(G, erlang, node, [])":                              "{'EXIT',{{erpc,notsup},",
			"(catch gen_server:call({nobody, G}, x))":                           "{'EXIT',{noproc,",
			"A ! {'$gen_call', {self(), [my, own]}, x}, receive M -> M end":     "{[my,own],x}",
			"begin gen_server:abcast([G], agent, y), gen_server:call(A, x) end": "x",
			"gen_server:call({'Elixir.agent', G}, x)":                           "x",
			"net_adm:ping(G)": "pong",
			"begin {rex, G} ! {self(), features_request}, receive M -> M end end":                                      "{features_reply,'g@127.0.0.1',[]}",
			"begin B = gen_server:call(A, {wish, alias, []}), B ! <<\"z\">>, B ! {also, 1}, gen_server:call(A, x) end": "x",
		} {
			require.Contains(t, e.Eval("(fun(G) -> A = {agent, G}, %s end)('%s')", call, g.name), want, call)
		}
		require.ElementsMatch(t, []string{"cast y", "z", "[also 1]"}, waitLog(t, g, "agent", 3))
		require.Equal(t, "['g@127.0.0.1']", e.Eval("nodes(hidden)"))
		require.Equal(t, "{messages,[]}", e.Eval("process_info(self(), messages)"))
	})
}

// receiveOne is an Erlang expression for the next message.
const receiveOne = "receive M -> M after 10000 -> nothing end"

// wish makes the Erlang node send a request to a Go node's agent.
func wish(e *beam.Node, g *child, key, wish, with string) string {
	return e.Eval("gen_server:call({%s, '%s'}, {wish, %s, %s}, 20000)", key, g.name, wish, with)
}

// Erlang uses a link and two monitors. Arbitrary reasons must not become atoms, which Erlang never
// frees.
func TestErlangSeesExitOfGoProcess(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("long ", 100)
	goAndErlang(t, func(t *testing.T, g *child, e *beam.Node) {
		e.Eval("process_flag(trap_exit, true)")
		for i, c := range []struct{ reason, want string }{
			{"normal", "normal"},
			{"kill", "killed"},
			{"one-more", `<<"one-more">>`},
			{long, `<<"` + long + `">>`},
			{"exit(W, kill)", "killed"},
			{"exit(W, shutdown)", "shutdown"},
			{"exit(W, {too, long})", `<<"{too,long}">>`},
		} {
			g.do(nil, "spawn", "w", "worker", 0)
			e.Eval("W%d = gen_server:call({worker, '%s'}, {wish, self, []}), link(W%[1]d), M%[1]d = monitor(process, W%[1]d), "+
				"N%[1]d = monitor(process, {worker, '%[2]s'}), gen_server:call(W%[1]d, sync)", i, g.name)
			if strings.HasPrefix(c.reason, "exit") {
				e.Eval("(fun(W) -> %s end)(W%d)", c.reason, i)
			} else {
				g.do(nil, "end", "w", c.reason)
			}
			require.Equal(t, fmt.Sprintf("[%s,%[1]s,%[1]s]", c.want), e.Eval("[receive {'EXIT', W%d, A%[1]d} -> A%[1]d after 9000 -> none end, "+
				"receive {'DOWN', M%[1]d, process, W%[1]d, B%[1]d} -> B%[1]d after 9000 -> none end, "+
				"receive {'DOWN', N%[1]d, process, {worker, '%[2]s'}, C%[1]d} -> C%[1]d after 9000 -> none end]", i, g.name))
		}
		require.Equal(t, "none", e.Eval(`try binary_to_existing_atom(list_to_binary(["one", $-, "more"])) catch error:badarg -> none end`))
		require.Equal(t, "noproc", e.Eval("begin monitor(process, {nobody, '%s'}), receive {'DOWN', _, _, _, W} -> W after 9000 -> none end end", g.name))
		g.do(nil, "spawn", "last", "last", 0)
		e.Eval("monitor(process, {last, '%s'})", g.name)
		g.Kill()
		require.Equal(t, "noconnection", e.Eval("receive {'DOWN', _, _, _, V} -> V after 9000 -> none end"))
	})
}

func TestGoSeesExitOfErlangProcess(t *testing.T) {
	t.Parallel()
	goAndErlang(t, func(t *testing.T, g *child, e *beam.Node) {
		e.Eval("S = fun() -> spawn(fun() -> receive {stop, R} -> exit(R) end end) end")
		want := 0
		for _, reason := range []string{"normal", "{strange, [reason]}", "kill", "<<\"bin\">>"} {
			e.Eval("P%d = S()", want)
			wish(e, g, "agent", "watch", "P"+string(rune('0'+want)))
			e.Eval("exit(P%d, kill), P%d ! {stop, %s}", want, want, reason)
			want++
		}
		for _, line := range waitLog(t, g, "agent", want) {
			require.Equal(t, "DOWN pid killed", line)
		}
		e.Eval("register(named, S())")
		wish(e, g, "agent", "watchname", "{named, node()}")
		wish(e, g, "agent", "watchname", "{nobody, node()}")
		e.Eval("named ! {stop, {shutdown, [1,2,300]}}")
		log := waitLog(t, g, "agent", want+2)
		require.ElementsMatch(t, []string{"DOWN nobody noproc", "DOWN named {shutdown,[1,2,300]}"}, log[want:])
		e.Eval("Q = S()")
		wish(e, g, "agent", "watch", "Q")
		e.Kill()
		require.Equal(t, "DOWN pid noconnection", waitLog(t, g, "agent", want+3)[want+2])
		requireClean(t, g)
	})
}

// The monitoring process has a mailbox capacity of ten.
func TestMassExitLosesNoDown(t *testing.T) {
	t.Parallel()
	goAndErlang(t, func(t *testing.T, g *child, e *beam.Node) {
		const n = 10000
		g.do(nil, "spawn", "small", "small", 10)
		e.Eval("Ps = [spawn(fun() -> receive stop -> exit(bye) end end) || _ <- lists:seq(1, %d)], ok", n)
		wish(e, g, "small", "watch", "Ps")
		e.Eval("[P ! stop || P <- Ps], ok")
		require.Equal(t, n, count(waitLog(t, g, "small", n), "DOWN pid bye"))
		requireClean(t, g)
		e.Eval("Qs = [spawn(fun() -> receive stop -> exit(bye) end end) || _ <- lists:seq(1, %d)], ok", n)
		wish(e, g, "small", "watch", "Qs")
		e.Kill()
		require.Equal(t, n, count(waitLog(t, g, "small", 2*n), "DOWN pid noconnection"))
		requireClean(t, g)
	})
}

func count(log []string, start string) (n int) {
	for _, line := range log {
		if strings.HasPrefix(line, start) {
			n++
		}
	}
	return n
}

func TestLinksWithErlangPropagateExits(t *testing.T) {
	t.Parallel()
	goAndErlang(t, func(t *testing.T, g *child, e *beam.Node) {
		g.do(nil, "trap", "agent")
		e.Eval("S = fun() -> spawn(fun() -> process_flag(trap_exit, true), receive {'EXIT', _, R} -> exit(R); {stop, R} -> exit(R) end end) end")
		e.Eval("A = S(), B = S(), C = S(), D = S()")
		wish(e, g, "agent", "link", "[A, B, C, D]")
		wish(e, g, "agent", "unlink", "A")
		e.Eval("A ! {stop, unseen}")
		e.Eval("B ! {stop, {seen, 1}}")
		require.Equal(t, []string{"EXIT {seen,1}"}, waitLog(t, g, "agent", 1))
		// A new link after an unlink works, and links of the other side too.
		wish(e, g, "agent", "unlink", "C")
		wish(e, g, "agent", "link", "C")
		e.Eval("C ! {stop, again}")
		require.Equal(t, "EXIT again", waitLog(t, g, "agent", 2)[1])
		g.do(nil, "spawn", "w", "worker", 0)
		e.Eval("process_flag(trap_exit, true), W = gen_server:call({worker, '%s'}, {wish, self, []}), link(W), unlink(W), link(W)", g.name)
		e.Eval("exit(W, bang)")
		require.Equal(t, "{'EXIT',true,<<\"bang\">>}", e.Eval("receive {'EXIT', X, Y} -> {'EXIT', X =:= W, Y} after 9000 -> none end"))
		// A link to a process that does not exist, and one that ends with the node.
		e.Eval("link(W)")
		require.Equal(t, "noproc", e.Eval("receive {'EXIT', _, Z} -> Z after 9000 -> none end"))
		e.Kill()
		require.Equal(t, "EXIT noconnection", waitLog(t, g, "agent", 3)[2]) // D
		requireClean(t, g)
	})
}

func TestGoCallsErlang(t *testing.T) {
	t.Parallel()
	goAndErlang(t, func(t *testing.T, g *child, e *beam.Node) {
		e.Eval("Server = spawn(fun() -> receive {'$gen_call', {P, T} = F, {question, N}} -> gen_server:reply(F, [N | {P, T}]) end end)")
		require.Contains(t, wish(e, g, "agent", "call", "Server"), "[1|{<")
		e.Eval("Me = self()")
		wish(e, g, "agent", "send", "Me")
		require.Contains(t, e.Eval(receiveOne), "{from,<")
	})
}
