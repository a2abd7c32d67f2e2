%% @doc Erlang client for PaxosKV, a leaderless, linearizable key-value store for cluster
%% coordination.
%%
%% Use binaries as keys and values. They are the text keys that Go, HTTP and the command line share.
%% ```
%% {ok, <<"8">>, _Rev} = paxos_kv:set(<<"config/workers">>, <<"8">>),
%% {ok, <<"8">>} = paxos_kv:get(<<"config/workers">>),
%% {ok, Entries} = paxos_kv:keys([{prefix, <<"config/">>}, sorted, entries]),
%% ok = paxos_kv:delete_key(<<"config/workers">>),
%% {ok, Watch} = paxos_kv:watch_prefix(<<"config/">>).
%% '''
%% update/2 and commit/1 change keys atomically, and lock/1 acquires a lock. For processes, see
%% paxos_kv_singleton, paxos_kv_entity and paxos_kv_names.
%%
%% A key can be tied to a process, a node, another key or a deadline, and is then erased when the
%% process exits, the node disconnects, the other key is erased or the deadline passes.
%%
%% put/2 is the write-once primitive: the first value wins, and the key is permanent unless it is
%% tied or mutable. In every function, a key or a value can be any term.
%%
%% Requests return `{ok, Value}' or `{error, Reason}' within their timeout (default 5 seconds). They
%% do not exit when a node is down or there is no quorum, except with the option
%% `{no_quorum, fail}'.
%%
%% After `{error, indeterminate}' a change may have taken effect, or may still. Only some calls may
%% then be repeated, and set, delete_key, delete_prefix, update and commit could take effect twice:
%% see docs/guides/retries.md#after-an-indeterminate-change.
-module(paxos_kv).

-compile({no_auto_import, [get/1, put/2, node/1, nodes/0, nodes/1]}).

-export([put/2,
         put/3,
         put/4,
         get/1,
         get/2,
         get/3,
         pid/1,
         pid/2,
         pid/3,
         node/1,
         node/2,
         node/3]).

-export([keys/0,
         keys/1,
         fold_keys/2,
         fold_keys/3,
         keys_after/1,
         keys_after/2,
         info/1,
         info/2]).

-export([cluster_size/0,
         cluster_size/1,
         nodes/0,
         nodes/1,
         nodes_and_cluster_size/0,
         nodes_and_cluster_size/1,
         quorum/0,
         quorum/1,
         has_quorum/0,
         ping/0,
         ping/1,
         resize_cluster/1,
         resize_cluster/2]).

-export([subscribe/0,
         subscribe/1,
         unsubscribe/0,
         unsubscribe/1]).

-export([watch/1,
         watch/2,
         watch_prefix/1,
         watch_prefix/2,
         watch_all/0,
         watch_all/1,
         watch_presence/1,
         watch_presence/2,
         unwatch/1,
         lost/2,
         lost/3]).

-export([wait_for_quorum/0,
         wait_for_quorum/1]).

-export([release/2,
         release/3,
         lock/1,
         lock/2,
         try_lock/1,
         try_lock/2,
         unlock/1,
         unlock/2,
         token/1,
         once/2,
         once/3]).

-export([swap/3,
         swap/4,
         set/2,
         set/3,
         delete/2,
         delete/3,
         delete_key/1,
         delete_key/2,
         delete_prefix/1,
         delete_prefix/2,
         commit/1,
         commit/2,
         renew/3,
         renew/4,
         update/2,
         update/3,
         set_lock/2,
         set_lock/3]).

-export([start_bucket/1,
         start_bucket/2,
         empty/1,
         empty/2,
         wait_for_bucket/1,
         wait_for_bucket/2,
         connect/1,
         connect/2]).

-export_type([key/0,
              value/0,
              options/0,
              option/0,
              reason/0,
              rev/0,
              answer/1,
              ties/0,
              held/0,
              watch/0,
              presence_event/0,
              event/0,
              lock/0,
              change/0,
              deletion/0,
              step/0,
              tie/0,
              committed/0,
              changed/0]).

-type key() :: term().
-type value() :: term().

-type option() ::
    %% The ties of a set, put or swap. Each may be repeated.
    {pid, pid()} | {node, node()} | {key, key()} |
    %% A deadline that counts from the time of a quorum, whatever this node's clock shows.
    {ttl_ms, Ms :: pos_integer()} |
    %% A deadline on the clocks of a quorum.
    {until, SystemTimeMs :: integer()} |
    %% Lets a key without ties be changed and deleted.
    mutable | {mutable, boolean()} |
    %% The default is 'PaxosKV', which is also the bucket PaxosKV of Elixir.
    {bucket, atom() | string() | binary()} |
    %% The value that a read returns instead of not_found.
    {default, term()} |
    %% Lets a read return the node's last learned value, which may be out of date.
    stale | {stale, boolean()} |
    %% Makes keys/1 return {Key, Value, Rev, Ties} for each key.
    entries | {entries, boolean()} |
    %% Restricts keys/1 by leading bytes or characters, or leading elements of a tuple or list.
    {prefix, term()} |
    %% Lists keys in key order: all of them, or those that follow a key.
    sorted | {sorted, boolean()} | {start_after, key()} |
    %% Bounds a sorted list, or each page.
    {limit, pos_integer()} |
    %% Makes the result {ok, Value, Rev}.
    rev | {rev, boolean()} |
    %% Makes the result {ok, Value, Rev, Created}: true if this put created the entry.
    created | {created, boolean()} |
    %% Implies rev, and appends the first rev of the tenure: see swap/4.
    since | {since, boolean()} |
    %% The value of a lock's key (default: the name of this node).
    {value, value()} |
    %% How the caller of a lock learns of its loss: see lock/2.
    {on_loss, link | notify} |
    %% Retry until the timeout, return {error, no_quorum}, or exit with no_quorum.
    {no_quorum, retry | return | fail} |
    {timeout, timeout()} |
    %% Makes the store's errors for a change or a resize {error, {Reason, Text}}.
    why | {why, boolean()} |
    %% Sends the request to this node only.
    {at, node()} |
    %% For lost/3 and locks: the silence timeout of the store's nodes. The default is the
    %% application parameter silence, or 5000.
    {silence, Ms :: pos_integer()}.

