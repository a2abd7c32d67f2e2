%% @private Awaits the predecessors that paxos_kv_entity_absences could not add to its set, because
%% the store node is of release 0.6 or earlier, or has no room. It runs in the feeder.
%%
%% A limited number get a plain watch, and the followers of the others are checked after a delay.
%% One that the feeder knows gets neither: its attempt or a poll reports its end.
-module(paxos_kv_entity_feeder_fallback).

-export([new/1,
         handle/2]).

-export([await_end/2]).

-export_type([fallback/0]).

-type key() :: paxos_kv_entity_ticket:key().

-record(fallback, {
    backlog :: paxos_kv_entity_backlog:backlog(),
    %% The predecessors that have a job or a timer.
    awaited = #{} :: #{key() => true},
    jobs = #{} :: #{pid() => key()}
}).

-opaque fallback() :: #fallback{}.

%% The maximum number of watches, and how often a follower without one is read, in milliseconds.
-define(MAX_WATCHES, 1024).
-define(UNWATCHED_DELAY, 5000).
%% The interval at which a watched message is read, in milliseconds. A watch gets no events from a
%% node that has lost its quorum.
-define(WATCH_CHECK, 10000).
%% The delay after a failed watch, in milliseconds.
-define(RETRY_DELAY, 1000).

-spec new(paxos_kv_entity_backlog:backlog()) -> fallback().
new(Backlog) ->
    #fallback{backlog = Backlog}.

%% @doc Handles any message of the feeder, and returns the predecessors that may have ended.
-spec handle({paxos_kv_entity_absences, paxos_kv_entity_absences:event()} | term(), fallback()) ->
    {[key()], fallback()}.
handle({paxos_kv_entity_absences, {refused, Keys}}, #fallback{backlog = Backlog} = F) ->
    Unknown = [Key || Key <- Keys, paxos_kv_entity_backlog:status(Key, Backlog) =:= unknown],
    {[], lists:foldl(fun await/2, F, Unknown)};
handle({paxos_kv_entity_absences, subscribed}, #fallback{backlog = Backlog, jobs = Jobs}) ->
    lists:foreach(fun paxos_kv_job:stop/1, maps:keys(Jobs)),
    {[], new(Backlog)};
handle({'EXIT', Job, _}, #fallback{jobs = Jobs} = F) when is_map_key(Job, Jobs) ->
    {Key, Others} = maps:take(Job, Jobs),
    handle({?MODULE, Key}, F#fallback{jobs = Others});
handle({?MODULE, Key}, #fallback{awaited = Awaited} = F) when is_map_key(Key, Awaited) ->
    {[Key], F#fallback{awaited = maps:remove(Key, Awaited)}};
handle(_, F) ->
    {[], F}.

await(Key, #fallback{awaited = Awaited} = F) when is_map_key(Key, Awaited) ->
    F;
await(Key, #fallback{awaited = Awaited, jobs = Jobs} = F) when map_size(Jobs) < ?MAX_WATCHES ->
    Job = paxos_kv_job:start_link(?MODULE, await_end, [Key, F#fallback.backlog]),
    F#fallback{awaited = Awaited#{Key => true}, jobs = Jobs#{Job => Key}};
await(Key, #fallback{awaited = Awaited} = F) ->
    _ = erlang:send_after(paxos_kv_jitter:apply_to(?UNWATCHED_DELAY), self(), {?MODULE, Key}),
    F#fallback{awaited = Awaited#{Key => true}}.

%% @private Returns when a message is absent, has no followers, or cannot be watched.
-spec await_end(key(), paxos_kv_entity_backlog:backlog()) -> ok.
await_end(Key, Backlog) ->
    case paxos_kv:watch(Key) of
        {ok, Watch} ->
            await_end(Key, Watch, Backlog);
        {error, _} ->
            timer:sleep(paxos_kv_jitter:apply_to(?RETRY_DELAY))
    end.

%% An event is not linearizable, so it only prompts a read.
await_end(Key, Watch, Backlog) ->
    case paxos_kv_entity_backlog:has_followers(Key, Backlog) andalso paxos_kv:get(Key) of
        Ended when Ended =:= false; Ended =:= {error, not_found} ->
            ok;
        _ ->
            ok = await_event(Watch),
            await_end(Key, Watch, Backlog)
    end.

await_event(Watch) ->
    receive
        {paxos_kv, Watch, {chosen, _, _, _, _}} ->
            await_event(Watch);
        {paxos_kv, Watch, _} ->
            ok
    after ?WATCH_CHECK ->
        ok
    end.
