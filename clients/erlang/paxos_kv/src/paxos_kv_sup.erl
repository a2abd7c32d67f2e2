%% @private The supervisors of the client's processes.
-module(paxos_kv_sup).

-behaviour(supervisor).

-export([start_link/0, init/1]).

-spec start_link() -> {ok, pid()} | {error, term()}.
start_link() -> supervisor:start_link({local, ?MODULE}, ?MODULE, top).

-spec init(top | registrations | watchers | singleton) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init(top) ->
    ok = paxos_kv_ping:new(),
    ok = paxos_kv_window:new(),
    {ok, {#{strategy => one_for_one, intensity => 5, period => 10}, [
        #{id => finder, start => {paxos_kv_finder, start_link, []}},
        #{id => gate, start => {paxos_kv_gate, start_link, []}},
        #{id => watchers, start => {paxos_kv_watcher, start_supervisor, []}, type => supervisor},
        #{id => registrations, start => {paxos_kv_registration, start_supervisor, []}, type => supervisor}
    ]}};
init(watchers) -> temporary_children(paxos_kv_watcher);
init(registrations) -> temporary_children(paxos_kv_registration);
%% paxos_kv_singleton adds the child later.
init(singleton) -> {ok, {#{}, []}}.

%% Children are temporary: when one exits, its client has been notified or has exited.
temporary_children(Module) ->
    {ok, {#{strategy => simple_one_for_one}, [
        #{id => Module, start => {Module, start_link, []}, restart => temporary}
    ]}}.
