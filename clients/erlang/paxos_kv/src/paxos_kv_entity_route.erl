%% @private Sends a request to an entity from the calling process. It sends the request again only
%% after an outcome that proves that it was not delivered.
-module(paxos_kv_entity_route).

-export([request/6,
         request/7,
         casts/3,
         hand_over/6,
         check_size/2]).

-export_type([op/0,
              result/0]).

-type op() :: call | cast | start | delete | stop | fire | retry | adopt | casts | once | mail.
-type result() ::
    {ok, term()} | {error, paxos_kv_entity:reason()} |
    {error, unavailable | busy | indeterminate, paxos_kv_entity:cause()}.

-record(request, {
    name :: atom(),
    %% A gen_server cast does not name its sender.
    sender = unknown :: pid() | unknown,
    op :: op(),
    id :: binary(),
    payload :: binary(),
    %% The options of deliver. Those of a keyed call are its key.
    options = #{} :: map(),
    %% Only in a handover: the version of the entity's state.
    version :: non_neg_integer() | undefined,
    %% The deadline of the hosts and of retries, and how much longer the caller waits for a reply.
    deadline :: paxos_kv_retry:deadline(),
    margin :: non_neg_integer(),
    attempts = 0 :: non_neg_integer(),
    %% The error if no time remains for another attempt.
    refusal = unavailable :: unavailable | not_repeatable,
    %% The last cause that a host has given.
    cause = none :: paxos_kv_entity:cause() | none
}).

%% The maximum size of an id, in bytes.
-define(MAX_ID, 1024).
%% The maximum size of an encoded request, in bytes: see paxos_kv_call.
-define(MAX_PAYLOAD, 64 * 1024 * 1024).
%% The most by which a host times out before the caller, so that its reply arrives, in milliseconds.
-define(REPLY_MARGIN, 100).
%% The timeout of gen_server casts, and the margin for the reply, in milliseconds. No caller waits,
%% and after a late refusal they could not be repeated.
-define(CASTS_TIMEOUT, 4500).
-define(CASTS_MARGIN, 60000).
%% How long one attempt waits for a connection, in milliseconds. The entity may move meanwhile.
-define(CONNECT_TIMEOUT, 1000).
%% The attempts that follow each other without a delay. A move takes up to three.
-define(IMMEDIATE_ATTEMPTS, 3).
%% The maximum delay between attempts, in milliseconds.
-define(MAX_BACKOFF, 128).
%% The timeout that a host gets instead of infinity, in milliseconds.
-define(MAX_TIMEOUT, 16#ffffffff).
%% The interval at which a keyed call checks that its host still has its key, in milliseconds.
-define(HOST_CHECK, 200).
%% How soon the delay of an entity ends when a request arrives for it, in milliseconds.
-define(PAUSE_CHECK, 5).

-spec request(Sender :: pid(), atom(), op(), binary(), term(), timeout()) -> result().
request(Sender, Name, Op, Id, Message, Timeout) ->
    request(Sender, Name, Op, Id, Message, #{}, Timeout).

%% @doc Like request/6, with options of deliver. With once, it makes one attempt of a keyed call:
%% see paxos_kv_entity_keyed. Any other options are omitted for a host that may not accept them.
-spec request(Sender :: pid(), atom(), op(), binary(), term(), Options :: map(), timeout()) ->
    result() | {refused, Reply :: term()}.
request(Sender, Name, Op, Id, Message, Options, Timeout) ->
    {Deadline, Margin} = split_timeout(Timeout),
    Payload = encode(Op, Message),
    case check_size(Id, byte_size(Payload)) of
        ok ->
            locate(#request{name = Name, sender = Sender, op = Op, id = Id, payload = Payload,
                            options = Options, deadline = Deadline, margin = Margin});
        Error ->
            Error
    end.

%% @doc Sends encoded gen_server casts, of which the entity's host accepts all or none.
-spec casts(atom(), binary(), [binary(), ...]) -> ok | {error, paxos_kv_entity:reason()}.
casts(Name, Id, Casts) ->
    {Op, Payload} = encode_casts(Casts),
    without_value(locate(#request{name = Name, op = Op, id = Id, payload = Payload,
                                  deadline = paxos_kv_retry:deadline(?CASTS_TIMEOUT),
                                  margin = ?CASTS_MARGIN})).

