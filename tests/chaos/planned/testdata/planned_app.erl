%% The application of ../app in Erlang. SIGTERM stops it as it stops a release: its supervisor stops
%% the hosts one by one, and the client paxos_kv stops last.
-module(planned_app).

-behaviour(application).
-behaviour(supervisor).

-export([main/0,
         is_stopping/0]).

-export([start/2,
         prep_stop/1,
         stop/1,
         init/1]).

%% Starts the application, and runs the commands on standard input.
-spec main() -> pid().
main() ->
    spawn(fun() ->
              Keys = [{applications, [paxos_kv]}, {mod, {?MODULE, []}}],
              ok = application:load({application, planned, Keys}),
              {ok, _} = application:ensure_all_started(planned, permanent),
              _ = init:get_argument(late) =:= error andalso host_jobs(),
              host_small_kinds(),
              ok = paxos_kv:wait_for_quorum(60000),
              lists:foreach(fun await_host/1,
                            [left, right, timers, restored_timers, agents, notes, sleepers,
                             accounts]),
              persistent_term:put(planned_clients, planned_clients:start()),
              planned_journal:note(completed, "start"),
              obey()
          end).

-spec is_stopping() -> boolean().
is_stopping() ->
    persistent_term:get(planned_stopping, false).

obey() ->
    case io:get_line("") of
        Line when is_list(Line) ->
            [Command | Arguments] = string:lexemes(Line, " \n"),
            run(Command, Arguments),
            planned_journal:note(completed, Command),
            obey();
        _ ->
            ok
    end.

run("join", []) ->
    host_jobs(),
    await_host(jobs);
run("transfer", [Order]) ->
    planned_clients:transfer(Order);
run("cookie", [Cookie]) ->
    erlang:set_cookie(list_to_atom(Cookie));
run("certificates", []) ->
    %% It spares the run the two minutes after which the distribution rereads its files.
    gen_server:call(ssl_pem_cache_dist, {unconditionally_clear_pem_cache, self()}).

host_jobs() ->
    {ok, _} = supervisor:start_child(?MODULE, host(jobs, #{idle => 500, shutdown => 2000})).

host_small_kinds() ->
    Kinds = [[agents, {planned_agent, start_link, []}, #{idle => 200}],
             [notes, planned_notes:module(), #{}],
             [sleepers, planned_sleeper, #{idle => 200, alarms => true}]],
    Spec = #{id => small_kinds,
             start => {supervisor, start_link, [?MODULE, small_kinds]},
             type => supervisor},
    {ok, Supervisor} = supervisor:start_child(?MODULE, Spec),
    [{ok, _} = supervisor:start_child(Supervisor, Arguments) || Arguments <- Kinds].

host(Kind, Options) ->
    paxos_kv_entity:child_spec(Kind, planned_counter, Options#{remember => true}).

await_host(Kind) ->
    case lists:member(node(), paxos_kv_entity:hosts(Kind)) of
        true ->
            ok;
        false ->
            timer:sleep(10),
            await_host(Kind)
    end.

-spec start(application:start_type(), []) -> {ok, pid()}.
start(_, []) ->
    supervisor:start_link({local, ?MODULE}, ?MODULE, []).

-spec prep_stop(State) -> State.
prep_stop(State) ->
    persistent_term:put(planned_stopping, true),
    State.

%% The clients outlast the hosts, so that they make calls throughout the drain.
-spec stop(term()) -> ok.
stop(_) ->
    lists:foreach(fun(Pid) -> exit(Pid, kill) end, persistent_term:get(planned_clients, [])).

-spec init([] | small_kinds) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
%% This strategy stops all children at once, which keeps the run short.
init(small_kinds) ->
    Host = #{id => host, start => {paxos_kv_entity, start_link, []}, type => supervisor},
    {ok, {#{strategy => simple_one_for_one, intensity => 0}, [Host]}};
init([]) ->
    Clock = #{id => clock, start => {gen_server, start_link, [planned_counter, clock, []]}},
    Children = [host(left, #{}), host(right, #{}), paxos_kv_singleton:child_spec(clock, Clock)],
    {ok, {#{intensity => 0}, [chaos_account:host() | chaos_timer:hosts()] ++ Children}}.
