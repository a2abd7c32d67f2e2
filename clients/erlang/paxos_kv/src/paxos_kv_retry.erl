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
%% <li>A read changes nothing.</li>
%% <li>A release names its rev, and an empty its generation, so neither affects later entries.</li>
%% <li>Each attempt of a put has a ballot window, and the next attempt fences the earlier windows:
%% see paxos_kv_window. Nodes of c78995d and 9fe3901 have no windows. There, only a put of a
%% permanent key continues, and only its own value is a definite result.</li>
%% </ul>
%%
%% Every other call returns indeterminate.
-module(paxos_kv_retry).

-export([run/3, deadline/1, left/1]).

-export_type([kind/0, deadline/0]).

%% read changes nothing. write is a put; its key is permanent if nothing can erase it. release is
%% safe to repeat. resize and unrepeatable must not be repeated after an attempt without a reply.
-type kind() :: read | {write, Value :: term(), permanent | erasable} | release | resize | unrepeatable.
-type deadline() :: integer() | infinity.

-record(run, {
    kind :: kind(),
    server :: atom(),
    request :: fun((pos_integer()) -> term()),
    policy :: retry | return | fail,
    at :: node() | undefined,
    deadline :: deadline(),
    %% Whether an attempt may have taken effect.
    unknown = false :: boolean(),
    %% Of a put: the window of the current attempt, and the one that covers the attempts that may
    %% have taken effect.
    window = none :: paxos_kv_window:window() | none,
    earlier = none :: paxos_kv_window:window() | none | unfenced,
    %% The node that did not answer the last attempt.
    lost = undefined :: node() | undefined,
    %% Why the last attempt failed.
    reason = timeout :: atom(),
    resampled = false :: boolean(),
    pause = 20 :: pos_integer()
}).

