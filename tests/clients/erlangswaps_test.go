package clients

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/beam"
)

func TestErlangClientChangesValues(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	e, _ := retryingClient(t)
	beam.Evals(t, e, [][2]string{
		{"{ok, a, A} = paxos_kv:put(k, a, [mutable, rev]), {ok, b, B} = paxos_kv:swap(k, A, b), B > A", "true"},
		{"[paxos_kv:swap(k, A, c), paxos_kv:delete(k, A, #{since => true})] =:= [{error, {changed, b, B}}, {error, {changed, b, B, A}}]", "true"},
		{"[paxos_kv:get(k, [since]), paxos_kv:put(k, c, [mutable, created, since])] =:= [{ok, b, B, A}, {ok, b, B, false, A}]", "true"},
		{"[paxos_kv:delete(k, B), paxos_kv:delete(k, B), paxos_kv:swap(k, B, c)]", "[ok,{error,not_found},{error,not_found}]"},
		{"{ok, 1, P} = paxos_kv:put(permanent, 1, [rev]), paxos_kv:swap(permanent, P, 2)", "{error,refused}"},
		{"{error, {refused, Why}} = paxos_kv:update(permanent, fun(_) -> 2 end, [why]), string:find(Why, \"is permanent\") =/= nomatch", "true"},
		{"catch paxos_kv:update(k, fun(Cur) -> throw(Cur) end)", "{error,not_found}"},

		// A set needs no rev, and takes no key from its holder.
		{"{ok, 1, _} = paxos_kv:set({s, 1}, 1), {ok, 2, _} = paxos_kv:set({s, 1}, 2), paxos_kv:get({s, 1})", "{ok,2}"},
		{"[{ok, V, _} = paxos_kv:set({s, 2}, V, [{pid, self()}]) || V <- [1, 2]], paxos_kv:set({s, 2}, 3, [why])", "{error,locked}"},
		{"[paxos_kv:set(permanent, 2), paxos_kv:delete_prefix({}), paxos_kv:delete_prefix({s})]", "[{error,refused},{error,invalid_value},{ok,1,1}]"},

		// Concurrent updates, the first of which race to create the key.
		{"Add = fun({ok, N}) -> N + 1; ({error, not_found}) -> 1 end, Me = self(), " +
			"Adders = [spawn(fun() -> Me ! {self(), [paxos_kv:update(n, Add, [{bucket, jobs}, {timeout, 60000}]) || _ <- lists:seq(1, 10)]} end) || _ <- lists:seq(1, 10)], " +
			"lists:sort([N || Pid <- Adders, {ok, N, _} <- receive {Pid, Results} -> Results end]) =:= lists:seq(1, 100)", "true"},
		// The key is deleted between the read and the swap.
		{"{ok, 1, G} = paxos_kv:update(gone, Add), element(2, paxos_kv:update(gone, fun({ok, 1}) -> paxos_kv:delete(gone, G); ({error, not_found}) -> again end, [why]))", "again"},

		// The migration from a configuration, which a later run does not undo.
		{"{ok, Old} = paxos_kv_config:start_link(limits), [{ok, _} = paxos_kv_config:set(Old, V) || V <- [50, 100]], " +
			"Migrate = fun() -> {ok, Latest} = paxos_kv_config:latest(Old), paxos_kv:put(limits, Latest, [mutable]) end, Migrate()", "{ok,100}"},
		{"{ok, Watch} = paxos_kv:watch(limits), {ok, 101, _} = paxos_kv:update(limits, Add), Migrate()", "{ok,101}"},
		{"receive {paxos_kv, Watch, {chosen, limits, _, 101, _}} -> followed after 30000 -> nothing end", "followed"},
	})
}

