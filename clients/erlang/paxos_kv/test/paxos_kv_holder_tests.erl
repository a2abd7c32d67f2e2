%% Subscriptions and locks whose requests do not reach a server.
-module(paxos_kv_holder_tests).

-include_lib("eunit/include/eunit.hrl").

-define(REV, {1, <<"n">>, 1}).

unsent_test_() ->
    {foreach,
     fun() -> {ok, _} = application:ensure_all_started(paxos_kv) end,
     fun(_) -> ok = application:stop(paxos_kv) end,
     [{spawn, {timeout, 60, Test}}
      || Test <- [fun default_bucket_is_never_unknown/0,
                  fun late_lease_is_no_unknown_bucket/0,
                  fun full_connection_is_no_node/0]]}.

default_bucket_is_never_unknown() ->
    ?assertMatch({error, Reason} when Reason =:= no_node; Reason =:= timeout,
                 paxos_kv:watch(k, [{at, node()}, {timeout, 100}])).

late_lease_is_no_unknown_bucket() ->
    Learner = paxos_kv_fake:start('jobs.Learner', [{reply, ok}]),
    Options = [{at, node()}, {bucket, jobs}, {silence, 600000}],
    FailoverTimeout = paxos_kv_lease:duration(maps:from_list(Options)) div 2,
    {ok, _} = paxos_kv_lease:join({'jobs.Learner', node()}, FailoverTimeout, infinity),
    %% Like a lease that is still starting, it has no row and does not reply.
    [Lease] = [Pid || {{{'jobs.Learner', _}, _}, Pid, _} <- ets:tab2list(paxos_kv_lease)],
    true = ets:delete_all_objects(paxos_kv_lease),
    ok = sys:suspend(Lease),
    Result = paxos_kv:lost(k, ?REV, [{timeout, 100} | Options]),
    paxos_kv_fake:stop(Learner),
    ?assertMatch({error, Reason} when Reason =:= no_node; Reason =:= timeout, Result).

full_connection_is_no_node() ->
    Store = paxos_kv_fake:start_store(),
    {Peer, Node} = paxos_kv_fake:start_peer(Store),
    Options = [{at, Node}, {silence, 600000}],
    {ok, _} = paxos_kv:lost(k, ?REV, Options), % these two start the leases
    {ok, Lock} = paxos_kv:lock(first, Options),
    true = unlink(Lock),
    OsPid = paxos_kv_fake:pause(Node),
    try
        %% It exceeds all buffers, so the connection stays full.
        _ = spawn(fun() -> {nobody, Node} ! <<0:(64 bsl 20)/unit:8>> end),
        paxos_kv_fake:await(
          fun() ->
              Short = [{timeout, 50} | Options],
              Subscribed = paxos_kv:lost(k, ?REV, Short),
              ?assertNotEqual({error, unknown_bucket}, Subscribed),
              {Subscribed, paxos_kv:lock(k, Short)} =:= {{error, no_node}, {error, no_node}}
          end)
    after
        paxos_kv_fake:resume(OsPid),
        peer:stop(Peer),
        paxos_kv_fake:stop(Store)
    end.
