-module(paxos_kv_call_tests).

-include_lib("eunit/include/eunit.hrl").

-define(SERVER, {?MODULE, node()}).

reply_is_returned_test() ->
    Pid = paxos_kv_fake:start(?MODULE, [{reply, answer}]),
    ?assertEqual({reply, answer}, paxos_kv_call:request(?SERVER, question, 5000)),
    ?assertEqual([question], paxos_kv_fake:asked(Pid)),
    paxos_kv_fake:stop(Pid).

request_to_missing_server_returns_noproc_test() ->
    ?assertEqual(noproc, paxos_kv_call:request(?SERVER, question, 5000)).

server_exit_makes_outcome_unknown_test() ->
    Pid = paxos_kv_fake:start(?MODULE, [die]),
    ?assertEqual(unknown, paxos_kv_call:request(?SERVER, question, 5000)),
    paxos_kv_fake:await(fun() -> not is_process_alive(Pid) end).

%% A reply that comes late leaves nothing in the mailbox.
late_reply_is_discarded_test() ->
    Late = spawn(fun() ->
        register(?MODULE, self()),
        receive {'$gen_call', From, _} -> receive go -> gen_server:reply(From, late) end end,
        receive done -> ok end
    end),
    paxos_kv_fake:await(fun() -> whereis(?MODULE) =:= Late end),
    ?assertEqual(unknown, paxos_kv_call:request(?SERVER, question, 1)),
    Late ! go,
    Late ! {flushed, self()},
    Late ! done,
    paxos_kv_fake:await(fun() -> not is_process_alive(Late) end),
    ?assertEqual(nothing, receive Any -> Any after 0 -> nothing end).

%% To a node that cannot be reached.
request_to_unreachable_node_is_unsent_test() ->
    ?assertEqual(unsent, paxos_kv_call:request({?MODULE, 'nobody@127.0.0.1'}, question, 5000)),
    ?assertEqual({error, no_node}, paxos_kv:get(k, [{at, 'nobody@127.0.0.1'}], 10)),
    ?assertEqual({error, no_node}, paxos_kv:get(k, [{at, 'nobody@127.0.0.1'}, {no_quorum, return}])).
