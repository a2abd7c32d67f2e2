%% @private Sends a call or a batch of casts to an instance, and follows its progress there.
%%
%% An instance is the user's own process, so no code of this client runs around its callbacks.
%% Each request is therefore preceded by a debug function of sys, which removes itself afterwards.
%% It records that the callback has begun, which the slot can still read after the instance has
%% exited. After the last request it sends `{handled, Tag}' to the slot, unless the callback has
%% returned a reply. It also measures the service time, from the send to the return, which thus
%% includes the work that the previous request has left to handle_continue/2.
%%
%% The instance sends each further cast of a batch to itself. Its mailbox thus has one request at a
%% time, and the signal to stop does not wait behind the others.
-module(paxos_kv_entity_delivery).

-export([new/1,
         probe/1,
         install/4,
         is_receipt/2,
         call/4,
         casts/4,
         begun/1,
         handled/1,
         on_event/3]).

-export_type([progress/0]).

%% The counters of one instance: see begun/1 and handled/1.
-opaque progress() :: {atomics:atomics_ref(), paxos_kv_entity_admission:samples()}.

-type awaited() :: {call, Tag :: term()} | {cast, term()}.
-type delivery() :: {Slot :: pid(), Tag :: reference(), progress()}.
%% SentAt is in monotonic microseconds.
-type trace() ::
    {sent, awaited(), Rest :: [term()], SentAt :: integer(), delivery()} |
    {begun, SentAt :: integer(), delivery()}.

%% The key under which an instance keeps the rest of a batch, which a message would copy.
-define(REST, {?MODULE, rest}).
%% The indexes of the counters.
-define(BEGUN, 1).
-define(HANDLED, 2).
%% After a cast that takes this long, the slot gets `progressed' although the batch continues, so
%% that it can acknowledge a waiting cast. In microseconds.
-define(SLOW_CAST, 1000).

-spec new(paxos_kv_entity_admission:samples()) -> progress().
new(Samples) ->
    {atomics:new(2, []), Samples}.

%% @doc Requests the behaviour of a process, as sys:get_status/1 does. The caller gets
%% `{probed, Status}' if the process handles system messages.
-spec probe(pid()) -> ok.
probe(Server) ->
    Server ! {system, {self(), probed}, get_status},
    ok.

%% @doc Sends a call, whose reply is `{Tag, Reply}'.
-spec call(pid(), term(), Tag :: reference(), progress()) -> ok.
call(Server, Request, Tag, Progress) ->
    trace(Server, {call, Tag}, [], {self(), Tag, Progress}),
    Server ! {'$gen_call', {self(), Tag}, Request},
    ok.

-spec casts(pid(), [term(), ...], Tag :: reference(), progress()) -> ok.
casts(Server, [Message | Rest], Tag, Progress) ->
    cast(Server, Message, Rest, {self(), Tag, Progress}).

cast(Server, Message, Rest, Delivery) ->
    trace(Server, {cast, Message}, Rest, Delivery),
    gen_server:cast(Server, Message).

trace(Server, Awaited, Rest, {_, Tag, _} = Delivery) ->
    SentAt = erlang:monotonic_time(microsecond),
    install(Server, Tag, fun ?MODULE:on_event/3, {sent, Awaited, Rest, SentAt, Delivery}).

%% @doc Like sys:install/2, but does not wait. The reply is sent to a reference, which drops it.
-spec install(pid(), Id :: term(), fun((State, term(), term()) -> State | done), State) -> ok.
install(Server, Id, Fun, State) ->
    Server ! {system, {make_ref(), ignored}, {debug, {install, {Id, Fun, State}}}},
    ok.

%% @doc Returns the number of requests that the instance has begun.
-spec begun(progress()) -> non_neg_integer().
begun({Counters, _}) ->
    atomics:get(Counters, ?BEGUN).

%% @doc Returns that number as of the last message `handled', which the slot may not have read yet.
-spec handled(progress()) -> non_neg_integer().
handled({Counters, _}) ->
    atomics:get(Counters, ?HANDLED).

%% @doc The debug function, which runs in the instance. Other processes may send to the instance
%% too. The first event after the receipt of a request follows the return of its callback.
-spec on_event(trace(), Event :: term(), Name :: term()) -> trace() | done.
on_event({sent, Awaited, Rest, SentAt, {_, _, {Counters, _}} = Delivery} = Trace, Event, _) ->
    case is_receipt(Event, Awaited) of
        true ->
            ok = atomics:add(Counters, ?BEGUN, 1),
            _ = [put(?REST, Rest) || Rest =/= []],
            {begun, SentAt, Delivery};
        false ->
            Trace
    end;
on_event({begun, SentAt, {_, _, {_, Samples}} = Delivery}, Event, _) ->
    Duration = erlang:monotonic_time(microsecond) - SentAt,
    ok = paxos_kv_entity_admission:add_sample(Duration, Samples),
    case Event of
        {out, _Reply, _To, _State} ->
            ok;
        _ ->
            continue(erase(?REST), Duration, Delivery)
    end,
    done.

continue([Message | Rest], Duration, {Slot, _, _} = Delivery) ->
    _ = put(?REST, Rest),
    _ = [Slot ! progressed || Duration >= ?SLOW_CAST],
    cast(self(), Message, [], Delivery);
continue(_, _, {Slot, Tag, {Counters, _} = Progress}) ->
    ok = atomics:put(Counters, ?HANDLED, begun(Progress)),
    Slot ! {handled, Tag},
    ok.

%% @doc Whether a debug event of a gen_server or a gen_statem is the receipt of a request.
-spec is_receipt(Event :: term(), awaited()) -> boolean().
is_receipt({in, {'$gen_call', {_, Tag}, _}}, {call, Tag}) ->
    true;
is_receipt({in, {'$gen_cast', Message}}, {cast, Message}) ->
    true;
is_receipt({in, {{call, {_, Tag}}, _}, _State}, {call, Tag}) ->
    true;
is_receipt({in, {cast, Message}, _State}, {cast, Message}) ->
    true;
is_receipt(_, _) ->
    false.
