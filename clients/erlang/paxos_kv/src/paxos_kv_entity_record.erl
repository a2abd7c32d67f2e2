%% @private The record of an entity in the store: `{Owner}' or `{Owner, State}'. Every change is a
%% swap, so the claim of a new instance fences the previous one: see "Safety" in docs/entities.md.
%%
%% Each function repeats its requests until their outcome is certain. Its process is killed when the
%% host key is lost, which bounds the wait without a quorum.
-module(paxos_kv_entity_record).

-export([host_key/2,
         owner/1,
         claim/2,
         inspect/2,
         save/2,
         release/2,
         state/1,
         token/1]).

-export_type([owner/0,
              tenure/0,
              claim/0,
              state/0]).

%% The pid in a host key, and the fencing token of that lock.
-type owner() :: {pid(), pos_integer()}.
%% One host's hold on its key. The kind of a singleton is its key, and it has no table.
-type tenure() :: #{
    kind := atom() | {paxos_kv_singleton, term()},
    owner := owner(),
    table => paxos_kv_entity_table:table()
}.
-type state() :: {ok, term()} | none.

-record(record, {
    key :: paxos_kv:key(),
    owner :: owner(),
    rev :: paxos_kv:rev(),
    state :: state()
}).

-opaque claim() :: #record{}.

%% The delay before a request is repeated, in milliseconds. The request has had retries of its own.
-define(RETRY_DELAY, 50).

-define(IS_TRANSIENT(Reason),
        (Reason =:= indeterminate orelse Reason =:= timeout orelse Reason =:= busy orelse
         Reason =:= no_quorum orelse Reason =:= no_node orelse Reason =:= closed)).

-spec host_key(atom(), pid()) -> paxos_kv:key().
host_key(Kind, Host) ->
    {paxos_kv_entity_host, Kind, Host}.

%% @doc Returns the owner in the value of a record, or invalid if the value is no record.
-spec owner(term()) -> owner() | idle | wanted | invalid.
owner({Owner, _State}) ->
    owner({Owner});
owner({{Pid, Token} = Owner}) when is_pid(Pid), is_integer(Token) ->
    Owner;
owner({Owner}) when Owner =:= idle; Owner =:= wanted ->
    Owner;
owner(_) ->
    invalid.

