%% @private Sends a call or a batch of casts to an instance, and follows its progress there.
%%
%% An instance is the user's own gen_server, so no code of this client runs around its callbacks.
%% Each request is therefore preceded by a debug function of sys, which removes itself afterwards.
%% It records that the callback has begun, which the slot can still read after the instance has
%% exited. After the last request it sends `{handled, Tag}' to the slot, unless the callback has
%% returned a reply.
%%
%% The instance sends each further cast of a batch to itself. Its mailbox thus has one request at a
%% time, and the signal to stop does not wait behind the others.
-module(paxos_kv_entity_delivery).

-export([new/0,
         call/4,
         casts/4,
         begun/1,
         handled/1,
         on_event/3]).

-export_type([progress/0]).

%% The counters of one instance: see begun/1 and handled/1.
-opaque progress() :: atomics:atomics_ref().

-type awaited() :: {call, reference()} | {cast, term()}.
-type delivery() :: {Slot :: pid(), Tag :: reference(), progress()}.
-type trace() :: {sent, awaited(), Rest :: [term()], delivery()} | {begun, delivery()}.

%% The key under which an instance keeps the rest of a batch, which a message would copy.
-define(REST, {?MODULE, rest}).
%% The indexes of the counters.
-define(BEGUN, 1).
-define(HANDLED, 2).

-spec new() -> progress().
new() ->
    atomics:new(2, []).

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

%% This is the message of sys:install/2, which would block the slot. The slot ignores the reply.
trace(Server, Awaited, Rest, {Slot, Tag, _} = Delivery) ->
    Install = {install, {Tag, fun ?MODULE:on_event/3, {sent, Awaited, Rest, Delivery}}},
    Server ! {system, {Slot, installed}, {debug, Install}},
    ok.

%% @doc Returns the number of requests that the instance has begun.
-spec begun(progress()) -> non_neg_integer().
begun(Progress) ->
    atomics:get(Progress, ?BEGUN).

%% @doc Returns that number as of the last message `handled', which the slot may not have read yet.
-spec handled(progress()) -> non_neg_integer().
handled(Progress) ->
    atomics:get(Progress, ?HANDLED).

%% @doc The debug function, which runs in the instance. Other processes may send to the instance
%% too. The first event after the receipt of a request follows the return of its callback.
-spec on_event(trace(), Event :: term(), Name :: term()) -> trace() | done.
on_event({sent, Awaited, Rest, {_, _, Progress} = Delivery} = Trace, Event, _) ->
    case is_receipt(Event, Awaited) of
        true ->
            ok = atomics:add(Progress, ?BEGUN, 1),
            _ = [put(?REST, Rest) || Rest =/= []],
            {begun, Delivery};
        false ->
            Trace
    end;
on_event({begun, _}, {out, _Reply, _To, _State}, _) ->
    done;
on_event({begun, Delivery}, _, _) ->
    continue(erase(?REST), Delivery),
    done.

continue([Message | Rest], Delivery) ->
    _ = put(?REST, Rest),
    cast(self(), Message, [], Delivery);
continue(_, {Slot, Tag, Progress}) ->
    ok = atomics:put(Progress, ?HANDLED, begun(Progress)),
    Slot ! {handled, Tag},
    ok.

is_receipt({in, {'$gen_call', {_, Tag}, _}}, {call, Tag}) ->
    true;
is_receipt({in, {'$gen_cast', Message}}, {cast, Message}) ->
    true;
is_receipt(_, _) ->
    false.