%% The revision of an entry. The revs of a key increase in term order, so a rev is a fencing token:
%% send it with every write to the protected resource, and have the resource reject lower revs.
-type rev() :: {Counter :: pos_integer(), Node :: binary(), Incarnation :: pos_integer()}.

%% The result of a call. It includes the rev if the options request it, unless the value is the
%% default.
-type answer(Value) ::
    {ok, Value} |
    {ok, Value, rev()} |
    {ok, Value, rev(), boolean() | rev()} |
    {ok, Value, rev(), boolean(), rev()} |
    {error, reason()}.

%% The result of a change. The second rev is that of the option since.
-type changed() ::
    {ok, value(), rev()} |
    {ok, value(), rev(), rev()} |
    {error,
     reason() |
     {reason(), binary()} |
     {changed, value(), rev()} |
     {changed, value(), rev(), rev()}}.
-type change() :: fun(({ok, value()} | {error, not_found}) -> value()).

%% The ties of an entry, in the form of put options, plus {prev, Rev} if it replaced another and
%% {since, Rev} if it continues a tenure.
-type ties() :: [{atom(), term()}].

%% One member's record of a key. The last element of a live record is the state of its ties on that
%% member.
-type held() ::
    {live, rev(), ties(), holds | suspect | gone} | {erased, rev()} | nothing | no_answer.

-opaque watch() :: pid().

%% A process that runs as long as the lock is held: see lock/2.
-type lock() :: pid().

%% The events of watch_presence/2, delivered as {paxos_kv, watch(), presence_event()}.
-type presence_event() ::
    %% A tenure of the key has begun, or its value has changed within the tenure.
    {arrived | updated, key(), rev(), value(), ties()} |
    %% The tenure has ended, and this is the last entry that was seen of it.
    {departed, key(), rev(), value(), ties()} |
    %% Events may be delayed until the next current.
    behind |
    %% The reported keys are up to date.
    current |
    %% The key's value is lost, so it counts as absent. It replaces current until no value is lost.
    {damaged, key(), Text :: binary()} |
    %% The last event: the application has stopped on this node.
    closed.

%% The events of a watch, delivered as {paxos_kv, watch(), event()}.
-type event() ::
    %% The key has this value.
    {chosen, key(), rev(), value(), ties()} |
    %% The key has no value. The rev is that of its last entry.
    {erased, key(), rev() | none} |
    %% Events were dropped. Treat the key as absent until its next event. Without a key, discard all
    %% keys: the live entries are sent again, followed by current.
    missed | {missed, key()} |
    %% Events may be delayed until the next current.
    behind | {behind, key()} |
    %% The watch is up to date.
    current | {current, key()} |
    %% The key's value is lost: see reason(). It replaces current, and closed follows.
    {damaged, key(), Text :: binary()} |
    %% The last event: the application is stopping on this node, or a value is lost.
    closed.

-type options() :: [option()] | #{atom() => term()}.

-type deletion() ::
    {ok, Deleted :: non_neg_integer(), Kept :: non_neg_integer()} |
    {error, reason() | {reason(), binary()}}.

%% A condition or a write of a transaction: see commit/2.
-type step() ::
    {if_held, key(), Token :: non_neg_integer()} |
    {if_rev, key(), rev()} |
    {if_absent, key()} |
    {set, key(), value()} |
    {create, key(), value(), [tie()]} |
    {delete, key()}.

%% A tie of a key that a transaction creates, as in the options of a put.
-type tie() ::
    {pid, pid()} | {node, node()} | {key, key()} |
    {ttl_ms, Ms :: pos_integer()} | {until, SystemTimeMs :: integer()} |
    mutable | {mutable, true}.

%% The result of a transaction. The detail of a false condition is its key, even with why.
-type committed() ::
    ok | {error, {erased | changed | not_found, key()} | reason() | {reason(), binary()}}.

-type reason() ::
    no_node |
    no_quorum |
    not_found |
    invalid_value |
    indeterminate |
    timeout |
    unknown_bucket |
    closed |
    busy |
    refused |
    too_large |
    full |
    not_started |
    locked |
    never_free |
    no_connection |
    erased |
    changed |
    %% No reachable node has an intact copy of a value. The text names the key. Nothing was changed.
    {damaged, binary()} |
    {bad_request, binary()}.

%% @equiv put(Key, Value, [])
-spec put(key(), value()) -> {ok, value()} | {error, reason()}.
put(Key, Value) ->
    put(Key, Value, []).

