%% Saves whose outcome the store cannot tell. The store has one key, and a script of what happens to
%% the next swaps.
-module(paxos_kv_entity_record_tests).

-include_lib("eunit/include/eunit.hrl").

-export([init/1, handle_call/3, handle_cast/2]).

record_test_() ->
    {timeout, 120, {setup, fun start/0, fun stop/1, [
        {"an indeterminate save that took effect is confirmed", {timeout, 60, fun confirmed/0}},
        {"an indeterminate save without effect is repeated", {timeout, 60, fun repeated/0}},
        {"an indeterminate save fails once a successor has the record", {timeout, 60, fun overtaken/0}},
        {"a save does not take the change of another client for its own", {timeout, 60, fun changed/0}},
        {"a release keeps a save that the slot has not heard of", {timeout, 60, fun released/0}}
    ]}}.

start() ->
    {ok, Store} = gen_server:start({local, ?MODULE}, ?MODULE, [], []),
    {Peer, _} = paxos_kv_fake:start_peer(Store),
    {ok, _} = application:ensure_all_started(paxos_kv),
    Peer.

stop(Peer) ->
    ok = application:stop(paxos_kv),
    ok = peer:stop(Peer),
    gen_server:stop(?MODULE).

owner() -> {whereis(?MODULE), 1}.

claim(Script) ->
    ok = gen_server:call(?MODULE, {script, Script}),
    {ok, Record} = paxos_kv_entity_record:claim(#{kind => kind, owner => owner()}, <<"id">>),
    Record.

%% The values that the key has had since the claim.
history() -> gen_server:call(?MODULE, history).

confirmed() ->
    {ok, Saved} = paxos_kv_entity_record:save({ok, 1}, claim([applied])),
    ?assertEqual({ok, 1}, paxos_kv_entity_record:state(Saved)),
    ?assertMatch({ok, _}, paxos_kv_entity_record:save({ok, 2}, Saved)),
    ?assertEqual([{owner(), 1}, {owner(), 2}], history()).

repeated() ->
    ?assertMatch({ok, _}, paxos_kv_entity_record:save({ok, 1}, claim([dropped, dropped]))),
    ?assertEqual([{owner(), 1}], history()).

overtaken() ->
    Successor = {{self(), 2}, 1},
    ?assertEqual({error, changed}, paxos_kv_entity_record:save({ok, 1}, claim([{overtaken, Successor}]))),
    ?assertEqual([Successor], history()).

changed() ->
    Record = claim([]),
    {ok, _} = paxos_kv_entity_record:save({ok, 1}, Record),
    ?assertEqual({error, changed}, paxos_kv_entity_record:save({ok, 1}, Record)).

released() ->
    Record = claim([]),
    {ok, _} = paxos_kv_entity_record:save({ok, 1}, Record),
    ok = paxos_kv_entity_record:release(wanted, Record),
    ?assertEqual([{owner(), 1}, {wanted, 1}], history()).

init([]) -> {ok, {[], []}}.

handle_call({script, Script}, _, _) -> {reply, ok, {[], Script}};
handle_call(history, _, {Values, _} = S) -> {reply, tl(lists:reverse(Values)), S};
handle_call({from, _, {ballot_clock, _}}, _, S) -> {reply, {ok, 0, os:system_time(microsecond)}, S};
handle_call({from, _, {put, _, Value, _}}, _, {_, Script}) -> {reply, {ok, Value, rev([Value]), true}, {[Value], Script}};
handle_call({from, _, {get, _, _}}, _, {Values, _} = S) -> {reply, {ok, hd(Values), rev(Values)}, S};
handle_call({from, _, {swap, _, Rev, Value, _}}, _, {Values, Script} = S) ->
    case {Rev =:= rev(Values), Script} of
        {false, _} -> {reply, {error, {changed, hd(Values), rev(Values)}}, S};
        {true, []} -> {reply, {ok, Value, rev([Value | Values])}, {[Value | Values], []}};
        {true, [applied | Rest]} -> {reply, {error, undecidable}, {[Value | Values], Rest}};
        {true, [dropped | Rest]} -> {reply, {error, undecidable}, {Values, Rest}};
        {true, [{overtaken, Other} | Rest]} -> {reply, {error, undecidable}, {[Other | Values], Rest}}
    end.

handle_cast(_, S) -> {noreply, S}.

rev(Values) -> {length(Values), <<"n">>, 1}.

alarm_backoff_is_spread_over_its_range_test() ->
    Check = fun({Earlier, Min, Max}) ->
                Delays = [paxos_kv_entity_record:alarm_backoff(Earlier) || _ <- lists:seq(1, 1000)],
                Tenths = [floor(10 * (Delay - Min) / (Max - Min + 1)) || Delay <- Delays],
                ?assertEqual(lists:seq(0, 9), lists:usort(Tenths))
            end,
    lists:foreach(Check, [{0, 500, 1500}, {5, 16000, 48000}, {6, 30000, 60000}, {99, 30000, 60000}]).
