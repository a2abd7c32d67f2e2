%% The counter of tests/support/agent/counters.go in Erlang, with its host and its callers. The
%% evaluator of the node calls all functions but the callbacks.
-module(chaos_counter).

-behaviour(gen_server).

-export([start_hosts/1,
         stop_hosts/0,
         running/0,
         send/4,
         results/0]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         terminate/2]).

-type numbers() :: [pos_integer()].

%% Starts the hosts of the counters, the accounts and the timers. The evaluator is linked to them,
%% so a host that exits by itself fails the test.
-spec start_hosts(Shutdown :: pos_integer()) -> ok.
start_hosts(Shutdown) ->
    Options = #{remember => true, shutdown => Shutdown},
    Hosts = [paxos_kv_entity:child_spec(counters, ?MODULE, Options),
             chaos_account:host() | chaos_timer:hosts()],
    put(supervisors, lists:map(fun start_host/1, Hosts)),
    ok.

start_host(#{start := {Module, Function, Arguments}}) ->
    {ok, Supervisor} = apply(Module, Function, Arguments),
    Supervisor.

%% Returns after the drains.
-spec stop_hosts() -> ok.
stop_hosts() ->
    lists:foreach(fun stop_host/1, erase(supervisors)).

stop_host(Supervisor) ->
    true = unlink(Supervisor),
    gen_server:stop(Supervisor, shutdown, infinity).

-spec running() -> [binary()].
running() ->
    [Id || {Id, _, _, _} <- supervisor:which_children(counters)].

%% Calls a counter from a new process.
-spec send(binary(), pos_integer(), atom(), timeout()) -> pid().
send(Id, Number, Then, Timeout) ->
    Evaluator = self(),
    Request = #{number => Number, then => Then},
    spawn_link(fun() ->
                   Result = paxos_kv_entity:call(counters, Id, Request, Timeout),
                   Evaluator ! {result, result(Number, Result)}
               end).

result(Number, {ok, {error, Receipt}}) ->
    #{number => Number, receipt => Receipt};
result(Number, {ok, Receipt}) ->
    #{number => Number, receipt => Receipt};
result(Number, {error, {start_failed, _}}) ->
    #{number => Number, error => start_failed};
result(Number, {error, Reason}) ->
    #{number => Number, error => Reason}.

%% Returns the results that have arrived since the last call.
-spec results() -> [map()].
results() ->
    receive
        {result, Result} ->
            [Result | results()]
    after 0 ->
        []
    end.

-spec init(binary()) -> {ok, numbers()}.
init(_Id) ->
    {ok, paxos_kv_entity:load([])}.

-spec handle_call(map(), gen_server:from(), numbers()) -> tuple().
handle_call(#{then := read}, _From, Numbers) ->
    {reply, (receipt(Numbers))#{numbers => Numbers}, Numbers};
handle_call(#{then := keep}, _From, Numbers) ->
    ok = paxos_kv_entity:save(Numbers),
    {reply, (receipt(Numbers))#{numbers => Numbers}, Numbers};
handle_call(#{then := reject}, _From, Numbers) ->
    {reply, paxos_kv_entity:reject(receipt(Numbers)), Numbers};
handle_call(#{number := Number, then := Then}, _From, Before) ->
    Numbers = Before ++ [Number],
    ok = paxos_kv_entity:save(Numbers),
    Receipt = receipt(Numbers),
    case Then of
        acknowledge ->
            {reply, Receipt, Numbers};
        report ->
            {reply, Receipt#{numbers => Numbers}, Numbers};
        stop ->
            {stop, normal, Receipt, Numbers};
        crash ->
            {stop, crashed_on_request, Numbers}
    end.

receipt(Numbers) ->
    #{count => length(Numbers), node => node(), token => paxos_kv_entity:token()}.

-spec handle_cast(term(), numbers()) -> {noreply, numbers()}.
handle_cast(_, Numbers) ->
    {noreply, Numbers}.

-spec terminate(term(), numbers()) -> ok.
terminate(_Reason, Numbers) when length(Numbers) rem 2 =:= 0 ->
    paxos_kv_entity:save(Numbers);
terminate(_Reason, _Numbers) ->
    ok.
