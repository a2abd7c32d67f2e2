%% @private Serves the requests for locks and names with puts, on a node of c78995d or 9fe3901. There
%% is no queue: a waiter gets the error timeout, which paxos_kv_retry retries with backoff.
-module(paxos_kv_compat).

-export([serve/2]).

%% @doc Returns the reply that a current node would send to the calling process.
-spec serve(node(), tuple()) -> ok | {ok, paxos_kv:rev()} | {error, term()}.
serve(Node, Request) ->
    Options = element(tuple_size(Request), Request),
    Timeout = min(1000, proplists:get_value(timeout, Options)),
    At = [{at, Node}, {no_quorum, return}, {timeout, Timeout} | [B || {bucket, _} = B <- Options]],
    try serve(Request, Options, At)
    catch throw:no_node -> {error, closed}; throw:Reason -> {error, Reason}
    end.

ok({error, Reason}) -> throw(Reason);
ok(Result) -> Result.

serve({register, Name, Pid, _}, _, At) ->
    Key = paxos_kv_names:key(Name),
    {ok, Value, Rev} = ok(paxos_kv:put(Key, {Pid, self()}, [rev, {pid, self()}, {pid, Pid} | At])),
    case Value of
        {Pid, Self} when Self =:= self() -> subscribe(Key, Rev, At);
        %% A supervisor can restart a process before the name of the old one is erased.
        {Other, _} when is_pid(Other) ->
            case node(Other) =/= node() orelse is_process_alive(Other) of
                true -> {error, {taken, Other}};
                false -> {error, timeout}
            end;
        _ -> {error, invalid_value}
    end;
serve({unregister, Name, [_, _, {registration, Registration}]}, _, At) ->
    case ok(paxos_kv:get(paxos_kv_names:key(Name), [rev, {default, none} | At])) of
        {ok, {_, Registration}, Rev} -> serve({unlock, paxos_kv_names:key(Name), Rev, []}, [], At);
        _ -> ok
    end;
serve({unregister, _, _}, _, _) -> {error, nodedown};
serve({unlock, Key, Rev, _}, _, At) ->
    case paxos_kv:release(Key, Rev, At) of
        {error, {bad_request, _}} -> {error, timeout}; % 9fe3901 erases a key only when its holder exits
        Result -> ok(Result)
    end;
serve({Lock, Key, _}, Options, At) ->
    {ok, Value, Rev} = ok(paxos_kv:put(Key, proplists:get_value(value, Options, node()), [rev, {pid, self()} | At])),
    {ok, Records} = ok(paxos_kv:info(Key, lists:keydelete(no_quorum, 1, At))),
    Held = [{pid, Pid} || Pid <- proplists:get_value(held, Options, [])],
    case [lists:keydelete(prev, 1, Ties) -- Held || {_, {live, Live, Ties, _}} <- Records, Live =:= Rev] of
        [[{pid, Self}] | _] when Self =:= self() -> subscribe(Key, Rev, At);
        [[] | _] -> {error, never_free};
        [_ | _] when Lock =:= try_lock -> {error, {locked, Value}};
        _ -> {error, timeout}
    end.

subscribe(Key, Rev, [{at, Node}, _, {timeout, Timeout} | Bucket]) ->
    case paxos_kv_call:request({paxos_kv_watcher:server(Bucket), Node}, {lost, self(), Key, Rev}, Timeout) of
        {reply, ok} -> {ok, Rev};
        _ -> {error, closed}
    end.
