%% The actor of ../app/counter.go in Erlang. An id starts with the name of its kind.
-module(planned_counter).

-behaviour(gen_server).

-export([send/4,
         message/1]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2,
         terminate/2]).

-define(TICK_INTERVAL, 200).
-define(SLOW_STOP_TIME, 3000).

-record(state, {id :: binary(), count :: non_neg_integer()}).

%% Sends a call or a cast, and records its acknowledgment. Options has fields of the message.
-spec send(call | cast, binary(), map(), timeout()) -> ok | {error, term()}.
send(Operation, Id, Options, Timeout) ->
    [Kind, _] = binary:split(Id, <<"/">>),
    #{sender := Sender, number := Number} = Message = message(Options),
    case paxos_kv_entity:Operation(binary_to_atom(Kind), Id, Message, Timeout) of
        {error, Reason} ->
            {error, Reason};
        _ ->
            planned_journal:add(acknowledged, Id, Number, Sender)
    end.

-spec message(map()) -> map().
message(Options) ->
    Sender = lists:concat([node(), "/", pid_to_list(self()), "/", os:getpid()]),
    Number = erlang:unique_integer([positive, monotonic]),
    maps:merge(#{work => 0}, Options#{sender => Sender, number => Number}).

-spec init(binary() | clock) -> {ok, #state{}}.
init(clock) ->
    process_flag(trap_exit, true),
    erlang:send_after(?TICK_INTERVAL, self(), tick),
    init(<<"singleton/clock">>);
init(Id) ->
    Count = paxos_kv_entity:load(0),
    planned_journal:add(started, Id, Count, ""),
    {ok, #state{id = Id, count = Count}}.

-spec handle_call(map(), gen_server:from(), #state{}) -> {reply, ok, #state{}}.
handle_call(Message, _From, #state{id = Id} = S) ->
    call_other_kind(Id, #{work => 100, cast_back => binary_to_list(Id)}),
    {reply, ok, handle(Message, S)}.

-spec handle_cast(map(), #state{}) -> {noreply, #state{}} | {stop, normal, #state{}}.
handle_cast(#{exit := true} = Message, S) ->
    {stop, normal, handle(Message, S)};
handle_cast(Message, S) ->
    {noreply, handle(Message, S)}.

-spec handle_info(tick, #state{}) -> {noreply, #state{}}.
handle_info(tick, S) ->
    erlang:send_after(?TICK_INTERVAL, self(), tick),
    {noreply, handle(message(#{}), S)}.

-spec terminate(term(), #state{}) -> ok.
terminate(_Reason, #state{id = Id, count = Count}) ->
    call_other_kind(Id, #{}),
    Node = atom_to_binary(node()),
    case {outage(), Id} of
        {{ok, Node}, <<"left/", _/binary>>} ->
            timer:sleep(?SLOW_STOP_TIME);
        _ ->
            ok
    end,
    ok = paxos_kv_entity:save(Count),
    planned_journal:note(stopped, Id).

handle(#{sender := Sender, number := Number, work := Work} = Message, #state{id = Id} = S) ->
    timer:sleep(Work),
    cast_back(Id, Message),
    cast_next_step(Id, Message),
    planned_journal:add(handled, Id, Number, Sender),
    S#state{count = S#state.count + 1}.

cast_back(Id, #{cast_back := [_ | _] = Caller}) ->
    cast_from(Id, "cast back", list_to_binary(Caller), #{});
cast_back(_, _) ->
    ok.

cast_next_step(Id, #{steps := Steps} = Message) when Steps > 0 ->
    cast_from(Id, "cast of the next step", Id, Message#{steps := Steps - 1});
cast_next_step(Id, #{endless := true} = Message) ->
    filelib:is_file(planned_journal:path("chains")) andalso
        cast_from(Id, "cast of the next step", Id, Message);
cast_next_step(_, _) ->
    ok.

cast_from(Id, Activity, To, Options) ->
    case send(cast, To, Options, 4500) of
        ok ->
            ok;
        {error, Reason} ->
            planned_journal:fail([Activity, " from ", Id], Reason)
    end.

call_other_kind(<<"left/front-", Number/binary>> = Id, Options) ->
    call_from(Id, <<"right/back-", Number/binary>>, Options);
call_other_kind(<<"right/front-", Number/binary>> = Id, Options) ->
    call_from(Id, <<"left/back-", Number/binary>>, Options);
call_other_kind(_, _) ->
    ok.

%% While all nodes stop, no host would take the call.
call_from(Id, Other, Options) ->
    case outage() =:= {error, enoent} andalso send(call, Other, Options, 4500) of
        {error, Reason} ->
            planned_journal:fail(["call between kinds from ", Id], Reason);
        _ ->
            ok
    end.

%% While all nodes stop, it returns the node on which terminate/2 is slow.
outage() ->
    file:read_file(planned_journal:path("outage")).