%% @doc Makes the tenure the owner of an entity, unless another owner still has its lock.
-spec claim(tenure(), binary()) -> {ok, claim()} | {owned, pid()} | {error, term()}.
claim(#{kind := Kind, owner := Owner} = Tenure, Id) ->
    Key = {paxos_kv_entity, Kind, Id},
    Result =
        case paxos_kv:put(Key, {Owner}, [mutable, created]) of
            {ok, Value, Rev, true} when is_atom(Kind) ->
                {ok, record(Key, Owner, Rev, Value)};
            {ok, Value, Rev, _} ->
                take_over(may_replace(owner(Value), Tenure), record(Key, Owner, Rev, Value));
            Error ->
                Error
        end,
    case Result of
        {error, Reason} when Reason =:= not_found; element(1, Reason) =:= changed ->
            claim(Tenure, Id);
        {error, Reason} when ?IS_TRANSIENT(Reason) ->
            pause(),
            claim(Tenure, Id);
        _ ->
            Result
    end.

%% The swap is needed even if the owner stays: it fences a save that is still in flight.
take_over(ok, #record{owner = Owner, state = State} = Record) ->
    swap(Owner, State, Record);
take_over(Refusal, _) ->
    Refusal.

may_replace(invalid, _) ->
    {error, not_a_record};
%% A singleton claims at its first load or save, when a successor may have come and gone.
may_replace(_, #{kind := {paxos_kv_singleton, _} = Key, owner := {_, Token}}) ->
    case is_held(Key, Token) of
        true ->
            ok;
        false ->
            {error, erased};
        Error ->
            Error
    end;
may_replace(Previous, #{owner := Owner}) when is_atom(Previous); Previous =:= Owner ->
    ok;
may_replace({Host, Token} = Previous, #{kind := Kind, table := Table}) ->
    IsKnown = paxos_kv_entity_table:is_gone(Table, Previous),
    case not IsKnown andalso is_held(host_key(Kind, Host), Token) of
        true ->
            {owned, Host};
        false when IsKnown ->
            ok;
        false ->
            paxos_kv_entity_table:set_gone(Table, Previous);
        Error ->
            Error
    end.

%% The read is linearizable, and a lock never gets a token again, so false is final.
is_held(Key, Token) ->
    case paxos_kv:get(Key, [since]) of
        {ok, _, _, {Current, _, _}} ->
            Current =:= Token;
        {error, not_found} ->
            false;
        Error ->
            Error
    end.

%% @doc Returns the record of an entity if it names the tenure, as it may after a restore.
-spec inspect(tenure(), binary()) -> {ok, claim()} | unclaimed.
inspect(#{kind := Kind, owner := Owner}, Id) ->
    Key = {paxos_kv_entity, Kind, Id},
    case paxos_kv:get(Key, [rev]) of
        {ok, Value, Rev} when element(1, Value) =:= Owner, tuple_size(Value) =< 2 ->
            {ok, record(Key, Owner, Rev, Value)};
        _ ->
            unclaimed
    end.

%% @doc Replaces the state. An indeterminate swap is repeated with the same rev, so it takes effect
%% at most once. If the record then has this owner and state, it has.
-spec save(state(), claim()) -> {ok, claim()} | {error, term()}.
save(State, Record) ->
    save(State, Record, false).

save(State, #record{owner = Owner} = Record, IsUncertain) ->
    Value = value(Owner, State),
    case swap(Owner, State, Record) of
        {error, {changed, Value, Rev}} when IsUncertain ->
            {ok, Record#record{rev = Rev, state = State}};
        {error, {changed, _, _}} ->
            {error, changed};
        {error, Reason} when ?IS_TRANSIENT(Reason) ->
            pause(),
            save(State, Record, IsUncertain orelse Reason =:= indeterminate);
        Result ->
            Result
    end.

%% @doc Gives up the record, unless it has another owner already.
-spec release(idle | wanted, claim()) -> ok.
release(To, #record{key = Key, owner = Owner, rev = Rev, state = State} = Record) ->
    Result =
        case {To, State} of
            {idle, none} ->
                paxos_kv:delete(Key, Rev);
            _ ->
                swap(To, State, Record)
        end,
    case Result of
        %% The instance was killed during a save, or an operator has changed the state.
        {error, {changed, Value, Current}} when element(1, Value) =:= Owner ->
            release(To, record(Key, Owner, Current, Value));
        {error, Reason} when ?IS_TRANSIENT(Reason) ->
            pause(),
            release(To, Record);
        _ ->
            ok
    end.

-spec state(claim()) -> state().
state(#record{state = State}) ->
    State.

%% @doc Returns the fencing token of the last change.
-spec token(claim()) -> pos_integer().
token(#record{rev = {Counter, _, _}}) ->
    Counter.

swap(To, State, #record{key = Key, rev = Rev} = Record) ->
    case paxos_kv:swap(Key, Rev, value(To, State)) of
        {ok, _, Next} ->
            {ok, Record#record{rev = Next, state = State}};
        Error ->
            Error
    end.

record(Key, Owner, Rev, {_, State}) ->
    #record{key = Key, owner = Owner, rev = Rev, state = {ok, State}};
record(Key, Owner, Rev, _) ->
    #record{key = Key, owner = Owner, rev = Rev, state = none}.

value(Owner, {ok, State}) ->
    {Owner, State};
value(Owner, none) ->
    {Owner}.

pause() ->
    timer:sleep(paxos_kv_jitter:apply_to(?RETRY_DELAY)).
