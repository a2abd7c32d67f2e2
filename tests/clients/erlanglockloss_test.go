package clients

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// lockLossEval defines Run and Trapping, which return the exit reason of a function in a new
// process, Break, which deletes the key of a lock and waits for its exit, and Mailbox.
const lockLossEval = `T = [{timeout, 30000}], Notify = [{on_loss, notify} | T],
Run = fun(F) -> {_, R} = spawn_monitor(fun() -> exit({returned, F()}) end), receive {'DOWN', R, _, _, Why} -> Why after 60000 -> hangs end end,
Break = fun(Key, L) -> R = monitor(process, L), ok = paxos_kv:delete_key(Key, T), receive {'DOWN', R, _, _, _} -> ok end end,
Mailbox = fun() -> element(2, process_info(self(), messages)) end,
Trapping = fun(F) -> Run(fun() -> process_flag(trap_exit, true), F() end) end, ok`

func TestErlangLockReportsOnlyItsLossToItsCaller(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := erlclient.Start(t, beam.All()[0], "loss@127.0.0.1", network, nodes[0])
	e.Eval("%s", lockLossEval)
	beam.Evals(t, e, [][2]string{
		// A caller that ignores the result stops.
		{"[begin {lost, F, _, Reason} = Run(fun() -> paxos_kv:F(F, T), paxos_kv:delete_key(F, T), timer:sleep(infinity) end), Reason end " +
			"|| F <- [lock, try_lock]]", "[erased,erased]"},
		{"Run(fun() -> {ok, L, Rev} = paxos_kv:lock(a, [rev | Notify]), Break(a, L), Mailbox() =:= [{paxos_kv, L, {lost, a, Rev, erased}}] end)",
			"{returned,true}"},
		{"Run(fun() -> {ok, L} = paxos_kv:lock(b, T), {ok, _, {Token, _, _}} = paxos_kv:get(b, [rev | T]), {ok, _, _} = paxos_kv:set_lock(L, 1, 30000), " +
			"{ok, Token} = paxos_kv:token(L), ok = paxos_kv:unlock(L, 30000), paxos_kv:token(L) end)", "{returned,{error,erased}}"},

		// Nothing remains after an unlock, an unlock by another process, or a failed attempt.
		{"Trapping(fun() -> {ok, L} = paxos_kv:lock(c, T), ok = paxos_kv:unlock(L, 30000), Mailbox() end)", "{returned,[]}"},
		{"Trapping(fun() -> {ok, L} = paxos_kv:lock(d, T), {returned, ok} = Run(fun() -> paxos_kv:unlock(L, 30000) end), " +
			"{process_info(self(), links), Mailbox()} end)", "{returned,{{links,[]},[]}}"},
		{"Trapping(fun() -> {ok, 1} = paxos_kv:put(e, 1, T), {paxos_kv:try_lock(e, T), Mailbox()} end)", "{returned,{{error,never_free},[]}}"},
		{"[Trapping(fun() -> {ok, L} = paxos_kv:lock(f, O), Break(f, L), {paxos_kv:unlock(L), Mailbox()} end) || O <- [T, Notify]]",
			"[{returned,{ok,[]}},{returned,{ok,[]}}]"},

		// The loss of the lock of a once stops only its function, which runs again.
		{"Runs = counters:new(1, []), Do = fun() -> counters:add(Runs, 1, 1), " +
			"counters:get(Runs, 1) > 1 orelse begin paxos_kv:delete_key({once, g}, T), timer:sleep(infinity) end end, " +
			"Run(fun() -> {paxos_kv:once(g, Do, T), Mailbox()} end)", "{returned,{{ok,true},[]}}"},
		{matchesError("paxos_kv:lock(h, [{on_loss, stop}])", "bad_request", "on_loss takes link or notify"), "true"},
	})
}
