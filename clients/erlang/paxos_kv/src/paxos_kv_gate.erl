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

%% The monitors of the admitted callers, and the waiting callers with their deadlines.
-type state() :: {#{pid() => reference()}, queue:queue({gen_server:from(), paxos_kv_retry:deadline()})}.

-spec start_link() -> {ok, pid()} | {error, term()} | ignore.
start_link() -> gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

%% @doc Calls Fun once the caller is admitted, unless the deadline passes first.
-spec pass(fun(() -> Result), paxos_kv_retry:deadline()) -> Result | {error, timeout}.
pass(Fun, Deadline) ->
    try gen_server:call(?MODULE, {pass, Deadline}, paxos_kv_retry:left(Deadline)) of
        ok -> Fun()
    catch
        exit:{timeout, _} -> {error, timeout}
    after
        gen_server:cast(?MODULE, {done, self()})
    end.

-spec init([]) -> {ok, state()}.
init([]) -> {ok, {#{}, queue:new()}}.

-spec handle_call({pass, paxos_kv_retry:deadline()}, gen_server:from(), state()) -> {noreply, state()}.
handle_call({pass, Deadline}, From, {Passed, Waiting}) -> admit(Passed, queue:in({From, Deadline}, Waiting)).

-spec handle_cast({done, pid()}, state()) -> {noreply, state()}.
handle_cast({done, Pid}, {Passed, Waiting}) ->
    _ = is_map_key(Pid, Passed) andalso erlang:demonitor(map_get(Pid, Passed)),
    admit(maps:remove(Pid, Passed), Waiting).

-spec handle_info(term(), state()) -> {noreply, state()}.
handle_info({'DOWN', _, process, Pid, _}, S) -> handle_cast({done, Pid}, S);
handle_info(_, S) -> {noreply, S}.

%% Admits waiting callers while there is capacity, and skips those that have timed out.
admit(Passed, Waiting) ->
    Now = paxos_kv_retry:deadline(0),
    case map_size(Passed) < ?MAX_CONCURRENT andalso queue:out(Waiting) of
        {{value, {_, Deadline}}, Rest} when Deadline =< Now -> admit(Passed, Rest);
        {{value, {{Pid, _} = From, _}}, Rest} ->
            gen_server:reply(From, ok),
            admit(Passed#{Pid => erlang:monitor(process, Pid)}, Rest);
        _ -> {noreply, {Passed, Waiting}}
    end.
