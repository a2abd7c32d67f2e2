package clients

import (
	"fmt"
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

func TestErlangCallbackFailuresAreLoggedWithIDAndStack(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := startTally(t, beam.All()[0], "faulty", network, nodes...)
	e.LoadErlang("../testdata/faulty.erl")
	e.Eval(`tally:host(kind, faulty, #{}),
		[Call(kind, Id, large) || Id <- [<<"exit">>, <<"large">>, <<"call">>]],
		Instance(kind, <<"terminate">>), tally:unhost(kind),
		Child = fun(Id) -> #{id => it, start => {gen_server, start_link, [faulty, Id, []]}} end,
		paxos_kv_singleton:start_link(spec, fun(_) -> faulty:fail(exit) end),
		paxos_kv_singleton:start_link(start, #{id => it, start => {faulty, fail, [exit]}}),
		paxos_kv_singleton:start_link(init, Child(<<"large">>)),
		{ok, Keeper} = paxos_kv_singleton:start_link(terminate, Child(<<"terminate">>)), ok`)
	beam.AwaitEval(t, e, "length(supervisor:which_children(Keeper))", "1")
	e.Eval(`gen_server:stop(Keeper), Runs = atomics:new(1, []),
		Task = fun() -> spawn_link(faulty, fail, [large]), timer:sleep(infinity) end,
		paxos_kv:once(job, fun() -> atomics:add_get(Runs, 1, 1) > 1 orelse Task() end, [{timeout, 60000}])`)

	subjects := []string{
		`entity <<"exit">>`, `entity <<"large">>`, `entity <<"call">>`, `entity <<"terminate">>`,
		"singleton spec", "singleton start", "singleton init", "singleton terminate", "once job",
	}
	for _, subject := range subjects {
		const withStack = `length([L || L <- tally:seen(%q), string:find(L, "faulty.erl") =/= nomatch])`
		beam.AwaitEval(t, e, fmt.Sprintf(withStack, subject), "1")
	}
}
