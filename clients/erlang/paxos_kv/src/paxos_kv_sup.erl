%% @private The application callback module, and the supervisors of the client's processes.
-module(paxos_kv_sup).

-behaviour(application).
-behaviour(supervisor).

-export([start/2,
         stop/1,
         ensure_child/2,
         stop/3,
         init/1]).

-spec start(application:start_type(), term()) -> {ok, pid()} | {error, term()}.
start(_Type, _Args) ->
    Silence = [{silence, Ms} || {ok, Ms} <- [application:get_env(paxos_kv, silence)]],
    case {lists:all(fun is_atom/1, paxos_kv_pin:configured()),
          paxos_kv_options:read(lock, Silence)} of
        {true, {ok, _}} ->
            supervisor:start_link({local, ?MODULE}, ?MODULE, top);
        {true, Error} ->
            Error;
        {false, _} ->
            {error, {not_nodes, element(2, application:get_env(paxos_kv, nodes))}}
    end.

-spec stop(term()) -> ok.
stop(_State) ->
    ok.

%% @doc Returns the temporary child with this id, and starts it with Module:start_link(Id) if
%% necessary.
-spec ensure_child(term(), module()) -> pid().
ensure_child(Id, Module) ->
    case supervisor:start_child(?MODULE,
                                #{id => Id,
                                  start => {Module, start_link, [Id]},
                                  restart => temporary}) of
        {ok, Pid} ->
            Pid;
        {error, {already_started, Pid}} ->
            Pid
    end.

%% @doc Sends an exit signal to a process on any node, and waits until it has exited. It may have
%% exited already.
-spec stop(pid(), term(), timeout()) -> ok | {error, timeout | nodedown}.
stop(Pid, Reason, Timeout) ->
    Ref = erlang:monitor(process, Pid),
    true = exit(Pid, Reason),
    receive
        {'DOWN', Ref, process, _, noconnection} ->
            {error, nodedown};
        {'DOWN', Ref, process, _, _} ->
            ok
    after Timeout ->
        true = erlang:demonitor(Ref, [flush]),
        {error, timeout}
    end.

-spec init(top | registrations) ->
    {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init(top) ->
    %% The stop of a holder has no time to wait for the code server.
    _ = code:ensure_modules_loaded([paxos_kv_reaper, paxos_kv_tree, paxos_kv_tree_scanner,
                                    paxos_kv_entity_process]),
    _ = [ets:new(Name, [named_table, public, {read_concurrency, true}])
         || Name <- [paxos_kv_lease, paxos_kv_names, paxos_kv_window, paxos_kv_registration,
                     paxos_kv_pin]],
    {ok,
     {#{strategy => one_for_one, intensity => 5, period => 10},
      [#{id => finder, start => {paxos_kv_finder, start_link, []}},
       #{id => gate, start => {paxos_kv_gate, start_link, []}},
       #{id => clock, start => {paxos_kv_clock, start_link, []}},
       #{id => registrations,
         type => supervisor,
         modules => [?MODULE],
         start => {supervisor, start_link,
                   [{local, paxos_kv_registrations}, ?MODULE, registrations]}}]}};
init(registrations) ->
    Child = #{id => name, start => {paxos_kv_registration, start_link, []}, restart => temporary},
    {ok, {#{strategy => simple_one_for_one}, [Child]}}.
