-module(paxos_kv_entity_process_tests).

-behaviour(gen_statem).

-include_lib("eunit/include/eunit.hrl").

-export([callback_mode/0, init/1, handle_event/4]).

callback_mode() ->
    handle_event_function.

init(Actions) ->
    {ok, state, [], Actions}.

%% The machine is preempted in gen_statem after each callback, and waits in the next one.
handle_event(_, work, _, _) ->
    ok = timer:sleep(1),
    true = erlang:bump_reductions(4000),
    {keep_state_and_data, {next_event, internal, work}}.

at_rest_test_() ->
    [{timeout, 120, fun machine_between_two_events_is_not_at_rest/0},
     {timeout, 30, fun hibernating_machine_is_at_rest/0}].

machine_between_two_events_is_not_at_rest() ->
    {ok, Machine} = gen_statem:start(?MODULE, [], []),
    ok = await_rest(Machine),
    ok = gen_statem:cast(Machine, work),
    Rests = [Look || Look <- lists:seq(1, 200000), paxos_kv_entity_process:is_at_rest(Machine)],
    exit(Machine, kill),
    ?assertEqual([], Rests).

hibernating_machine_is_at_rest() ->
    {ok, Machine} = gen_statem:start(?MODULE, [hibernate], []),
    ?assertEqual(ok, await_rest(Machine)),
    exit(Machine, kill).

await_rest(Pid) ->
    case paxos_kv_entity_process:is_at_rest(Pid) of
        true ->
            ok;
        false ->
            ok = timer:sleep(1),
            await_rest(Pid)
    end.
