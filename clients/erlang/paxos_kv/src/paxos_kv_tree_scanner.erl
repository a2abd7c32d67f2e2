%% @private Finds the local descendants of processes that have exited, to which no link leads.
%%
%% That takes a scan of all processes, so the requests that wait share one. The server runs only
%% while there are requests. It has no supervisor, because it is also needed when the application
%% has stopped.
-module(paxos_kv_tree_scanner).

-behaviour(gen_server).

-export([send_request/1]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

-type state() :: [{gen_server:from(), [pid()]}].

%% How long a new server waits for its first request, in milliseconds.
-define(FIRST_TIMEOUT, 1000).

%% @doc Requests the descendants of Exited, parents first. The request fails if the server was
%% stopping, and the caller then repeats it.
-spec send_request(Exited :: [pid()]) -> gen_server:request_id().
send_request(Exited) ->
    _ = is_pid(whereis(?MODULE)) orelse
            paxos_kv_spawn:await(fun() -> gen_server:start({local, ?MODULE}, ?MODULE, [], []) end),
    gen_server:send_request(?MODULE, Exited).

-spec init([]) -> {ok, state(), timeout()}.
init([]) ->
    {ok, [], ?FIRST_TIMEOUT}.

-spec handle_call([pid()], gen_server:from(), state()) -> {noreply, state(), 0}.
handle_call(Exited, From, Waiting) ->
    {noreply, [{From, Exited} | Waiting], 0}.

-spec handle_cast(term(), state()) -> {noreply, state(), 0}.
handle_cast(_, Waiting) ->
    {noreply, Waiting, 0}.

-spec handle_info(term(), state()) -> {noreply, state(), 0} | {stop, normal, state()}.
handle_info(timeout, []) ->
    {stop, normal, []};
handle_info(timeout, Waiting) ->
    Children = scan(),
    _ = [gen_server:reply(From, descendants(Exited, Children)) || {From, Exited} <- Waiting],
    {noreply, [], 0};
handle_info(_, Waiting) ->
    {noreply, Waiting, 0}.

scan() ->
    Spawns = [{Pid, Parent} || Pid <- processes(), {parent, Parent} <- [process_info(Pid, parent)]],
    Alive = maps:from_list(Spawns),
    Indirect = [{Pid, Ancestor} || {Pid, Parent} <- Spawns,
                                   not is_map_key(Parent, Alive),
                                   Ancestor <- ancestors(Pid)],
    maps:groups_from_list(fun({_, Parent}) -> Parent end, fun({Pid, _}) -> Pid end,
                          Indirect ++ Spawns).

%% A parent may have exited together with its own parent. proc_lib records the earlier ancestors.
ancestors(Pid) ->
    [Ancestor || {trap_exit, true} <- [process_info(Pid, trap_exit)],
                 {dictionary, Dictionary} <- [process_info(Pid, dictionary)],
                 {'$ancestors', [_Parent | Earlier]} <- Dictionary,
                 Ancestor <- Earlier].

descendants([], _) ->
    [];
descendants(Parents, Children) ->
    Next = lists:usort([Pid || Parent <- Parents, Pid <- maps:get(Parent, Children, [])]),
    Next ++ descendants(Next, maps:without(Parents, Children)).
