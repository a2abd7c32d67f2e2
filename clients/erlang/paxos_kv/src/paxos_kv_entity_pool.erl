%% @private A queue of tasks, of which a limited number run as jobs of the calling server. A task is
%% repeated until it returns ok. Tasks with the same key run one at a time, and only the last waits.
-module(paxos_kv_entity_pool).

-export([new/0,
         add/3,
         add_all/2,
         on_exit/3,
         waiting/1,
         has_backlog/1]).

-export([run/1]).

-export_type([pool/0,
              task/0]).

-type task() :: {module(), atom(), [term()]}.

-record(pool, {
    waiting = #{} :: #{Key :: term() => task()},
    %% The keys that wait and are not running.
    queue = queue:new() :: queue:queue(term()),
    running = #{} :: #{Key :: term() => task()},
    jobs = #{} :: #{pid() => Key :: term()}
}).

-opaque pool() :: #pool{}.

-define(MAX_CONCURRENT, 128).
%% The delay before a task is repeated, in milliseconds.
-define(RETRY_DELAY, 500).

-spec new() -> pool().
new() ->
    #pool{}.

-spec add(Key :: term(), task(), pool()) -> pool().
add(Key, Task, #pool{waiting = Waiting, running = Running} = P)
  when is_map_key(Key, Waiting); is_map_key(Key, Running) ->
    P#pool{waiting = Waiting#{Key => Task}};
add(Key, Task, #pool{waiting = Waiting, queue = Queue} = P) ->
    advance(P#pool{waiting = Waiting#{Key => Task}, queue = queue:in(Key, Queue)}).

-spec add_all([{Key :: term(), task()}], pool()) -> pool().
add_all(Tasks, Pool) ->
    lists:foldl(fun({Key, Task}, P) -> add(Key, Task, P) end, Pool, Tasks).

%% @doc Handles the exit of a process, which need not be a job of this pool.
-spec on_exit(pid(), Reason :: term(), pool()) -> pool().
on_exit(Job, Reason, #pool{waiting = Waiting} = P) when is_map_key(Job, P#pool.jobs) ->
    {Key, Jobs} = maps:take(Job, P#pool.jobs),
    {Task, Running} = maps:take(Key, P#pool.running),
    Ended = P#pool{jobs = Jobs, running = Running},
    case Reason of
        _ when is_map_key(Key, Waiting) ->
            advance(Ended#pool{queue = queue:in(Key, P#pool.queue)});
        {done, ok} ->
            advance(Ended);
        _ ->
            add(Key, Task, Ended)
    end;
on_exit(_, _, P) ->
    P.

%% @doc Returns the number of tasks that have not started.
-spec waiting(pool()) -> non_neg_integer().
waiting(#pool{waiting = Waiting}) ->
    map_size(Waiting).

%% @doc Returns whether a task waits because of the limit.
-spec has_backlog(pool()) -> boolean().
has_backlog(#pool{queue = Queue}) ->
    not queue:is_empty(Queue).

advance(#pool{jobs = Jobs} = P) when map_size(Jobs) >= ?MAX_CONCURRENT ->
    P;
advance(#pool{running = Running, jobs = Jobs} = P) ->
    case queue:out(P#pool.queue) of
        {{value, Key}, Queue} ->
            {Task, Waiting} = maps:take(Key, P#pool.waiting),
            Job = paxos_kv_job:start_link(?MODULE, run, [Task]),
            #pool{waiting = Waiting,
                  queue = Queue,
                  running = Running#{Key => Task},
                  jobs = Jobs#{Job => Key}};
        {empty, _} ->
            P
    end.

-spec run(task()) -> ok | retry.
run({Module, Function, Arguments}) ->
    case apply(Module, Function, Arguments) of
        ok ->
            ok;
        _ ->
            ok = timer:sleep(paxos_kv_jitter:apply_to(?RETRY_DELAY)),
            retry
    end.