%% @doc Stores Value under Key unless the key already has a value, and returns the key's value. A
%% process that puts `self()', tied to itself, gets its own pid back if it is the holder, also when
%% it repeats the put.
-spec put(key(), value(), options()) -> answer(value()).
put(Key, Value, Options) ->
    request(put, {put, Key, Value, []}, Options).

%% @equiv put(Key, Value, [{timeout, Timeout} | Options])
-spec put(key(), value(), options(), timeout()) -> answer(value()).
put(Key, Value, Options, Timeout) ->
    put(Key, Value, with_option(timeout, Timeout, Options)).

%% @equiv swap(Key, Rev, Value, [])
-spec swap(key(), rev(), value()) -> changed().
swap(Key, Rev, Value) ->
    swap(Key, Rev, Value, []).

%% @doc Replaces the value of Key if its entry still has Rev. Otherwise the error is
%% `{changed, Current, CurrentRev}' or not_found, and this call has had no effect. It is refused if
%% the key is permanent, or a node is too old for swaps.
%%
%% Without tie options the ties stay; ttl_ms, until or mutable alone replaces the deadline; any
%% other tie replaces all. With the same ties and no earlier deadline the tenure continues: the
%% holder keeps the key, and its first rev as fencing token.
-spec swap(key(), rev(), value(), options()) -> changed().
swap(Key, Rev, Value, Options) ->
    request(swap, {swap, Key, Rev, Value, []}, Options).

%% @equiv set(Key, Value, [])
-spec set(key(), value()) -> changed().
set(Key, Value) ->
    set(Key, Value, []).

%% @doc Stores Value under Key, whatever value the key has. A new key is mutable, unless the options
%% tie it. The error is locked if the entry has a tie that the options do not repeat, and refused if
%% the key is permanent or the node is too old. An attempt without a reply is not repeated.
-spec set(key(), value(), options()) -> changed().
set(Key, Value, Options) ->
    request(set, {set, Key, Value, []}, Options).

%% @equiv delete_key(Key, [])
-spec delete_key(key()) -> ok | {error, reason()}.
delete_key(Key) ->
    delete_key(Key, []).

%% @doc Erases Key, whatever value it has. It also erases a tied key, and notifies its holder. The
%% error is not_found if the key has no value, and refused if the key is permanent or all nodes are
%% of release 0.4 or earlier; the option why adds the cause. A permanent key is erased only if its
%% value is lost on all members.
%%
%% An attempt without a reply is not repeated, because it could erase a later value. Before you
%% repeat the call after indeterminate, see docs/guides/retries.md#after-an-indeterminate-change. To
%% erase only the entry that you have read, use delete/3.
-spec delete_key(key(), options()) -> ok | {error, reason() | {reason(), binary()}}.
delete_key(Key, Options) ->
    request(delete_key, {delete_key, Key, []}, Options).

%% @equiv delete_prefix(Prefix, [])
-spec delete_prefix(key()) -> deletion().
delete_prefix(Prefix) ->
    delete_prefix(Prefix, []).

%% @doc Erases the mutable keys that begin with Prefix, one by one. It keeps those that are
%% permanent or tied. After indeterminate, some keys may be erased. Before you repeat the call, see
%% docs/guides/retries.md#after-an-indeterminate-change.
-spec delete_prefix(key(), options()) -> deletion().
delete_prefix(Prefix, Options) ->
    request(delete_prefix, {delete_prefix, Prefix, []}, Options).

%% @equiv commit(Steps, [])
-spec commit([step()]) -> committed().
commit(Steps) ->
    commit(Steps, []).

%% @doc Applies all writes among Steps at one moment at which all conditions hold, or none of them.
%% Conditions refer to the state before the writes. A transaction has at most 128 steps and 2 MiB,
%% and writes each key at most once.
%%
%% <ul>
%% <li>`{if_held, Key, Token}' requires the tenure with this fencing token: the first element of its
%% first rev, such as the rev of a lock. Otherwise the error is `{erased, Key}'.</li>
%% <li>`{if_rev, Key, Rev}' requires that entry, or fails with `{changed | not_found, Key}'.</li>
%% <li>`{if_absent, Key}' requires that the key has no value, or fails with `{changed, Key}'.</li>
%% <li>`{set, Key, Value}' replaces the value and keeps the ties, or creates a mutable key.</li>
%% <li>`{create, Key, Value, Ties}' is if_absent and set, with the tie options of a put.</li>
%% <li>`{delete, Key}' erases the key, if it has a value.</li>
%% </ul>
%%
%% The error is refused if a written key is permanent, or a node is too old for transactions; the
%% option why adds the cause. After any error but indeterminate no value has changed, although the
%% written keys may have new revs. An attempt whose outcome is unknown is never repeated. Before you
%% repeat the call, see docs/guides/retries.md#after-an-indeterminate-change.
-spec commit([step()], options()) -> committed().
commit(Steps, Options) ->
    request(commit, {commit, Steps, []}, Options).

%% @equiv delete(Key, Rev, [])
-spec delete(key(), rev()) -> ok | changed().
delete(Key, Rev) ->
    delete(Key, Rev, []).

%% @doc Erases Key if its entry still has Rev, and notifies its holder. Returns ok, or an error of
%% swap/4. To erase a key without its rev, use delete_key/2.
-spec delete(key(), rev(), options()) -> ok | changed().
delete(Key, Rev, Options) ->
    request(delete, {delete, Key, Rev, []}, Options).

%% @equiv renew(Key, Rev, Until, [])
-spec renew(key(), rev(), integer() | {ttl_ms, pos_integer()}) -> changed().
renew(Key, Rev, Until) ->
    renew(Key, Rev, Until, []).

%% @doc Extends the deadline of Key to Until: `{ttl_ms, Ms}' as for a put, or a system time in
%% milliseconds. It never shortens, so it is safe to repeat. Rev is any rev of the tenure, and the
%% error is erased if that is over. It is invalid_value for a time that has passed on the clocks of
%% a quorum.
-spec renew(key(), rev(), integer() | {ttl_ms, pos_integer()}, options()) -> changed().
renew(Key, Rev, Until, Options) ->
    request(renew, {renew, Key, Rev, Until, []}, Options).