%% An attempt gets half of the time that is left, so that there is time for another node when
%% this one does not answer; but no less than ?LEAST, and no more than ?MOST.
-define(LEAST, 500).
-define(MOST, 10000).
%% How much earlier than the client a node gives up, at least.
-define(MARGIN, 100).
%% After the first, no attempt has less time than this: it would end without an answer, and
%% nobody would know whether it took effect.
-define(ENOUGH, 100).
%% A receive takes no longer timeout.
-define(MOST_OF_OTP, 16#ffffffff).
%% The pause between attempts begins with that of the record, and doubles.
-define(LONGEST_PAUSE, 500).

-spec deadline(timeout()) -> deadline().
deadline(infinity) -> infinity;
deadline(Timeout) -> erlang:monotonic_time(millisecond) + Timeout.

-spec left(deadline()) -> timeout().
left(infinity) -> infinity;
left(Deadline) -> min(?MOST_OF_OTP, max(0, Deadline - erlang:monotonic_time(millisecond))).

%% @doc Request makes the request for an attempt of so many milliseconds.
-spec run(kind(), {atom(), fun((pos_integer()) -> term())}, paxos_kv_options:call()) -> term().
run(Kind, {Server, Request}, #{timeout := Timeout, at := At, no_quorum := Policy}) ->
    attempt(#run{kind = Kind, server = Server, request = Request, policy = Policy, at = At,
                 deadline = deadline(Timeout)}).

attempt(#run{deadline = Deadline} = R) ->
    case node_for(R) of
        {ok, Node} -> attempt(R, Node, left(Deadline));
        {error, no_node} when R#run.policy =:= retry -> again(R#run{reason = no_node});
        {error, Reason} -> failed(R#run{reason = Reason})
    end.

node_for(#run{at = undefined, lost = Lost, policy = retry, deadline = Deadline}) ->
    paxos_kv_finder:find(Lost, retry, left(Deadline));
node_for(#run{at = undefined, lost = Lost, deadline = Deadline}) ->
    paxos_kv_finder:find(Lost, once, left(Deadline));
node_for(#run{at = Node, deadline = Deadline}) ->
    case paxos_kv_search:connect(Node, left(Deadline)) of
        true -> {ok, Node};
        false -> {error, no_node}
    end.

%% At least one attempt is made.
attempt(#run{kind = {write, _, _}, earlier = Earlier} = R, Node, Left) ->
    Above = case Earlier of {_, To} -> To; _ -> 0 end,
    case paxos_kv_window:next(Node, Above, slice(R#run.kind, Left)) of
        {ok, Window} -> send(R#run{window = Window}, Node, [{window, Window} | [{earlier, Earlier} || Above > 0]]);
        unsupported when R#run.unknown -> unfenced(R, fun(Unfenced) -> send(Unfenced, Node, []) end);
        unsupported -> send(R#run{window = none}, Node, []);
        {error, busy} -> again(R#run{reason = busy});
        {error, timeout} -> again(silent(R#run{lost = Node}));
        {error, _} -> again(R#run{lost = Node, reason = no_node})
    end;
attempt(R, Node, _) -> send(R, Node, []).

send(#run{kind = Kind, server = Server, request = Request, deadline = Deadline} = R, Node, Options) ->
    Slice = slice(Kind, left(Deadline)),
    case paxos_kv_call:ask({Server, Node}, with_options(Request(given(Slice)), Options), Slice) of
        {reply, Reply} -> replied(Reply, Node, R);
        unsent -> again(R#run{lost = Node, reason = no_node});
        unknown when Kind =:= resize; Kind =:= unrepeatable -> {error, indeterminate};
        unknown -> doubt(R#run{lost = Node})
    end.

with_options(Request, []) -> Request;
with_options({put, Key, Value, Wire}, Options) -> {put, Key, Value, Options ++ Wire}.

%% Continues after an attempt that may have taken effect.
doubt(#run{kind = {write, _, _}, window = Window, earlier = Earlier} = R) ->
    Unknown = silent(R#run{unknown = true}),
    case {Earlier, Window} of
        {none, {_, _}} -> again(Unknown#run{earlier = Window});
        {{From, _}, {_, To}} -> again(Unknown#run{earlier = {From, To}});
        _ -> unfenced(Unknown, fun again/1)
    end;
doubt(R) -> again(silent(R#run{unknown = true})).

%% Continues a put whose earlier attempts cannot be fenced, if its key is permanent.
unfenced(#run{kind = {write, _, permanent}} = R, Continue) -> Continue(R#run{window = none, earlier = unfenced});
unfenced(_, _) -> {error, indeterminate}.

slice(_, 0) -> 1;
slice(Kind, Left) when Kind =:= resize; Kind =:= unrepeatable -> min(Left, ?MOST); % no other node can take over
slice(_, infinity) -> ?MOST;
slice(_, Left) when Left =< 2 * ?LEAST -> Left;
slice(_, Left) -> min(Left div 2, ?MOST).

%% A node gives up a little earlier than the client, so that its answer still arrives.
given(Slice) -> max(1, Slice - max(Slice div 10, min(?MARGIN, Slice div 2))).

%% The text of an error changes nothing about it.
replied({error, {Reason, Text}}, Node, #run{kind = resize} = R) when Reason =/= bad_request ->
    case replied({error, Reason}, Node, R) of
        {error, Reason} -> {error, {Reason, Text}};
        Later -> Later
    end;
%% First the answers after which another attempt may help. Only indeterminate leaves the
%% outcome open.
replied({error, Reason}, Node, #run{kind = unrepeatable, unknown = false} = R) when Reason =:= timeout; Reason =:= no_quorum ->
    replied({error, Reason}, Node, R#run{unknown = true}); % c78995d does not report that it has sent a change
replied({error, expired}, Node, R) -> resample(Node, R);
replied({error, {bad_request, <<"unknown option {window,", _/binary>>}}, Node, R) -> resample(Node, R);
replied({error, undecidable}, _, _) -> {error, indeterminate};
replied({error, no_quorum}, _, #run{policy = retry} = R) -> again(R#run{reason = no_quorum});
replied({error, no_quorum}, _, R) -> failed(R#run{reason = no_quorum});
replied({error, indeterminate}, _, R) -> doubt(R);
replied({error, closed}, Node, R) -> again(R#run{reason = closed, lost = Node});
replied({error, Reason}, _, R) when Reason =:= timeout; Reason =:= busy -> again(R#run{reason = Reason});
replied(Reply, _, #run{unknown = true} = R) ->
    case settles(R, Reply) of
        true -> Reply;
        false -> {error, indeterminate}
    end;
replied(Reply, _, _) -> Reply.

%% Whether a reply proves that the attempts before it cannot take effect any more.
settles(#run{kind = read}, _) -> true;
settles(#run{kind = release}, {error, refused}) -> true; % every attempt is refused
settles(_, {error, _}) -> false;
settles(#run{kind = {write, _, _}, earlier = unfenced}, {ok, _, _Rev, Created}) -> Created;
settles(#run{kind = {write, Value, _}, earlier = unfenced}, Reply) -> element(2, Reply) =:= Value;
settles(_, _) -> true.

%% Retries a put whose window the node has rejected. The first such retry needs no pause.
resample(Node, #run{resampled = Resampled} = R) ->
    ok = paxos_kv_window:forget(Node),
    case not Resampled andalso left(R#run.deadline) > 0 of
        true -> attempt(R#run{resampled = true});
        false -> again(R)
    end.

again(#run{deadline = Deadline, pause = Pause} = R) ->
    case left(Deadline) of
        Left when Left > Pause + ?ENOUGH ->
            receive after Pause -> attempt(R#run{pause = min(2 * Pause, ?LONGEST_PAUSE)}) end;
        _ -> failed(R)
    end.

%% An attempt without an answer changes nothing about what is known: that there is no quorum.
silent(#run{reason = no_quorum} = R) -> R;
silent(R) -> R#run{reason = timeout}.

failed(#run{kind = Kind, unknown = true}) when Kind =/= read -> {error, indeterminate};
failed(#run{policy = fail, reason = no_quorum}) -> exit(no_quorum);
failed(#run{reason = Reason}) -> {error, Reason}.