encode_casts([Cast]) ->
    {cast, Cast};
encode_casts(Casts) ->
    {casts, term_to_binary(Casts)}.

%% @doc Sends encoded casts to the other host on which a state of this version belongs, although the
%% entity has a local slot. It returns unavailable as soon as there is no such host.
-spec hand_over(atom(), adopt | cast, binary(), Version :: non_neg_integer(), Payload :: binary(),
                timeout()) -> ok | {error, paxos_kv_entity:reason()}.
hand_over(Name, Op, Id, Version, Payload, Timeout) ->
    {Deadline, Margin} = split_timeout(Timeout),
    without_value(locate(#request{name = Name, op = Op, id = Id, payload = Payload,
                                  version = Version, deadline = Deadline, margin = Margin})).

without_value({ok, _}) ->
    ok;
without_value({error, Reason, _Cause}) ->
    {error, Reason};
without_value(Error) ->
    Error.

%% No attempt begins within the margin, where its refusal could be late and become indeterminate.
split_timeout(infinity) ->
    {infinity, 0};
split_timeout(Timeout) ->
    Margin = min(?REPLY_MARGIN, Timeout div 10),
    {paxos_kv_retry:deadline(Timeout - Margin), Margin}.

%% Requests and replies travel as binaries, because ergo's codec alters some terms.
encode(Op, Message) when Op =:= call; Op =:= cast; Op =:= once ->
    term_to_binary(Message);
encode(mail, Positions) ->
    Positions;
%% Unlike an option, this can be sent to a host whose info is unknown. Older hosts ignore it.
encode(delete, force) ->
    encode(delete, [force]);
encode(delete, Options) ->
    iolist_to_binary(lists:join(" ", [atom_to_binary(Option) || Option <- Options]));
encode(_, _) ->
    <<>>.

-spec check_size(Id :: binary(), PayloadBytes :: non_neg_integer()) -> ok | {error, too_large}.
check_size(Id, PayloadBytes) when byte_size(Id) =< ?MAX_ID, PayloadBytes =< ?MAX_PAYLOAD ->
    ok;
check_size(_, _) ->
    {error, too_large}.

