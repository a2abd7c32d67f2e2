%% @doc The client of a PaxosKV store.
%%
%% Every function returns `{ok, Value}' or `{error, Reason}' within its timeout, which is 5
%% seconds by default. None exits because a node is down or there is no quorum.
-module(paxos_kv).

-compile({no_auto_import, [get/1, put/2, node/1, nodes/0, nodes/1]}).

-export([put/2, put/3, put/4, get/1, get/2, get/3, pid/1, pid/2, pid/3, node/1, node/2, node/3]).
-export([keys/0, keys/1, fold_keys/2, fold_keys/3, keys_after/1, keys_after/2, info/1, info/2]).
-export([cluster_size/0, cluster_size/1, nodes/0, nodes/1, nodes_and_cluster_size/0,
         nodes_and_cluster_size/1, quorum/0, quorum/1, ping/0, ping/1,
         resize_cluster/1, resize_cluster/2]).
-export([subscribe/0, subscribe/1, unsubscribe/0, unsubscribe/1]).
-export([watch/1, watch/2, watch_all/0, watch_all/1, unwatch/1, lost/2, lost/3]).
-export([wait_for_quorum/0, wait_for_quorum/1]).
-export([release/2, release/3, lock/1, lock/2, try_lock/1, try_lock/2, unlock/1, unlock/2, once/2, once/3]).
-export([start_bucket/1, start_bucket/2, empty/1, empty/2, wait_for_bucket/1, wait_for_bucket/2, connect/1, connect/2]).

-export_type([key/0, value/0, options/0, option/0, reason/0, rev/0, answer/1, ties/0, held/0, watch/0, event/0, lock/0]).

-type key() :: term().
-type value() :: term().

-type option() ::
    %% What the key of a put is tied to; pid, node and key may be repeated.
      {pid, pid()} | {node, node()} | {key, key()}
    | {until, SystemTimeMs :: integer()}
    %% The bucket; 'PaxosKV' where it is not given, which is PaxosKV in Elixir too.
    | {bucket, atom() | string() | binary()}
    %% What a read returns in place of not_found.
    | {default, term()}
    %% A read may return what the node learned last.
    | stale | {stale, boolean()}
    %% keys/1 returns also what the keys hold.
    | entries | {entries, boolean()}
    %% keys/1 returns only keys that begin so: with these first bytes or characters, or these first
    %% elements of a tuple or list.
    | {prefix, term()}
    %% The answer is {ok, Value, Rev}.
    | rev | {rev, boolean()}
    %% The answer of a put is {ok, Value, Rev, Created}: whether it was this put that created it.
    | created | {created, boolean()}
    %% What the key of a lock holds; by default the name of this node.
    | {value, value()}
    %% What to do without a quorum: try until the timeout, return {error, no_quorum}, or exit
    %% with no_quorum.
    | {no_quorum, retry | return | fail}
    | {timeout, timeout()}
    %% An error of resize_cluster/2 is {error, {Reason, Text}}, and the text says what to do.
    | why | {why, boolean()}
    %% Ask this node, and no other.
    | {at, node()}
    %% Of lost/3 and locks: the option of that name of the store's nodes; 5000 by default.
    | {silence, Ms :: pos_integer()}.

%% The revs of a key only grow, in the order of terms. So a rev is a fencing token: send it with
%% every write to what the key protects, and refuse lower ones there.
-type rev() :: {Counter :: pos_integer(), Node :: binary(), Incarnation :: pos_integer()}.

%% What a call returns: with a rev if the options ask for it, but not for a default.
-type answer(Value) :: {ok, Value} | {ok, Value, rev()} | {ok, Value, rev(), boolean()} | {error, reason()}.

%% What a key was put with, in the form of the options, and {prev, Rev} where it replaced
%% something.
-type ties() :: [{atom(), term()}].

%% What a member holds of a key. The last of live is what it knows of the ties.
-type held() :: {live, rev(), ties(), holds | suspect | gone} | {erased, rev()} | nothing | no_answer.

