%% @private Extends the default timeout of a resize while the members merge. Each step of a resize
%% waits for the merges of the previous one, whose duration depends on the amount of data.
-module(paxos_kv_resize).

-export([while_advancing/2]).

%% The timeout of each call after the first, in milliseconds.
-define(EXTENSION, 60000).
%% How long a node may take to send its report, in milliseconds.
-define(REPORT_TIMEOUT, 1000).

%% @doc Calls Resize with Options, and repeats it while it times out although a node has advanced.
%% It is not repeated if Options has a timeout, or is invalid.
-spec while_advancing(fun((paxos_kv:options()) -> Result), paxos_kv:options()) -> Result.
while_advancing(Resize, Options) when is_map(Options) ->
    while_advancing(Resize, maps:to_list(Options));
while_advancing(Resize, Options) ->
    extend(Resize(Options), Resize, Options, []).

extend(Result, Resize, Options, Before) ->
    case is_default_timeout(Result, Options) andalso progress() of
        Now when is_list(Now), Now =/= Before ->
            extend(Resize([{timeout, ?EXTENSION} | Options]), Resize, Options, Now);
        _ ->
            Result
    end.

is_default_timeout({error, {Reason, _Text}}, Options) ->
    is_default_timeout({error, Reason}, Options);
is_default_timeout({error, no_quorum}, Options) ->
    {ok, #{no_quorum := Policy}} = paxos_kv_options:read(resize, Options),
    Policy =:= retry andalso is_default_timeout({error, timeout}, Options);
is_default_timeout({error, timeout}, Options) ->
    not lists:keymember(timeout, 1, Options);
is_default_timeout(_, _) ->
    false.

%% Returns the state of each connected node that merges or is behind.
progress() ->
    [maps:with([node, epoch, merged, behind, copied_entries], Report)
     || Node <- lists:sort(nodes([this, connected])),
        {reply, #{to_merge := ToMerge} = Report} <- [request_report(Node)],
        ToMerge + maps:get(behind, Report, 0) > 0].

request_report(Node) ->
    paxos_kv_call:request({'PaxosKV.Cluster', Node}, report, ?REPORT_TIMEOUT).
