%% @private One request in a slot. Until it has a reply, it has a timer, which sends the slot
%% `{expired, Key}'. An instance replies to a call with `{{request, Key}, Reply}'.
-module(paxos_kv_entity_request).

-export([position/0,
         new/4,
         for_task/3,
         allow_cause/2,
         with_options/3,
         start_timer/1,
         decode/1,
         to_front/1,
         begun/1,
         begun/2,
         answer/2]).

-export([key/1,
         op/1,
         type/1,
         from/1,
         bytes/1,
         timeout/1,
         message/1,
         payload/1,
         task/1,
         notification/1,
         needs_confirmation/1,
         is_forced/1,
         drops_messages/1,
         span/1,
         lateness/1]).

-export_type([key/0,
              op/0,
              request/0]).

%% The position in the order of arrival, and in a list of casts. An adopted cast may have a negative
%% position.
-type key() :: {integer(), non_neg_integer()}.
%% lookup is a start with the reply that paxos_kv_singleton:child/1 expects. message is from
%% paxos_kv_entity_feeder.
-type op() :: paxos_kv_entity_route:op() | lookup | message.

-record(request, {
    key :: key(),
    op :: op(),
    from :: gen_server:from() | answered,
    body :: {encoded, binary()} | {decoded, term()} | {task, paxos_kv_entity_handling:task()} |
            {begun, in_time | late, paxos_kv_entity_meter:span()},
    %% The entity, if the caller accepts an error with a cause.
    subject = none :: paxos_kv_entity_report:subject() | none,
    %% The caller accepts a reply from a stale instance.
    accepts_stale = false :: boolean(),
    bytes :: non_neg_integer(),
    %% In milliseconds. The time is monotonic.
    arrived_at :: integer(),
    timeout :: non_neg_integer(),
    timer :: reference() | undefined
}).

-opaque request() :: #request{}.

%% More than any position.
-define(FRONT, (1 bsl 64)).

%% @doc Returns a position after all requests so far.
-spec position() -> pos_integer().
position() ->
    erlang:unique_integer([monotonic, positive]).

-spec new(gen_server:from() | answered, op(), Payload :: binary(), Timeout :: non_neg_integer()) ->
    request().
new(From, Op, Payload, Timeout) ->
    #request{key = {position(), 0}, op = Op, from = From,
             body = {encoded, Payload}, bytes = byte_size(Payload),
             arrived_at = erlang:monotonic_time(millisecond), timeout = Timeout}.

%% @doc Returns the request for a keyed call or a message, which the instance decodes itself.
-spec for_task(gen_server:from(), paxos_kv_entity_handling:task(), non_neg_integer()) -> request().
for_task(From, {once, Receipt, Payload}, Timeout) ->
    Task = {once, paxos_kv_entity_receipt:complete(Payload, Receipt), Payload},
    (new(From, once, Payload, Timeout))#request{body = {task, Task}};
for_task(From, {message, _, _} = Task, Timeout) ->
    (new(From, message, <<>>, Timeout))#request{body = {task, Task}}.

%% @doc Lets an error name a long callback of the entity as its cause.
-spec allow_cause(paxos_kv_entity_report:subject(), request()) -> request().
allow_cause(Subject, Q) ->
    Q#request{subject = Subject}.

