%% The rules of hints, versions and the quorum's clock, against a store of mutable keys in memory.
%% The telemetry event of each request lets a test run a rival between any two requests.
-module(paxos_kv_entity_index_tests).

-include_lib("eunit/include/eunit.hrl").

-export([init/1, handle_call/3, handle_cast/2]).

-define(ID, <<"id">>).
-define(KEY, {paxos_kv_entity, kind, ?ID}).
-define(INDEX, {paxos_kv_entity_host, kind, index}).
%% The bounds of the quorum's time, which stands still, and a time far beyond them.
-define(LOWER, 1000000).
-define(UPPER, 1000010).
-define(LATER, 9000000).

index_test_() ->
    Tests = [fun sweep_keeps_hint_of_save_in_flight/0,
             fun sweep_keeps_hint_of_repeated_alarm/0,
             fun sweep_keeps_hint_of_new_claim/0,
             fun release_keeps_hint_of_new_claim/0,
             fun sweep_keeps_hint_of_restored_record/0,
             fun repair_repeats_after_restore/0,
             fun postponing_keeps_hint_until_release/0,
             fun failed_alarm_backs_off/0,
             fun alarm_without_reply_fails/0,
             fun claims_use_few_requests/0,
             fun lower_version_does_not_claim/0,
             fun later_release_keeps_record_and_hint/0,
             fun old_host_is_confirmed_by_reads/0,
             fun messages_are_dropped_concurrently/0,
             fun only_lower_bound_makes_time_due/0,
             fun waiters_share_requests_for_time/0],
    {timeout, 120, {setup, fun start/0, fun stop/1,
                    {foreach, fun reset/0, [{timeout, 60, Test} || Test <- Tests]}}}.

start() ->
    {ok, Store} = gen_server:start({local, ?MODULE}, ?MODULE, [], []),
    {Peer, Node} = paxos_kv_fake:start_peer(Store),
    Acceptor = [{local, 'PaxosKV.Acceptor'}, paxos_kv_fake, {relay, Store}, []],
    {ok, _} = erpc:call(Node, gen_server, start, Acceptor),
    {ok, _} = application:ensure_all_started(paxos_kv),
    ok = telemetry:attach(?MODULE, [paxos_kv, call, stop], fun after_request/4, []),
    paxos_kv_fake:await(fun() -> paxos_kv_clock:await_estimate() =/= unknown end),
    Peer.

stop(Peer) ->
    ok = application:stop(paxos_kv),
    ok = peer:stop(Peer),
    gen_server:stop(?MODULE).

reset() -> gen_server:call(?MODULE, reset).

%% Races

sweep_keeps_hint_of_save_in_flight() ->
    race(fun claim/0, fun(Claim) -> save(?LATER, Claim) end, fun sweep/0).

sweep_keeps_hint_of_repeated_alarm() ->
    Cancelled = fun() -> save(cancel, save(?LATER, claim())) end,
    race(Cancelled, fun(Claim) -> save(?LATER, Claim) end, fun sweep/0).

sweep_keeps_hint_of_new_claim() ->
    IdleWithHint = fun() ->
                       claim(),
                       set(?KEY, {idle, state})
                   end,
    race(IdleWithHint, fun(_) -> sweep() end, fun claim/0),
    race(IdleWithHint, fun(_) -> claim() end, fun sweep/0).

release_keeps_hint_of_new_claim() ->
    Saved = fun() -> save(?LATER + 1, save(?LATER, claim())) end,
    Moved = fun() ->
                ok = paxos_kv_entity_record:release(wanted, Saved()),
                claim()
            end,
    [race(Prepare, End, Rival)
     || Prepare <- [fun claim/0, Saved, Moved],
        End <- [fun release/1, fun paxos_kv_entity_record:delete/1],
        Rival <- [fun claim/0, fun sweep/0]].

sweep_keeps_hint_of_restored_record() ->
    Finished = fun() ->
                   restore_and_repair(),
                   set(?KEY, {idle, state})
               end,
    race(Finished, fun(_) -> sweep() end, fun restore_and_repair/0).

%% The second repair does nothing if the first has marked the index as complete.
repair_repeats_after_restore() ->
    race(fun() -> ok end, fun(_) -> repair() end, fun restore/0, fun repair/0).

race(Prepare, Action, Rival) -> race(Prepare, Action, Rival, fun() -> ok end).

