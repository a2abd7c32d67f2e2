package clients

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// retryingClient starts three nodes with the emptiable bucket jobs, and an Erlang client that is
// connected to all of them. asked is the node to which the client sends its next request; the
// Erlang variable Asked has its name.
func retryingClient(t *testing.T) (e *beam.Node, asked *cluster.Node) {
	t.Helper()
	return retryingClientOf(t, cluster.New(t, cluster.Setup{EPMD: true}))
}

// failoverClient is retryingClient with the default silence timeout, for tests that pause a node.
func failoverClient(t *testing.T) (e *beam.Node, asked *cluster.Node) {
	t.Helper()
	return retryingClientOf(t, cluster.New(t, cluster.Setup{EPMD: true, Silence: expect.ProductSilence}))
}

// retryingClientOf is retryingClient for a cluster with EPMD that has no nodes yet.
func retryingClientOf(t *testing.T, c *cluster.Cluster) (e *beam.Node, asked *cluster.Node) {
	t.Helper()
	var nodes []*cluster.Node
	for number := 1; number <= 3; number++ {
		nodes = append(nodes, c.StartNode(number, func(a *agent.Config) { a.Emptiable = []string{"jobs"} }))
	}
	c.WaitReady(nodes...)
	e = erlclient.Start(t, beam.All()[0], "retrying@127.0.0.1", erlclient.Network(c), nodes...)
	beam.Evals(t, e, [][2]string{{"paxos_kv:put(first, 1, [{bucket, jobs}, {timeout, 60000}])", "{ok,1}"}})
	beam.AwaitEval(t, e, "lists:sort(nodes(connected))", erlclient.List(nodes))
	asked = erlclient.Used(t, e, nodes)
	e.Eval("Asked = '%s'", asked.Name)
	// Succeeds repeats a call until it has a definite result, which an overloaded machine can
	// delay.
	e.Eval("Succeeds = fun Retry(Call) -> case Call() of {error, R} when R =/= not_found -> Retry(Call); Result -> Result end end, ok")
	return e, asked
}

// The first attempt of an empty stays in the mailbox of a paused node. When the node resumes, it
// must not erase the keys that were put after the call returned.
func TestAbandonedEmptyKeepsLaterKeys(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	e, asked := failoverClient(t)
	asked.Pause()
	beam.Evals(t, e, [][2]string{
		{"Succeeds(fun() -> paxos_kv:empty(jobs, [{timeout, 2000}]) end)", "ok"},
		{"Keys = lists:seq(1, 100), [{ok, K} = Succeeds(fun() -> paxos_kv:put(K, K, [{bucket, jobs}]) end) || K <- Keys], ok", "ok"},
	})
	asked.Continue()
	beam.Evals(t, e, [][2]string{
		{"There = [{bucket, jobs}, {at, Asked}], Succeeds(fun() -> paxos_kv:put(last, 1, There) end)", "{ok,1}"},
		{"[K || K <- Keys, Succeeds(fun() -> paxos_kv:get(K, There) end) =/= {ok, K}]", "[]"},
		{"Succeeds(fun() -> paxos_kv:get(first, There) end)", "{error,not_found}"},
	})
}

// The first attempt of a put stays in the mailbox of a paused node. When the node resumes, it must
// not recreate the key that the client has released meanwhile.
func TestAbandonedPutLeavesReleasedKeyFree(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	e, asked := failoverClient(t)
	asked.Pause()
	beam.Evals(t, e, [][2]string{
		{"{ok, mine, Rev} = Succeeds(fun() -> paxos_kv:put(job, mine, [rev, {pid, self()}, {timeout, 2000}]) end), ok", "ok"},
		{"Succeeds(fun() -> paxos_kv:release(job, Rev) end)", "ok"},
		{"Succeeds(fun() -> paxos_kv:get(job) end)", "{error,not_found}"},
	})
	asked.Continue()
	// This put follows the abandoned attempt through the same connection and the same queue.
	beam.Evals(t, e, [][2]string{{"Succeeds(fun() -> paxos_kv:put(job, next, [{pid, self()}, {at, Asked}]) end)", "{ok,next}"}})
}

// The first attempts for a lock and a name, and of an unlock, stay in the mailbox of a paused node.
// When the node resumes, they must neither take the freed keys nor free a later acquisition.
func TestAbandonedLockRequestsHaveNoEffect(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	e, asked := failoverClient(t)
	e.Eval(`Lock = fun(Key) -> Succeeds(fun() -> paxos_kv:lock(Key, [rev, {silence, 4000}, {on_loss, notify}]) end) end,
		{ok, First, Old} = Lock(again), Me = self(), ok`)
	asked.Pause()
	e.Eval(`Locker = fun() -> {ok, Held, _} = Lock(job), paxos_kv:unlock(Held) end,
		Namer = fun() ->
			ok = Succeeds(fun() -> paxos_kv_names:register(job, Me, 2000) end),
			Succeeds(fun() -> paxos_kv_names:unregister_name(job) end)
		end,
		Callers = [spawn(fun() -> Me ! {self(), F()}, timer:sleep(infinity) end)
			|| F <- [Locker, Namer, fun() -> paxos_kv:unlock(First) end]],
		[receive {Pid, _} -> ok end || Pid <- Callers],
		{ok, _, New} = Succeeds(fun() -> paxos_kv:lock(again, [rev, {silence, 60000}]) end), ok`)
	asked.Continue()
	// These puts follow the abandoned attempts through the same connection.
	beam.Evals(t, e, [][2]string{
		{"Put = fun(Key) -> Succeeds(fun() -> paxos_kv:put(Key, next, [rev, {at, Asked}]) end) end, ok", "ok"},
		{"{element(3, Put(again)) =:= New, New > Old}", "{true,true}"},
	})
	beam.AwaitEval(t, e, "[element(2, Put(Key)) || Key <- [job, {paxos_kv_names, job}]]", "[next,next]")
}

// A put above the frame limit would close the connection, and with it end the client's locks.
func TestOversizedErlangPutKeepsConnections(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	e, _ := retryingClient(t)
	beam.Evals(t, e, [][2]string{
		{"{ok, mine, Rev} = Succeeds(fun() -> paxos_kv:put(held, mine, [rev, {node, node()}]) end), ok", "ok"},
		{"ok = net_kernel:monitor_nodes(true, [{node_type, all}]), paxos_kv:put(big, binary:copy(<<0:8192>>, 129 * 1024))", "{error,too_large}"},
		{"Succeeds(fun() -> paxos_kv:get(held, [rev]) end) =:= {ok, mine, Rev}", "true"},
		{"receive {nodedown, Node, _} -> Node after 0 -> none end", "none"},
	})
}
