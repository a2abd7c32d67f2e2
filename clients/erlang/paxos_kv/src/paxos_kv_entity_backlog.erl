%% @private The keys of the messages that a host knows, within limits. An active message is ready
%% for an attempt, or in one. Any other waits for a timer or for a predecessor, and is not read.
%%
%% Only the process that has created a backlog changes it. The keys are in ETS tables, so that polls
%% read them without that process, and its garbage collections do not copy them.
-module(paxos_kv_entity_backlog).

-export([new/0,
         put/3,
         remove/2]).

-export([status/2,
         between/3,
         followers/2,
         has_followers/2,
         awaited/1,
         may_activate/2,
         may_wait/1]).

-export_type([backlog/0,
              status/0]).

-type key() :: paxos_kv_entity_ticket:key().
-type status() :: active | {timer, reference()} | {blocked, Predecessor :: key()}.

-record(backlog, {
    %% {Key, Status}, in the order of the messages' times.
    statuses :: ets:tid(),
    %% {{Predecessor, Follower}}, ordered.
    followers :: ets:tid(),
    %% {Id | total | reserved, ActiveMessages}, without zeros. reserved is the part of the total
    %% that is within the reserve of each entity.
    counts :: ets:tid()
}).

-opaque backlog() :: #backlog{}.

%% The maximum number of active messages on a host, and for one entity.
-define(MAX_ACTIVE, 262144).
-define(MAX_ACTIVE_PER_ENTITY, 16384).
%% The room of each entity when others have used up MAX_ACTIVE. The reserves together may hold twice
%% that limit. Only they count, because waiting messages become active without room.
-define(RESERVE_PER_ENTITY, 64).
%% The maximum number of waiting messages. A poll finds the others again.
-define(MAX_WAITING, 1048576).

-spec new() -> backlog().
new() ->
    #backlog{statuses = ets:new(?MODULE, [ordered_set]),
             followers = ets:new(?MODULE, [ordered_set]),
             counts = ets:new(?MODULE, [set])}.

%% @doc Adds a message, or replaces its status.
-spec put(key(), status(), backlog()) -> ok.
put(Key, Status, #backlog{statuses = Statuses, followers = Followers} = B) ->
    ok = leave(status(Key, B), Key, B),
    true = ets:insert(Statuses, {Key, Status}),
    case Status of
        active ->
            count_active(Key, 1, B);
        {blocked, Predecessor} ->
            true = ets:insert(Followers, {{Predecessor, Key}}),
            ok;
        {timer, _} ->
            ok
    end.

%% @doc Removes a message. Its followers stay blocked.
-spec remove(key(), backlog()) -> ok.
remove(Key, #backlog{statuses = Statuses} = B) ->
    ok = leave(status(Key, B), Key, B),
    true = ets:delete(Statuses, Key),
    ok.

leave(active, Key, B) ->
    count_active(Key, -1, B);
leave({blocked, Predecessor}, Key, #backlog{followers = Followers}) ->
    true = ets:delete(Followers, {Predecessor, Key}),
    ok;
leave({timer, Timer}, _, _) ->
    erlang:cancel_timer(Timer, [{async, true}, {info, false}]);
leave(unknown, _, _) ->
    ok.

count_active({_, _, _, Id}, Change, #backlog{counts = Counts}) ->
    Own = lookup(Counts, Id, 0),
    Names = [Id, total | [reserved || min(Own, Own + Change) < ?RESERVE_PER_ENTITY]],
    _ = [ets:delete(Counts, Name)
         || Name <- Names, ets:update_counter(Counts, Name, Change, {Name, 0}) =:= 0],
    ok.

-spec status(key(), backlog()) -> status() | unknown.
status(Key, #backlog{statuses = Statuses}) ->
    lookup(Statuses, Key, unknown).

%% @doc Returns the messages whose positions are above that of one key, and below that of another.
-spec between(After :: key(), Before :: key(), backlog()) -> [key()].
between({_, _, Low, _} = After, {_, _, High, _}, #backlog{statuses = Statuses}) ->
    Keys = keys_while(fun({_, _, Position, _}) -> Position < High end, After, Statuses),
    [Key || {_, _, Position, _} = Key <- Keys, Position > Low].

%% @doc Returns the messages that wait for a predecessor, the oldest first.
-spec followers(key(), backlog()) -> [key()].
followers(Predecessor, #backlog{followers = Followers}) ->
    IsFollower = fun({Awaited, _}) -> Awaited =:= Predecessor end,
    [Key || {_, Key} <- keys_while(IsFollower, before_followers(Predecessor), Followers)].

-spec has_followers(key(), backlog()) -> boolean().
has_followers(Predecessor, #backlog{followers = Followers}) ->
    case ets:next(Followers, before_followers(Predecessor)) of
        {Predecessor, _} ->
            true;
        _ ->
            false
    end.

%% An atom sorts before any tuple.
before_followers(Predecessor) ->
    {Predecessor, first}.

%% @doc Returns all messages that have followers.
-spec awaited(backlog()) -> [key()].
awaited(#backlog{followers = Followers}) ->
    lists:usort(ets:select(Followers, [{{{'$1', '_'}}, [], ['$1']}])).

%% @doc Whether there is room for a new active message.
-spec may_activate(key(), backlog()) -> boolean().
may_activate({_, _, _, Id}, #backlog{counts = Counts}) ->
    case lookup(Counts, total, 0) of
        Total when Total < ?MAX_ACTIVE ->
            lookup(Counts, Id, 0) < ?MAX_ACTIVE_PER_ENTITY;
        _ ->
            lookup(Counts, Id, 0) < ?RESERVE_PER_ENTITY
            andalso lookup(Counts, reserved, 0) < 2 * ?MAX_ACTIVE
    end.

-spec may_wait(backlog()) -> boolean().
may_wait(#backlog{statuses = Statuses, counts = Counts}) ->
    ets:info(Statuses, size) - lookup(Counts, total, 0) < ?MAX_WAITING.

lookup(Table, Key, Default) ->
    case ets:lookup(Table, Key) of
        [{_, Value}] ->
            Value;
        [] ->
            Default
    end.

keys_while(IsWanted, After, Table) ->
    Key = ets:next(Table, After),
    case Key =/= '$end_of_table' andalso IsWanted(Key) of
        true ->
            [Key | keys_while(IsWanted, Key, Table)];
        false ->
            []
    end.
