%% @private The supervisors of the client's processes.
-module(paxos_kv_sup).

-behaviour(supervisor).

-export([ensure_child/2, init/1]).

%% @doc Returns the temporary child with this id, and starts it with Module:start_link(Id) if necessary.
-spec ensure_child(term(), module()) -> pid().
ensure_child(Id, Module) ->
    case supervisor:start_child(?MODULE, #{id => Id, start => {Module, start_link, [Id]}, restart => temporary}) of
        {ok, Pid} -> Pid;
        {error, {already_started, Pid}} -> Pid
    end.

-spec init(top | registrations | singleton) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init(top) ->
    {module, _} = code:ensure_loaded(paxos_kv_watcher), % a failover has no time to load it
    _ = [ets:new(Name, [named_table, public, {read_concurrency, true}]) || Name <- [paxos_kv_lease, paxos_kv_window]],
    {ok, {#{strategy => one_for_one, intensity => 5, period => 10}, [
        #{id => finder, start => {paxos_kv_finder, start_link, []}},
        #{id => gate, start => {paxos_kv_gate, start_link, []}},
        #{id => registrations, type => supervisor, modules => [?MODULE],
          start => {supervisor, start_link, [{local, paxos_kv_registrations}, ?MODULE, registrations]}}
    ]}};
init(registrations) ->
    Child = #{id => name, start => {paxos_kv_registration, start_link, []}, restart => temporary},
    {ok, {#{strategy => simple_one_for_one}, [Child]}};
%% paxos_kv_singleton adds the child later.
init(singleton) -> {ok, {#{}, []}}.