-opaque watch() :: pid().

%% A process that lives as long as the lock: see lock/2.
-type lock() :: pid().

%% The events of a watch, in messages {paxos_kv, watch(), event()}.
-type event() ::
    %% The key holds Value now.
      {chosen, key(), rev(), value(), ties()}
    %% The key holds nothing now; what it held last had this rev.
    | {erased, key(), rev() | none}
    %% Some events are lost. Treat the key as empty until its next event; without a key, forget
    %% all keys: those that hold something are sent again, until current.
    | missed | {missed, key()}
    %% Events may be late from now on, until current.
    | behind | {behind, key()}
    %% The watch is up to date.
    | current | {current, key()}
    %% The application stops on this node; this is the last event.
    | closed.

-type options() :: [option()] | #{atom() => term()}.

-type reason() ::
      no_node | no_quorum | not_found | invalid_value | indeterminate | timeout
    | unknown_bucket | closed | busy | refused | too_large | not_started
    | locked | never_free | no_connection
    | {bad_request, binary()}.

%% @equiv put(Key, Value, [])
-spec put(key(), value()) -> {ok, value()} | {error, reason()}.
put(Key, Value) -> put(Key, Value, []).

%% @doc Puts Value for Key, unless the key holds something already, and returns what the key
%% holds. A process that puts `self()', tied to itself, gets its own pid if it holds the key,
%% also when it puts again.
-spec put(key(), value(), options()) -> answer(value()).
put(Key, Value, Options) ->
    ask({write, Value, erasable}, 'PaxosKV.Proposer', fun(Wire) -> {put, Key, Value, Wire} end, Options).

%% @equiv put(Key, Value, [{timeout, Timeout} | Options])
-spec put(key(), value(), options(), timeout()) -> answer(value()).
put(Key, Value, Options, Timeout) -> put(Key, Value, within(Timeout, Options)).

%% @equiv release(Key, Rev, [])
-spec release(key(), rev()) -> ok | {error, reason()}.
release(Key, Rev) -> release(Key, Rev, []).

%% @doc Gives up a key although what it is tied to goes on. It is for whoever holds the key, with the rev
%% that the put returned. Then the key is free on all nodes, or somebody has it who came later. The error is
%% refused where the key is tied to nothing: then it stays.
-spec release(key(), rev(), options()) -> ok | {error, reason()}.
release(Key, Rev, Options) ->
    ask(release, 'PaxosKV.Proposer', fun(Wire) -> {release, Key, Rev, Wire} end, Options).

%% @equiv get(Key, [])
-spec get(key()) -> {ok, value()} | {error, reason()}.
get(Key) -> get(Key, []).

%% @doc What Key holds.
-spec get(key(), options()) -> answer(value()).
get(Key, Options) -> read(get, Key, Options).

%% @equiv get(Key, [{timeout, Timeout} | Options])
-spec get(key(), options(), timeout()) -> answer(value()).
get(Key, Options, Timeout) -> get(Key, within(Timeout, Options)).

%% @equiv pid(Key, [])
-spec pid(key()) -> {ok, pid()} | {error, reason()}.
pid(Key) -> pid(Key, []).

%% @doc The process that Key is tied to, the first where there are several.
-spec pid(key(), options()) -> answer(pid() | term()).
pid(Key, Options) -> read(pid, Key, Options).

%% @equiv pid(Key, [{timeout, Timeout} | Options])
-spec pid(key(), options(), timeout()) -> answer(pid() | term()).
pid(Key, Options, Timeout) -> pid(Key, within(Timeout, Options)).

%% @equiv node(Key, [])
-spec node(key()) -> {ok, node()} | {error, reason()}.
node(Key) -> node(Key, []).

%% @doc The node that Key is tied to, by itself or through a process.
-spec node(key(), options()) -> answer(node() | term()).
node(Key, Options) -> read(node, Key, Options).

%% @equiv node(Key, [{timeout, Timeout} | Options])
-spec node(key(), options(), timeout()) -> answer(node() | term()).
node(Key, Options, Timeout) -> node(Key, within(Timeout, Options)).

%% @equiv keys([])
-spec keys() -> {ok, [key()]} | {error, reason()}.
keys() -> keys([]).

%% @doc The keys of a bucket that hold something; with the option entries also what they
%% hold. Who wants to know of changes watches them: watch_all/1.
-spec keys(options()) -> {ok, [key() | {key(), value(), rev(), ties()}]} | {error, reason()}.
keys(Options) -> ask(read, 'PaxosKV.Acceptor', fun(Wire) -> {keys, Wire} end, Options).

%% @equiv fold_keys(Fun, Acc, [])
-spec fold_keys(fun((term(), Acc) -> Acc), Acc) -> {ok, Acc} | {error, reason()}.
fold_keys(Fun, Acc) -> fold_keys(Fun, Acc, []).

%% @doc Calls Fun with each key of a bucket, or with the option entries with what it holds, however
%% many there are. A key that is there the whole time comes once, in no order.
-spec fold_keys(fun((term(), Acc) -> Acc), Acc, options()) -> {ok, Acc} | {error, reason()}.
fold_keys(Fun, Acc, Options) -> fold_keys(Fun, Acc, Options, <<>>).

fold_keys(_, Acc, _, done) -> {ok, Acc};
fold_keys(Fun, Acc, Options, Cursor) ->
    case keys_after(Cursor, Options) of
        {ok, Keys, Next} -> fold_keys(Fun, lists:foldl(Fun, Acc, Keys), Options, Next);
        {error, _} = Error -> Error
    end.

%% @equiv keys_after(Cursor, [])
-spec keys_after(binary()) -> {ok, [key()], binary() | done} | {error, reason()}.
keys_after(Cursor) -> keys_after(Cursor, []).

%% @doc A page of the keys, and the cursor of the next one, or done. The first cursor is `<<>>'. Any
%% node can go on from a cursor, at any time.
-spec keys_after(binary(), options()) ->
    {ok, [key() | {key(), value(), rev(), ties()}], binary() | done} | {error, reason()}.
