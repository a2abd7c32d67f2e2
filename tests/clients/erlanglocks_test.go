package clients

import (
	"fmt"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// lockingNodes are nodes of two OTP releases, with the client.
func lockingNodes(t *testing.T) (nodes []*cluster.Node, a, b *beam.Node) {
	t.Helper()
	_, nodes, network := erlclient.StartCluster(t)
	both := make([]*beam.Node, 0, 2)
	for _, o := range beam.All()[:2] {
		both = append(both, erlclient.Start(t, o, "locks"+o.Release+"@127.0.0.1", network, nodes[0]))
	}
	return nodes, both[0], both[1]
}

// A lock has one holder. It is free when it is unlocked, when its holder ends, and when the node of
// that does; and a process that is linked with it ends when it is lost.
func TestErlangLockHasOneHolder(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	nodes, a, b := lockingNodes(t)
	beam.Evals(t, a, [][2]string{
		{"{ok, Lock, Rev} = paxos_kv:lock(l, [rev]), paxos_kv:get(l, [rev]) =:= {ok, node(), Rev}", "true"},
		{"paxos_kv:lock(l)", "{error,never_free}"},
		{"{ok, 1} = paxos_kv:put(on_it, 1, [{key, l}]), paxos_kv:lock(on_it)", "{error,never_free}"},
		{"Many = [element(2, paxos_kv:lock({many, N})) || N <- lists:seq(1, 250)], paxos_kv:lock({many, 1})", "{error,never_free}"},
		{"lists:usort([paxos_kv:unlock(L) || L <- Many])", "[ok]"},
	})
	beam.Evals(t, b, [][2]string{
		{"[paxos_kv:try_lock(l), paxos_kv:try_lock(l, [{timeout, 1 bsl 40}])]", "[{error,locked},{error,locked}]"},
		{"paxos_kv:lock(l, [{timeout, 100}])", "{error,timeout}"},
		{"{ok, 1} = paxos_kv:put(stays, 1), [paxos_kv:lock(stays), paxos_kv:try_lock(stays)]", "[{error,never_free},{error,never_free}]"},
		{"element(1, element(2, paxos_kv:lock(l, [{pid, self()}])))", "bad_request"},
		{"paxos_kv:lock(l, [{bucket, none}, {timeout, 1000}])", "{error,unknown_bucket}"},
		{"Me = self(), Next = fun(Name, Value) -> spawn(fun() -> {ok, L, R} = paxos_kv:lock(Name, [rev, {value, Value}, {timeout, infinity}]), " +
			"Me ! {has, Value, R}, receive stop -> Me ! {unlocked, paxos_kv:unlock(L)} end end) end, " +
			"Has = fun(Value) -> receive {has, Value, R} -> R after 30000 -> nothing end end, First = Next(l, first), ok", "ok"},
	})
	// Code that is loaded twice ends all who still run the first one.
	require.Equal(t, "true", a.Eval("_ = [{module, M} = begin code:purge(M), code:load_file(M) end || _ <- [1, 2], M <- [paxos_kv_lock, paxos_kv_lease]], "+
		"[code:purge(M) || M <- [paxos_kv_lock, paxos_kv_lease]], is_process_alive(Lock)"))
	// A suspended lock is unlocked when it goes on.
	beam.Evals(t, a, [][2]string{
		{"{ok, Asleep} = paxos_kv:lock(asleep), erlang:suspend_process(Asleep), paxos_kv:unlock(Asleep, 100)", "{error,timeout}"},
		{"erlang:resume_process(Asleep), paxos_kv:unlock(Asleep)", "ok"},
	})
	rev := a.Eval("Rev")
	require.Equal(t, "ok", a.Eval("paxos_kv:unlock(Lock)"))
	require.Equal(t, "true", b.Eval("Has(first) > %s", rev), "a fencing token")
	require.Equal(t, "ok", a.Eval("paxos_kv:unlock(Lock)"), "it has ended")
	beam.Evals(t, b, [][2]string{
		{"Second = Next(l, second), First ! stop, receive {unlocked, Free} -> Free after 30000 -> nothing end", "ok"},
		{"is_tuple(Has(second))", "true"},
		{"Third = Next(l, third), exit(Second, kill), is_tuple(Has(third))", "true"},
		{"paxos_kv:get(l)", "{ok,third}"},
	})

	// A program in Go has it.
	holder := nodes[1].Spawn()
	cluster.Put(t, nodes[1], cluster.Atom("go"), 1, cluster.Options{PIDs: cluster.PIDs(holder)})
	a.Eval("Before = self(), spawn(fun() -> {ok, L} = paxos_kv:lock(go, [{timeout, infinity}]), Before ! {go, paxos_kv:unlock(L)} end), ok")
	require.Equal(t, "{error,locked}", b.Eval("paxos_kv:try_lock(go)"))
	nodes[1].KillPID(holder)
	require.Equal(t, "ok", a.Eval("receive {go, Unlocked} -> Unlocked after 30000 -> nothing end"))

	// The holder's node goes, and then the store does.
	a.Eval("{Waiting, Ref} = spawn_monitor(fun() -> {ok, _} = paxos_kv:lock(l, #{timeout => infinity}), " +
		"Before ! linked, receive after infinity -> ok end end), ok")
	b.Kill()
	require.Equal(t, "{ok,'"+a.Name+"'}", a.Eval("receive linked -> paxos_kv:get(l) after 30000 -> nothing end"))
	for _, n := range nodes[:2] {
		n.Kill()
	}
	require.Regexp(t, "^{lost,l,no_quorum}$|^{lost,l,no_node}$",
		a.Eval("receive {'DOWN', Ref, process, _, {lost, l, _, Why}} -> {lost, l, Why} after 30000 -> nothing end"))
}

// What is done once has one result, also if it fails at first, or its node ends in the middle.
func TestErlangOnceHasOneResult(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, a, b := lockingNodes(t)
	beam.Evals(t, a, [][2]string{
		{"try paxos_kv:once(k, fun() -> throw(not_now) end) catch throw:Why -> Why end", "not_now"},
		{"paxos_kv:get(k)", "{error,not_found}"},
		{"paxos_kv:once(k, fun() -> node() end)", "{ok,'" + a.Name + "'}"},
		{"paxos_kv:once(in, fun() -> paxos_kv:once(in, fun() -> never end) end)", "{ok,{error,never_free}}"},
		{"Me = self(), spawn(fun() -> paxos_kv:once(long, fun() -> Me ! begun, receive never -> ok end end) end), receive begun -> begun after 30000 -> nothing end", "begun"},
	})
	require.Equal(t, "{ok,'"+a.Name+"'}", b.Eval("paxos_kv:once(k, fun() -> node() end)"))
	// Who waits gets the result when it is there, whoever has the lock.
	require.Equal(t, "{ok,there}", a.Eval("{ok, Turn} = paxos_kv:lock({once, late}), Caller = self(), "+
		"spawn(fun() -> Caller ! {once, paxos_kv:once(late, fun() -> mine end, [{timeout, infinity}])} end), "+
		"receive after 100 -> {ok, there} = paxos_kv:put(late, there) end, receive {once, Late} -> Late after 30000 -> nothing end"))
	b.Eval("Me = self(), spawn(fun() -> Me ! paxos_kv:once(long, fun() -> node() end, [{timeout, infinity}]) end), ok")
	a.Kill()
	require.Equal(t, "{ok,'"+b.Name+"'}", b.Eval("receive Result -> Result after 30000 -> nothing end"))
}

// No update of a configuration is lost, whoever makes it, and all see the same versions.
func TestErlangConfigLosesNoUpdate(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	nodes, a, b := lockingNodes(t)
	for _, e := range []*beam.Node{a, b} {
		beam.Evals(t, e, [][2]string{
			{"{ok, C} = paxos_kv_config:start_link(limits), paxos_kv_config:latest(C)", "{error,not_found}"},
			{"paxos_kv_config:subscribe(C)", "ok"},
		})
	}
	const each = 20
	count := fmt.Sprintf("[{ok, _} = paxos_kv_config:update(C, fun({ok, N}) -> N + 1; ({error, not_found}) -> 1 end) || _ <- lists:seq(1, %d)], ok", each)
	expect.Together(func() { a.Eval("%s", count) }, func() { b.Eval("%s", count) })
	for _, e := range []*beam.Node{a, b} {
		beam.AwaitEval(t, e, "paxos_kv_config:latest(C)", fmt.Sprintf("{ok,%d}", 2*each))
		require.Equal(t, "true", e.Eval("(fun Seen() -> receive {paxos_kv_config, limits, N} -> [N | Seen()] after 0 -> [] end end)() =:= lists:seq(1, %d)", 2*each))
	}
	require.Equal(t, "{ok,done}", a.Eval("paxos_kv_config:set(C, done)"))
	beam.AwaitEval(t, b, "paxos_kv_config:latest(C)", "{ok,done}")
	require.Equal(t, "{ok,done}", b.Eval("{ok, Later} = paxos_kv_config:start_link({local, later}, limits, []), paxos_kv_config:latest(later)"))

	// Programs in Go read and write the same keys.
	r, err := nodes[1].Get(etf.Tuple{cluster.Atom("config"), cluster.Atom("limits"), 2*each + 1}, cluster.Options{})
	require.NoError(t, err)
	require.Equal(t, cluster.Atom("done"), r.Value)
	cluster.Put(t, nodes[1], etf.Tuple{cluster.Atom("config"), cluster.Atom("limits"), 2*each + 2}, 7, cluster.Options{})
	beam.AwaitEval(t, b, "paxos_kv_config:latest(later)", "{ok,7}")
}

// A bucket that the client starts is there on all nodes. The store connects to a node that dials
// nobody.
func TestErlangStartsBucketsAndConnects(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := erlclient.Start(t, beam.All()[0], "starts@127.0.0.1", network, nodes[0])
	beam.AwaitEval(t, e, "paxos_kv:wait_for_bucket(jobs, 100)", "{error,unknown_bucket}") // on a busy machine it may be a timeout
	beam.AwaitEval(t, e, "paxos_kv:watch(k, [{bucket, jobs}, {timeout, 200}])", "{error,unknown_bucket}")
	beam.Evals(t, e, [][2]string{
		{matchesError("paxos_kv:wait_for_bucket(1)", "bad_request", "option bucket.* 1"), "true"},
		{"Me = self(), spawn(fun() -> Me ! paxos_kv:wait_for_bucket(jobs, infinity) end), paxos_kv:start_bucket(jobs)", "ok"},
		{"receive Up -> Up after 30000 -> nothing end", "ok"},
		{"[paxos_kv:put(k, 1, [{bucket, 'Elixir.jobs'}, {at, N}]) || N <- " + erlclient.List(nodes) + "]", "[{ok,1},{ok,1},{ok,1}]"},
		{"paxos_kv:empty(jobs)", "{error,refused}"},
		{"element(1, element(2, paxos_kv:start_bucket(\"\")))", "bad_request"},
		{"paxos_kv:connect(nobody@nowhere)", "{error,no_connection}"},
	})
	network.Passive = true
	passive := beam.StartErlang(t, beam.All()[0], "passive@127.0.0.1", network)
	require.Equal(t, "[]", passive.Eval("nodes(connected)"))
	require.Equal(t, "ok", e.Eval("paxos_kv:connect('%s', #{at => '%s'})", passive.Name, nodes[1].Name))
	beam.AwaitEval(t, passive, "nodes(connected)", "['"+nodes[1].Name+"']")
}
