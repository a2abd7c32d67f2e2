%% @private The replies of one slot that wait until a quorum has confirmed the record. An instance
%% can be stale without knowing it, as after a pause of its node.
%%
%% A write of the instance that succeeds, or a read that finds its rev, confirms all requests that
%% have arrived before that operation began. The instance reports its writes, and
%% paxos_kv_entity_confirmer does the reads. Times are positions of paxos_kv_entity_request.
%%
%% The replies outlast their instance, so the slot changes the record only when none is left. It
%% passes each message `{confirmation, Event}' to handle/2.
-module(paxos_kv_entity_confirmation).

-export([new/0,
         open/2,
         reply/3,
         handle/2,
         expire/2,
         fail_all/1,
         count/1,
         has_lookups/1]).

-export([report_write/2]).

-export_type([confirmation/0,
              event/0]).

-type request() :: paxos_kv_entity_request:request().
-type position() :: non_neg_integer().
%% unwritten: the write in progress has failed, or the instance has exited.
-type event() ::
    {read, BeganAt :: position(), paxos_kv_entity_revs:result()} |
    {writing, BeganAt :: position()} | {written, paxos_kv:rev()} | unwritten.

-record(confirmation, {
    confirmer :: pid(),
    id :: binary(),
    %% The last rev that the instance has reported, and when the slot has received it.
    rev :: paxos_kv:rev(),
    rev_since :: position(),
    %% When the write in progress has begun.
    writing = none :: position() | none,
    %% A read has found another rev, which may be that of the write in progress.
    reads_after_write = false :: boolean(),
    %% The requests before this position are confirmed.
    confirmed = 0 :: position(),
    waiting = gb_trees:empty() ::
        gb_trees:tree(paxos_kv_entity_request:key(), {Reply :: term(), request()}),
    %% The number of waiting replies that are pids.
    lookups = 0 :: non_neg_integer()
}).

%% none: the slot has claimed no record, as that of a singleton.
-opaque confirmation() :: #confirmation{} | none.

-spec new() -> confirmation().
new() ->
    none.

%% @doc Returns the confirmation for the instance that starts with this claim.
-spec open(paxos_kv_entity_report:subject(), paxos_kv_entity_record:claim()) -> confirmation().
open({#{table := Table}, Id}, Record) ->
    #confirmation{confirmer = paxos_kv_entity_table:server(Table, confirmer), id = Id,
                  rev = paxos_kv_entity_record:rev(Record),
                  rev_since = paxos_kv_entity_request:position()}.

%% @doc Runs a write of the record, and reports its beginning and its end to the slot.
-spec report_write(Slot :: pid(), fun(() -> Result)) -> Result
    when Result :: {ok, paxos_kv_entity_record:claim()} | {error, term()}.
report_write(Slot, Write) ->
    Slot ! {confirmation, {writing, paxos_kv_entity_request:position()}},
    case Write() of
        {ok, Record} = Result ->
            Slot ! {confirmation, {written, paxos_kv_entity_record:rev(Record)}},
            Result;
        Error ->
            Slot ! {confirmation, unwritten},
            Error
    end.

%% @doc Answers a request as soon as it is confirmed. An error of the host needs no confirmation.
-spec reply({ok | error | moved, term()}, request(), confirmation()) -> confirmation().
reply({ok, _} = Reply, Request, #confirmation{confirmed = Confirmed, waiting = Waiting} = C) ->
    {Position, _} = Key = paxos_kv_entity_request:key(Request),
    case Position > Confirmed andalso paxos_kv_entity_request:needs_confirmation(Request) of
        true ->
            Timed = paxos_kv_entity_request:start_timer(Request),
            ask(C#confirmation{waiting = gb_trees:insert(Key, {Reply, Timed}, Waiting),
                               lookups = C#confirmation.lookups + as_lookups(Request)});
        false ->
            answer(Reply, Request, C)
    end;
reply(Reply, Request, C) ->
    answer(Reply, Request, C).

%% @doc stale: the record has changed without the instance, which has to be killed.
-spec handle(event(), confirmation()) -> {ok | stale, confirmation()}.
handle(_, none) ->
    {ok, none};
handle({writing, BeganAt}, C) ->
    {ok, C#confirmation{writing = BeganAt}};
handle({written, Rev}, #confirmation{writing = BeganAt} = C) when is_integer(BeganAt) ->
    Changed = C#confirmation{rev = Rev, rev_since = paxos_kv_entity_request:position()},
    {ok, end_write(confirm(BeganAt, Changed))};
handle(Event, C) when Event =:= unwritten; element(1, Event) =:= written ->
    {ok, end_write(C)};
handle({read, BeganAt, {ok, Rev}}, #confirmation{rev = Rev} = C) ->
    {ok, confirm(BeganAt, C)};
handle({read, BeganAt, {error, Reason}}, C) when Reason =/= not_found ->
    {ok, finish_before(BeganAt, fun failure/1, C)};
%% The instance's own writes change the rev too, so only a read that has overlapped none is proof.
handle({read, _, _}, #confirmation{writing = BeganAt} = C) when is_integer(BeganAt) ->
    {ok, C#confirmation{reads_after_write = true}};
handle({read, BeganAt, _}, #confirmation{rev_since = Since} = C) when BeganAt < Since ->
    {ok, ask_if_waiting(C)};
handle({read, _, _}, C) ->
    {stale, fail_all(C)}.

end_write(#confirmation{reads_after_write = true} = C) ->
    end_write(ask_if_waiting(C#confirmation{reads_after_write = false}));
end_write(C) ->
    C#confirmation{writing = none}.

confirm(BeganAt, #confirmation{confirmed = Confirmed} = C) ->
    finish_before(BeganAt, fun({Reply, _}) -> Reply end,
                  C#confirmation{confirmed = max(Confirmed, BeganAt)}).

ask_if_waiting(C) ->
    case count(C) of
        0 ->
            C;
        _ ->
            ask(C)
    end.

ask(#confirmation{confirmer = Confirmer, id = Id} = C) ->
    ok = paxos_kv_entity_confirmer:ask(Confirmer, Id),
    C.

%% @doc Discards the reply of a request whose time has run out, if it waits here.
-spec expire(paxos_kv_entity_request:key(), confirmation()) -> confirmation().
expire(_, none) ->
    none;
expire(Key, #confirmation{waiting = Waiting} = C) ->
    case gb_trees:is_defined(Key, Waiting) of
        true ->
            finish(Key, fun failure/1, C);
        false ->
            C
    end.

%% @doc Discards all replies.
-spec fail_all(confirmation()) -> confirmation().
fail_all(none) ->
    none;
fail_all(C) ->
    finish_before(paxos_kv_entity_request:position(), fun failure/1, C).

%% A lookup has no effect, so its caller can repeat it.
failure({_, Request}) ->
    case paxos_kv_entity_request:type(Request) of
        lookup ->
            {error, unavailable};
        _ ->
            {error, indeterminate}
    end.

finish_before(Limit, ToResult, #confirmation{waiting = Waiting} = C) ->
    case gb_trees:is_empty(Waiting) orelse gb_trees:smallest(Waiting) of
        {{Position, _} = Key, _} when Position < Limit ->
            finish_before(Limit, ToResult, finish(Key, ToResult, C));
        _ ->
            C
    end.

finish(Key, ToResult, #confirmation{waiting = Waiting, lookups = Lookups} = C) ->
    {{_, Request} = Entry, Others} = gb_trees:take(Key, Waiting),
    answer(ToResult(Entry), Request,
           C#confirmation{waiting = Others, lookups = Lookups - as_lookups(Request)}).

answer(Result, Request, C) ->
    _ = paxos_kv_entity_request:answer(Result, Request),
    C.

as_lookups(Request) ->
    case paxos_kv_entity_request:type(Request) of
        lookup ->
            1;
        _ ->
            0
    end.

%% @doc Returns the number of waiting replies.
-spec count(confirmation()) -> non_neg_integer().
count(none) ->
    0;
count(#confirmation{waiting = Waiting}) ->
    gb_trees:size(Waiting).

%% @doc Whether a caller is about to get the pid of the instance.
-spec has_lookups(confirmation()) -> boolean().
has_lookups(C) ->
    C =/= none andalso C#confirmation.lookups > 0.