keys_after(Cursor, Options) ->
    case ask(read, 'PaxosKV.Acceptor', fun(Wire) -> {keys, [{page, Cursor} | Wire]} end, Options) of
        %% A node of an earlier release has all keys on one page.
        {error, {bad_request, <<"unknown option {page,", _/binary>>}} when Cursor =:= <<>> ->
            case keys(Options) of
                {ok, Keys} -> {ok, Keys, done};
                Error -> Error
            end;
        Reply -> Reply
    end.

%% @equiv info(Key, [])
-spec info(key()) -> {ok, [{node(), held()}]} | {error, reason()}.
info(Key) -> info(Key, []).

%% @doc What each member holds of Key, for those who want to know why get/2 answers what it
%% does.
-spec info(key(), options()) -> {ok, [{node(), held()}]} | {error, reason()}.
info(Key, Options) -> ask(read, 'PaxosKV.Acceptor', fun(Wire) -> {info, Key, Wire} end, Options).

%% @equiv cluster_size([])
-spec cluster_size() -> {ok, pos_integer()} | {error, reason()}.
cluster_size() -> cluster_size([]).

%% @doc The size of the cluster: how many members it has when it is complete.
-spec cluster_size(options()) -> {ok, pos_integer()} | {error, reason()}.
cluster_size(Options) -> cluster(cluster_size, Options).

%% @equiv nodes([])
-spec nodes() -> {ok, [node()]} | {error, reason()}.
nodes() -> nodes([]).

%% @doc The nodes of the store: the one that is asked, and all that it is connected to.
-spec nodes(options()) -> {ok, [node()]} | {error, reason()}.
nodes(Options) -> cluster(nodes, Options).

