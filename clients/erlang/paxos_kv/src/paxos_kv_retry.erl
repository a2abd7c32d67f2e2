%% @private Sends a request to one node after another, until a node replies, the deadline passes or
%% the request cannot succeed.
%%
%% == Retries ==
%%
%% Once a call has returned a definite result, none of its attempts may take effect any more. An
%% attempt without a reply may still be in the mailbox of a paused node, so a call continues after
%% one only if that attempt is harmless:
%%
%% <ul>
%% <li>A read changes nothing. An attempt to register a name is void once its registration exits.
%% A later attempt that succeeds fences it, because its ballot window is higher.</li>
%% <li>A release or renewal names its tenure, and an empty its generation, so neither affects later
%% entries. A delayed renewal with a TTL would extend the deadline again, so it also has a ballot
%% window.</li>
%% <li>Each attempt of a put, swap or delete has a ballot window, and the next one fences the
%% earlier windows: see paxos_kv_window. Nodes of releases 0.1 and 0.2 have no windows. There, only
%% a put of a permanent key continues, and only its own value is a definite result.</li>
%% </ul>
%%
%% Every other call returns indeterminate.
%%
%% == Older nodes ==
%%
%% If a node rejects a request because it lacks the capability, the call continues on a node that
%% has it, and is otherwise refused: see paxos_kv_capability. Only the requests and options up to
%% release 0.4 are recognized by the text of the rejection.
-module(paxos_kv_retry).

-export([call/3,
         run/3,
         resume/3,
         until_decided/1,
         indeterminate/1,
         pause/2,
         deadline/1,
         left/1]).

-export_type([kind/0,
              deadline/0,
              suspended/0]).

%% The first four kinds change nothing, and differ in their server. release, renew and command are
%% safe to repeat. The last seven are not repeated after an attempt without a reply: a lock would
%% queue behind its own entry, a set or a deletion could undo a later write, and a commit could
%% apply twice.
-type kind() ::
    read | records | cluster | query |
    put | swap | delete |
    release | renew | command |
    register |
    resize | unrepeatable | lock | set | delete_key | delete_prefix | commit.
-type deadline() :: integer() | infinity.

-define(IS_READ(Kind),
        (Kind =:= read orelse Kind =:= records orelse Kind =:= cluster orelse Kind =:= query)).
-define(IS_CHANGE(Kind), (Kind =:= swap orelse Kind =:= delete)).
-define(HAS_NO_REV(Kind),
        (Kind =:= set orelse Kind =:= delete_key orelse Kind =:= delete_prefix orelse
         Kind =:= commit)).

-record(run, {
    kind :: kind(),
    request :: term(),
    call :: paxos_kv_options:call(),
    %% The ballot window of the current attempt.
    window = none :: paxos_kv_window:window() | none,
    %% The attempts that may have taken effect: none, those in a window, or some that no window
    %% covers.
    earlier = none :: none | paxos_kv_window:window() | unfenced,
    %% Why the last attempt failed.
    reason = timeout :: atom(),
    %% The nodes that have rejected a TTL.
    without_ttl = [] :: [node()],
    resampled = false :: boolean(),
    backoff = 20 :: pos_integer()
}).

