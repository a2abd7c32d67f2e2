%% @private This node's copy of the host keys of one kind, built from the events of a watch. Only
%% placement depends on it, never safety.
-module(paxos_kv_entity_members).

-export([watch/1,
         read/2,
         new/1,
         update/2,
         serving/1,
         owners/1]).

-export_type([members/0]).

-record(members, {
    kind :: atom(),
    keys = #{} :: #{pid() => {Token :: pos_integer(), Value :: term()}},
    %% The watch has sent all current keys.
    complete = false :: boolean()
}).

-opaque members() :: #members{}.

%% @doc Watches the host keys for the calling process. A node of release 0.3 or earlier has no watch
%% of a prefix, and sends all changes of the bucket instead.
-spec watch(atom()) -> {ok, pid()} | {error, paxos_kv:reason()}.
watch(Kind) ->
    case paxos_kv_watcher:start(watch, {watch_prefix, {paxos_kv_entity_host, Kind}}, []) of
        {error, {bad_request, _}} ->
            paxos_kv_watcher:start(watch, {watch}, []);
        Result ->
            Result
    end.

%% @doc Reads the host keys once, for a node that no longer watches them.
-spec read(atom(), timeout()) -> {ok, members()} | {error, paxos_kv:reason()}.
read(Kind, Timeout) ->
    Add = fun({Key, Value, Rev, Ties}, M) ->
              element(2, update({chosen, Key, Rev, Value, Ties}, M))
          end,
    paxos_kv:fold_keys(Add, new(Kind),
                       [entries, {prefix, {paxos_kv_entity_host, Kind}}, {timeout, Timeout}]).

-spec new(atom()) -> members().
new(Kind) ->
    #members{kind = Kind}.

%% @doc Applies an event other than missed, which needs a new copy. changed: the copy is complete,
%% and may differ from the last complete one.
-spec update(paxos_kv:event(), members()) -> {changed | unchanged, members()}.
update({chosen, {paxos_kv_entity_host, Kind, Pid}, Rev, Value, Ties},
       #members{kind = Kind, keys = Keys} = M)
  when is_pid(Pid) ->
    {Token, _, _} = proplists:get_value(since, Ties, Rev),
    changed(M#members{keys = Keys#{Pid => {Token, Value}}});
update({erased, Key, _}, M) ->
    remove(Key, M);
update({missed, Key}, M) ->
    remove(Key, M);
update(current, #members{complete = false} = M) ->
    changed(M#members{complete = true});
update(_, M) ->
    {unchanged, M}.

remove({paxos_kv_entity_host, Kind, Pid}, #members{kind = Kind, keys = Keys} = M) ->
    changed(M#members{keys = maps:remove(Pid, Keys)});
remove(_, M) ->
    {unchanged, M}.

changed(#members{complete = true} = M) ->
    {changed, M};
changed(M) ->
    {unchanged, M}.

%% @doc Returns the hosts that accept entities.
-spec serving(members()) -> [paxos_kv_entity_record:owner()].
serving(#members{keys = Keys}) ->
    [{Pid, Token} || {Pid, {Token, serving}} <- maps:to_list(Keys)].

%% @doc Returns all hosts, including those that drain.
-spec owners(members()) -> [paxos_kv_entity_record:owner()].
owners(#members{keys = Keys}) ->
    [{Pid, Token} || {Pid, {Token, _}} <- maps:to_list(Keys)].