%% @equiv update(Key, Change, [])
-spec update(key(), change()) -> changed().
update(Key, Change) ->
    update(Key, Change, []).

%% @doc Atomically replaces the value of Key with the result of Change, which gets the result of
%% get/1. A missing key is created as mutable. Change runs in the caller, and again after each
%% conflict; an exception in it changes nothing.
-spec update(key(), change(), options()) -> changed().
update(Key, Change, Options) ->
    paxos_kv_options:with(update, Options,
                          fun(Call) -> paxos_kv_update:run(Key, Change, any, Call) end).

%% @equiv release(Key, Rev, [])
-spec release(key(), rev()) -> ok | {error, reason()}.
release(Key, Rev) ->
    release(Key, Rev, []).

%% @doc Erases a tied key on request, although its ties still hold. The holder calls it with the rev
%% that its put returned, or the current one. On success the key is free on all nodes, or has a
%% later holder. The error is refused if the key is permanent, and changed for any other rev of the
%% tenure.
-spec release(key(), rev(), options()) -> ok | {error, reason()}.
release(Key, Rev, Options) ->
    request(release, {release, Key, Rev, []}, Options).

%% @equiv get(Key, [])
-spec get(key()) -> {ok, value()} | {error, reason()}.
get(Key) ->
    get(Key, []).

%% @doc Returns the value of Key.
-spec get(key(), options()) -> answer(value()).
get(Key, Options) ->
    request(read, {get, Key, []}, Options).

%% @equiv get(Key, [{timeout, Timeout} | Options])
-spec get(key(), options(), timeout()) -> answer(value()).
get(Key, Options, Timeout) ->
    get(Key, with_option(timeout, Timeout, Options)).

%% @equiv pid(Key, [])
-spec pid(key()) -> {ok, pid()} | {error, reason()}.
pid(Key) ->
    pid(Key, []).

%% @doc Returns the process that Key is tied to, or the first one if there are several.
-spec pid(key(), options()) -> answer(pid() | term()).
pid(Key, Options) ->
    request(read, {pid, Key, []}, Options).

%% @equiv pid(Key, [{timeout, Timeout} | Options])
-spec pid(key(), options(), timeout()) -> answer(pid() | term()).
pid(Key, Options, Timeout) ->
    pid(Key, with_option(timeout, Timeout, Options)).

%% @equiv node(Key, [])
-spec node(key()) -> {ok, node()} | {error, reason()}.
node(Key) ->
    node(Key, []).

%% @doc Returns the node that Key is tied to, directly or through a process.
-spec node(key(), options()) -> answer(node() | term()).
node(Key, Options) ->
    request(read, {node, Key, []}, Options).

%% @equiv node(Key, [{timeout, Timeout} | Options])
-spec node(key(), options(), timeout()) -> answer(node() | term()).
node(Key, Options, Timeout) ->
    node(Key, with_option(timeout, Timeout, Options)).

%% @equiv keys([])
-spec keys() -> {ok, [key()]} | {error, reason()}.
keys() ->
    keys([]).

%% @doc Returns the live keys of a bucket, or their entries with the option entries. The option
%% prefix selects keys, and sorted lists them in key order; the order is otherwise unspecified. To
%% follow changes, use watch_prefix/2 or watch_all/1.
-spec keys(options()) -> {ok, [key() | {key(), value(), rev(), ties()}]} | {error, reason()}.
keys(Options) ->
    request(records, {keys, []}, Options).

%% @equiv fold_keys(Fun, Acc, [])
-spec fold_keys(fun((term(), Acc) -> Acc), Acc) -> {ok, Acc} | {error, reason()}.
fold_keys(Fun, Acc) ->
    fold_keys(Fun, Acc, []).

%% @doc Folds Fun over the keys of a bucket, or over their entries with the option entries. It reads
%% one page at a time, so the bucket may be of any size. A key that is live throughout the fold is
%% visited exactly once. The order is unspecified without the option sorted. If the values of
%% entries are lost, it visits the others, and then returns the error damaged.
-spec fold_keys(fun((term(), Acc) -> Acc), Acc, options()) -> {ok, Acc} | {error, reason()}.
fold_keys(Fun, Acc, Options) ->
    fold_keys(Fun, Acc, Options, paxos_kv_listing:new()).

fold_keys(Fun, Acc, Options, Listing) ->
    case paxos_kv_listing:next(Listing, Options) of
        {ok, Keys, Next} ->
            fold_keys(Fun, lists:foldl(Fun, Acc, Keys), Options, Next);
        done ->
            {ok, Acc};
        {error, _} = Error ->
            Error
    end.

