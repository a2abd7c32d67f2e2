%% @private Watches the predecessors that the messages of one feeder wait for, as one set on a store
%% node: see watch_absence in docs/internals/requests.md. It sends no request while nothing changes.
%%
%% It exits when the set is lost, or the client has selected another node, because a node without a
%% quorum sends no events. The feeder then starts the next one, which takes the whole set from the
%% backlog. So this process may block, and a code reload may kill it.
-module(paxos_kv_entity_absences).

-behaviour(gen_server).

-export([start_link/1,
         add/3]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

-export_type([event/0]).

-type key() :: paxos_kv_entity_ticket:key().
%% The feeder gets {?MODULE, Event}. refused: these keys are not in the set. subscribed: all keys
%% that were refused so far are being added.
-type event() :: {absent | refused, [key()]} | subscribed.

-record(state, {
    feeder :: pid(),
    backlog :: paxos_kv_entity_backlog:backlog(),
    %% none until the first key.
    hold = none :: none | {unsupported, RetryAt :: paxos_kv_retry:deadline()} |
                   paxos_kv_holder:hold(),
    %% The keys to add, the latest first. Unless it is empty, a message flush is in flight.
    pending = [] :: [key()]
}).

%% The store's limit on the keys of one request.
-define(MAX_KEYS, 1024).
%% In milliseconds.
-define(SUBSCRIBE_TIMEOUT, 5000).
-define(NODE_CHECK_INTERVAL, 500).
%% The interval of subscriptions to a node that has refused one, in milliseconds.
-define(UPGRADE_CHECK_INTERVAL, 10000).
%% The delay of a request while the connection is full, in milliseconds.
-define(UNSENT_DELAY, 50).

%% @doc Starts the server for the calling feeder. At the VM's process limit, it waits.
-spec start_link(paxos_kv_entity_backlog:backlog()) -> pid().
start_link(Backlog) ->
    S = #state{feeder = self(), backlog = Backlog},
    paxos_kv_spawn:await(fun() -> proc_lib:spawn_link(?MODULE, init, [S]) end).

%% @doc Adds a message to the set after a delay, if it still has followers then.
-spec add(Server :: pid(), key(), Delay :: non_neg_integer()) -> ok.
add(Server, Key, 0) ->
    Server ! {add, Key},
    ok;
add(Server, Key, Delay) ->
    _ = erlang:send_after(Delay, Server, {add, Key}),
    ok.

-spec init(#state{}) -> no_return().
init(#state{backlog = Backlog} = S) ->
    gen_server:enter_loop(?MODULE, [], enqueue(paxos_kv_entity_backlog:awaited(Backlog), S)).

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({add, Key}, #state{backlog = Backlog} = S) ->
    {noreply, enqueue([Key || paxos_kv_entity_backlog:has_followers(Key, Backlog)], S)};
handle_info(flush, #state{hold = none} = S) ->
    self() ! check_node,
    handle_info(flush, subscribe(S));
handle_info(flush, #state{pending = Pending} = S) ->
    {Keys, Later} = take(?MAX_KEYS, Pending, []),
    Sent = enqueue(Later, S#state{pending = []}),
    {noreply, send(lists:usort(Keys), Sent)};
handle_info(check_node, #state{hold = Hold} = S) ->
    _ = erlang:send_after(?NODE_CHECK_INTERVAL, self(), check_node),
    {noreply, check_node(Hold, S)};
handle_info(Message, #state{hold = #{} = Hold} = S) ->
    case paxos_kv_holder:handle(Message, Hold, fun(Event) -> on_event(Event, S) end) of
        {ok, Next} ->
            {noreply, S#state{hold = Next}};
        {lost, _} ->
            exit(shutdown)
    end;
handle_info(_, S) ->
    {noreply, S}.

%% The keys that arrive before the flush share its request.
enqueue(Keys, #state{pending = []} = S) ->
    _ = [self() ! flush || Keys =/= []],
    S#state{pending = Keys};
enqueue(Keys, #state{pending = Pending} = S) ->
    S#state{pending = Keys ++ Pending}.

take(Count, [Key | Keys], Taken) when Count > 0 ->
    take(Count - 1, Keys, [Key | Taken]);
take(_, Keys, Taken) ->
    {Taken, Keys}.

subscribe(S) ->
    Call = paxos_kv_options:default([], paxos_kv_retry:deadline(?SUBSCRIBE_TIMEOUT)),
    case paxos_kv_holder:subscribe({watch_absence, []}, Call, paxos_kv_retry:deadline(0)) of
        {ok, Hold} ->
            notify(subscribed, S#state{hold = Hold});
        {error, Reason} when Reason =:= busy; element(1, Reason) =:= bad_request ->
            S#state{hold = {unsupported, paxos_kv_retry:deadline(?UPGRADE_CHECK_INTERVAL)}};
        {error, _} ->
            exit(shutdown)
    end.

send(Keys, #state{hold = {unsupported, _}} = S) ->
    notify({refused, Keys}, S);
send(Keys, #state{hold = Hold} = S) ->
    case paxos_kv_holder:extend({watch_absence, Keys}, Hold) of
        {reply, ok} ->
            S;
        {reply, {error, Reason}} when Reason =/= closed ->
            notify({refused, Keys}, S);
        unsent ->
            ok = timer:sleep(?UNSENT_DELAY),
            enqueue(Keys, S);
        _ ->
            exit(shutdown)
    end.

check_node({unsupported, RetryAt}, #state{backlog = Backlog} = S) ->
    case paxos_kv_retry:left(RetryAt) =:= 0 andalso subscribe(S) of
        false ->
            S;
        #state{hold = {unsupported, _}} = Refused ->
            Refused;
        Subscribed ->
            enqueue(paxos_kv_entity_backlog:awaited(Backlog), Subscribed)
    end;
check_node(#{node := Node}, S) ->
    _ = lists:member(paxos_kv_finder:selected(), [Node, undefined]) orelse exit(shutdown),
    S.

on_event({absent, _} = Event, S) ->
    notify(Event, S);
on_event(behind, _) ->
    exit(shutdown); % instead of the holder's failover
on_event(_, S) ->
    S.

notify(Event, #state{feeder = Feeder} = S) ->
    Feeder ! {?MODULE, Event},
    S.