%% @doc Applies the options of deliver. Each request with options accepts a cause.
-spec with_options(map(), paxos_kv_entity_report:subject(), request()) -> request().
with_options(#{stale := true}, Subject, #request{op = call} = Q) ->
    allow_cause(Subject, Q#request{accepts_stale = true});
with_options(#{pid := false}, Subject, #request{op = start} = Q) ->
    allow_cause(Subject, Q#request{accepts_stale = true});
with_options(_, Subject, Q) ->
    allow_cause(Subject, Q).

%% @doc Starts the timer of a request that gets no reply at once.
-spec start_timer(request()) -> request().
start_timer(#request{timer = undefined, from = From, key = Key} = Q) when From =/= answered ->
    Left = paxos_kv_retry:left(Q#request.arrived_at + Q#request.timeout),
    Q#request{timer = erlang:send_after(Left + 1, self(), {expired, Key})};
start_timer(Q) ->
    Q.

%% @doc Returns the requests for the inbox: the call itself, or each cast without its sender.
-spec decode(request()) -> {ok, [request()]} | {error, bad_request}.
decode(Q) ->
    try
        {ok, unpack(Q)}
    catch
        error:_ ->
            {error, bad_request}
    end.

unpack(#request{op = call, body = {encoded, Payload}} = Q) ->
    [Q#request{body = {decoded, binary_to_term(Payload)}}];
unpack(#request{op = cast, body = {encoded, Payload}} = Q) ->
    unpack_casts([Payload], Q);
unpack(#request{op = Op, body = {encoded, Payload}} = Q) when Op =:= casts; Op =:= adopt ->
    unpack_casts(binary_to_term(Payload), Q);
unpack(Q) ->
    [Q].

unpack_casts(Payloads, #request{key = {Position, _}} = Q) ->
    [Q#request{key = {Position, Index}, op = cast, from = answered, timer = undefined,
               body = {decoded, binary_to_term(Payload)}, bytes = byte_size(Payload)}
     || {Index, Payload} <- lists:enumerate(Payloads)].

%% @doc Places a request before all those that have kept their position.
-spec to_front(request()) -> request().
to_front(#request{key = {Position, Index}} = Q) ->
    Q#request{key = {Position - ?FRONT, Index}}.

%% @doc Frees the message of a request that has begun, and fixes its lateness and its span.
-spec begun(request()) -> request().
begun(Q) ->
    begun(span(Q), Q).

-spec begun(paxos_kv_entity_meter:span(), request()) -> request().
begun(Span, Q) ->
    case lateness(Q) of
        in_time ->
            Q#request{body = {begun, in_time, Span}};
        _ ->
            Q#request{body = {begun, late, Span}}
    end.

%% @doc Sends the reply, unless the request has one. With none, another module will send it.
-spec answer({ok | refused | moved | error, term()} | none, request()) -> request().
answer(_, #request{from = answered} = Q) ->
    Q;
answer(Reply, #request{from = From, op = Op, timer = Timer} = Q) ->
    Explained = paxos_kv_entity_callback:add_cause(Reply, Q#request.subject),
    _ = Reply =:= none orelse paxos_kv_entity_reply:send(From, Op, Explained),
    _ = is_reference(Timer) andalso erlang:cancel_timer(Timer, [{async, true}, {info, false}]),
    Q#request{from = answered, timer = undefined}.

-spec key(request()) -> key().
key(#request{key = Key}) ->
    Key.

-spec op(request()) -> op().
op(#request{op = Op}) ->
    Op.

-spec type(request()) -> call | cast | attempt | fire | lookup | delete | stop.
type(#request{op = Op}) when Op =:= casts; Op =:= adopt ->
    cast;
type(#request{op = Op}) when Op =:= once; Op =:= message ->
    attempt;
type(#request{op = Op}) when Op =:= start; Op =:= mail ->
    lookup;
type(#request{op = retry}) ->
    fire;
type(#request{op = Op}) ->
    Op.

-spec from(request()) -> gen_server:from() | answered.
from(#request{from = From}) ->
    From.

-spec bytes(request()) -> non_neg_integer().
bytes(#request{bytes = Bytes}) ->
    Bytes.

-spec timeout(request()) -> non_neg_integer().
timeout(#request{timeout = Timeout}) ->
    Timeout.

%% @doc Returns the message that the calling slot sends its instance for a decoded call or cast.
-spec message(request()) -> tuple().
message(#request{op = call, key = Key, body = {decoded, Term}}) ->
    {'$gen_call', {self(), {request, Key}}, Term};
message(#request{op = cast, body = {decoded, Term}}) ->
    {'$gen_cast', Term}.

%% @doc Encodes a decoded cast for another host.
-spec payload(request()) -> binary().
payload(#request{body = {decoded, Term}}) ->
    term_to_binary(Term).

-spec task(request()) -> paxos_kv_entity_handling:task().
task(#request{body = {task, Task}}) ->
    Task.

%% @doc Returns the payload of a request mail.
-spec notification(request()) -> binary() | none.
notification(#request{op = mail, body = {encoded, Payload}}) ->
    Payload;
notification(_) ->
    none.

%% @doc Whether the result has to wait for paxos_kv_entity_confirmation.
-spec needs_confirmation(request()) -> boolean().
needs_confirmation(#request{op = Op, accepts_stale = AcceptsStale}) ->
    (Op =:= call orelse Op =:= start) andalso not AcceptsStale.

%% @doc Whether the request is a delete with the option force.
-spec is_forced(request()) -> boolean().
is_forced(Q) ->
    is_delete_with(<<"force">>, Q).

%% @doc Whether the request is a delete with the option messages.
-spec drops_messages(request()) -> boolean().
drops_messages(Q) ->
    is_delete_with(<<"messages">>, Q).

is_delete_with(Option, #request{op = delete, body = {encoded, Payload}}) ->
    lists:member(Option, binary:split(Payload, <<" ">>, [global]));
is_delete_with(_, _) ->
    false.

%% @doc Returns the span of a begun request, or starts one for a decoded request.
-spec span(request()) -> paxos_kv_entity_meter:span().
span(#request{body = {begun, _, Span}}) ->
    Span;
span(#request{body = {decoded, Term}}) ->
    paxos_kv_entity_meter:start(paxos_kv_entity_meter:method(Term)).

%% @doc late: the request has waited for more than half of its timeout.
-spec lateness(request()) -> in_time | late | expired.
lateness(#request{body = {begun, Lateness, _}}) ->
    Lateness;
lateness(#request{arrived_at = ArrivedAt, timeout = Timeout}) ->
    case erlang:monotonic_time(millisecond) - ArrivedAt of
        Waited when Waited > Timeout ->
            expired;
        Waited when 2 * Waited > Timeout ->
            late;
        _ ->
            in_time
    end.
