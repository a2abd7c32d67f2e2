%% @private The jobs that start the entities with stored casts. They also cover a record without
%% the mark of such casts: its host has failed before the release, or a host that does not know the
%% mark has claimed it.
-module(paxos_kv_entity_cast_pass).

-export([find/3,
         start/3]).

%% @doc Returns the entities with stored casts that belong on this host, and makes their next claims
%% take them. A partial pass has only the entities of earlier passes that have had no claim since.
-spec find(paxos_kv_entity_sup:kind(), Host :: pid(), full | partial) ->
    {ok, [binary()]} | {error, term()}.
find(#{name := Name, table := Table}, Host, Scope) ->
    case paxos_kv_entity_stored_casts:ids(Name) of
        {ok, All} ->
            Own = [Id || Id <- All, paxos_kv_entity_table:place(Table, Id) =:= Host],
            _ = [paxos_kv_entity_table:expect_casts(Table, Id) || Scope =:= full, Id <- Own],
            {ok, [Id || Id <- Own, paxos_kv_entity_table:expects_casts(Table, Id)]};
        Error ->
            Error
    end.

%% @doc Makes an entity take its stored casts, unless it has done so since the listing. Only a claim
%% can take them, so a running instance has to stop. An entity that is between two instances gets no
%% request, which could follow a delete and create it again. The next pass repeats a failure.
-spec start(atom(), paxos_kv_entity_table:table(), binary()) -> ok.
start(Name, Table, Id) ->
    Serving = paxos_kv_entity_table:serving_slot(Table, Id),
    _ = paxos_kv_entity_stored_casts:has_any(Name, Id) andalso
            case paxos_kv_entity_table:slot(Table, Id) of
                none ->
                    paxos_kv_entity_wakeup:start(Name, Id);
                Serving ->
                    paxos_kv_entity_slot:move(Serving, misplaced);
                _ ->
                    ok
            end,
    ok.
