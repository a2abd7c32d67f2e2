%% @private The limits on the requests that wait on one host, which its slots share. A singleton has
%% the budget none, without limits.
-module(paxos_kv_entity_budget).

-export([new/0,
         is_nearly_spent/1,
         reserve/2,
         charge/2,
         refund/2]).

-export_type([budget/0]).

%% The number and the bytes of the requests that wait on one host.
-opaque budget() :: atomics:atomics_ref().

%% The maximum number of requests that wait on one host, and their maximum size in bytes.
-define(MAX_PER_HOST, 65536).
-define(MAX_BYTES_PER_HOST, 64 * 1024 * 1024).

-spec new() -> budget().
new() ->
    atomics:new(2, []).

%% @doc Whether the last sixteenth of a limit has been reached.
-spec is_nearly_spent(budget()) -> boolean().
is_nearly_spent(Budget) ->
    atomics:get(Budget, 1) >= ?MAX_PER_HOST * 15 div 16 orelse
        atomics:get(Budget, 2) >= ?MAX_BYTES_PER_HOST * 15 div 16.

%% @doc Counts a waiting request against the budget, until refund/2.
-spec reserve(Bytes :: non_neg_integer(), budget() | none) -> ok | busy.
reserve(_, none) ->
    ok;
reserve(Bytes, Budget) ->
    Count = atomics:add_get(Budget, 1, 1),
    Total = atomics:add_get(Budget, 2, Bytes),
    case Count =< ?MAX_PER_HOST andalso Total =< ?MAX_BYTES_PER_HOST of
        true ->
            ok;
        false ->
            refund(Bytes, Budget),
            busy
    end.

%% @doc Counts an accepted request even beyond the limit.
-spec charge(non_neg_integer(), budget() | none) -> ok.
charge(_, none) ->
    ok;
charge(Bytes, Budget) ->
    ok = atomics:add(Budget, 1, 1),
    atomics:add(Budget, 2, Bytes).

-spec refund(non_neg_integer(), budget() | none) -> ok.
refund(_, none) ->
    ok;
refund(Bytes, Budget) ->
    ok = atomics:sub(Budget, 1, 1),
    atomics:sub(Budget, 2, Bytes).
