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
%% <li>A read changes nothing. An attempt to register a name is void once its registration exits.</li>
%% <li>A release or renewal names its tenure, and an empty its generation, so neither affects later entries.</li>
%% <li>Each attempt of a put, swap or delete has a ballot window, and the next one fences the earlier windows:
%% see paxos_kv_window. Nodes of c78995d and 9fe3901 have no windows. There, only a put of a
%% permanent key continues, and only its own value is a definite result.</li>
%% </ul>
%%
%% Every other call returns indeterminate.
-module(paxos_kv_retry).

-export([run/3, deadline/1, left/1]).

-export_type([kind/0, deadline/0]).

%% read changes nothing. write is a put, whose key is permanent if nothing can erase it, or a change. release, renew and
%% command, a change through the cluster service, are safe to repeat. resize, unrepeatable and lock must
%% not be repeated after an attempt without a reply: a lock would queue behind its own entry.
-type kind() :: read | lock | {write, Value :: term(), permanent | erasable} | {write, swap | delete, change}
    | release | renew | command | resize | unrepeatable.
-type deadline() :: integer() | infinity.

-record(run, {
    kind :: kind(),
    server :: atom(),
    request :: fun((timeout()) -> term()),
    call :: paxos_kv_options:call(),
    deadline :: deadline(),
    %% Whether an attempt may have taken effect.
    unknown = false :: boolean(),
    %% For a put: the window of the current attempt, and the window that covers all attempts that may
    %% have taken effect.
    window = none :: paxos_kv_window:window() | none,
    earlier = none :: paxos_kv_window:window() | none | unfenced,
    %% The node that did not reply to the last attempt.
    lost = undefined :: node() | undefined,
    %% Why the last attempt failed.
    reason = timeout :: atom(),
    resampled = false :: boolean(),
    backoff = 20 :: pos_integer()
}).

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
%% The maximum delay between attempts, in milliseconds. The delay starts at #run.backoff and doubles.
-define(MAX_BACKOFF, 500).

%% @doc Returns the deadline for a timeout, in monotonic milliseconds.
-spec deadline(timeout()) -> deadline().
deadline(infinity) -> infinity;
deadline(Timeout) -> erlang:monotonic_time(millisecond) + Timeout.

%% @doc Returns the milliseconds until a deadline, as a valid timeout for receive.
-spec left(deadline()) -> timeout().
left(infinity) -> infinity;
left(Deadline) -> min(?MAX_RECEIVE_TIMEOUT, max(0, Deadline - erlang:monotonic_time(millisecond))).

%% @doc Runs a call to completion. Request builds the request for an attempt with the given timeout in
%% milliseconds.
-spec run(kind(), {atom(), fun((timeout()) -> term())}, paxos_kv_options:call()) -> term().
run(Kind, {Server, Request}, #{timeout := Timeout} = Call) ->
    attempt(#run{kind = Kind, server = Server, request = Request, call = Call,
                 lost = maps:get(lost, Call, undefined), deadline = deadline(Timeout)}).

