package clients

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// matchesError returns an expression that is true if a call returns {error, {Reason, Text}}, and
// Text matches the regular expression cause. Otherwise it has the result of the call.
func matchesError(call, reason, cause string) string {
	return fmt.Sprintf(`(fun
		({error, {%s, <<Text/binary>>}} = Error) -> re:run(Text, %q) =/= nomatch orelse Error;
		(Other) -> {unexpected, Other}
	end)(%s)`, reason, cause, call)
}

// Every function of the client, on a node that knows one node of three.
func TestErlangClientWorksWithOneKnownNode(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		e := erlclient.Start(t, o, "client"+o.Release+"@127.0.0.1", network, nodes[0])
		all := erlclient.List(nodes)
		e.Eval("K = fun(Key) -> {%s, Key} end, Holder = spawn(fun() -> receive stop -> ok end end), ok", o.Release)
		beam.Evals(t, e, [][2]string{
			{"paxos_kv:wait_for_quorum()", "ok"},
			{"paxos_kv:start_bucket(other)", "ok"},
		})
		beam.AwaitEval(t, e, "lists:sort(nodes(connected))", all) // the call waits for them, but not for long
		beam.Evals(t, e, [][2]string{
			{"paxos_kv:get(K(k))", "{error,not_found}"},
			{"paxos_kv:get(K(k), [{default, d}])", "{ok,d}"},
			{"paxos_kv:put(K(k), #{a => [1|2]})", "{ok,#{a => [1|2]}}"},
			{"paxos_kv:put(K(k), w, [])", "{ok,#{a => [1|2]}}"},
			{"paxos_kv:put(K(k), w, #{}, infinity)", "{ok,#{a => [1|2]}}"},
			{"paxos_kv:get(K(k), #{stale => true}, 30000)", "{ok,#{a => [1|2]}}"},
			{"[paxos_kv:get(K(k), [{at, N}]) || N <- " + all + "]", "[{ok,#{a => [1|2]}},{ok,#{a => [1|2]}},{ok,#{a => [1|2]}}]"},
			{"{ok, #{a := [1|2]}, {C, N, I} = Rev} = paxos_kv:get(K(k), [rev]), is_integer(C) andalso is_binary(N) andalso is_integer(I)", "true"},
			{"{ok, #{a => [1|2]}, Rev} =:= paxos_kv:put(K(k), w, #{rev => true})", "true"},
			// On a busy machine the time may pass before the put has ended; then it is
			// put again.
			{"First = (fun Anew() -> Until = os:system_time(millisecond) + 3000, " +
				"case {paxos_kv:put(K(r), a, [rev, {until, Until}]), os:system_time(millisecond) >= Until} of " +
				"{{ok, a, R}, _} -> R; {{error, _}, true} -> Anew() end end)(), ok", "ok"},
			{"paxos_kv:pid(K(k))", "{error,not_found}"},
			{"paxos_kv:node(K(k), [{default, none}], 30000)", "{ok,none}"},
			{"paxos_kv:put(K(p), 1, [{pid, Holder}])", "{ok,1}"},
			{"paxos_kv:put(K(m), 1, #{pid => Holder, node => node(), key => K(p)})", "{ok,1}"},
			{"{ok, Holder} =:= paxos_kv:pid(K(p))", "true"},
			{"paxos_kv:node(K(m))", "{ok,'" + e.Name + "'}"},
			{"{ok, 1, Given} = paxos_kv:put(K(g), 1, [rev, {pid, Holder}]), [paxos_kv:release(K(g), Given) || _ <- [1, 2]]", "[ok,ok]"},
			{"{ok, 2, Later} = paxos_kv:put(K(g), 2, [rev, {pid, Holder}]), {paxos_kv:release(K(g), Given), paxos_kv:get(K(g))}", "{ok,{ok,2}}"},
			{"paxos_kv:release(K(k), Rev, #{bucket => 'PaxosKV'})", "{error,refused}"},
			{"element(1, element(2, paxos_kv:release(K(k), 1)))", "bad_request"},
			{"M = monitor(process, Holder), Holder ! stop, receive {'DOWN', M, _, _, _} -> stopped end", "stopped"},
			// A put waits a second for an answer about the process, and goes on without
			// it.
			{"(fun Again() -> Began = erlang:monotonic_time(millisecond), Answer = paxos_kv:put(K(d), 1, [{pid, Holder}]), " +
				"case Answer =:= {ok, 1} andalso erlang:monotonic_time(millisecond) - Began >= 1000 of " +
				"true -> Again(); false -> Answer end end)()", "{error,invalid_value}"},
			{"paxos_kv:put(K(d), 1, [{node, nobody@nowhere}])", "{error,invalid_value}"},
			{"paxos_kv:put(K(d), 1, [{until, 1}])", "{error,invalid_value}"},
			{"paxos_kv:put(K(b), 1, [{bucket, other}])", "{ok,1}"},
			{"paxos_kv:get(K(b), #{bucket => <<\"other\">>})", "{ok,1}"},
			{"paxos_kv:get(K(b))", "{error,not_found}"},
			{"paxos_kv:get(K(b), [{bucket, nobucket}])", "{error,unknown_bucket}"},
			{"element(1, element(2, paxos_kv:get(K(b), [strange])))", "bad_request"},
			{"{ok, Keys} = paxos_kv:keys(), [lists:member(K(Key), Keys) || Key <- [k, b]]", "[true,false]"},
			{"{ok, Ours} = paxos_kv:keys([{prefix, {" + o.Release + "}}]), {ok, Folded0} = paxos_kv:fold_keys(fun(X, A) -> [X | A] end, [], #{prefix => {" + o.Release + "}}), " +
				"{lists:sort(Folded0) =:= lists:sort(Ours), lists:member(K(k), Ours), [Key || Key <- Ours, element(1, Key) =/= " + o.Release + "]}", "{true,true,[]}"},
			{"In = fun(I) -> {sorted, " + o.Release + ", I} end, [paxos_kv:put(In(I), 0) || I <- [3, 1, 4, 2]], Sorted = [{prefix, {sorted, " + o.Release + "}}, sorted], " +
				"Numbers = fun({ok, Found}) -> [I || {_, _, I} <- Found] end, Numbers(paxos_kv:keys(Sorted))", "[1,2,3,4]"},
			{"Numbers(paxos_kv:keys([{start_after, In(1)}, {limit, 2} | Sorted]))", "[2,3]"},
			{"Numbers(paxos_kv:fold_keys(fun(X, A) -> [X | A] end, [], [{start_after, In(1)}, {limit, 2} | Sorted]))", "[4,3,2]"},
			{"{ok, Entries} = paxos_kv:keys([entries, {bucket, other}]), [{V, Ties} || {Key, V, _, Ties} <- Entries, Key =:= K(b)]", "[{1,[]}]"},
			{"[paxos_kv:put(K({long, I}), binary:copy(<<0>>, 200000), [{bucket, other}]) || I <- lists:seq(1, 12)], " +
				"{ok, _, Next} = paxos_kv:keys_after(<<>>, #{bucket => other, entries => true}), is_binary(Next)", "true"},
			{"{ok, Folded} = paxos_kv:fold_keys(fun(X, A) -> [element(1, X) | A] end, [], [entries, {bucket, other}]), {ok, AtOnce} = paxos_kv:keys([{bucket, other}]), " +
				"length(AtOnce) > 12 andalso lists:sort(Folded) =:= lists:sort(AtOnce)", "true"},
			{"{ok, Held} = paxos_kv:info(K(k)), lists:member({live, Rev, [], holds}, [H || {_, H} <- Held])", "true"},
			{"[N || {N, _} <- Held]", all},
			{"element(1, element(2, paxos_kv:info(K(k), [entries])))", "bad_request"},
			{"paxos_kv:cluster_size()", "{ok,3}"},
			{"paxos_kv:nodes()", "{ok," + all + "}"},
			{"paxos_kv:nodes_and_cluster_size()", "{ok,{" + all + ",3}}"},
			{"paxos_kv:quorum()", "{ok,true}"},
			{"paxos_kv:quorum(#{at => nobody@nowhere, timeout => 100})", "{error,no_node}"},
			{"paxos_kv:put(k, v, #{at => nobody@nowhere, timeout => 300})", "{error,no_node}"},
			{"paxos_kv:put(k, v, #{at => node(), timeout => 300})", "{error,no_node}"}, // there is no store
			{"paxos_kv:ping()", "pong"},
			{"paxos_kv:resize_cluster(3)", "ok"},
			{"paxos_kv:resize_cluster(2)", "{error,refused}"},
			{"element(1, element(2, paxos_kv:resize_cluster(2, [why])))", "refused"},
			{"element(1, element(2, paxos_kv:resize_cluster(many)))", "bad_request"},
			{"paxos_kv:subscribe()", "ok"},
			{"receive Any -> Any after 10000 -> nothing end", "quorum_reached"},
			{"paxos_kv:unsubscribe()", "ok"},
		})
		beam.AwaitEval(t, e, "[paxos_kv:get(K(Key)) || Key <- [p, m, r]]", "[{error,not_found},{error,not_found},{error,not_found}]")
		// A put at the moment in which the tombstone is collected may have an unknown
		// outcome.
		require.Equal(t, "true", e.Eval("(fun Anew() -> case paxos_kv:put(K(r), b, [rev]) of "+
			"{ok, b, Second} -> Second > First; {error, indeterminate} -> Anew() end end)()"), "a fencing token")
	})
}

