%% @private Sends the requests for locks and names from the process that holds them. The store queues
%% the request, ties the key to this process, and sends it the loss notice. After an error the process
%% must exit, which voids any attempt without a reply.
-module(paxos_kv_holder).

-export([request/3, handle/2]).

-export_type([hold/0]).

%% The node that sends the loss notice, and the lease on it. After a failover, a watcher sends it.
-type hold() :: #{key := paxos_kv:key(), rev := paxos_kv:rev(), call := paxos_kv_options:call(),
                  source := {node(), paxos_kv_lease:lease()} | {watcher, pid()}}.

%% @doc Runs a request, which lacks its last element, the options. If the call has an owner, this
%% process exits when that monitor fires. A node without a quorum must reply, because another may have one.
-spec request(paxos_kv_retry:kind(), tuple(), paxos_kv_options:call()) -> ok | {ok, hold()} | {error, term()}.
request(Kind, Request, #{wire := Wire} = Call) ->
    Build = fun(Ms) -> erlang:append_element(Request, [{timeout, Ms}, {no_quorum, return} | Wire]) end,
    Send = fun(To, Built, Timeout) -> send(To, Built, Timeout, Call) end,
    paxos_kv_telemetry:call(Request, fun() -> paxos_kv_retry:run(Kind, {'PaxosKV.Proposer', Build}, Call#{send => Send}) end).

%% A holder fails over after half of its lease, which leaves time to reach another node.
send({_, Node} = To, Request, Timeout, Call) ->
    case paxos_kv_lease:join(To, paxos_kv_lease:duration(Call) div 2, Timeout) of
        {ok, {Ref, _} = Lease} ->
            case outcome(paxos_kv_call:call(To, Request, {Ref, maps:get(owner, Call, none)}, Timeout), Node, Request) of
                {reply, {ok, Rev}} ->
                    {reply, {ok, #{key => element(2, Request), rev => Rev, call => Call, source => {Node, Lease}}}};
                Outcome ->
                    _ = paxos_kv_lease:leave(Lease),
                    Outcome
            end;
        {error, no_node} -> unsent;
        Error -> {reply, Error}
    end.

outcome({reply, {error, {bad_request, <<"expected {put, ", _/binary>>}}}, Node, Request) ->
    {reply, paxos_kv_compat:serve(Node, Request)};
outcome(unsent, _, _) -> unknown; % noproc may be about the process of the lease, not the server
outcome(Outcome, _, _) -> Outcome.

%% @doc Handles any message of the holder, and returns lost when another holder may acquire the key.
-spec handle(term(), hold()) -> {ok, hold()} | {lost, erased | no_quorum | no_node | closed}.
handle({paxos_kv, Watch, {lost, _, _, Reason}}, #{source := {watcher, Watch}}) -> {lost, Reason};
handle({'DOWN', _, process, Watch, _}, #{source := {watcher, Watch}}) -> {lost, closed};
handle({paxos_kv, _, {lost, _, Rev, closed}}, #{rev := Rev, source := {_, {_, _}}} = Hold) -> fail_over(Hold);
handle({paxos_kv, _, {lost, _, Rev, Reason}}, #{rev := Rev, source := {_, {_, _}}}) -> {lost, Reason};
handle({'DOWN', Ref, process, _, shutdown}, #{source := {_, {Ref, _}}}) -> {lost, closed};
handle({'DOWN', Ref, process, _, _}, #{source := {_, {Ref, _}}} = Hold) -> fail_over(Hold);
handle(_, Hold) -> {ok, Hold}.

%% Subscribes on another node before the lease expires. Notices of the former node are ignored from
%% now on: it may have been paused.
fail_over(#{key := Key, rev := Rev, call := Call, source := {Node, Lease}} = Hold) ->
    case paxos_kv_watcher:start({lost, Key, Rev}, Call#{timeout := infinity, lost => Node}, paxos_kv_lease:leave(Lease)) of
        {ok, Watch} ->
            _ = erlang:monitor(process, Watch),
            {ok, Hold#{source := {watcher, Watch}}};
        {error, not_started} -> {lost, closed};
        {error, _} -> {lost, no_node}
    end.
