%% The outcome of a transaction and the admission of a key, with a store that follows a script of
%% requests and their replies.
-module(paxos_kv_entity_commit_tests).

-include_lib("eunit/include/eunit.hrl").

-export([init/1, handle_call/3, handle_cast/2]).

-define(KEY, {paxos_kv_entity, kind, <<"id">>}).
-define(REV(Counter), {Counter, <<"n">>, 1}).

commit_test_() ->
    Tests = [fun adopts_only_the_rev_of_its_own_value/0,
             fun only_a_success_proves_a_commit/0,
             fun only_a_first_rejection_spares_the_instance/0,
             fun receipt_is_read_before_the_time/0,
             fun receipts_are_limited_until_they_expire/0,
             fun time_of_a_message_waits_for_the_store/0],
    {timeout, 120, {setup, fun start/0, fun stop/1, [{timeout, 60, Test} || Test <- Tests]}}.

start() ->
    {ok, Store} = gen_server:start({local, ?MODULE}, ?MODULE, [], []),
    {Peer, _} = paxos_kv_fake:start_peer(Store),
    {ok, _} = application:ensure_all_started(paxos_kv),
    ok = paxos_kv:wait_for_quorum(60000),
    Peer.

stop(Peer) ->
    ok = application:stop(paxos_kv),
    ok = peer:stop(Peer),
    gen_server:stop(?MODULE).

%% Fun must make exactly the requests of the script.
play(Script, Fun) ->
    _ = gen_server:call(?MODULE, {script, Script}, infinity),
    Result = Fun(),
    ?assertEqual([], gen_server:call(?MODULE, {script, []}, infinity)),
    Result.

commit(Script) ->
    play(Script, fun() -> paxos_kv_entity_commit:run(?KEY, ?REV(1), {own, 1}, [{delete, m}]) end).

adopts_only_the_rev_of_its_own_value() ->
    Read = fun(Value) -> commit([{commit, ok}, {get, {ok, Value, ?REV(3)}}]) end,
    ?assertEqual({ok, ?REV(3)}, Read({own, 1})),
    ?assertEqual({error, changed}, Read({successor, 1})),
    ?assertEqual({error, changed}, Read({own, 2})).

only_a_success_proves_a_commit() ->
    Lost = {commit, {error, indeterminate}},
    ?assertEqual({ok, ?REV(3)}, commit([Lost, {commit, ok}, {get, {ok, {own, 1}, ?REV(3)}}])),
    [?assertEqual({error, indeterminate}, commit([Lost, {commit, {error, Reason}}]))
     || Reason <- [{changed, ?KEY}, full, too_large, refused]].

only_a_first_rejection_spares_the_instance() ->
    ?assertEqual({error, {rejected, too_large}}, commit([{commit, {error, too_large}}])),
    ?assertEqual({error, full}, commit([{commit, {error, full}}])).

receipt(Table) ->
    Key = #{key => <<"k">>, until => 1000, retention => 5000},
    paxos_kv_entity_receipt:new({#{name => kind, receipts => Table}, <<"id">>}, Key).

admit(Script, Table) ->
    play(Script, fun() -> paxos_kv_entity_receipt:admit(receipt(Table)) end).

absent_between(LowerMs, UpperMs) ->
    [{get, {error, not_found}}, {quorum_time, {ok, LowerMs * 1000, UpperMs * 1000}}].

receipt_is_read_before_the_time() ->
    Table = paxos_kv_entity_receipt:new_table(),
    ?assertEqual({ok, <<"saved">>}, admit([{get, {ok, <<"saved">>, ?REV(1), false, []}}], Table)),
    ?assertEqual({new, 0}, admit(absent_between(900, 1000), Table)),
    ?assertEqual({error, expired}, admit(absent_between(900, 1001), Table)),
    ?assertEqual({error, unavailable}, admit(absent_between(0, 900), Table)).

receipt_of_late_callback_has_not_expired_test() ->
    Receipt = receipt(paxos_kv_entity_receipt:new_table()),
    [?assertMatch([{create, _, _, [{until, Until}]}],
                  paxos_kv_entity_receipt:steps(<<>>, Now, Receipt))
     || {Now, Until} <- [{900, 36000}, {50000, 80000}]].

receipts_are_limited_until_they_expire() ->
    Table = paxos_kv_entity_receipt:new_table(),
    Receipt = receipt(Table),
    [ok = paxos_kv_entity_receipt:count(Receipt) || _ <- lists:seq(1, 250000)],
    ok = paxos_kv_entity_receipt:expire(36000, Table),
    ?assertEqual({error, busy}, admit(absent_between(1, 1), Table)),
    ?assertEqual({ok, <<"saved">>}, admit([{get, {ok, <<"saved">>, ?REV(1), false, []}}], Table)),
    ok = paxos_kv_entity_receipt:expire(37000, Table),
    ?assertEqual({new, 999}, admit(absent_between(1, 1), Table)).

%% Without its server, the clock has no estimate.
time_of_a_message_waits_for_the_store() ->
    ok = supervisor:terminate_child(paxos_kv_sup, clock),
    Script = [{quorum_time, {error, no_quorum}}, {quorum_time, {ok, 5000, 7000}}],
    ?assertEqual(7, play(Script, fun paxos_kv_entity_store:quorum_time/0)).

init([]) -> {ok, []}.

handle_call({script, Script}, _, Unused) -> {reply, Unused, Script};
handle_call({from, _, {ballot_clock, _}}, _, Script) -> {reply, {ok, 0, os:system_time(microsecond)}, Script};
handle_call({from, _, Request}, _, [{Name, Reply} | Rest]) when element(1, Request) =:= Name -> {reply, Reply, Rest}.

handle_cast(_, Script) -> {noreply, Script}.
