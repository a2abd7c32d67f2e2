%% A process that runs once in the cluster, under the supervisors of all nodes.
-module(single).
-behaviour(gen_server).
-export([supervise/0, stop/0, here/0, start_link/1, init/1, handle_call/3, handle_cast/2]).

%% Starts the supervisor of this node.
supervise() ->
    Child = fun(Rev) -> #{id => single, start => {?MODULE, start_link, [Rev]}} end,
    Self = self(),
    spawn(fun() ->
        process_flag(trap_exit, true),
        Self ! {started, supervisor:start_link({local, single_sup}, ?MODULE, [paxos_kv_singleton:child_spec(single, Child)])},
        receive after infinity -> ok end
    end),
    receive {started, {ok, _}} -> ok end.

stop() -> gen_server:stop(single_sup).

%% The rev of the process, if it runs on this node.
here() ->
    case whereis(?MODULE) of
        undefined -> none;
        Pid -> gen_server:call(Pid, rev)
    end.

start_link(Rev) -> gen_server:start_link({local, ?MODULE}, ?MODULE, Rev, []).

init([_] = Children) -> {ok, {#{}, Children}};
init(Rev) ->
    process_flag(trap_exit, true), % it does not go by itself
    {ok, Rev}.

handle_call(rev, _, Rev) -> {reply, Rev, Rev};
handle_call(crash, _, Rev) -> {stop, asked, Rev}.

handle_cast(_, Rev) -> {noreply, Rev}.
