%% @private The receipts of keyed calls, and a host's count of its unexpired ones.
-module(paxos_kv_entity_receipt).

-export([is_valid/1,
         new/2,
         complete/2,
         admit/1,
         keeps/2,
         encode_reply/1,
         steps/3]).

-export([new_table/0,
         count/1,
         expire/2]).

-export_type([key/0,
              receipt/0,
              table/0]).

%% The key of a call, as in the options of the request deliver.
-type key() :: #{
    key := binary(),
    until := integer(),
    retention := non_neg_integer(),
    %% It is compared with that of the receipt. A generated key has none.
    fingerprint => paxos_kv_entity_fingerprint:fingerprint(),
    %% The caller accepts the reply `{refused, Reply}'.
    refusals => term()
}.
%% The number of receipts for each second of expiry, and after those their total.
-type table() :: ets:tid().

-record(receipt, {
    key :: paxos_kv:key(),
    until :: integer(),
    expires_at :: integer(),
    has_retention :: boolean(),
    fingerprint :: paxos_kv_entity_fingerprint:fingerprint() | none,
    refusals :: boolean(),
    table :: table()
}).

-opaque receipt() :: #receipt{}.

%% The maximum size of a key, in bytes.
-define(MAX_KEY, 256).
%% The end of the year 9999, and 366 days, in milliseconds.
-define(MAX_UNTIL, 253402300799999).
-define(MAX_RETENTION, (366 * 86400000)).
%% How far the clocks of the quorum may step back, in milliseconds.
-define(CLOCK_MARGIN, 30000).
%% The number of unexpired receipts from which a host refuses new keys.
-define(MAX_RECEIPTS, 250000).
%% The timeout for the time of the quorum, in milliseconds.
-define(CLOCK_TIMEOUT, 2000).
%% The timeout for a receipt or a fingerprint, in milliseconds.
-define(READ_TIMEOUT, 5000).

%% @doc Whether a term is a key().
-spec is_valid(term()) -> boolean().
is_valid(#{fingerprint := Fingerprint}) when not is_binary(Fingerprint);
                                             byte_size(Fingerprint) =/= 16 ->
    false;
is_valid(#{key := Key, until := Until, retention := Retention})
  when is_binary(Key), is_integer(Until), is_integer(Retention) ->
    Key =/= <<>> andalso byte_size(Key) =< ?MAX_KEY andalso Until =< ?MAX_UNTIL andalso
        Retention >= 0 andalso Retention =< ?MAX_RETENTION;
is_valid(_) ->
    false.

-spec new(paxos_kv_entity_report:subject(), key()) -> receipt().
new({#{name := Kind, receipts := Table}, Id}, Options) ->
    #{key := Key, until := Until, retention := Ms} = Options,
    #receipt{key = {paxos_kv_entity_receipt, Kind, Id, Key}, until = Until,
             expires_at = Until + Ms + ?CLOCK_MARGIN, has_retention = Ms > 0, table = Table,
             fingerprint = maps:get(fingerprint, Options, none),
             refusals = maps:get(refusals, Options, false) =:= true}.

%% @doc Adds the fingerprint that a caller of release 0.7 or earlier omits. Only a retention shows
%% that the key is the caller's own, because a generated key has an until too.
-spec complete(Request :: binary(), receipt()) -> receipt().
complete(Request, #receipt{fingerprint = none, has_retention = true} = Receipt) ->
    try binary_to_term(Request) of
        Term ->
            Receipt#receipt{fingerprint = paxos_kv_entity_fingerprint:of_request(Term)}
    catch
        error:badarg ->
            Receipt % the instance refuses the request
    end;
complete(_, Receipt) ->
    Receipt.

%% @doc Returns the saved reply, or the milliseconds within which a new call may begin. The instance
%% calls it after its claim, which has fenced all earlier commits.
-spec admit(receipt()) ->
    {new, Left :: non_neg_integer()} | {ok, binary()} | {error, paxos_kv_entity:reason()}.
admit(#receipt{key = Key} = Receipt) ->
    case read(Key) of
        {ok, Reply, ExpiresAt} ->
            compare(Reply, ExpiresAt, Receipt);
        absent ->
            admit_new(Receipt);
        Error ->
            Error
    end.

compare(Reply, _, #receipt{fingerprint = none}) ->
    {ok, Reply};
compare(Reply, ExpiresAt, #receipt{key = Key, fingerprint = Fingerprint}) ->
    case read(fingerprint_key(Key, ExpiresAt)) of
        {ok, Fingerprint, _} ->
            {ok, Reply};
        {ok, _, _} ->
            {error, key_reused};
        absent ->
            {ok, Reply};
        Error ->
            Error
    end.

%% Returns the binary and the deadline of a receipt or a fingerprint. paxos_kv:get/2 lacks the
%% option ties.
read(Key) ->
    Call = paxos_kv_options:default([ties], paxos_kv_retry:deadline(?READ_TIMEOUT)),
    case paxos_kv_retry:call(read, {get, Key, []}, Call) of
        {ok, Content, _Rev, _Stale, Ties} when is_binary(Content) ->
            {ok, Content, proplists:get_value(until, Ties, 0)};
        {ok, _, _, _, _} ->
            {error, indeterminate};
        {error, {damaged, _}} -> % a call has run, and this part of its receipt is lost
            {error, indeterminate};
        {error, not_found} ->
            absent;
        {error, _} ->
            {error, unavailable}
    end.

%% The key has the receipt's deadline, so that a later receipt does not inherit the fingerprint.
fingerprint_key(ReceiptKey, ExpiresAt) ->
    erlang:append_element(ReceiptKey, ExpiresAt).

%% Only a time from after the read proves that the receipt has not expired before it.
admit_new(#receipt{until = Until, table = Table}) ->
    case {paxos_kv_clock:read_latest(?CLOCK_TIMEOUT), add(total, 0, Table)} of
        {unknown, _} ->
            {error, unavailable};
        {Latest, _} when Latest > Until ->
            {error, expired};
        {_, Total} when Total >= ?MAX_RECEIPTS ->
            {error, busy};
        {Latest, _} ->
            {new, Until - Latest}
    end.

%% @doc Whether a reply without a save gets a receipt. A caller of release 0.6 takes every reply as
%% definite, so it needs one even for a refusal: see "Refusals" in docs/internals/entities.md.
-spec keeps(Reply :: term(), receipt()) -> boolean().
keeps(Reply, #receipt{refusals = AcceptsRefusals}) ->
    not (AcceptsRefusals andalso Reply =:= {error, unknown_request}).

%% @doc Encodes the option reply of a save. It raises an error if that is missing or too large.
-spec encode_reply(map()) -> binary().
encode_reply(#{reply := Reply}) ->
    Encoded = term_to_binary(Reply),
    ok = paxos_kv_entity_limits:check(reply_bytes, byte_size(Encoded)),
    Encoded;
encode_reply(#{}) ->
    error({missing_option, reply}).

%% @doc Returns the steps that create a receipt. The store refuses a deadline that has passed, so
%% the receipt of a callback that has outlasted its key gets a later one. The fingerprint lasts
%% longer, so that a host which has just read the receipt still finds it.
-spec steps(Reply :: binary(), Now :: integer(), receipt()) -> [paxos_kv:step(), ...].
steps(Reply, Now, #receipt{key = Key, expires_at = ExpiresAt, fingerprint = Fingerprint}) ->
    Deadline = max(ExpiresAt, Now + ?CLOCK_MARGIN),
    [{create, Key, Reply, [{until, Deadline}]}
     | [{create, fingerprint_key(Key, Deadline), Fingerprint, [{until, Deadline + ?CLOCK_MARGIN}]}
        || Fingerprint =/= none]].

%% The count

-spec new_table() -> table().
new_table() ->
    ets:new(?MODULE, [ordered_set, public]).

%% @doc Counts a committed receipt until its expiry.
-spec count(receipt()) -> ok.
count(#receipt{expires_at = ExpiresAt, table = Table}) ->
    _ = add(ExpiresAt div 1000, 1, Table),
    _ = add(total, 1, Table),
    ok.

-spec expire(Now :: integer(), table()) -> ok.
expire(Now, Table) ->
    case ets:first(Table) of
        Second when is_integer(Second), Second < Now div 1000 ->
            _ = [add(total, -Count, Table) || {_, Count} <- ets:take(Table, Second)],
            expire(Now, Table);
        _ ->
            ok
    end.

add(Key, Count, Table) ->
    ets:update_counter(Table, Key, Count, {Key, 0}).
