%% @private A FIFO semaphore that limits the concurrent name registrations of this node.
%%
%% A starting node may register thousands of names at once. Without a limit, all requests queue in the
%% mailbox of one supervisor, which scans the mailbox for each child that it starts. The store's
%% replies also queue behind each other, so calls time out and retry on another node.
-module(paxos_kv_gate).

-behaviour(gen_server).

-export([start_link/0, pass/2]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% The maximum number of concurrent registrations. It keeps the store busy, with replies within
%% milliseconds.
-define(MAX_CONCURRENT, 200).

-record(state, {
    free = ?MAX_CONCURRENT :: non_neg_integer(),
    %% The waiting and admitted callers, with their monitors.
    callers = #{} :: #{pid() => {reference(), gen_server:from() | passed}},
    waiting = queue:new() :: queue:queue(pid())
}).

-spec start_link() -> {ok, pid()} | {error, term()} | ignore.
start_link() -> gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

%% @doc Calls Fun once the caller is admitted, or returns late if the deadline passes first.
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

%% Admits queued callers while there is capacity, and skips those that have timed out or exited.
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
