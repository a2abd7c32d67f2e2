%% @private Reads the revs of the records whose slots have unconfirmed replies: see
%% paxos_kv_entity_confirmation. It has one read in progress at a time, for all slots of the host.
%%
%% A store that replies faster than the node handles calls would get a read for every few replies.
%% So a read waits briefly for the replies of half of the callers that the previous read has shown.
%% A single caller never waits.
-module(paxos_kv_entity_confirmer).

-behaviour(gen_server).

-export([start_link/1,
         ask/2]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

-type entry() :: {Slot :: pid(), Id :: binary()}.

-record(read, {
    job :: pid(),
    %% A position of paxos_kv_entity_request from before the read.
    began_at :: pos_integer(),
    entries :: [entry()],
    replies :: non_neg_integer()
}).

-record(state, {
    name :: atom(),
    %% The slots for the next reads, in the order of their first replies, and the number of replies
    %% of each and of all.
    queue = queue:new() :: queue:queue(entry()),
    counts = #{} :: #{entry() => pos_integer()},
    replies = 0 :: non_neg_integer(),
    %% The number of replies for which the next read begins at once.
    target = 1 :: pos_integer(),
    activity = idle :: idle | {gathering, Timer :: reference()} | #read{}
}).

%% How long a read waits for further replies, in milliseconds.
-define(GATHER_TIME, 1).

-spec start_link(paxos_kv_entity_sup:kind()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Kind) ->
    gen_server:start_link(?MODULE, Kind, [{spawn_opt, [{message_queue_data, off_heap}]}]).

%% @doc Asks for a read on behalf of one reply. The calling slot gets
%% `{confirmation, {read, BeganAt, Result}}' from a read that begins after this call.
-spec ask(Confirmer :: pid(), Id :: binary()) -> ok.
ask(Confirmer, Id) ->
    gen_server:cast(Confirmer, {ask, {self(), Id}}).

-spec init(paxos_kv_entity_sup:kind()) -> {ok, #state{}}.
init(#{name := Name, table := Table}) ->
    process_flag(trap_exit, true),
    ok = paxos_kv_entity_table:set_server(Table, confirmer, self()),
    {ok, #state{name = Name}}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast({ask, Entry}, S) ->
    {noreply, advance(enqueue(Entry, S))};
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({'EXIT', Job, Reason}, #state{activity = #read{job = Job} = Read} = S) ->
    {noreply, advance(end_read(Reason, Read, S#state{activity = idle}))};
handle_info({timeout, Timer, gathered}, #state{activity = {gathering, Timer}} = S) ->
    {noreply, begin_read(S)};
handle_info(_, S) ->
    {noreply, S}.

enqueue(Entry, #state{queue = Queue, counts = Counts, replies = Replies} = S) ->
    case Counts of
        #{Entry := Count} ->
            S#state{counts = Counts#{Entry := Count + 1}, replies = Replies + 1};
        _ ->
            S#state{queue = queue:in(Entry, Queue), counts = Counts#{Entry => 1},
                    replies = Replies + 1}
    end.

advance(#state{replies = 0} = S) ->
    S;
advance(#state{activity = #read{}} = S) ->
    S;
advance(#state{replies = Replies, target = Target} = S) when Replies >= Target ->
    begin_read(S);
advance(#state{activity = idle} = S) ->
    S#state{activity = {gathering, erlang:start_timer(?GATHER_TIME, self(), gathered)}};
advance(S) ->
    S.

begin_read(#state{name = Name, queue = Queue, counts = Counts} = S) ->
    {Entries, Later} = take(paxos_kv_entity_revs:max_keys(), Queue, []),
    Replies = lists:sum([maps:get(Entry, Counts) || Entry <- Entries]),
    Keys = [paxos_kv_entity_store:record_key(Name, Id) || {_, Id} <- Entries],
    BeganAt = paxos_kv_entity_request:position(),
    Job = paxos_kv_job:start_link(paxos_kv_entity_revs, read, [Keys]),
    S#state{queue = Later, counts = maps:without(Entries, Counts),
            replies = S#state.replies - Replies,
            activity = #read{job = Job, began_at = BeganAt, entries = Entries, replies = Replies}}.

%% queue:split/2 takes time in proportion to the whole queue.
take(Room, Queue, Taken) ->
    case Room > 0 andalso queue:out(Queue) of
        {{value, Entry}, Rest} ->
            take(Room - 1, Rest, [Entry | Taken]);
        _ ->
            {lists:reverse(Taken), Queue}
    end.

end_read({done, Results}, #read{began_at = BeganAt, entries = Entries} = Read, S) ->
    _ = [Slot ! {confirmation, {read, BeganAt, Result}}
         || {{Slot, _}, Result} <- lists:zip(Entries, Results)],
    Callers = Read#read.replies + S#state.replies,
    S#state{target = min((Callers + 1) div 2, paxos_kv_entity_revs:max_keys())};
%% Two reloads of the code have killed the job.
end_read(_, #read{entries = Entries}, S) ->
    lists:foldl(fun enqueue/2, S, Entries).
