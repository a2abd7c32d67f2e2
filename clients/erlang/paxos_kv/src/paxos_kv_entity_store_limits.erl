%% @private The checks that the store applies to a save, for the simulation in a test. A real save
%% leaves them to the store, because the client does not know its limit value.
%%
%% A simulated entity has no kind, id, owner or key. So a transaction is measured without those, and
%% appears a few hundred bytes smaller than it is.
-module(paxos_kv_entity_store_limits).

-export([default_value_limit/0,
         check_swap/2,
         check_transaction/4]).

-type state() :: paxos_kv_entity_record:state().

%% The limit of a transaction without the record, in bytes.
-define(MAX_TRANSACTION, (2 * 1024 * 1024)).
%% The levels of containers in a value.
-define(MAX_DEPTH, 1024).

%% @doc In bytes.
-spec default_value_limit() -> pos_integer().
default_value_limit() ->
    16 * 1024 * 1024.

%% @doc Raises an error if the store refuses a record with this state.
-spec check_swap(state(), ValueLimit :: pos_integer()) -> ok.
check_swap(State, ValueLimit) ->
    ok = check(value, record_bytes(State), ValueLimit),
    check(nesting, depth(record(State)), ?MAX_DEPTH).

%% @doc Like check_swap/2, for a transaction that replaces the state Stored. Others has its further
%% keys and values, including those that it deletes.
-spec check_transaction(state(), Stored :: state(), Others :: [term()], pos_integer()) -> ok.
check_transaction(State, Stored, Others, ValueLimit) ->
    Bytes = lists:sum(lists:map(fun bytes/1, Others)),
    Total = Bytes + record_bytes(State) + record_bytes(Stored),
    _ = (Bytes > ?MAX_TRANSACTION orelse Total > ValueLimit) andalso
            error({too_large, transaction}),
    check_swap(State, ValueLimit).

check(Limit, Amount, Maximum) when Amount > Maximum ->
    error({too_large, {Limit, Amount, Maximum}});
check(_, _, _) ->
    ok.

%% The limit value leaves out the owner and the alarm.
record({ok, State}) ->
    {State};
record(none) ->
    {}.

record_bytes(State) ->
    bytes(record(State)).

%% The store keeps atoms in UTF-8, which is not the default before OTP 26.
bytes(Term) ->
    byte_size(term_to_binary(Term, [{minor_version, 2}])).

depth(Tuple) when is_tuple(Tuple) ->
    1 + deepest(tuple_to_list(Tuple), 0);
depth(Map) when is_map(Map) ->
    1 + deepest(maps:keys(Map) ++ maps:values(Map), 0);
depth([_ | _] = List) ->
    1 + deepest(List, 0);
depth(Fun) when is_function(Fun) ->
    {env, Variables} = erlang:fun_info(Fun, env),
    depth(Variables);
depth(_) ->
    0.

deepest([Element | Rest], Max) ->
    deepest(Rest, max(Max, depth(Element)));
deepest(Tail, Max) ->
    max(Max, depth(Tail)).
