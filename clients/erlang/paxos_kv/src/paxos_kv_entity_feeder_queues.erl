%% @private The ready messages of each entity, and which of them get an attempt. An attempt lasts
%% from the feeder's check until the outcome. The limit for each entity keeps its backlog out of the
%% queues that all entities share.
-module(paxos_kv_entity_feeder_queues).

-export([new/0,
         push/2,
         finish/2,
         pause/2,
         resume/2]).

-export([has_begun/2,
         is_paused/2,
         ready/3]).

-export_type([queues/0,
              task/0]).

-type key() :: paxos_kv_entity_ticket:key().
%% run: the message is likely to run, so the instance's own check suffices.
-type task() :: {key(), check | {run, paxos_kv_entity_message:ended()}}.
%% The tasks whose attempts begin.
-type result() :: {[task()], queues()}.

%% The maximum number of attempts of one entity, and of entities with attempts.
-define(MAX_ATTEMPTS, 8).
-define(MAX_BUSY, 4096).

-record(entity, {
    ready = queue:new() :: queue:queue(task()),
    begun = [] :: [key()],
    %% The maximum number of attempts: none during a pause, and one until the next outcome.
    limit = ?MAX_ATTEMPTS :: 0..?MAX_ATTEMPTS
}).

-record(queues, {
    entities = #{} :: #{Id :: binary() => #entity{}},
    %% The number of entities with attempts.
    busy = 0 :: 0..?MAX_BUSY,
    %% The entities that have ready messages, no attempt and no pause.
    starved = queue:new() :: queue:queue(binary())
}).

-opaque queues() :: #queues{}.

-spec new() -> queues().
new() ->
    #queues{}.

-spec push(task(), queues()) -> result().
push({{_, _, _, Id}, _} = Task, #queues{entities = Entities} = Q) ->
    case Entities of
        #{Id := #entity{ready = Ready} = E} ->
            fill(Id, store(Id, E#entity{ready = queue:in(Task, Ready)}, Q));
        #{} ->
            admit(without_attempts(Id, #entity{ready = queue:from_list([Task])}, Q))
    end.

%% @doc Ends the attempt of a message.
-spec finish(key(), queues()) -> result().
finish({_, _, _, Id} = Key, Q) ->
    case entity(Id, Q) of
        #entity{limit = 0} = E ->
            end_attempt(Key, E, Q);
        E ->
            end_attempt(Key, E#entity{limit = ?MAX_ATTEMPTS}, Q)
    end.

%% @doc Ends the attempt of a message, and begins none for its entity until resume/2. The message
%% goes last, so that it cannot block the others if the obstacle is its own.
-spec pause(key(), queues()) -> result().
pause({_, _, _, Id} = Key, Q) ->
    #entity{ready = Ready} = E = entity(Id, Q),
    end_attempt(Key, E#entity{ready = queue:in({Key, check}, Ready), limit = 0}, Q).

-spec resume(Id :: binary(), queues()) -> result().
resume(Id, Q) ->
    case entity(Id, Q) of
        #entity{begun = []} = E ->
            admit(without_attempts(Id, E#entity{limit = 1}, Q));
        E ->
            {[], store(Id, E#entity{limit = 1}, Q)}
    end.

-spec has_begun(key(), queues()) -> boolean().
has_begun({_, _, _, Id} = Key, Q) ->
    lists:member(Key, (entity(Id, Q))#entity.begun).

-spec is_paused(Id :: binary(), queues()) -> boolean().
is_paused(Id, Q) ->
    (entity(Id, Q))#entity.limit =:= 0.

%% @doc Returns the first ready messages of an entity.
-spec ready(Id :: binary(), Max :: non_neg_integer(), queues()) -> [key()].
ready(Id, Max, Q) ->
    [Key || {Key, _} <- lists:sublist(queue:to_list((entity(Id, Q))#entity.ready), Max)].

end_attempt({_, _, _, Id} = Key, #entity{begun = [Key]} = E, #queues{busy = Busy} = Q) ->
    admit(without_attempts(Id, E#entity{begun = []}, Q#queues{busy = Busy - 1}));
end_attempt({_, _, _, Id} = Key, #entity{begun = Begun} = E, Q) ->
    fill(Id, store(Id, E#entity{begun = lists:delete(Key, Begun)}, Q)).

without_attempts(Id, #entity{limit = 0} = E, Q) ->
    store(Id, E, Q);
without_attempts(Id, #entity{ready = Ready} = E, #queues{starved = Starved} = Q) ->
    case queue:is_empty(Ready) of
        true ->
            Q#queues{entities = maps:remove(Id, Q#queues.entities)};
        false ->
            store(Id, E, Q#queues{starved = queue:in(Id, Starved)})
    end.

%% Begins the attempts of the first starved entity. No change makes room for more than one.
admit(#queues{busy = Busy, starved = Starved} = Q) ->
    case Busy < ?MAX_BUSY andalso queue:out(Starved) of
        {{value, Id}, Others} ->
            begin_next(Id, Q#queues{busy = Busy + 1, starved = Others});
        _ ->
            {[], Q}
    end.

%% A busy entity gets no further attempts while others are starved, so that they take turns.
fill(Id, #queues{starved = Starved} = Q) ->
    #entity{ready = Ready, begun = Begun, limit = Limit} = entity(Id, Q),
    case length(Begun) < Limit andalso queue:is_empty(Starved) andalso not queue:is_empty(Ready) of
        true ->
            begin_next(Id, Q);
        false ->
            {[], Q}
    end.

begin_next(Id, Q) ->
    #entity{ready = Ready, begun = Begun} = E = entity(Id, Q),
    {{value, {Key, _} = Task}, Later} = queue:out(Ready),
    {Tasks, Filled} = fill(Id, store(Id, E#entity{ready = Later, begun = [Key | Begun]}, Q)),
    {[Task | Tasks], Filled}.

entity(Id, #queues{entities = Entities}) ->
    maps:get(Id, Entities, #entity{}).

store(Id, Entity, #queues{entities = Entities} = Q) ->
    Q#queues{entities = Entities#{Id => Entity}}.
