package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// The whole tree of a holder is gone before its successor starts. A process that is only linked to
// the tree, or was only spawned by it, keeps running.
func TestErlangHolderStopsWithItsTree(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	beam.AllAtOnce(t, func(t *testing.T, o beam.OTP) {
		_, nodes, network := erlclient.StartCluster(t)
		e := startTally(t, o, "trees", network, nodes...)
		e.LoadErlang("../testdata/trees.erl")
		e.Eval("ok = paxos_kv:wait_for_quorum(60000)")
		require.Equal(t, "[]", e.Eval(`trees:check([
			{[singleton, entity, name], [{S, lose} || S <- [linked, trapping, starting, late, plain]]},
			{[singleton, once], [{supervisor, lose}]},
			{[once], [{linked, lose}, {starting, lose}]},
			{[singleton], [{supervisor, stop_and_lose}]},
			{[entity], [{linked, stop}, {starting, stop}]}])`))
		require.Equal(t, "{14,[]}", e.Eval(`{length(tally:seen("process tree.* 500 ms")),
			tally:seen("within 5000 ms")}`))

		// The key is still held, so these trees get more time.
		require.Equal(t, "[]", e.Eval(`trees:check([
			{[singleton, entity], [{S, crash} || S <- [linked, starting, late, plain]]},
			{[singleton], [{supervisor, crash}, {linked, stop}]}])`))
	})
}

// As in a supervisor, the start function may return a pid of another node, or throw its result.
func TestErlangSingletonAcceptsChildrenOfSupervisors(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := startTally(t, beam.All()[0], "keeper", network, nodes...)
	far := beam.StartErlang(t, beam.All()[0], "far@127.0.0.1", network)
	e.LoadErlang("../testdata/trees.erl")
	far.LoadErlang("../testdata/trees.erl")
	require.Equal(t, "{'far@127.0.0.1',pong}", e.Eval("trees:check_remote('far@127.0.0.1')"))

	// The keeper does not wait for a node that is unresponsive.
	beam.AwaitEval(t, e, "length(tally:seen({[singleton, start], #{name => remote}}))", "2")
	far.Pause()
	e.Eval(`Key = {paxos_kv_singleton, remote}, {ok, _, Rev} = paxos_kv:get(Key, [rev], 60000),
		ok = paxos_kv:delete(Key, Rev, [{timeout, 60000}])`)
	beam.AwaitEval(t, e, "element(1, paxos_kv:get(Key))", "ok")
	far.Continue()

	e.Eval(`Throw = fun() -> throw(gen_event:start_link()) end,
		paxos_kv_singleton:start_link(thrown, #{id => it, start => {erlang, apply, [Throw, []]}})`)
	beam.AwaitEval(t, e, "is_pid(catch paxos_kv_singleton:whereis_name(thrown))", "true")
}