%% @equiv keys_after(Cursor, [])
-spec keys_after(binary()) -> {ok, [key()], binary() | done} | {error, reason()}.
keys_after(Cursor) ->
    keys_after(Cursor, []).

%% @doc Returns one page of keys and the cursor of the next page, or done. The first cursor is
%% `<<>>'. A cursor is valid on any node and does not expire. An entry whose value is lost has a
%% page of its own, which is an error with its key and the next cursor.
-spec keys_after(binary(), options()) ->
    {ok, [key() | {key(), value(), rev(), ties()}], binary() | done} |
    {error, reason() | {damaged, Text :: binary(), key(), binary() | done}}.
keys_after(Cursor, Options) ->
    case request(records, {keys, [{page, Cursor}]}, Options) of
        %% A node without paging returns all keys at once.
        {error, {bad_request, <<"unknown option {page,", _/binary>>}} when Cursor =:= <<>> ->
            case keys(Options) of
                {ok, Keys} ->
                    {ok, Keys, done};
                Error ->
                    Error
            end;
        Reply ->
            Reply
    end.

%% @equiv info(Key, [])
-spec info(key()) -> {ok, [{node(), held()}]} | {error, reason()}.
info(Key) ->
    info(Key, []).

%% @doc Returns each member's record of Key. Use it to diagnose an unexpected result of get/2.
-spec info(key(), options()) -> {ok, [{node(), held()}]} | {error, reason()}.
info(Key, Options) ->
    request(records, {info, Key, []}, Options).

%% @equiv cluster_size([])
-spec cluster_size() -> {ok, pos_integer()} | {error, reason()}.
cluster_size() ->
    cluster_size([]).

%% @doc Returns the cluster size: the number of members when no seat is vacant.
-spec cluster_size(options()) -> {ok, pos_integer()} | {error, reason()}.
cluster_size(Options) ->
    cluster(cluster_size, Options).

%% @equiv nodes([])
-spec nodes() -> {ok, [node()]} | {error, reason()}.
nodes() ->
    nodes([]).

%% @doc Returns the store's nodes: the node that serves the request and those connected to it.
-spec nodes(options()) -> {ok, [node()]} | {error, reason()}.
nodes(Options) ->
    cluster(nodes, Options).

%% @equiv nodes_and_cluster_size([])
-spec nodes_and_cluster_size() -> {ok, {[node()], pos_integer()}} | {error, reason()}.
nodes_and_cluster_size() ->
    nodes_and_cluster_size([]).

%% @doc Returns the store's nodes and the cluster size from one snapshot.
-spec nodes_and_cluster_size(options()) -> {ok, {[node()], pos_integer()}} | {error, reason()}.
nodes_and_cluster_size(Options) ->
    cluster(nodes_and_cluster_size, Options).

%% @equiv quorum([])
-spec quorum() -> {ok, boolean()} | {error, reason()}.
quorum() ->
    quorum([]).

%% @doc Returns whether a majority of the members is connected, which puts require.
-spec quorum(options()) -> {ok, boolean()} | {error, reason()}.
quorum(Options) ->
    cluster(quorum, Options).

%% @doc Returns whether the store is reachable and has a quorum. It does not wait for a node.
-spec has_quorum() -> boolean().
has_quorum() ->
    quorum([{no_quorum, return}]) =:= {ok, true}.

%% @equiv ping([])
-spec ping() -> pong | pang.
ping() ->
    ping([]).

%% @doc Returns pong if a node of the store replies, and pang otherwise.
-spec ping(options()) -> pong | pang.
ping(Options) ->
    case cluster(ping, Options) of
        {ok, pong} ->
            pong;
        {error, _} ->
            pang
    end.

%% @equiv resize_cluster(Size, [])
-spec resize_cluster(pos_integer()) -> ok | {error, reason()}.
resize_cluster(Size) ->
    resize_cluster(Size, []).

%% @doc Changes the cluster size, one member at a time. The error is refused if the running nodes do
%% not allow the new size: start or stop nodes first. The option why adds the store's explanation.
%% After indeterminate, the size may still change. Without the option timeout, the call continues
%% for as long as the merges of the connected members advance.
-spec resize_cluster(pos_integer(), options()) -> ok | {error, reason() | {reason(), binary()}}.
resize_cluster(Size, Options) ->
    paxos_kv_resize:while_advancing(fun(Attempt) -> request_resize(Size, Attempt) end, Options).

request_resize(Size, Options) ->
    case request(resize, {resize_cluster, Size, []}, Options) of
        {error, {bad_request, _}} ->
            request(resize, {resize_cluster, Size}, Options); % the form of release 0.1
        Answer ->
            Answer
    end.

%% @equiv subscribe(self())
-spec subscribe() -> ok | {error, reason()}.
subscribe() ->
    subscribe(self()).

%% @doc Subscribes a local process to the quorum state. It receives `quorum_reached' or
%% `quorum_lost' for the current state and on each change.
-spec subscribe(pid()) -> ok | {error, reason()}.
subscribe(Pid) ->
    paxos_kv_finder:subscribe(Pid).

%% @equiv unsubscribe(self())
-spec unsubscribe() -> ok | {error, reason()}.
unsubscribe() ->
    unsubscribe(self()).

%% @doc Cancels a subscription made by subscribe/1.
-spec unsubscribe(pid()) -> ok | {error, reason()}.
unsubscribe(Pid) ->
    paxos_kv_finder:unsubscribe(Pid).

%% @equiv watch(Key, [])
-spec watch(key()) -> {ok, watch()} | {error, reason()}.
watch(Key) ->
    watch(Key, []).

%% @doc Sends the calling process the current entry of Key and then each change, as
%% `{paxos_kv, Watch, Event}', until the process exits or calls unwatch/1. If the serving node
%% fails, the watch moves to another node, after the events behind and missed. The options are
%% bucket, at and timeout.
-spec watch(key(), options()) -> {ok, watch()} | {error, reason()}.
watch(Key, Options) ->
    paxos_kv_watcher:start(watch, {watch, Key}, Options).