%% @equiv nodes_and_cluster_size([])
-spec nodes_and_cluster_size() -> {ok, {[node()], pos_integer()}} | {error, reason()}.
nodes_and_cluster_size() -> nodes_and_cluster_size([]).

%% @doc The nodes and the size, at the same moment.
-spec nodes_and_cluster_size(options()) -> {ok, {[node()], pos_integer()}} | {error, reason()}.
nodes_and_cluster_size(Options) -> cluster(nodes_and_cluster_size, Options).

%% @equiv quorum([])
-spec quorum() -> {ok, boolean()} | {error, reason()}.
quorum() -> quorum([]).

%% @doc Whether more than half of the members are connected, so that keys can be put.
-spec quorum(options()) -> {ok, boolean()} | {error, reason()}.
quorum(Options) -> cluster(quorum, Options).

%% @equiv ping([])
-spec ping() -> pong | pang.
ping() -> ping([]).

%% @doc Whether a node of the store answers.
-spec ping(options()) -> pong | pang.
ping(Options) ->
    case cluster(ping, Options) of
        {ok, pong} -> pong;
        {error, _} -> pang
    end.

%% @equiv resize_cluster(Size, [])
-spec resize_cluster(pos_integer()) -> ok | {error, reason()}.
resize_cluster(Size) -> resize_cluster(Size, []).

%% @doc Changes the size of the cluster, in steps of one. refused: the nodes that are there are
%% not enough, so stop or start some first; the option why has the store explain it. After
%% indeterminate the size may still change.
-spec resize_cluster(pos_integer(), options()) -> ok | {error, reason() | {reason(), binary()}}.
resize_cluster(Size, Options) ->
    case ask(resize, 'PaxosKV.Cluster', fun(Wire) -> {resize_cluster, Size, Wire} end, Options) of
        {error, {bad_request, _}} -> % so says a store of the first release, which takes no options
            ask(resize, 'PaxosKV.Cluster', fun(_) -> {resize_cluster, Size} end, Options);
        Answer -> Answer
    end.

%% @equiv subscribe(self())
-spec subscribe() -> ok | {error, reason()}.
subscribe() -> subscribe(self()).

%% @doc Sends `quorum_reached' or `quorum_lost' to a process of this node, now and at each
%% change.
-spec subscribe(pid()) -> ok | {error, reason()}.
subscribe(Pid) -> paxos_kv_finder:subscribe(Pid).

%% @equiv unsubscribe(self())
-spec unsubscribe() -> ok | {error, reason()}.
unsubscribe() -> unsubscribe(self()).

%% @doc Ends what subscribe/1 began.
-spec unsubscribe(pid()) -> ok | {error, reason()}.
unsubscribe(Pid) -> paxos_kv_finder:unsubscribe(Pid).

%% @equiv watch(Key, [])
-spec watch(key()) -> {ok, watch()} | {error, reason()}.
watch(Key) -> watch(Key, []).

%% @doc Sends the calling process what Key holds, and then each change, in messages
%% `{paxos_kv, Watch, Event}', until it ends or calls unwatch/1. When the node of the store
%% that sends them goes, another one goes on, after the events behind and missed. Options are
%% bucket, at and timeout.
-spec watch(key(), options()) -> {ok, watch()} | {error, reason()}.
watch(Key, Options) -> paxos_kv_watcher:start({watch, Key}, Options).

%% @equiv watch_all([])
-spec watch_all() -> {ok, watch()} | {error, reason()}.
watch_all() -> watch_all([]).

%% @doc Watches all keys of a bucket.
-spec watch_all(options()) -> {ok, watch()} | {error, reason()}.
watch_all(Options) -> paxos_kv_watcher:start(watch, Options).

%% @doc Ends a watch of the calling process, or what lost/2 began, and removes its messages.
-spec unwatch(watch()) -> ok.
unwatch(Watch) -> paxos_kv_watcher:stop(Watch).

%% @equiv lost(Key, Rev, [])
-spec lost(key(), rev()) -> {ok, watch()} | {error, reason()}.
lost(Key, Rev) -> lost(Key, Rev, []).

%% @doc Sends the calling process one message, `{paxos_kv, Watch, {lost, Key, Rev, Reason}}', as
%% soon as it is uncertain whether the key still holds what was put with this rev. The reason is
%% erased; no_quorum, since most members have lost the connection to what the key is tied to, and
%% may erase it at any moment; no_node, since no node of the store answers this one; or closed,
%% since the application stops. Call it right after the put, on the node of the process that the
%% key is tied to; after no_quorum or no_node, put the key again first. Options are those of
%% watch/2, and {silence, Ms} if the nodes of the store have another silence than 5000 ms.
-spec lost(key(), rev(), options()) -> {ok, watch()} | {error, reason()}.
lost(Key, Rev, Options) -> paxos_kv_watcher:start({lost, Key, Rev}, Options).

