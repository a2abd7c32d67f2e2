%% The events of a host key and of its info key arrive in any order.
-module(paxos_kv_entity_members_tests).

-include_lib("eunit/include/eunit.hrl").

-define(HOST, {paxos_kv_entity_host, kind, self()}).
-define(INFO, {paxos_kv_entity_host, kind, self(), info}).
-define(REV, {1, <<"n">>, 1}).

info_stays_while_either_key_exists_test() ->
    Lock = {chosen, ?HOST, ?REV, serving, []},
    Unlock = {erased, ?HOST, ?REV},
    Put = {chosen, ?INFO, ?REV, #{version => 2, novelty => 1}, []},
    Erase = {erased, ?INFO, ?REV},
    ?assertEqual(unknown, version([Lock])),
    ?assertEqual(2, version([Lock, Put])),
    ?assertEqual(2, version([Put, Lock, Erase])),
    ?assertEqual(2, version([Put, Lock, Unlock, Lock])),
    ?assertEqual(unknown, version([Put, Lock, Erase, Unlock, Lock])),
    ?assertEqual(unknown, version([Put, Lock, Unlock, Erase, Lock])).

version(Events) ->
    Update = fun(Event, M) -> element(2, paxos_kv_entity_members:update(Event, M)) end,
    Members = lists:foldl(Update, paxos_kv_entity_members:new(kind), Events),
    [{_, Version}] = paxos_kv_entity_members:versions(Members),
    Version.
