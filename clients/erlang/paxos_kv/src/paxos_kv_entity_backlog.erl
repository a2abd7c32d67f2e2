%% @private The keys of the messages that a host knows, within limits. An active message is being
%% read, is queued or runs. Any other waits for a timer or for a predecessor, and is not read.
-module(paxos_kv_entity_backlog).

-export([new/0,
         put/3,
         remove/2,
         status/2,
         keys/1,
         followers/2,
         has_followers/2,
         may_activate/2,
         may_wait/1]).

-export_type([backlog/0,
              status/0]).

-type key() :: paxos_kv_entity_ticket:key().
-type status() :: active | {timer, reference()} | {blocked, Predecessor :: key()}.

-record(backlog, {
    statuses = #{} :: #{key() => status()},
    followers = #{} :: #{key() => #{key() => true}},
    active = 0 :: non_neg_integer(),
    active_by_id = #{} :: #{binary() => pos_integer()}
}).

-opaque backlog() :: #backlog{}.

%% The maximum number of active messages on a host, and for one entity.
-define(MAX_ACTIVE, 4096).
-define(MAX_ACTIVE_PER_ENTITY, 1024).
%% The maximum number of waiting messages. A poll finds the others again.
-define(MAX_WAITING, 65536).

-spec new() -> backlog().
new() ->
    #backlog{}.

%% @doc Adds a message that is not in the backlog.
-spec put(key(), status(), backlog()) -> backlog().
put(Key, Status, #backlog{statuses = Statuses, followers = Followers} = B) ->
    Added = B#backlog{statuses = Statuses#{Key => Status}},
    case Status of
        active ->
            count_active(Key, 1, Added);
        {blocked, Predecessor} ->
            Others = maps:get(Predecessor, Followers, #{}),
            Added#backlog{followers = Followers#{Predecessor => Others#{Key => true}}};
        {timer, _} ->
            Added
    end.

%% @doc Removes a message. Its followers stay blocked.
-spec remove(key(), backlog()) -> backlog().
remove(Key, #backlog{statuses = Statuses, followers = Followers} = B) ->
    Removed = B#backlog{statuses = maps:remove(Key, Statuses)},
    case status(Key, B) of
        active ->
            count_active(Key, -1, Removed);
        {blocked, Predecessor} ->
            Others = maps:remove(Key, maps:get(Predecessor, Followers)),
            Removed#backlog{followers = put_unless(#{}, Predecessor, Others, Followers)};
        _ ->
            Removed
    end.

count_active({_, _, _, Id}, Change, #backlog{active = Active, active_by_id = ById} = B) ->
    B#backlog{active = Active + Change,
              active_by_id = put_unless(0, Id, maps:get(Id, ById, 0) + Change, ById)}.

put_unless(Empty, Key, Empty, Map) ->
    maps:remove(Key, Map);
put_unless(_, Key, Value, Map) ->
    Map#{Key => Value}.

-spec status(key(), backlog()) -> status() | unknown.
status(Key, #backlog{statuses = Statuses}) ->
    maps:get(Key, Statuses, unknown).

-spec keys(backlog()) -> [key()].
keys(#backlog{statuses = Statuses}) ->
    maps:keys(Statuses).

%% @doc Returns the messages that wait for a predecessor, the oldest first.
-spec followers(key(), backlog()) -> [key()].
followers(Predecessor, #backlog{followers = Followers}) ->
    lists:sort(maps:keys(maps:get(Predecessor, Followers, #{}))).

-spec has_followers(key(), backlog()) -> boolean().
has_followers(Predecessor, #backlog{followers = Followers}) ->
    is_map_key(Predecessor, Followers).

%% @doc An entity's first message is exempt from the total, which a few stuck entities can use up.
%% Only the number of entities is limited then.
-spec may_activate(key(), backlog()) -> boolean().
may_activate({_, _, _, Id}, #backlog{active = Active, active_by_id = ById}) ->
    case ById of
        #{Id := Count} ->
            Count < ?MAX_ACTIVE_PER_ENTITY andalso Active < ?MAX_ACTIVE;
        _ ->
            map_size(ById) < ?MAX_ACTIVE
    end.

-spec may_wait(backlog()) -> boolean().
may_wait(#backlog{statuses = Statuses, active = Active}) ->
    map_size(Statuses) - Active < ?MAX_WAITING.
