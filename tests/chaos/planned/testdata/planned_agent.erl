%% An entity like Elixir's Agent: it has a start function, does not trap exits, and is called
%% through its via name. Its callback takes longer than the idle time of its kind.
-module(planned_agent).

-export([start_link/1,
         update/2]).

-export([init/1,
         handle_call/3]).

-define(WORK_TIME, 300).

-spec start_link(binary()) -> {ok, pid()}.
start_link(Id) ->
    gen_server:start_link(?MODULE, Id, []).

%% An instance may stop between the lookup and the call. The journal shows whether it had begun.
-spec update(binary(), timeout()) -> ok | {error, term()}.
update(Id, Timeout) ->
    try
        gen_server:call({via, paxos_kv_entity, {agents, Id}}, update, Timeout)
    catch
        exit:{Reason, _} when Reason =:= noproc; Reason =:= shutdown ->
            update(Id, Timeout);
        exit:{{paxos_kv, Reason}, _} ->
            {error, Reason}
    end.

-spec init(binary()) -> {ok, binary()}.
init(Id) ->
    {ok, Id}.

-spec handle_call(update, gen_server:from(), binary()) -> {reply, ok, binary()}.
handle_call(update, _From, Id) ->
    planned_journal:note(entered, Id),
    timer:sleep(?WORK_TIME),
    {reply, planned_journal:note(returned, Id), Id}.
