%% @private A rejected message in the store. It has another key than a pending one, so it blocks no
%% follower and no poll lists it. See "Keyed calls and messages" in docs/internals/entities.md.
-module(paxos_kv_entity_rejection).

-export([step/4,
         list/2,
         read/1,
         retry/1]).

%% The key that the message had.
-type key() :: paxos_kv_entity_ticket:key().

%% How long a rejected message is kept: 30 days, in milliseconds.
-define(RETENTION, (30 * 86400000)).
%% The maximum size of the error in the compact form, in bytes. The omitted fields have more.
-define(MAX_COMPACT_ERROR, 32).

%% @doc Returns the step that keeps a message, for the commit that ends it. The compact form is no
%% larger than the message, so that a full cluster accepts it.
-spec step(complete | compact, key(), paxos_kv_entity_message:value(), Reason :: term()) ->
    paxos_kv:step().
step(Form, Key, Value, Reason) ->
    Now = paxos_kv_clock:now(),
    Text = paxos_kv_entity_report:describe(Reason),
    {create, stored_key(Key), value(Form, Value, Text, Now), [mutable, {until, Now + ?RETENTION}]}.

value(complete, #{failures := Failures} = Value, Text, Now) ->
    Value#{failures := Failures + 1,
           error := paxos_kv_entity_failure:shorten(Text),
           failed => paxos_kv_entity_failure:origin(Failures + 1, Now)};
value(compact, #{request := Request, failures := Failures}, Text, _) ->
    Prefix = binary:part(Text, 0, min(byte_size(Text), ?MAX_COMPACT_ERROR)),
    #{request => Request, failures => Failures + 1,
      error => paxos_kv_entity_failure:shorten(Prefix)}.

%% @doc Returns the messages that an entity has rejected, the latest first. It lists the keys of all
%% rejected messages of the kind.
-spec list(atom(), binary()) -> {ok, [key()]} | {error, paxos_kv:reason()}.
list(Kind, Id) ->
    Collect = fun(Page, Found) ->
                  Keys = [paxos_kv_entity_ticket:key(Kind, Position, Id)
                          || {_, _, <<_:192>> = Position, Receiver} <- Page, Receiver =:= Id],
                  {true, lists:reverse(Keys, Found)}
              end,
    paxos_kv_entity_store:fold_pages([{prefix, {paxos_kv_entity_rejected, Kind}}], Collect, []).

-spec read(key()) ->
    {ok, paxos_kv_entity_message:value(), paxos_kv:rev()} | absent | {error, term()}.
read(Key) ->
    paxos_kv_entity_message:read(stored_key(Key)).

%% @doc Makes a rejected message pending again, and due at once.
-spec retry(key()) -> {ok, Failures :: non_neg_integer()} | absent | {error, term()}.
retry(Key) ->
    case read(Key) of
        {ok, #{failures := Failures} = Value, Rev} ->
            Stored = stored_key(Key),
            Create = {create, Key, Value#{retry_at := 1}, [mutable]},
            case paxos_kv:commit([{if_rev, Stored, Rev}, {delete, Stored}, Create]) of
                ok ->
                    {ok, Failures};
                Error ->
                    Error
            end;
        Other ->
            Other
    end.

stored_key(Key) ->
    setelement(1, Key, paxos_kv_entity_rejected).