%% @equiv wait_for_quorum(5000)
-spec wait_for_quorum() -> ok | {error, no_quorum | no_node | not_started}.
wait_for_quorum() -> wait_for_quorum(5000).

%% @doc Waits until there is a quorum. The error says whether there is none, or no node answers.
-spec wait_for_quorum(timeout()) -> ok | {error, no_quorum | no_node | not_started}.
wait_for_quorum(Timeout) ->
    wait(fun(Left) ->
        case quorum([{timeout, Left}]) of
            {ok, true} -> ok;
            {ok, false} -> {error, no_quorum};
            Error -> Error
        end
    end, paxos_kv_retry:deadline(Timeout), no_quorum).

%% Tries again until the deadline, and says what was known last.
wait(Try, Deadline, Before) ->
    Left = paxos_kv_retry:left(Deadline),
    case Try(Left) of
        {error, Reason} when Reason =/= not_started, is_atom(Reason) ->
            Known = case lists:member(Reason, [no_node, no_quorum, unknown_bucket]) of
                true -> Reason;
                false -> Before
            end,
            case Left of
                0 -> {error, Known};
                _ -> receive after min(50, Left) -> wait(Try, Deadline, Known) end
            end;
        Result -> Result
    end.

%% @equiv lock(Key, [])
-spec lock(key()) -> {ok, lock()} | {error, reason()}.
lock(Key) -> lock(Key, []).