locate(#request{name = Name, id = Id, version = Version} = R) when is_integer(Version) ->
    case paxos_kv_entity_table:successor(Name, Id, Version) of
        none ->
            {error, unavailable};
        Host ->
            attempt(Host, R)
    end;
locate(#request{name = Name, id = Id} = R) ->
    on_located(paxos_kv_entity_table:locate(Name, Id), R).

on_located(not_started, _) ->
    {error, not_started};
on_located(stopped, R) ->
    on_located(locate_in_store(R), R);
on_located(none, R) ->
    retry(none, R);
%% The instances need each other to finish their work. Other callers would add to a backlog that no
%% host can run now. A gen_server cast may be from an instance, and would otherwise be lost anyway.
on_located({draining, To}, #request{sender = Sender} = R) ->
    case Sender =:= unknown orelse ancestor(Sender) =/= none of
        true ->
            attempt(To, R);
        false ->
            retry(none, R)
    end;
on_located(To, R) ->
    attempt(To, R).

%% Returns whether a process belongs to the tree of a singleton, or of the entity with a slot. Their
%% slots have different start functions.
ancestor(Pid) when is_pid(Pid), node(Pid) =:= node() ->
    case {proc_lib:translate_initial_call(Pid), process_info(Pid, parent)} of
        {{paxos_kv_entity_slot, enter, _}, _} ->
            {entity, Pid};
        {{paxos_kv_entity_slot, init, _}, _} ->
            singleton;
        {_, {parent, Parent}} ->
            ancestor(Parent);
        {_, undefined} ->
            none
    end;
ancestor(_) ->
    none.

%% A supervisor stops its children one by one, and the later ones may still call this kind.
locate_in_store(#request{name = Name, id = Id, deadline = Deadline}) ->
    case paxos_kv_entity_members:read(Name, paxos_kv_retry:left(Deadline)) of
        {ok, Members} ->
            place(Members, Id);
        {error, Reason} when Reason =:= not_started; Reason =:= no_node ->
            not_started;
        {error, _} ->
            none
    end.

place(Members, Id) ->
    case {paxos_kv_entity_members:serving(Members), paxos_kv_entity_members:owners(Members)} of
        {[], []} ->
            not_started;
        {[], Draining} ->
            {draining, paxos_kv_entity_table:place_among(Draining, Id)};
        {Serving, _} ->
            paxos_kv_entity_table:place_among(Serving, Id)
    end.

attempt(To, R) ->
    case send(To, R) of
        {error, bad_request} when R#request.op =:= once ->
            on_unsupported(To, R);
        Reply ->
            on_reply(Reply, R#request{refusal = unavailable})
    end.

%% During a deploy, the entity will move to one of the hosts that are repeatable already.
on_unsupported(To, #request{name = Name} = R) ->
    Repeatable = paxos_kv_entity_table:repeatable_hosts(Name),
    case lists:any(fun(Host) -> node(Host) =:= node(To) end, Repeatable) of
        true ->
            {error, bad_request};
        false when Repeatable =:= [] ->
            {error, not_repeatable};
        false ->
            retry(none, R#request{refusal = not_repeatable})
    end.

%% The owner is the sender.
on_reply({moved, _}, #request{op = adopt} = R) ->
    retry(none, R);
on_reply({moved, Owner}, R) when is_pid(Owner) ->
    retry(Owner, R);
on_reply({ok, Encoded}, R) ->
    pace(decode(ok, Encoded), R);
on_reply({refused, Encoded}, #request{op = once}) ->
    decode(refused, Encoded);
on_reply({error, Reason, {long_callback, Method, Age} = Cause}, R)
  when is_binary(Method), is_integer(Age), Age >= 0 ->
    on_reply({error, Reason}, R#request{cause = Cause});
%% A Go host explains why a cast does not fit its handler. A handover has no use for that.
on_reply({error, bad_request, {misfit, Text}}, #request{version = undefined})
  when is_binary(Text) ->
    {error, {bad_request, Text}};
on_reply({error, Reason, _UnknownCause}, R) ->
    on_reply({error, Reason}, R);
on_reply({error, unavailable}, R) ->
    retry(none, R);
on_reply({error, busy}, R) ->
    fail(busy, R);
on_reply({error, Reason}, _)
  when Reason =:= ignore; Reason =:= too_large; Reason =:= bad_request; Reason =:= unknown_request;
       Reason =:= full; Reason =:= expired; Reason =:= key_reused;
       element(1, Reason) =:= start_failed ->
    {error, Reason};
on_reply(_, R) ->
    fail(indeterminate, R).

fail(Reason, #request{cause = Cause}) when Cause =:= none; Reason =:= not_repeatable ->
    {error, Reason};
fail(Reason, #request{cause = Cause}) ->
    {error, Reason, Cause}.

pace({ok, Ms}, #request{op = cast, sender = Sender, deadline = Deadline})
  when is_integer(Ms), is_pid(Sender) ->
    Delay = paxos_kv_entity_pacing:delay(Ms, paxos_kv_retry:left(Deadline)),
    case ancestor(Sender) of
        {entity, Slot} ->
            pause_entity(Slot, paxos_kv_retry:deadline(Delay));
        _ ->
            timer:sleep(Delay)
    end,
    {ok, ok};
pace(Result, _) ->
    Result.

%% An entity waits only while nothing waits for it. Otherwise entities that cast to each other would
%% slow each other down without a bound.
pause_entity(Slot, Until) ->
    Left = paxos_kv_retry:left(Until),
    case Left > 0 andalso paxos_kv_entity_slot:can_pause(Slot, Left) of
        true ->
            ok = timer:sleep(min(Left, ?PAUSE_CHECK)),
            pause_entity(Slot, Until);
        false ->
            ok
    end.

decode(Tag, Encoded) ->
    try
        {Tag, binary_to_term(Encoded)}
    catch
        error:badarg ->
            {error, indeterminate}
    end.

retry(Owner, #request{attempts = Attempts, deadline = Deadline} = R) ->
    Next = R#request{attempts = Attempts + 1},
    case pause(Next#request.attempts, Deadline) of
        true when is_pid(Owner) ->
            attempt(Owner, Next);
        true ->
            locate(Next);
        false ->
            fail(R#request.refusal, R)
    end.

pause(Attempts, Deadline) when Attempts < ?IMMEDIATE_ATTEMPTS ->
    paxos_kv_retry:left(Deadline) > 0;
pause(Attempts, Deadline) ->
    Delay = min(1 bsl min(Attempts - 1, 16), ?MAX_BACKOFF),
    paxos_kv_retry:pause(paxos_kv_jitter:apply_to(Delay), Deadline).

send(To, R) when node(To) =:= node() ->
    deliver(To, R);
send(To, #request{deadline = Deadline} = R) ->
    %% A call that has to connect would report the failure like a connection that closed later.
    Timeout = min(?CONNECT_TIMEOUT, paxos_kv_retry:left(Deadline)),
    case paxos_kv_search:connect(node(To), Timeout) of
        true ->
            deliver(To, R);
        false ->
            {error, unavailable}
    end.

deliver(To, #request{deadline = Deadline, margin = Margin} = R) ->
    Left = min(paxos_kv_retry:left(Deadline), ?MAX_TIMEOUT - Margin),
    try
        call(To, message(To, Left, R), Left + Margin, R)
    catch
        exit:{noproc, _} ->
            {error, unavailable};
        %% A slot that retires has replied to all that it has delivered.
        exit:{{shutdown, retired}, _} ->
            {error, unavailable};
        exit:_ ->
            {error, indeterminate}
    end.

%% The store detects a partitioned host long before the distribution does. A keyed call can be
%% repeated, so it stops waiting when that host has lost its key.
call(To, Message, Timeout, #request{op = once, name = Name}) when node(To) =/= node() ->
    Before = paxos_kv_entity_table:owners(Name),
    IsLost = fun() ->
                 Owners = paxos_kv_entity_table:owners(Name),
                 Owners =/= Before andalso not lists:keymember(To, 1, Owners)
             end,
    case await(gen_server:send_request(To, Message), paxos_kv_retry:deadline(Timeout), IsLost) of
        {reply, Reply} ->
            Reply;
        {error, Exit} ->
            exit(Exit);
        timeout ->
            exit(timeout)
    end;
call(To, Message, Timeout, _) ->
    gen_server:call(To, Message, Timeout).

await(Call, Deadline, IsLost) ->
    Response = gen_server:wait_response(Call, min(?HOST_CHECK, paxos_kv_retry:left(Deadline))),
    case Response =:= timeout andalso {paxos_kv_retry:left(Deadline), IsLost()} of
        false ->
            Response;
        {Left, false} when Left > 0 ->
            await(Call, Deadline, IsLost);
        _ ->
            gen_server:receive_response(Call, 0) % drops a later reply
    end.

%% Only the form with options permits a cause in the reply.
message(To, Timeout, #request{name = Name, op = Op, id = Id, payload = Payload} = R) ->
    AcceptsOptions = Op =:= once orelse node(To) =:= node() orelse
        paxos_kv_entity_table:accepts_options(Name, To),
    case AcceptsOptions of
        true ->
            {deliver, Op, Id, Payload, Timeout, R#request.options};
        false ->
            {deliver, Op, Id, Payload, Timeout}
    end.