// Holders keep their keys through renewals and changes of the value, and are notified of a delete.
func TestErlangHoldersSurviveChangesUntilDeleted(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	e, _ := retryingClient(t)
	e.LoadErlang("../testdata/single.erl")
	e.Eval("%s", cacheEval)
	e.Eval("Delete = fun(K) -> {ok, _, R} = paxos_kv:get(K, [rev]), ok = paxos_kv:delete(K, R) end, " +
		"Since = fun(K) -> case paxos_kv:get(K, [since]) of {ok, _, _, S} -> S; _ -> none end end, " +
		"[Name, Single] = [{paxos_kv_names, name}, {paxos_kv_singleton, single}], " +
		"ok = single:supervise(), ok = paxos_kv_names:register(name, self())")
	const cached = "Cached(name) andalso Cached(Single)"
	beam.AwaitEval(t, e, cached, "true")
	beam.Evals(t, e, [][2]string{
		{"Until = os:system_time(millisecond) + 600000, {ok, me, First} = paxos_kv:put(lease, me, [rev, {until, Until}]), " +
			"{ok, Lost} = paxos_kv:lost(lease, First), {ok, me, Second} = paxos_kv:renew(lease, First, Until + 1), " +
			"{ok, me, Third, First} = paxos_kv:renew(lease, First, Until + 2, [since]), First < Second andalso Second < Third", "true"},
		{"paxos_kv:renew(lease, Second, Until) =:= {ok, me, Third}", "true"},
		{"{ok, Lock, Token} = paxos_kv:lock(l, [rev, {bucket, jobs}]), [{ok, _, _} = paxos_kv:set_lock(Lock, V) || V <- [1, 2]], " +
			"{ok, 2, _, Token} = paxos_kv:get(l, [since, {bucket, jobs}]), [paxos_kv:unlock(Lock), paxos_kv:get(l, [{bucket, jobs}])]", "[ok,{error,not_found}]"},
		{"{ok, Stuck, StuckToken} = paxos_kv:lock(l, [rev, {on_loss, notify}]), Ref = monitor(process, Stuck), element(2, paxos_kv:set_lock(Stuck, busy))", "busy"},
		{"Child = whereis(single), [NameSince, SingleSince] = [Since(Name), Since(Single)], " +
			"[{ok, _, _} = paxos_kv:update(K, fun({ok, V}) -> V end) || K <- [Name, Single, Name, Single]], " +
			"[Since(Name), Since(Single), whereis(single)] =:= [NameSince, SingleSince, Child]", "true"},
		{cached, "true"},
		{"{is_process_alive(Stuck), is_process_alive(Lost)}", "{true,true}"},

		{"Delete(lease), receive {paxos_kv, Lost, {lost, lease, First, Reason}} -> Reason after 30000 -> nothing end", "erased"},
		{"paxos_kv:renew(lease, First, Until + 3)", "{error,erased}"},
		// The former holder has not handled its notice yet, and must not change its successor's
		// value.
		{"{ok, Late} = paxos_kv:lock(m, [{on_loss, notify}]), erlang:suspend_process(Late), Setter = spawn(fun() -> receive {go, From} -> From ! {set, paxos_kv:set_lock(Late, late, 60000)} end end), " +
			"Setter ! {go, self()}, ok", "ok"},
	})
	beam.AwaitEval(t, e, "process_info(Late, message_queue_len)", "{message_queue_len,1}")
	beam.Evals(t, e, [][2]string{
		{"Delete(m), {ok, _} = paxos_kv:lock(m, [{value, next}, {on_loss, notify}]), erlang:resume_process(Late), receive {set, Set} -> {Set, paxos_kv:get(m)} end", "{{error,erased},{ok,next}}"},
		{"Delete(l), receive {'DOWN', Ref, process, _, {lost, l, StuckToken, Cause}} -> Cause after 30000 -> nothing end", "erased"},
		{"paxos_kv:set_lock(Stuck, late)", "{error,erased}"},
		{"Delete(Name), Delete(Single)", "ok"},
	})
	// The name is registered again, the singleton restarts, and the cache has dropped the deleted
	// tenure.
	beam.AwaitEval(t, e, "{Since(Name) > NameSince, Since(Single) > SingleSince, is_process_alive(Child)}", "{true,true,false}")
	beam.AwaitEval(t, e, "Cached(name) andalso [R || {_, _, _, R, _} <- ets:lookup(paxos_kv_cached, Name)] =:= [Since(Name)]", "true")
}

// The first attempt of a swap stays in the mailbox of a paused node. The retry succeeds, and the
// swap takes effect once.
func TestAbandonedErlangSwapTakesEffectOnce(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	e, asked := failoverClient(t)
	e.Eval("{ok, 0, Rev} = paxos_kv:put(k, 0, [mutable, rev]), ok")
	asked.Pause()
	e.Eval("{ok, 1, Next} = paxos_kv:swap(k, Rev, 1, [{timeout, 8000}]), ok")
	asked.Continue()
	beam.AwaitEval(t, e, "paxos_kv:swap(k, Rev, 2, [{at, Asked}]) =:= {error, {changed, 1, Next}}", "true")
}

// A second attempt on another node would succeed, and the first could then overwrite later values.
func TestErlangSetIsNotRepeatedWithoutAReply(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	e, _ := retryingClient(t)
	e.Eval(`Call = (paxos_kv_options:default([], paxos_kv_retry:deadline(60000)))#{send => fun(_, _, _) -> self() ! sent, unknown end}, ok`)
	beam.Evals(t, e, [][2]string{
		{"[paxos_kv_retry:run(element(1, R), R, Call) || R <- [{set, k, 1, []}, {delete_key, k, []}, {delete_prefix, {k}, []}]]",
			"[{error,indeterminate},{error,indeterminate},{error,indeterminate}]"},
		{"[receive sent -> sent after 0 -> none end || _ <- [1, 2, 3, 4]]", "[sent,sent,sent,none]"},
	})
}

// The first attempt takes effect, but its node is paused before the reply arrives, and another
// client changes the key. The retry must not report that as a conflict.
func TestRetriedErlangChangeIsNoConflictAfterTakingEffect(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	e, asked := failoverClient(t)
	// Start(Kind, Request) runs a call whose first reply is withheld until it gets the message go.
	e.Eval(`Me = self(), Start = fun(Kind, Request) -> spawn(fun() ->
		Send = fun(To, Built, Ms) ->
			Outcome = paxos_kv_call:request(To, Built, Ms),
			case put(sent, true) of undefined -> Me ! {self(), Outcome}, receive go -> unknown end; true -> Outcome end
		end,
		Call = (paxos_kv_options:default([], paxos_kv_retry:deadline(60000)))#{send => Send},
		Me ! {self(), paxos_kv_retry:run(Kind, Request, Call)}
	end) end, Await = fun(Pid) -> receive {Pid, Result} -> Result end end, ok`)
	beam.Evals(t, e, [][2]string{
		{"[{ok, 0, S}, {ok, 0, D}] = [paxos_kv:put(K, 0, [mutable, rev]) || K <- [swapped, deleted]], " +
			"Calls = [Start(swap, {swap, swapped, S, 1, []}), Start(delete, {delete, deleted, D, []})], " +
			"[{reply, {ok, 1, Mine}}, {reply, ok}] = lists:map(Await, Calls), element(2, paxos_kv:swap(swapped, Mine, 2))", "2"},
	})
	asked.Pause()
	beam.Evals(t, e, [][2]string{
		{"[C ! go || C <- Calls], [R || R <- lists:map(Await, Calls), R =/= ok, R =/= {ok, 1, Mine}, R =/= {error, indeterminate}]", "[]"},
		{"Succeeds(fun() -> paxos_kv:get(swapped) end)", "{ok,2}"},
	})
	asked.Continue()
}
