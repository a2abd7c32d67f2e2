%% @private Lets few processes of this node register names at the same time, and the others in the
%% order in which they came.
%%
%% A node that starts may register thousands at once. Without this, all requests wait in the mailbox
%% of one supervisor, which looks through it for each process that it starts; and each answer of the
%% store waits for all others, longer than a call waits before it asks another node the same.
-module(paxos_kv_gate).

-behaviour(gen_server).

-export([start_link/0, pass/2]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% So many keep the store busy, and get their answers within milliseconds.
-define(MAX_CONCURRENT, 200).

-record(state, {
    free = ?MAX_CONCURRENT :: non_neg_integer(),
    %% All that wait or have passed, with their monitors.
    callers = #{} :: #{pid() => {reference(), gen_server:from() | passed}},
    waiting = queue:new() :: queue:queue(pid())
}).

-spec start_link() -> {ok, pid()} | {error, term()} | ignore.
start_link() -> gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

%% @doc Calls Fun when it is the caller's turn, or returns late if that is after the deadline.
-spec pass(fun(() -> Result), paxos_kv_retry:deadline()) -> Result | late.
pass(Fun, Deadline) ->
    try gen_server:call(?MODULE, pass, paxos_kv_retry:left(Deadline)) of
        ok -> Fun()
    catch
        exit:{timeout, _} -> late
    after
        gen_server:cast(?MODULE, {done, self()})
    end.

-spec init([]) -> {ok, #state{}}.
init([]) -> {ok, #state{}}.

-spec handle_call(pass, gen_server:from(), #state{}) -> {noreply, #state{}}.
handle_call(pass, {Pid, _} = From, #state{callers = Callers, waiting = Waiting} = S) ->
    Ref = erlang:monitor(process, Pid),
    {noreply, admit_waiters(S#state{callers = Callers#{Pid => {Ref, From}}, waiting = queue:in(Pid, Waiting)})}.

-spec handle_cast({done, pid()}, #state{}) -> {noreply, #state{}}.
handle_cast({done, Pid}, S) -> {noreply, remove_caller(Pid, S)}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({'DOWN', _, process, Pid, _}, S) -> {noreply, remove_caller(Pid, S)};
handle_info(_, S) -> {noreply, S}.

remove_caller(Pid, #state{callers = Callers, free = Free} = S) ->
    case maps:take(Pid, Callers) of
        {{Ref, Passed}, Rest} ->
            true = erlang:demonitor(Ref, [flush]),
            admit_waiters(S#state{callers = Rest, free = if Passed =:= passed -> Free + 1; true -> Free end});
        error -> S
    end.

%% Lets those pass whose turn it is, unless they have given up.
admit_waiters(#state{free = 0} = S) -> S;
admit_waiters(#state{free = Free, callers = Callers, waiting = Waiting} = S) ->
    case queue:out(Waiting) of
        {{value, Pid}, Rest} ->
            case Callers of
                #{Pid := {Ref, From}} when From =/= passed ->
                    gen_server:reply(From, ok),
                    admit_waiters(S#state{free = Free - 1, callers = Callers#{Pid := {Ref, passed}}, waiting = Rest});
                #{} -> admit_waiters(S#state{waiting = Rest})
            end;
        {empty, _} -> S
    end.