%% @equiv watch_prefix(Prefix, [])
-spec watch_prefix(key()) -> {ok, watch()} | {error, reason()}.
watch_prefix(Prefix) ->
    watch_prefix(Prefix, []).

%% @doc Watches the keys that begin with Prefix: it sends their entries, the event current, and then
%% each change. The events are those of watch_all/1, and the options those of watch/2.
%%
%% A binary matches leading bytes, so `<<>>' selects all binary keys. A tuple or list matches
%% leading elements, and any other term only itself. Each call starts an independent watch.
-spec watch_prefix(key(), options()) -> {ok, watch()} | {error, reason()}.
watch_prefix(Prefix, Options) ->
    paxos_kv_watcher:start(watch, {watch_prefix, Prefix}, Options).

%% @equiv watch_all([])
-spec watch_all() -> {ok, watch()} | {error, reason()}.
watch_all() ->
    watch_all([]).

%% @doc Watches all keys of a bucket, as watch/2 does one. The events missed, behind and current
%% have no key here. After missed, discard all keys: the live entries are sent again, followed by
%% current. `{missed, Key}' can also occur, followed by the state of that key.
-spec watch_all(options()) -> {ok, watch()} | {error, reason()}.
watch_all(Options) ->
    paxos_kv_watcher:start(watch, {watch}, Options).

%% @equiv watch_presence(Prefix, [])
-spec watch_presence(key()) -> {ok, watch()} | {error, reason()}.
watch_presence(Prefix) ->
    watch_presence(Prefix, []).

%% @doc Reports the arrivals and departures of the keys that begin with Prefix, as
%% `{paxos_kv, Watch, Event}': see presence_event(). The prefix and the options are those of
%% watch_prefix/2.
%%
%% Each current entry arrives, and current follows. For each key, arrived and departed alternate,
%% and a key that has passed to another holder departs before it arrives again. After an outage the
%% watch sends the differences to what it has reported. A tenure that begins and ends during the
%% outage may not be reported.
-spec watch_presence(key(), options()) -> {ok, watch()} | {error, reason()}.
watch_presence(Prefix, Options) ->
    paxos_kv_presence:start(Prefix, Options).

%% @doc Cancels a watch started by watch/2, watch_prefix/2, watch_all/1, watch_presence/2 or lost/3,
%% and flushes its messages from the caller's mailbox.
-spec unwatch(watch()) -> ok.
unwatch(Watch) ->
    paxos_kv_watcher:stop(Watch).

%% @equiv lost(Key, Rev, [])
-spec lost(key(), rev()) -> {ok, watch()} | {error, reason()}.
lost(Key, Rev) ->
    lost(Key, Rev, []).

%% @doc Notifies the calling process when it may have lost a tied key. It sends one message,
%% `{paxos_kv, Watch, {lost, Key, Rev, Reason}}', as soon as the tenure of this rev cannot be
%% confirmed as live.
%%
%% Reason is erased if the entry was erased or its deadline has passed, also during a partition;
%% no_quorum if a majority of the members has lost its
%% connection to the node of the tie and may erase the key at any moment; no_node if no node of the
%% store replies; or closed if the application is stopping.
%%
%% Call it right after the put, on the node of the tied process. After no_quorum or no_node, put the
%% key again first. The options are those of watch/2, plus {silence, Ms} if the silence timeout of
%% the store's nodes is not 5000 ms.
-spec lost(key(), rev(), options()) -> {ok, watch()} | {error, reason()}.
lost(Key, Rev, Options) ->
    paxos_kv_watcher:start(lost, {lost, Key, Rev}, Options).

%% @equiv wait_for_quorum(5000)
-spec wait_for_quorum() -> ok | {error, no_quorum | no_node | not_started}.
wait_for_quorum() ->
    wait_for_quorum(5000).

%% @doc Waits until there is a quorum. On timeout the error is no_quorum, or no_node if no node
%% replies.
-spec wait_for_quorum(timeout()) -> ok | {error, no_quorum | no_node | not_started}.
wait_for_quorum(Timeout) ->
    poll(fun(Left) ->
             case quorum([{timeout, Left}]) of
                 {ok, true} ->
                     ok;
                 {ok, false} ->
                     {error, no_quorum};
                 Error ->
                     Error
             end
         end,
         paxos_kv_retry:deadline(Timeout),
         no_quorum).

