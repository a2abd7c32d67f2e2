%% @private Waits for a host key or the key of a singleton, and holds it. The key is tied to this
%% process.
%%
%% Its parent gets `{Lock, standby}' if another holder has the key, `{Lock, {held, Rev}}' when this
%% one has, and `{Lock, {lost, Reason}}' after a failed attempt or a loss. Unlike paxos_kv_lock, the
%% process survives the loss: the parent stops its instances first, and then calls stop/1.
-module(paxos_kv_entity_lock).

-behaviour(gen_server).

-export([start_link/2,
         stop/1,
         retry_delay/1]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

%% The value of a host key, or keeper for the {Keeper, Holder} of a singleton.
-type value() :: serving | keeper.
-type state() ::
    {Parent :: pid(), {pending, paxos_kv_holder:pending()} | {held, paxos_kv_holder:hold()} | lost}.

%% The timeout of the first attempt, in milliseconds.
-define(TRY_TIMEOUT, 5000).

%% @doc Starts the process without waiting for it, which would scan the parent's mailbox.
-spec start_link(paxos_kv:key(), value()) -> pid().
start_link(Key, Value) ->
    paxos_kv_spawn:await(fun() -> proc_lib:spawn_link(?MODULE, init, [{self(), Key, Value}]) end).

%% @doc Stops the process, which erases its key and voids any attempt without a reply.
-spec stop(pid() | undefined) -> ok.
stop(undefined) ->
    ok;
stop(Lock) ->
    true = unlink(Lock),
    true = exit(Lock, kill),
    ok.

%% @doc Returns the milliseconds from a loss or an error to the next attempt.
-spec retry_delay(Reason :: term()) -> pos_integer().
retry_delay(Reason) when Reason =:= erased; Reason =:= indeterminate ->
    20;
retry_delay(_) ->
    500.

-spec init({pid(), paxos_kv:key(), value()}) -> no_return().
init({Parent, Key, keeper}) ->
    enter_loop(acquire(Parent, Key, {Parent, self()}), Parent);
init({Parent, Key, Value}) ->
    enter_loop(acquire(Parent, Key, Value), Parent).

-spec enter_loop(term(), pid()) -> no_return().
enter_loop(Response, Parent) ->
    gen_server:enter_loop(?MODULE, [], on_response(Response, Parent), self(), hibernate).

%% Only the first attempt passes the gate, because the second lasts as long as the other holder.
acquire(Parent, Key, Value) ->
    Call = paxos_kv_options:default([resume, {value, Value}], infinity),
    Try = fun() ->
              Deadline = paxos_kv_retry:deadline(?TRY_TIMEOUT),
              paxos_kv_holder:request(lock, {try_lock, Key, []}, Call#{deadline := Deadline})
          end,
    case paxos_kv_gate:run(Try, infinity) of
        {ok, {error, {locked, _}}} ->
            Parent ! {self(), standby},
            paxos_kv_holder:send_request({lock, Key, []}, Call#{no_quorum := return});
        {ok, Result} ->
            Result
    end.

on_response({pending, Pending}, Parent) ->
    {Parent, {pending, Pending}};
on_response({ok, #{what := {lost, _, Rev}} = Hold}, Parent) ->
    Parent ! {self(), {held, Rev}},
    {Parent, {held, Hold}};
on_response({error, Reason}, Parent) ->
    lose(Reason, Parent).

lose(Reason, Parent) ->
    Parent ! {self(), {lost, Reason}},
    {Parent, lost}.

-spec handle_call(term(), gen_server:from(), state()) -> {reply, term(), state()}.
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), state()) -> {noreply, state()}.
handle_info(Message, {Parent, {pending, Pending}}) ->
    {noreply, on_response(paxos_kv_holder:check_response(Message, Pending), Parent)};
handle_info(Message, {Parent, {held, Hold}}) ->
    case paxos_kv_holder:handle(Message, Hold, fun(_) -> ok end) of
        {ok, Next} ->
            {noreply, {Parent, {held, Next}}};
        {lost, Reason} ->
            {noreply, lose(Reason, Parent)}
    end;
handle_info(_, S) ->
    {noreply, S}.