%% A call that awaits the outcome of an attempt on a node. It has no fun.
-opaque suspended() :: {node(), #run{}}.

%% The minimum timeout of an attempt while that much time remains, in milliseconds. An attempt gets
%% half of the remaining time, which leaves time for another node if this one does not reply.
-define(MIN_ATTEMPT_TIMEOUT, 500).
%% The maximum timeout of an attempt, in milliseconds.
-define(MAX_ATTEMPT_TIMEOUT, 10000).
%% The maximum finite timeout that the store accepts, in milliseconds.
-define(MAX_LOCK_TIMEOUT, 86400000).
%% The minimum margin by which the node times out before the client, in milliseconds. Short attempts
%% use half of their time instead.
-define(REPLY_MARGIN, 100).
%% The minimum time that must remain for a retry, in milliseconds. A shorter attempt would time out
%% with an unknown outcome.
-define(MIN_RETRY_TIME, 100).
%% The longest timeout that receive accepts, in milliseconds.
-define(MAX_RECEIVE_TIMEOUT, 16#ffffffff).
%% The maximum delay between attempts, in milliseconds. The delay starts at #run.backoff and
%% doubles.
-define(MAX_BACKOFF, 500).

%% @doc Returns the deadline for a timeout, in monotonic milliseconds.
-spec deadline(timeout()) -> deadline().
deadline(infinity) ->
    infinity;
deadline(Timeout) ->
    erlang:monotonic_time(millisecond) + Timeout.

%% @doc Returns the milliseconds until a deadline, as a valid timeout for receive.
-spec left(deadline()) -> timeout().
left(infinity) ->
    infinity;
left(Deadline) ->
    min(?MAX_RECEIVE_TIMEOUT, max(0, Deadline - erlang:monotonic_time(millisecond))).

%% @doc Waits before a retry, and returns true, unless too little time would remain for that retry.
-spec pause(non_neg_integer(), deadline()) -> boolean().
pause(Delay, Deadline) ->
    left(Deadline) > Delay + ?MIN_RETRY_TIME andalso
        receive
        after Delay ->
            true
        end.

%% @doc Repeats a change while its outcome is indeterminate.
-spec until_decided(fun(() -> Result)) -> Result | {error, indeterminate}.
until_decided(Change) ->
    case Change() of
        {error, indeterminate} ->
            indeterminate(until_decided(Change));
        Result ->
            Result
    end.

%% @doc Converts an error to indeterminate, after an earlier change that may still take effect.
-spec indeterminate(Result) -> Result | {error, indeterminate}.
indeterminate({error, _}) ->
    {error, indeterminate};
indeterminate(Result) ->
    Result.

%% @doc Like run/3, and emits the telemetry event of the call.
-spec call(kind(), term(), paxos_kv_options:call()) -> term().
call(Kind, Request, Call) ->
    paxos_kv_telemetry:call(Request, fun() -> run(Kind, Request, Call) end).

%% @doc Runs a call to completion, with at least one attempt. If the request ends with a list of
%% options, each attempt adds its timeout and the options of the call. If the call's sender
%% returns {pending, Attempt}, the result is {pending, Attempt, suspended()}.
-spec run(kind(), term(), paxos_kv_options:call()) -> term().
run(Kind, Request, Call) ->
    attempt(#run{kind = Kind, request = Request, call = Call}).

%% @doc Continues a call with the outcome of its pending attempt, and a sender for further ones.
-spec resume(paxos_kv_call:outcome(), suspended(), fun()) -> term().
resume(Outcome, {Node, #run{call = Call} = R}, Send) ->
    on_outcome(Outcome, Node, R#run{call = Call#{send => Send}}).

attempt(#run{call = #{no_quorum := Policy, deadline := Deadline} = Call} = R) ->
    case paxos_kv_finder:find(Call, left(Deadline)) of
        {ok, Node} ->
            attempt(Node, R);
        {error, no_node} when Policy =:= retry ->
            retry(no_node, R);
        {error, Reason} ->
            failed(R#run{reason = Reason})
    end.

attempt(Node, #run{kind = Kind} = R) when Kind =:= put; ?IS_CHANGE(Kind); Kind =:= register ->
    send_fenced(Node, R);
attempt(Node, #run{kind = renew, request = Request} = R) when is_tuple(element(4, Request)) ->
    send_fenced(Node, R);
attempt(Node, R) ->
    send(Node, [], R).

send_fenced(Node, #run{earlier = Earlier} = R) ->
    Above =
        case Earlier of
            {_, To} ->
                To;
            _ ->
                0
        end,
    case paxos_kv_window:next(Node, Above, attempt_timeout(R)) of
        %% It need not know the outcome of earlier attempts.
        {ok, Window} when R#run.kind =:= register ->
            send(Node, [{window, Window}], R#run{window = Window});
        {ok, Window} ->
            send(Node, [{window, Window} | [{earlier, Earlier} || Above > 0]],
                 R#run{window = Window});
        unsupported when Earlier =:= none ->
            send(Node, [], R#run{window = none});
        unsupported ->
            unfenced(R, fun(Unfenced) -> send(Node, [], Unfenced) end);
        unknown ->
            retry(timed_out(R), avoid(Node, R));
        Outcome ->
            on_outcome(Outcome, Node, R)
    end.

send(Node, Fence, #run{kind = Kind, request = Request, call = #{wire := Wire} = Call} = R) ->
    {Send, Timeout} = {maps:get(send, Call, fun paxos_kv_call:request/3), attempt_timeout(R)},
    Options = Fence ++ [{timeout, server_timeout(Kind, Timeout)} | Wire],
    Outcome = Send({server(Kind), Node}, with_options(Request, Options), Timeout),
    on_outcome(confirm_unsent(Outcome, Node, R), Node, R).

%% A server that starts between the monitor and the request receives the request, although the
%% monitor reports noproc. So a change is unsent only if the server is still missing.
confirm_unsent(noproc, Node, #run{kind = Kind} = R)
  when Kind =:= put; Kind =:= renew; Kind =:= unrepeatable; ?IS_CHANGE(Kind); ?HAS_NO_REV(Kind) ->
    case paxos_kv_call:probe({server(Kind), Node}, attempt_timeout(R)) of
        Missing when Missing =:= noproc; Missing =:= unsent ->
            unsent;
        _ ->
            unknown
    end;
confirm_unsent(Outcome, _, _) ->
    Outcome.

server(read) ->
    'PaxosKV.Learner';
server(records) ->
    'PaxosKV.Acceptor';
server(Kind) when Kind =:= cluster; Kind =:= command; Kind =:= resize ->
    'PaxosKV.Cluster';
server(_) ->
    'PaxosKV.Proposer'.

with_options(Request, Options) when is_list(element(tuple_size(Request), Request)) ->
    setelement(tuple_size(Request), Request, element(tuple_size(Request), Request) ++ Options);
with_options(Request, _) ->
    Request.

on_outcome({reply, {error, {bad_request, _}} = Reply}, Node, #run{request = Request} = R) ->
    Capability = paxos_kv_capability:required(Request),
    case paxos_kv_capability:check(Node, Capability, query_timeout(R)) of
        supported ->
            on_reply(Reply, Node, R);
        unsupported ->
            without_capability(Capability, Node, R);
        unknown ->
            retry(timed_out(R), avoid(Node, R))
    end;
on_outcome({reply, Reply}, Node, R) ->
    on_reply(Reply, Node, R);
on_outcome({pending, Attempt}, Node, #run{call = Call} = R) ->
    {pending, Attempt, {Node, R#run{call = maps:remove(send, Call)}}};
on_outcome(Outcome, Node, R) when Outcome =:= unsent; Outcome =:= noproc ->
    retry(no_node, avoid(Node, R));
on_outcome({unsent, Reason}, Node, R) ->
    retry(Reason, avoid(Node, R));
on_outcome(unknown, Node, #run{kind = Kind})
  when Kind =:= resize; Kind =:= unrepeatable; Kind =:= lock; ?HAS_NO_REV(Kind) ->
    _ = paxos_kv_finder:find(Node, once, 0), % the next call avoids the node
    {error, indeterminate};
on_outcome(unknown, Node, R) ->
    on_unknown(avoid(Node, R)).

%% Continues after a node that is too old for the request. That node stays selected, because it
%% serves all other requests.
without_capability(Capability, Node, #run{call = #{at := undefined, deadline := Deadline}} = R) ->
    case paxos_kv_capability:find(Node, Capability, query_timeout(R)) of
        {ok, Upgraded} ->
            case pause(0, Deadline) of
                true ->
                    attempt(Upgraded, R);
                false ->
                    failed(R#run{reason = timed_out(R)})
            end;
        none ->
            refuse(lacks(Capability, Node), Node, R);
        unknown ->
            retry(timed_out(R), avoid(Node, R))
    end;
without_capability(Capability, Node, R) ->
    refuse(lacks(Capability, Node), Node, R).

lacks(Capability, Node) ->
    <<"the version of ", (atom_to_binary(Node))/binary, " has no ",
      (atom_to_binary(Capability))/binary, "; upgrade that node">>.

refuse(Text, Node, #run{call = #{wire := Wire}} = R) ->
    case lists:member(why, Wire) of
        true ->
            on_reply({error, {refused, Text}}, Node, R);
        false ->
            on_reply({error, refused}, Node, R)
    end.

%% Returns the timeout of a query between two attempts.
query_timeout(#run{call = #{deadline := Deadline}}) ->
    attempt_timeout(query, left(Deadline)).

avoid(Node, #run{call = Call} = R) ->
    R#run{call = Call#{lost => Node}}.

%% Continues after an attempt that may have taken effect.
on_unknown(#run{kind = Kind, window = Window, earlier = Earlier} = R) ->
    case {Earlier, Window} of
        _ when ?IS_READ(Kind) ->
            retry(timed_out(R), R);
        {none, {_, _}} ->
            retry(timed_out(R), R#run{earlier = Window});
        {{From, _}, {_, To}} ->
            retry(timed_out(R), R#run{earlier = {From, To}});
        _ ->
            unfenced(R, fun(Unfenced) -> retry(timed_out(R), Unfenced) end)
    end.

%% Continues a call whose earlier attempts cannot be fenced, unless it is a change, or a put of an
%% erasable key.
unfenced(#run{kind = Kind, call = #{wire := Wire}} = R, Continue) ->
    case ?IS_CHANGE(Kind) orelse Kind =:= put andalso lists:any(fun makes_erasable/1, Wire) of
        true ->
            {error, indeterminate};
        false ->
            Continue(R#run{window = none, earlier = unfenced})
    end.

%% Any bucket but the default one may be emptiable.
makes_erasable({bucket, Name}) ->
    not lists:member(Name, ['PaxosKV', 'Elixir.PaxosKV', <<"PaxosKV">>]);
makes_erasable({no_quorum, _}) ->
    false;
makes_erasable(Option) ->
    Option =/= rev andalso Option =/= created.

attempt_timeout(#run{kind = Kind, call = #{deadline := Deadline}}) ->
    attempt_timeout(Kind, left(Deadline)).

%% A retry would lose the place in the queue. The lease detects a node that does not reply.
attempt_timeout(lock, Left) when Left > ?MAX_LOCK_TIMEOUT ->
    if
        Left =:= infinity ->
            infinity;
        true ->
            ?MAX_LOCK_TIMEOUT
    end;
attempt_timeout(lock, Left) ->
    max(1, Left) + ?REPLY_MARGIN;
attempt_timeout(_, 0) ->
    1;
attempt_timeout(Kind, Left) when Kind =:= resize; Kind =:= unrepeatable; ?HAS_NO_REV(Kind) ->
    min(Left, ?MAX_ATTEMPT_TIMEOUT); % no other node can take over
attempt_timeout(_, infinity) ->
    ?MAX_ATTEMPT_TIMEOUT;
attempt_timeout(_, Left) when Left =< 2 * ?MIN_ATTEMPT_TIMEOUT ->
    Left;
attempt_timeout(_, Left) ->
    min(Left div 2, ?MAX_ATTEMPT_TIMEOUT).

%% Returns the timeout to send to the node. It is shorter than the client's, so that the reply
%% arrives in time.
server_timeout(lock, Timeout) ->
    if
        Timeout =:= infinity ->
            infinity;
        true ->
            Timeout - ?REPLY_MARGIN
    end;
server_timeout(_, Timeout) ->
    max(1, Timeout - max(Timeout div 10, min(?REPLY_MARGIN, Timeout div 2))).

%% Handles a reply. The explanation of an error does not affect retries.
on_reply({error, {bad_request, <<"expected {put, ", _/binary>>}}, Node, #run{kind = Kind} = R)
  when Kind =:= renew; ?IS_CHANGE(Kind); Kind =:= set; Kind =:= delete_prefix; Kind =:= commit ->
    refuse(too_old(Kind, Node), Node, R);
on_reply({error, {bad_request, <<"unknown option ", Name/binary>>}}, Node, R)
  when Name =:= <<"since">>; Name =:= <<"mutable">> ->
    on_reply({error, {bad_request, too_old(R#run.kind, Node)}}, Node, R);
on_reply({error, {bad_request, <<"unknown option {ttl_ms,", _/binary>>}}, Node, R) ->
    without_ttl(Node, R);
on_reply({error, {bad_request, <<"renew has no option window">>}}, Node, R) ->
    without_ttl(Node, R);
on_reply({error, {Reason, Text}}, Node, R) when Reason =/= bad_request, is_binary(Text) ->
    case on_reply({error, Reason}, Node, R) of
        {error, Reason} ->
            {error, {Reason, Text}};
        Later ->
            Later
    end;
%% Retryable errors come first. Among them, indeterminate leaves the outcome unknown.
on_reply({error, Reason}, Node, #run{kind = unrepeatable, earlier = none} = R)
  when Reason =:= timeout; Reason =:= no_quorum ->
    %% Release 0.2 does not report that it has sent a change.
    on_reply({error, Reason}, Node, R#run{earlier = unfenced});
on_reply({error, expired}, Node, #run{resampled = Resampled} = R) ->
    _ = paxos_kv_window:forget(Node),
    if
        Resampled ->
            retry(R#run.reason, R);
        true ->
            attempt(R#run{resampled = true})
    end;
on_reply({error, {bad_request, <<"unknown option {window,", _/binary>>}}, Node, R) ->
    on_reply({error, expired}, Node, R);
on_reply({error, undecidable}, _, _) ->
    {error, indeterminate};
on_reply({error, indeterminate} = Error, _, #run{kind = Kind})
  when Kind =:= lock; ?HAS_NO_REV(Kind) ->
    Error;
on_reply({error, no_quorum}, _, #run{call = #{no_quorum := retry}} = R) ->
    retry(no_quorum, R);
on_reply({error, no_quorum}, _, R) ->
    failed(R#run{reason = no_quorum});
on_reply({error, indeterminate}, _, R) ->
    on_unknown(R);
on_reply({error, closed}, Node, R) ->
    retry(closed, avoid(Node, R));
on_reply({error, Reason}, _, R) when Reason =:= timeout; Reason =:= busy ->
    retry(Reason, R);
on_reply(Reply, _, #run{earlier = Earlier} = R) ->
    case Earlier =:= none orelse settles(R, Reply) of
        true ->
            Reply;
        false ->
            {error, indeterminate}
    end.

too_old(commit, Node) ->
    <<"the version of ", (atom_to_binary(Node))/binary,
      " has no transactions; upgrade or remove that node">>;
too_old(_, Node) ->
    <<"the version of ", (atom_to_binary(Node))/binary,
      " cannot store changed values; upgrade or remove that node">>.

%% Continues after a node of release 0.3 or earlier has rejected a TTL. In a rolling upgrade,
%% another node may accept it.
without_ttl(Node, #run{without_ttl = Tried} = R) ->
    case lists:member(Node, Tried) of
        false ->
            attempt(avoid(Node, R#run{without_ttl = [Node | Tried]}));
        true ->
            Name = atom_to_binary(Node),
            Text = ["the version of ", Name, " has no ttl_ms; upgrade it, or use until"],
            on_reply({error, {bad_request, iolist_to_binary(Text)}}, Node, R)
    end.

%% Returns true if a reply proves that earlier attempts can no longer take effect.
settles(#run{kind = register}, _) ->
    true;
settles(#run{kind = release}, {error, refused}) ->
    true; % every attempt is refused
settles(#run{kind = renew}, {error, erased}) ->
    true;
%% The node replies undecidable instead if an attempt in the earlier windows may have taken effect.
settles(#run{kind = Kind}, {error, Why})
  when ?IS_CHANGE(Kind), Why =:= not_found orelse element(1, Why) =:= changed ->
    true;
settles(_, {error, _}) ->
    false;
settles(#run{kind = put, earlier = unfenced}, {ok, _, _Rev, Created}) ->
    Created;
settles(#run{request = {put, _, Value, _}, earlier = unfenced}, Reply) ->
    element(2, Reply) =:= Value;
settles(_, _) ->
    true.

retry(Reason, #run{call = #{deadline := Deadline}, backoff = Backoff} = R) ->
    case pause(Backoff, Deadline) of
        true ->
            attempt(R#run{reason = Reason, backoff = min(2 * Backoff, ?MAX_BACKOFF)});
        false ->
            failed(R#run{reason = Reason})
    end.

%% Returns the reason after a timeout. An earlier no_quorum is more informative.
timed_out(#run{reason = Reason}) ->
    if
        Reason =:= no_quorum ->
            no_quorum;
        true ->
            timeout
    end.

failed(#run{kind = Kind, earlier = Earlier}) when Earlier =/= none, Kind =/= register ->
    {error, indeterminate};
failed(#run{call = #{no_quorum := fail}, reason = no_quorum}) ->
    exit(no_quorum);
failed(#run{reason = Reason}) ->
    {error, Reason}.