%% Polls Try until it succeeds or the deadline passes, and then returns the last informative error.
poll(Try, Deadline, Before) ->
    Left = paxos_kv_retry:left(Deadline),
    case Try(Left) of
        {error, Reason} when Reason =/= not_started, is_atom(Reason) ->
            Known =
                if
                    Reason =:= no_node; Reason =:= no_quorum; Reason =:= unknown_bucket ->
                        Reason;
                    true ->
                        Before
                end,
            case Left of
                0 ->
                    {error, Known};
                _ ->
                    receive
                    after min(50, Left) ->
                        poll(Try, Deadline, Known)
                    end
            end;
        Result ->
            Result
    end.

%% @equiv lock(Key, [])
-spec lock(key()) -> {ok, lock()} | {error, reason()}.
lock(Key) ->
    lock(Key, []).

%% @doc Blocks until the calling process has acquired the lock on Key. Waiters on all nodes are
%% served approximately in order of arrival. The error is timeout if another holder keeps the lock
%% for too long. It is never_free if waiting cannot succeed: the key is permanent, or the caller
%% holds it.
%%
%% The lock is a process that is linked to the caller. As soon as another holder may acquire the
%% key, it exits with `{lost, Key, Rev, Reason}', which stops the caller unless that traps exits.
%% The reasons are those of lost/3. The lock is released when the caller exits.
%% ```
%% {ok, Lock} = paxos_kv:lock(printer),
%% {ok, Token} = paxos_kv:token(Lock),
%% ok = print(Token),
%% ok = paxos_kv:unlock(Lock).
%% '''
%% With the option `{on_loss, notify}' there is no link, and the caller receives the message
%% `{paxos_kv, Lock, {lost, Key, Rev, Reason}}' instead. With the option rev the result is
%% `{ok, Lock, Rev}'.
%%
%% The key's value is the name of this node, unless the option value is given. The other options are
%% bucket, at, timeout, and silence as for lost/3.
-spec lock(key(), options()) -> {ok, lock()} | {ok, lock(), rev()} | {error, reason()}.
lock(Key, Options) ->
    paxos_kv_options:with(lock, Options, fun(Call) -> paxos_kv_lock:lock(lock, Key, Call) end).

%% @equiv try_lock(Key, [])
-spec try_lock(key()) -> {ok, lock()} | {error, reason()}.
try_lock(Key) ->
    try_lock(Key, []).

%% @doc Like lock/2, but returns the error locked instead of waiting for another holder.
-spec try_lock(key(), options()) -> {ok, lock()} | {ok, lock(), rev()} | {error, reason()}.
try_lock(Key, Options) ->
    paxos_kv_options:with(lock, Options, fun(Call) -> paxos_kv_lock:lock(try_lock, Key, Call) end).

%% @equiv unlock(Lock, 5000)
-spec unlock(lock()) -> ok | {error, reason()}.
unlock(Lock) ->
    unlock(Lock, 5000).

%% @doc Releases a lock, and returns when its key is free on all nodes. After an error, the key is
%% erased as soon as there is a quorum. It removes the link, and flushes the message of a loss from
%% the caller's mailbox.
-spec unlock(lock(), timeout()) -> ok | {error, reason()}.
unlock(Lock, Timeout) ->
    paxos_kv_lock:unlock(Lock, Timeout).

%% @doc Returns the fencing token of a lock, which is the first element of its rev. The error is
%% erased if the lock is not held.
%%
%% Each later holder gets a higher token. Two holders can overlap briefly, for example when a
%% machine is suspended. So send the token with every write to the protected resource, and have the
%% resource reject lower tokens.
-spec token(lock()) -> {ok, pos_integer()} | {error, reason()}.
token(Lock) ->
    paxos_kv_lock:token(Lock).

%% @equiv set_lock(Lock, Value, 5000)
-spec set_lock(lock(), value()) -> changed().
set_lock(Lock, Value) ->
    set_lock(Lock, Value, 5000).

%% @doc Changes the value of a held lock's key. The lock and its fencing token stay. The error is
%% erased if it is not held.
-spec set_lock(lock(), value(), timeout()) -> changed().
set_lock(Lock, Value, Timeout) ->
    paxos_kv_lock:set(Lock, Value, Timeout).

%% @equiv once(Key, Do, [])
-spec once(key(), fun(() -> Result)) -> {ok, Result} | {error, reason()}.
once(Key, Do) ->
    once(Key, Do, []).

%% @doc Runs Do once in the cluster, for example to initialize a database, and returns its result to
%% every caller. The result is stored permanently under Key.
%%
%% One caller runs Do at a time. The others wait up to their timeout, which does not limit Do
%% itself. If Do raises an exception, this call raises it too, and the next caller runs Do.
%%
%% Do is not called once a result is stored. It can run more than once if a node stops or is
%% partitioned before it stores the result, so it must be idempotent. It runs in a separate process,
%% which is terminated as soon as another caller may start. After the error indeterminate, the
%% result of Do may have been stored, or may still be.
-spec once(key(), fun(() -> Result), options()) -> {ok, Result} | {error, reason()}.
once(Key, Do, Options) ->
    paxos_kv_options:with(once, Options, fun(Call) -> paxos_kv_once:once(Key, Do, Call) end).

%% @equiv start_bucket(Bucket, [])
-spec start_bucket(atom() | string() | binary()) -> ok | {error, reason()}.
start_bucket(Bucket) ->
    start_bucket(Bucket, []).

%% @doc Starts a bucket on every node of the store that does not run it yet. A node that starts
%% later has the bucket only if it is started with `--bucket'. After an error, some nodes may run
%% the bucket.
-spec start_bucket(atom() | string() | binary(), options()) -> ok | {error, reason()}.
start_bucket(Bucket, Options) ->
    case {paxos_kv_options:read(watch, [{bucket, Bucket}]), own_nodes(Options)} of
        {{ok, #{wire := [{bucket, Name}]}}, {ok, Nodes}} ->
            Start = fun(Node) ->
                        request(command, {start_bucket, Name}, with_option(at, Node, Options))
                    end,
            lists:foldl(fun worse/2, ok, lists:map(Start, Nodes));
        {{ok, _}, Error} ->
            Error;
        {Error, _} ->
            Error
    end.

%% Returns the store's nodes, without peers that belong to another cluster than the serving node.
own_nodes(Options) ->
    case {cluster(report, Options), nodes(Options)} of
        {{ok, Report}, {ok, Nodes}} ->
            {ok, [Node || Node <- Nodes, not is_foreign(Node, Report, Options)]};
        {{ok, _}, Error} ->
            Error;
        {Error, _} ->
            Error
    end.

%% Only a node that has detected another cluster can have a peer in it.
is_foreign(Node, #{foreign := [_ | _] = Foreign}, Options) ->
    case cluster(report, with_option(at, Node, Options)) of
        {ok, #{cluster := Cluster}} ->
            lists:member(Cluster, Foreign);
        {error, _} ->
            false
    end;
is_foreign(_, _, _) ->
    false.

%% Combines the results of two nodes: indeterminate outweighs any other error, and an error
%% outweighs ok.
worse(Result, Before) when Result =:= {error, indeterminate}; Before =:= ok ->
    Result;
worse(_, Before) ->
    Before.

%% @equiv empty(Bucket, [])
-spec empty(atom() | string() | binary()) -> ok | {error, reason()}.
empty(Bucket) ->
    empty(Bucket, []).

%% @doc Erases all keys of a bucket atomically. Afterwards they are free on every node. The error is
%% refused unless the bucket was started as emptiable, for example with `--emptiable-bucket'.
-spec empty(atom() | string() | binary(), options()) -> ok | {error, reason()}.
empty(Bucket, Options) ->
    paxos_kv_options:with(
      records,
      with_option(bucket, Bucket, Options),
      fun(Call) ->
          paxos_kv_telemetry:call(empty, fun() -> end_generation(Call) end)
      end).

%% Reads the bucket's generation and ends that generation, so that a delayed attempt cannot erase
%% keys that were put after this call. Nodes of release 0.2 accept only a plain empty, which is sent
%% once.
end_generation(Call) ->
    Result =
        case paxos_kv_retry:run(query, {generation, []}, Call) of
            {ok, none} ->
                ok;
            {ok, Rev} ->
                paxos_kv_retry:run(release, {empty, [{generation, Rev}]}, Call);
            Error ->
                Error
        end,
    case Result of
        {error, {bad_request, _}} ->
            paxos_kv_retry:run(unrepeatable, {empty, []}, Call);
        _ ->
            Result
    end.

%% @equiv wait_for_bucket(Bucket, 5000)
-spec wait_for_bucket(atom() | string() | binary()) -> ok | {error, reason()}.
wait_for_bucket(Bucket) ->
    wait_for_bucket(Bucket, 5000).

%% @doc Waits until the store runs a bucket. On timeout the error is unknown_bucket, or the reason
%% why the store could not be queried.
-spec wait_for_bucket(atom() | string() | binary(), timeout()) -> ok | {error, reason()}.
wait_for_bucket(Bucket, Timeout) ->
    poll(fun(Left) ->
             %% Any request that names the bucket fails if the bucket is unknown.
             case get(?MODULE, [{bucket, Bucket}, stale, {no_quorum, return}], Left) of
                 {error, Reason} = Error when Reason =/= not_found, Reason =/= no_quorum ->
                     Error;
                 _ ->
                     ok
             end
         end,
         paxos_kv_retry:deadline(Timeout),
         timeout).

%% @equiv connect(Node, [])
-spec connect(node()) -> ok | {error, reason()}.
connect(Node) ->
    connect(Node, []).

%% @doc Connects the store to Node, for example to a new node of the store. The error is
%% no_connection if Node is not running or rejects the connection.
-spec connect(node(), options()) -> ok | {error, reason()}.
connect(Node, Options) ->
    request(command, {connect, Node}, Options).

cluster(Request, Options) ->
    case request(cluster, Request, Options) of
        {error, _} = Error ->
            Error;
        Reply ->
            {ok, Reply}
    end.

with_option(Name, Value, Options) when is_map(Options) ->
    Options#{Name => Value};
with_option(Name, Value, Options) when is_list(Options) ->
    Options ++ [{Name, Value}];
with_option(_, _, Options) ->
    Options.

%% Validates the options, and runs the request with retries and telemetry.
request(Kind, Request, Options) ->
    paxos_kv_options:with(
      Kind,
      Options,
      fun(#{wire := Wire, no_quorum := Policy} = Call) ->
          HasPolicy = Kind =/= records andalso Kind =/= delete_prefix,
          paxos_kv_retry:call(Kind, Request,
                              Call#{wire := [{no_quorum, Policy} || HasPolicy] ++ Wire})
      end).