attempt(#run{deadline = Deadline, call = #{no_quorum := Policy} = Call} = R) ->
    case paxos_kv_finder:find(Call#{lost => R#run.lost}, left(Deadline)) of
        {ok, Node} -> attempt(R, Node, left(Deadline));
        {error, no_node} when Policy =:= retry -> retry(R#run{reason = no_node});
        {error, Reason} -> failed(R#run{reason = Reason})
    end.

%% At least one attempt is made.
attempt(#run{kind = {write, _, _}, earlier = Earlier} = R, Node, Left) ->
    Above = case Earlier of {_, To} -> To; _ -> 0 end,
    case paxos_kv_window:next(Node, Above, attempt_timeout(R#run.kind, Left)) of
        {ok, Window} -> send(R#run{window = Window}, Node, [{window, Window} | [{earlier, Earlier} || Above > 0]]);
        unsupported when R#run.unknown -> unfenced(R, fun(Unfenced) -> send(Unfenced, Node, []) end);
        unsupported -> send(R#run{window = none}, Node, []);
        {error, busy} -> retry(R#run{reason = busy});
        {error, timeout} -> retry(record_timeout(R#run{lost = Node}));
        {error, _} -> retry(R#run{lost = Node, reason = no_node})
    end;
attempt(R, Node, _) -> send(R, Node, []).

send(#run{kind = Kind, server = Server, request = Request, deadline = Deadline} = R, Node, Options) ->
    Timeout = attempt_timeout(Kind, left(Deadline)),
    Send = maps:get(send, R#run.call, fun paxos_kv_call:request/3),
    case Send({Server, Node}, with_options(Request(server_timeout(Kind, Timeout)), Options), Timeout) of
        {reply, Reply} -> on_reply(Reply, Node, R);
        unsent -> retry(R#run{lost = Node, reason = no_node});
        unknown when Kind =:= resize; Kind =:= unrepeatable; Kind =:= lock ->
            _ = paxos_kv_finder:find(Node, once, 0), % the next call avoids the node
            {error, indeterminate};
        unknown -> on_unknown_outcome(R#run{lost = Node})
    end.

with_options(Request, []) -> Request;
with_options(Request, Options) -> setelement(tuple_size(Request), Request, Options ++ element(tuple_size(Request), Request)).

%% Continues after an attempt that may have taken effect.
on_unknown_outcome(#run{kind = {write, _, _}, window = Window, earlier = Earlier} = R) ->
    Unknown = record_timeout(R#run{unknown = true}),
    case {Earlier, Window} of
        {none, {_, _}} -> retry(Unknown#run{earlier = Window});
        {{From, _}, {_, To}} -> retry(Unknown#run{earlier = {From, To}});
        _ -> unfenced(Unknown, fun retry/1)
    end;
on_unknown_outcome(R) -> retry(record_timeout(R#run{unknown = true})).

%% Continues a put whose earlier attempts cannot be fenced, if its key is permanent.
unfenced(#run{kind = {write, _, permanent}} = R, Continue) -> Continue(R#run{window = none, earlier = unfenced});
unfenced(_, _) -> {error, indeterminate}.

%% A retry would lose the place in the queue. The lease detects a node that does not reply.
attempt_timeout(lock, Left) when Left > ?MAX_LOCK_TIMEOUT -> if Left =:= infinity -> infinity; true -> ?MAX_LOCK_TIMEOUT end;
attempt_timeout(lock, Left) -> max(1, Left) + ?REPLY_MARGIN;
attempt_timeout(_, 0) -> 1;
attempt_timeout(Kind, Left) when Kind =:= resize; Kind =:= unrepeatable ->
    min(Left, ?MAX_ATTEMPT_TIMEOUT); % no other node can take over
attempt_timeout(_, infinity) -> ?MAX_ATTEMPT_TIMEOUT;
attempt_timeout(_, Left) when Left =< 2 * ?MIN_ATTEMPT_TIMEOUT -> Left;
attempt_timeout(_, Left) -> min(Left div 2, ?MAX_ATTEMPT_TIMEOUT).

%% Returns the timeout to send to the node. It is shorter than the client's, so that the reply arrives
%% in time.
server_timeout(lock, Timeout) -> if Timeout =:= infinity -> infinity; true -> Timeout - ?REPLY_MARGIN end;
server_timeout(_, Timeout) -> max(1, Timeout - max(Timeout div 10, min(?REPLY_MARGIN, Timeout div 2))).

%% Handles a reply. The explanation of an error does not affect retries.
on_reply({error, {bad_request, <<"expected {put, ", _/binary>>}}, Node, #run{kind = Kind, call = #{wire := Wire}} = R)
        when Kind =:= renew; element(3, Kind) =:= change ->
    on_reply({error, case lists:member(why, Wire) of true -> {refused, too_old(Node)}; false -> refused end}, Node, R);
on_reply({error, {bad_request, <<"unknown option ", Name/binary>>}}, Node, R) when Name =:= <<"since">>; Name =:= <<"mutable">> ->
    on_reply({error, {bad_request, too_old(Node)}}, Node, R);
on_reply({error, {Reason, Text}}, Node, R) when Reason =/= bad_request, Reason =/= locked, is_binary(Text) ->
    case on_reply({error, Reason}, Node, R) of
        {error, Reason} -> {error, {Reason, Text}};
        Later -> Later
    end;
%% Retryable errors come first. Among them, indeterminate leaves the outcome unknown.
on_reply({error, Reason}, Node, #run{kind = unrepeatable, unknown = false} = R) when Reason =:= timeout; Reason =:= no_quorum ->
    on_reply({error, Reason}, Node, R#run{unknown = true}); % c78995d does not report that it has sent a change
on_reply({error, expired}, Node, R) -> resample(Node, R);
on_reply({error, {bad_request, <<"unknown option {window,", _/binary>>}}, Node, R) -> resample(Node, R);
on_reply({error, undecidable}, _, _) -> {error, indeterminate};
on_reply({error, indeterminate} = Error, _, #run{kind = lock}) -> Error;
on_reply({error, no_quorum}, _, #run{call = #{no_quorum := retry}} = R) -> retry(R#run{reason = no_quorum});
on_reply({error, no_quorum}, _, R) -> failed(R#run{reason = no_quorum});
on_reply({error, indeterminate}, _, R) -> on_unknown_outcome(R);
on_reply({error, closed}, Node, R) -> retry(R#run{reason = closed, lost = Node});
on_reply({error, Reason}, _, R) when Reason =:= timeout; Reason =:= busy -> retry(R#run{reason = Reason});
on_reply(Reply, _, #run{unknown = true} = R) ->
    case settles(R, Reply) of
        true -> Reply;
        false -> {error, indeterminate}
    end;
on_reply(Reply, _, _) -> Reply.

too_old(Node) -> <<"the version of ", (atom_to_binary(Node))/binary, " cannot store changed values; upgrade or remove that node">>.

%% Returns true if a reply proves that earlier attempts can no longer take effect.
settles(#run{kind = read}, _) -> true;
settles(#run{kind = release}, {error, refused}) -> true; % every attempt is refused
settles(#run{kind = renew}, {error, erased}) -> true;
%% The node replies undecidable instead if an attempt in the earlier windows may have taken effect.
settles(#run{kind = {write, _, change}}, {error, Reason}) when Reason =:= not_found; element(1, Reason) =:= changed -> true;
settles(_, {error, _}) -> false;
settles(#run{kind = {write, _, _}, earlier = unfenced}, {ok, _, _Rev, Created}) -> Created;
settles(#run{kind = {write, Value, _}, earlier = unfenced}, Reply) -> element(2, Reply) =:= Value;
settles(_, _) -> true.

%% Retries a put whose window the node has rejected. The first such retry has no delay.
resample(Node, #run{resampled = Resampled} = R) ->
    ok = paxos_kv_window:forget(Node),
    case not Resampled andalso left(R#run.deadline) > 0 of
        true -> attempt(R#run{resampled = true});
        false -> retry(R)
    end.

retry(#run{deadline = Deadline, backoff = Backoff} = R) ->
    case left(Deadline) of
        Left when Left > Backoff + ?MIN_RETRY_TIME ->
            receive after Backoff -> attempt(R#run{backoff = min(2 * Backoff, ?MAX_BACKOFF)}) end;
        _ -> failed(R)
    end.

%% Records a timeout, but keeps no_quorum as the reason, because it is more informative.
record_timeout(#run{reason = no_quorum} = R) -> R;
record_timeout(R) -> R#run{reason = timeout}.

failed(#run{kind = Kind, unknown = true}) when Kind =/= read -> {error, indeterminate};
failed(#run{call = #{no_quorum := fail}, reason = no_quorum}) -> exit(no_quorum);
failed(#run{reason = Reason}) -> {error, Reason}.