%% @doc Waits until the calling process holds Key. Any of those who wait may be next. The error is
%% timeout where another holds it for so long, and at once never_free where that would not end: the
%% key is tied to nothing, or the caller holds it already.
%%
%% The lock is a process. It ends with an error as soon as another may hold the key, and when the
%% calling process ends. So who calls `link(Lock)' ends with it, and who monitors it is told.
%% ```
%% {ok, Lock} = paxos_kv:lock(printer),
%% true = link(Lock),
%% ok = print(),
%% ok = paxos_kv:unlock(Lock).
%% '''
%% With the option rev the answer is `{ok, Lock, Rev}'. Each later holder has a higher one. For a
%% moment two may believe that they hold the lock, as when a machine is suspended. So send the rev
%% with every write to what the lock protects, and refuse lower ones there.
%%
%% The key holds the name of this node, or the option value. Others are bucket, at, timeout, and
%% silence as for lost/3.
-spec lock(key(), options()) -> {ok, lock()} | {ok, lock(), rev()} | {error, reason()}.
lock(Key, Options) -> paxos_kv_lock:lock(Key, wait, Options).

%% @equiv try_lock(Key, [])
-spec try_lock(key()) -> {ok, lock()} | {error, reason()}.
try_lock(Key) -> try_lock(Key, []).

%% @doc The same as lock/2, but does not wait for another holder: then the error is locked.
-spec try_lock(key(), options()) -> {ok, lock()} | {ok, lock(), rev()} | {error, reason()}.
try_lock(Key, Options) -> paxos_kv_lock:lock(Key, try_once, Options).

%% @equiv unlock(Lock, 5000)
-spec unlock(lock()) -> ok | {error, reason()}.
unlock(Lock) -> unlock(Lock, 5000).

%% @doc Ends a lock, and returns when its key is free on all nodes. After an error it is free as soon
%% as there is a quorum.
-spec unlock(lock(), timeout()) -> ok | {error, reason()}.
unlock(Lock, Timeout) -> paxos_kv_lock:unlock(Lock, Timeout).

%% @equiv once(Key, Do, [])
-spec once(key(), fun(() -> Result)) -> {ok, Result} | {error, reason()}.
once(Key, Do) -> once(Key, Do, []).

%% @doc Does something once in the cluster, such as the first filling of a database, and returns the
%% result, whichever program did it. Key holds the result for ever.
%%
%% One process does it at a time, and others wait, as long as timeout says. If Do raises an
%% exception, so does this call, and the next one tries. Do may take any time.
%%
%% Everybody gets the same result, and Do is not called any more once there is one. But it may be
%% called twice: a node may end, or be cut off, before the result is put. So it has to be something
%% that can be repeated. It runs in a process of its own, which ends as soon as another may begin.
-spec once(key(), fun(() -> Result), options()) -> {ok, Result} | {error, reason()}.
once(Key, Do, Options) -> paxos_kv_once:once(Key, Do, Options).

%% @equiv start_bucket(Bucket, [])
-spec start_bucket(atom() | string() | binary()) -> ok | {error, reason()}.
start_bucket(Bucket) -> start_bucket(Bucket, []).

%% @doc Starts a bucket on all nodes of the store, where it does not run yet. A node that starts
%% later does not have it, unless it is started with `--bucket'.
-spec start_bucket(atom() | string() | binary(), options()) -> ok | {error, reason()}.
start_bucket(Bucket, Options) ->
    case {paxos_kv_options:bucket(Bucket), nodes(Options)} of
        {{ok, Name}, {ok, Nodes}} -> first_error([order({start_bucket, Name}, at(Node, Options)) || Node <- Nodes]);
        {{error, _} = Error, _} -> Error;
        {_, {error, _} = Error} -> Error
    end.

%% @equiv empty(Bucket, [])
-spec empty(atom() | string() | binary()) -> ok | {error, reason()}.
empty(Bucket) -> empty(Bucket, []).

%% @doc Erases all keys of a bucket at once. Then everybody finds them free, on any node. The error is
%% refused where the bucket was not started as one that can be emptied, as `--emptiable-bucket' does it.
-spec empty(atom() | string() | binary(), options()) -> ok | {error, reason()}.
empty(Bucket, Options) ->
    case paxos_kv_options:bucket(Bucket) of
        {ok, Name} ->
            case paxos_kv_options:read(records, Options) of
                {ok, #{wire := Wire} = Call} ->
                    InBucket = Wire ++ [{bucket, Name}],
                    paxos_kv_telemetry:call({empty, InBucket}, fun() -> end_generation(Call#{wire := InBucket}) end);
                {error, _} = Error -> Error
            end;
        {error, _} = Error -> Error
    end.

%% Reads the generation of the bucket and ends that one, so that a late attempt cannot erase keys
%% that were put after this call. Nodes of c78995d only take a plain empty, which is sent once.
end_generation(#{timeout := Timeout, wire := Wire} = Call) ->
    Deadline = paxos_kv_retry:deadline(Timeout),
    Run = fun(Kind, Name, Extra) ->
        Request = fun(Ms) -> {Name, [{timeout, Ms} | Wire] ++ Extra} end,
        paxos_kv_retry:run(Kind, {'PaxosKV.Proposer', Request}, Call#{timeout := paxos_kv_retry:left(Deadline)})
    end,
    Result = case Run(read, generation, []) of
        {ok, none} -> ok;
        {ok, Rev} -> Run(release, empty, [{generation, Rev}]);
        Error -> Error
    end,
    case Result of
        {error, {bad_request, _}} -> Run(unrepeatable, empty, []);
        _ -> Result
    end.

first_error(Results) ->
    case [Error || {error, _} = Error <- Results] of
        [] -> ok;
        [Error | _] -> Error
    end.

%% @equiv wait_for_bucket(Bucket, 5000)
-spec wait_for_bucket(atom() | string() | binary()) -> ok | {error, reason()}.
wait_for_bucket(Bucket) -> wait_for_bucket(Bucket, 5000).

%% @doc Waits until the store has a bucket. After the timeout the error is unknown_bucket, or says why
%% nobody knows.
-spec wait_for_bucket(atom() | string() | binary(), timeout()) -> ok | {error, reason()}.
wait_for_bucket(Bucket, Timeout) ->
    wait(fun(Left) ->
        %% Any request that names the bucket tells.
        case get(?MODULE, [{bucket, Bucket}, stale, {no_quorum, return}], Left) of
            {error, Reason} = Error when Reason =/= not_found, Reason =/= no_quorum -> Error;
            _ -> ok
        end
    end, paxos_kv_retry:deadline(Timeout), timeout).

%% @equiv connect(Node, [])
-spec connect(node()) -> ok | {error, reason()}.
connect(Node) -> connect(Node, []).

%% @doc Connects the store to a node, such as a further one of the store. The error is no_connection
%% where that node does not let it in, or does not run.
-spec connect(node(), options()) -> ok | {error, reason()}.
connect(Node, Options) -> order({connect, Node}, Options).

%% A request to the cluster service that answers ok.
order(Request, Options) ->
    case cluster(Request, Options) of
        {ok, ok} -> ok;
        {error, _} = Error -> Error
    end.

at(Node, Options) when is_map(Options) -> Options#{at => Node};
at(Node, Options) -> Options ++ [{at, Node}].

read(What, Key, Options) ->
    ask(read, 'PaxosKV.Learner', fun(Wire) -> {What, Key, Wire} end, Options).

cluster(Request, Options) ->
    case ask(read, 'PaxosKV.Cluster', Request, Options) of
        {error, _} = Error -> Error;
        Reply -> {ok, Reply}
    end.

within(Timeout, Options) when is_map(Options) -> Options#{timeout => Timeout};
within(Timeout, Options) when is_list(Options) -> Options ++ [{timeout, Timeout}];
within(_, Options) -> Options.

ask(Kind, Server, Request, Options) ->
    Of = options_of(Kind, Server),
    case paxos_kv_options:read(Of, Options) of
        {ok, Call} ->
            Timed = timed(Request, Of, Call),
            paxos_kv_telemetry:call(Timed(0), fun() -> paxos_kv_retry:run(refined(Kind, Call), {Server, Timed}, Call) end);
        {error, _} = Error -> Error
    end.

%% A key without ties is permanent in the default bucket. Any other bucket may be emptiable.
refined({write, Value, _} = Kind, #{wire := Wire}) ->
    case lists:all(fun is_permanent/1, Wire) of
        true -> {write, Value, permanent};
        false -> Kind
    end;
refined(Kind, _) -> Kind.

is_permanent({bucket, Name}) -> lists:member(Name, ['PaxosKV', 'Elixir.PaxosKV', <<"PaxosKV">>]);
is_permanent(Option) -> is_atom(Option).

options_of(resize, _) -> resize;
options_of(release, _) -> release;
options_of(_, 'PaxosKV.Cluster') -> cluster;
options_of(_, 'PaxosKV.Acceptor') -> records;
options_of({write, _, _}, _) -> put;
options_of(read, _) -> read.

%% The cluster's other requests have no options.
timed(Request, cluster, _) -> fun(_) -> Request end;
timed(Request, records, #{wire := Wire}) -> fun(Ms) -> Request([{timeout, Ms} | Wire]) end;
timed(Request, _, #{wire := Wire, no_quorum := Policy}) ->
    fun(Ms) -> Request([{timeout, Ms}, {no_quorum, Policy} | Wire]) end.