%% Runs Rival after each request of Action in turn. A sweep must leave exactly the needed hints.
race(Prepare, Action, Rival, Finish) ->
    reset(),
    Alone = Prepare(),
    [_ | _] = Requests = requests(fun() -> Action(Alone) end),
    [begin
         reset(),
         Prepared = Prepare(),
         put(rival, {Step, Rival}),
         Action(Prepared),
         ?assertEqual(undefined, erase(rival)),
         Finish(),
         sweep(),
         ?assertEqual({Step, needed_hints()}, {Step, [Hint || {Hint, _} <- hints()]})
     end || Step <- lists:seq(1, length(Requests))].

after_request(_, _, #{request := delete_key}, _) ->
    gen_server:call(?MODULE, await_other, infinity);
after_request(_, _, #{request := Request}, _) ->
    is_list(get(requests)) andalso put(requests, [Request | get(requests)]),
    case erase(rival) of
        {1, Rival} -> Rival();
        {Step, Rival} -> put(rival, {Step - 1, Rival});
        undefined -> ok
    end.

requests(Action) ->
    put(requests, []),
    Action(),
    lists:reverse(erase(requests)).

needed_hints() ->
    case paxos_kv:get(?KEY) of
        {ok, Value} ->
            [remembered || element(1, Value) =/= idle] ++
                [{Wake, Token} || {_, _, #{alarm := {_, Wake, Token}}} <- [Value]];
        {error, not_found} -> []
    end.

%% Records

postponing_keeps_hint_until_release() ->
    Claim = save(?LATER, claim()),
    ?assertEqual([swap], requests(fun() -> save(?LATER + 5, Claim) end)),
    ?assertMatch({ok, {_, _, #{alarm := {?LATER + 5, ?LATER, _}}}}, paxos_kv:get(?KEY)),
    ?assertEqual({error, changed}, paxos_kv_entity_record:confirm(Claim)),
    release(Claim),
    ?assertMatch({ok, {idle, _, #{alarm := {At, At, _}}}}, paxos_kv:get(?KEY)).

failed_alarm_backs_off() ->
    Fail = fun(Delay, Claim) ->
               {ok, Failed} = paxos_kv_entity_record:fail_alarm(<<"down">>, Claim),
               #{at := 1, wake := Wake} = paxos_kv_entity_record:alarm(Failed),
               ?assert(Wake >= ?UPPER + Delay div 2 andalso Wake < ?UPPER + 120000),
               Failed
           end,
    First = save(0, claim()),
    Last = lists:foldl(Fail, First, [1000, 2000, 4000, 8000, 16000, 32000, 60000, 60000]),
    {ok, _} = paxos_kv_entity_record:fail_alarm(paxos_kv_entity_record:alarm(First), <<>>, First),
    ?assertMatch({ok, {_, _, #{failures := 8}}}, paxos_kv:get(?KEY)),
    ?assertMatch(#{failures := 0}, paxos_kv_entity_record:alarm(save(?LATER, Last))).

%% The test process is both the slot and the instance, and delivers the timeout itself.
alarm_without_reply_fails() ->
    Subject = {#{name => kind, alarms => true, shutdown => 1000, meter => paxos_kv_entity_meter:new(),
                 budget => paxos_kv_entity_budget:new()}, ?ID},
    Record = save(1, claim()),
    Pending = paxos_kv_entity_alarm:update(Record, paxos_kv_entity_alarm:new(Subject)),
    Due = await_due(Pending),
    Inbox = paxos_kv_entity_inbox:serve(self(), all, paxos_kv_entity_inbox:new(Subject, none)),
    {_, Offered} = paxos_kv_entity_alarm:advance(paxos_kv_entity_inbox:set_flow(all, Inbox), Due),
    {offer, {_, Tag}, Fired} = firing_step(),
    Steps = [{Tag, {paxos_kv_entity_firing, Step}} || Step <- [{began, Fired}, returned]],
    Deferred = lists:foldl(fun paxos_kv_entity_alarm:handle/2, Offered, Steps),
    [TimerTag] = [T || {_, {alarm, _} = T} <- tuple_to_list(Deferred)],
    ?assertEqual(none, firing_step()),

    TimedOut = paxos_kv_entity_alarm:handle({TimerTag, timeout}, Deferred),
    ?assertMatch({conclude, {failed, _}}, firing_step()),
    ?assertEqual(TimedOut, paxos_kv_entity_alarm:handle({Tag, ok}, TimedOut)).

await_due(Alarm) ->
    Serving = paxos_kv_entity_alarm:serve(self(), Alarm),
    case paxos_kv_entity_alarm:is_due(Serving) of
        true -> Serving;
        false -> receive {{alarm, _}, timeout} -> await_due(Serving) end
    end.

firing_step() ->
    receive {paxos_kv_entity_step, _, Step} -> Step after 0 -> none end.

claims_use_few_requests() ->
    Table = paxos_kv_entity_table:new(?MODULE),
    ok = paxos_kv_entity_record:release(wanted, claim()),
    ?assertEqual([put, swap], requests(fun claim/0)),
    {ok, Value, Rev} = paxos_kv:get(?KEY, [rev]),
    Prefetched = {Value, Rev, maps:from_list(hints())},
    Claim = fun() ->
                ok = paxos_kv_entity_table:set_prefetched(Table, ?ID, Prefetched),
                {ok, _} = claim(#{table => Table})
            end,
    ?assertEqual([swap, swap], requests(Claim)),
    set(?KEY, {idle, newer}),
    ?assertEqual({ok, newer}, paxos_kv_entity_record:state(element(2, Claim()))).

lower_version_does_not_claim() ->
    Table = paxos_kv_entity_table:new(?MODULE),
    {ok, Second} = claim(#{version => 2}),
    release(save(?LATER, Second)),
    {ok, Third} = claim(#{version => 3}),
    release(element(2, paxos_kv_entity_record:end_alarm(Third))),
    ?assertEqual({error, {version, 2, 1}}, claim(#{version => 1, table => Table})),
    ok = paxos_kv_entity_table:set_hosts(Table, [{{self(), 1}, 2}, {{whereis(init), 2}, unknown}]),
    ?assertEqual({owned, self()}, claim(#{version => 1, table => Table})),
    ?assertEqual({ok, {idle, state, #{version => 2}}}, paxos_kv:get(?KEY)).

later_release_keeps_record_and_hint() ->
    claim(),
    set(?KEY, {idle, state, #{novelty => 1}}),
    ?assertEqual({error, later_release}, claim(#{})),
    sweep(),
    ?assertMatch([_], hints()),
    set(?KEY, {idle, state, #{alarm => soon}}),
    ?assertEqual({error, not_a_record}, claim(#{})).

old_host_is_confirmed_by_reads() ->
    Table = paxos_kv_entity_table:new(?MODULE),
    ok = paxos_kv_entity_table:set_hosts(Table, [{{self(), 1}, unknown}]),
    {ok, Claim} = claim(#{table => Table}),
    Kind = #{name => kind, version => 1, remember => false, alarms => false},
    Outcomes = fun() ->
                   repair(),
                   {paxos_kv_entity_record:save({ok, state}, ?LATER, Claim),
                    paxos_kv_entity_join:prepare(Kind, whereis(?MODULE), true),
                    paxos_kv:get(?INDEX)}
               end,
    set({paxos_kv_entity_host, kind, self()}, serving),
    ?assertEqual({{error, old_hosts}, {error, old_hosts}, {ok, partial}}, Outcomes()),
    set({paxos_kv_entity_host, kind, self(), info}, #{}),
    ?assertMatch({{ok, _}, ok, {ok, complete}}, Outcomes()).

%% Messages

%% after_request/4 holds each delete_key until another has ended.
messages_are_dropped_concurrently() ->
    Key = fun(Id, Time) -> {paxos_kv_entity_mail, kind, <<Time:64, 0:128>>, Id} end,
    Kept = Key(<<"other">>, 2),
    [set(K, message) || K <- [Kept | [Key(?ID, Time) || Time <- lists:seq(2, 301)]]],
    ?assertEqual(ok, paxos_kv_entity_message:drop_all(kind, ?ID)),
    Left = paxos_kv_entity_message:fold(kind, 1, infinity, fun lists:append/2, []),
    ?assertEqual({ok, [Kept]}, Left).

%% The clock

only_lower_bound_makes_time_due() ->
    paxos_kv_fake:await(fun() -> paxos_kv_clock:time_until(?LOWER) =:= 0 end),
    paxos_kv_fake:await(fun() -> paxos_kv_clock:estimate() > ?UPPER + 1 end),
    ?assertNotEqual(0, paxos_kv_clock:time_until(?LOWER + 1)),
    ?assertEqual(60000, paxos_kv_clock:time_until(?LATER)).

waiters_share_requests_for_time() ->
    Clock = whereis(paxos_kv_clock),
    paxos_kv_fake:await(fun() -> paxos_kv_clock:estimate() > ?UPPER + 10 end),
    ok = sys:suspend(Clock),
    [paxos_kv_clock:time_until(?LOWER + 1) || _ <- lists:seq(1, 1000)],
    ok = sys:resume(Clock),
    ok = gen_server:call(Clock, await, infinity),
    ?assert(gen_server:call(?MODULE, time_requests) < 100).

%% Actions

claim() ->
    {ok, Claim} = claim(#{}),
    Claim.

claim(Fields) ->
    Mandate = Fields#{kind => kind, owner => {whereis(?MODULE), 1}, remember => true},
    paxos_kv_entity_record:claim(Mandate, ?ID).

save(Alarm, Claim) ->
    {ok, Saved} = paxos_kv_entity_record:save({ok, state}, Alarm, Claim),
    Saved.

release(Claim) -> paxos_kv_entity_record:release(idle, Claim).

set(Key, Value) -> {ok, _} = paxos_kv_entity_store:overwrite(Key, Value, unknown).

restore() ->
    set(?KEY, {wanted, state, #{alarm => {?LATER, ?LATER, 1}}}),
    ok = paxos_kv_entity_repair:mark_stale(kind).

repair() -> ok = paxos_kv_entity_repair:run(kind, true).

restore_and_repair() ->
    restore(),
    repair().

hints() ->
    All = fun(_, _) -> true end,
    {ok, Remembered} = paxos_kv_entity_hint:remembered(kind, All),
    {ok, Due} = paxos_kv_entity_hint:due(kind, 1, 2 * ?LATER, All),
    [{Hint, Rev} || {?ID, Hint, Rev} <- Remembered ++ Due].

%% Checks all hints, as the poll and the pass of another host do.
sweep() -> [paxos_kv_entity_hint:check(kind, ?ID, Hint, Rev) || {Hint, Rev} <- hints()].

%% The store

init([]) -> {ok, {#{}, 0}}.

handle_call(reset, _, _) -> {reply, ok, {#{}, 0}};
handle_call(time_requests, _, {_, Count} = S) -> {reply, Count, S};
handle_call({from, _, {quorum_time, _}}, _, {Keys, Count}) ->
    {reply, {ok, 1000 * ?LOWER, 1000 * ?UPPER}, {Keys, Count + 1}};
handle_call(await_other, From, S) ->
    case erase(waiting) of
        undefined -> put(waiting, From);
        Earlier -> [gen_server:reply(Caller, ok) || Caller <- [Earlier, From]]
    end,
    {noreply, S};
handle_call({from, _, Request}, _, {Keys, Count}) ->
    {Reply, Next} = serve(Request, maps:find(element(2, Request), Keys), Keys),
    {reply, Reply, {Next, Count}}.

handle_cast(_, S) -> {noreply, S}.

serve({ballot_clock, _}, _, Keys) -> {{ok, 0, os:system_time(microsecond)}, Keys};
serve({keys, Options}, _, Keys) ->
    Prefix = tuple_to_list(proplists:get_value(prefix, Options)),
    After = proplists:get_value(start_after, Options, {}),
    Entries = [{Key, Value, Rev, []} || {Key, {Value, Rev}} <- maps:to_list(Keys),
                                        lists:prefix(Prefix, tuple_to_list(Key)), Key > After],
    Listed = case proplists:get_bool(entries, Options) of
                 true -> Entries;
                 false -> [element(1, Entry) || Entry <- Entries]
             end,
    {{ok, lists:sort(Listed), done}, Keys};
serve({put, Key, Value, Options}, error, Keys) -> store(Key, Value, Options, Keys);
serve({put, _, _, Options}, {ok, Entry}, Keys) -> {reply(Entry, false, Options), Keys};
serve({get, _, Options}, {ok, Entry}, Keys) -> {reply(Entry, false, Options), Keys};
serve({swap, Key, Rev, Value, _}, {ok, {_, Rev}}, Keys) -> store(Key, Value, [rev], Keys);
serve({delete, Key, Rev, _}, {ok, {_, Rev}}, Keys) -> {ok, maps:remove(Key, Keys)};
serve({delete_key, Key, _}, {ok, _}, Keys) -> {ok, maps:remove(Key, Keys)};
serve(_, {ok, {Value, Rev}}, Keys) -> {{error, {changed, Value, Rev}}, Keys};
serve(_, error, Keys) -> {{error, not_found}, Keys}.

store(Key, Value, Options, Keys) ->
    Entry = {Value, {erlang:unique_integer([monotonic, positive]), <<"n">>, 1}},
    {reply(Entry, true, Options), Keys#{Key => Entry}}.

reply({Value, Rev}, Created, Options) ->
    case {lists:member(created, Options), lists:member(rev, Options)} of
        {true, _} -> {ok, Value, Rev, Created};
        {_, true} -> {ok, Value, Rev};
        _ -> {ok, Value}
    end.
