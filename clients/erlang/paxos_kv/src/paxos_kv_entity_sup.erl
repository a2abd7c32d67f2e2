%% @private Supervises the processes of one kind of entities on this node.
%%
%% The host holds the host key and has a slot for each of its entities. The balancer follows the
%% other hosts, and moves and restarts entities. The indexer finds the entities that have to start.
%% The watchdog reports long callbacks and stranded entities. The confirmer reads the revs for which
%% replies wait.
%% On a repeatable host, the feeder passes messages to the slots.
%% The drainer stops first, and moves all entities while the others still run.
-module(paxos_kv_entity_sup).

-behaviour(supervisor).

-export([start_link/1,
         init/1]).

-export_type([kind/0]).

-type kind() :: #{
    name := atom(),
    module := module() | paxos_kv_entity:child() | undefined,
    %% The type and the modules of an instance, for supervisor:which_children/1.
    row := {worker | supervisor, [module()] | dynamic},
    idle := timeout(),
    remember := boolean(),
    alarms := boolean(),
    repeatable := boolean(),
    version := non_neg_integer(),
    migrations := paxos_kv_entity_migration:migrations(),
    shutdown := pos_integer(),
    deadline := timeout(),
    interruptible := boolean(),
    mailbox := paxos_kv_entity_mailbox:mode(),
    table := paxos_kv_entity_table:table(),
    callbacks := paxos_kv_entity_callback:table(),
    held := paxos_kv_entity_holdback:table(),
    stranded := paxos_kv_entity_stranded:table(),
    receipts := paxos_kv_entity_receipt:table(),
    meter := paxos_kv_entity_meter:meter(),
    %% Shared by the requests that wait on this host.
    budget := paxos_kv_entity_budget:budget(),
    %% The number of instances that serve on this host.
    running := atomics:atomics_ref()
}.

-spec start_link(Options :: map()) -> supervisor:startlink_ret().
start_link(#{name := Name} = Options) ->
    %% A second host must not replace the table of the first.
    case whereis(Name) of
        undefined ->
            supervisor:start_link(?MODULE, Options);
        Pid ->
            {error, {already_started, Pid}}
    end.

-spec init(map()) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init(#{name := Name} = Options) ->
    Kind = Options#{table => paxos_kv_entity_table:new(Name),
                    callbacks => paxos_kv_entity_callback:new_table(),
                    held => paxos_kv_entity_holdback:new_table(),
                    stranded => paxos_kv_entity_stranded:new(),
                    receipts => paxos_kv_entity_receipt:new_table(),
                    meter => paxos_kv_entity_meter:new(),
                    budget => paxos_kv_entity_budget:new(),
                    running => atomics:new(1, [])},
    Feeder = #{id => feeder,
               start => {paxos_kv_entity_feeder, start_link, [Kind]},
               shutdown => brutal_kill},
    {ok,
     {#{strategy => one_for_all, intensity => 0},
      [#{id => watchdog, start => {paxos_kv_entity_watchdog, start_link, [Kind]}},
       #{id => confirmer,
         start => {paxos_kv_entity_confirmer, start_link, [Kind]},
         shutdown => brutal_kill},
       #{id => host, start => {paxos_kv_entity_host, start_link, [Kind]}, type => supervisor}] ++
      [Feeder || maps:get(repeatable, Kind)] ++
      [#{id => indexer,
         start => {paxos_kv_entity_indexer, start_link, [Kind]},
         shutdown => brutal_kill},
       #{id => balancer,
         start => {paxos_kv_entity_balancer, start_link, [Kind]},
         shutdown => brutal_kill},
       #{id => drainer,
         start => {paxos_kv_entity_drainer, start_link, [Kind]},
         shutdown => infinity}]}}.