// A node with another cookie is told that no node answers and why, not that there is no
// quorum.
func TestErlangClientReportsCookieMismatch(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	network.Cookie = "another"
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		e := erlclient.Start(t, o, "stranger"+o.Release+"@127.0.0.1", network, nodes[0])
		require.Equal(t, "{error,no_node}", e.Eval("paxos_kv:wait_for_quorum(1000)"))
		require.Regexp(t, `^{none,\[{'`+nodes[0].Name+`',"[^"]*same cookie[^"]*"}\]}$`,
			e.Eval("erpc:call(node(), paxos_kv_search, search, [undefined], 30000)"))
	})
}

// erlangUnitTests is the build of the client's EUnit modules.
var erlangUnitTests = beam.Build{
	Sources: []string{erlclient.Source + "/test"},
	Script:  "erlc -Werror -o out test/*.erl",
}

// The unit tests of the client.
func TestErlangClientUnitTestsPass(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	mapper := cluster.New(t, cluster.Setup{EPMD: true}).EPMDPort()
	beam.AllAtOnce(t, func(t *testing.T, o beam.OTP) {
		dir := erlclient.Build(t, o)
		o.Install(t, erlangUnitTests, dir+"/ebin/test")
		out, err := o.Command(dir, mapper, "env", "--chdir="+dir, "sh", "-c",
			"erl -noshell -name units"+o.Release+"@127.0.0.1 -setcookie units -start_epmd false -kernel logger_level none -pa ebin ebin/test "+
				`-eval 'halt(case eunit:test({dir, "ebin/test"}) of ok -> 0; _ -> 1 end).'`).CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Regexp(t, `All [0-9]+ tests passed`, string(out))
	})
}
