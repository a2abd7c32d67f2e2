%% The application of a VM with a low process limit. It hosts only a kind of its own, because a full
%% VM refuses to start the entities of every kind.
-module(planned_crowd).

-behaviour(gen_server).

-export([main/0]).

-export([init/1,
         handle_call/3,
         handle_cast/2]).

-define(TIMEOUT, 20000).

%% Starts entities until the host is busy. After a line on standard input, it checks that the same
%% instances still serve, and stops the host.
-spec main() -> pid().
main() ->
    spawn(fun() ->
              process_flag(trap_exit, true),
              try
                  run()
              catch
                  _:Reason:Stack ->
                      planned_journal:fail("process limit", {Reason, hd(Stack)})
              end
          end).

run() ->
    {ok, _} = application:ensure_all_started(paxos_kv),
    ok = paxos_kv:wait_for_quorum(60000),
    {ok, Supervisor} = paxos_kv_entity:start_link(crowd, ?MODULE, #{}),
    [_ | _] = Running = fill(1),
    planned_journal:note(completed, "start"),
    "check\n" = io:get_line(""),
    _ = [{ok, Pid} = call(Number) || {Number, Pid} <- Running],
    ok = gen_server:stop(Supervisor),
    planned_journal:note(completed, "check").

fill(Number) ->
    case call(Number) of
        {ok, Pid} ->
            [{Number, Pid} | fill(Number + 1)];
        {error, busy} ->
            []
    end.

call(Number) ->
    paxos_kv_entity:call(crowd, integer_to_binary(Number), pid, ?TIMEOUT).

-spec init(binary()) -> {ok, binary()}.
init(Id) ->
    {ok, Id}.

-spec handle_call(pid, gen_server:from(), binary()) -> {reply, pid(), binary()}.
handle_call(pid, _, Id) ->
    {reply, self(), Id}.

-spec handle_cast(term(), binary()) -> {noreply, binary()}.
handle_cast(_, Id) ->
    {noreply, Id}.
