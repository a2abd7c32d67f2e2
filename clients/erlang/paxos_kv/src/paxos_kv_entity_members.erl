%% @private This node's copy of the host keys, the info keys and the index state of one kind, built
%% from the events of a watch. The safety of a record never depends on it.
-module(paxos_kv_entity_members).

-export([watch/2,
         read/1,
         read/2,
         is_any_old/2,
         new/1,
         update/2]).

-export([serving/1,
         owners/1,
         last_hosts/1,
         versions/1,
         indexing/1,
         repeatable/1,
         accepting_options/1,
         without_info/1,
         lacks_info_key/2,
         index/1]).

-export_type([members/0,
              versions/0]).

-type versions() :: [{paxos_kv_entity_record:owner(), non_neg_integer() | unknown}].
-type index() :: {stale | partial | complete, paxos_kv:rev() | none}.

%% In milliseconds.
-define(READ_TIMEOUT, 5000).

-record(members, {
    kind :: atom(),
    keys = #{} :: #{pid() => {Token :: pos_integer(), Value :: term()}},
    %% The events of two keys have no order, so an erased info stays as long as its host key.
    infos = #{} :: #{pid() => {live | erased, Info :: term()}},
    index = {stale, none} :: index(),
    %% The watch has sent all current keys.
    complete = false :: boolean()
}).

-opaque members() :: #members{}.

%% @doc Watches the host keys for the calling process: see paxos_kv_watcher:start/4.
-spec watch(atom(), Next :: paxos_kv_reload:callback() | none) -> term().
watch(Kind, Next) ->
    paxos_kv_watcher:start(watch, {watch_prefix, {paxos_kv_entity_host, Kind}}, [], Next).

-spec read(atom()) -> {ok, members()} | {error, paxos_kv:reason()}.
read(Kind) ->
    read(Kind, ?READ_TIMEOUT).

%% @doc Reads the keys once, without a watch.
-spec read(atom(), timeout()) -> {ok, members()} | {error, paxos_kv:reason()}.
read(Kind, Timeout) ->
    Add = fun({Key, Value, Rev, Ties}, M) ->
              element(2, update({chosen, Key, Rev, Value, Ties}, M))
          end,
    paxos_kv:fold_keys(Add, new(Kind),
                       [entries, {prefix, {paxos_kv_entity_host, Kind}}, {timeout, Timeout}]).

%% @doc Returns whether one of these hosts is of release 0.4, by linearizable reads. The info key of
%% a later host precedes its host key and outlives it.
-spec is_any_old(atom(), [pid()]) -> boolean() | {error, paxos_kv:reason()}.
is_any_old(_, []) ->
    false;
is_any_old(Kind, [Host | Hosts]) ->
    case is_old(Kind, Host) of
        false ->
            is_any_old(Kind, Hosts);
        Result ->
            Result
    end.

is_old(Kind, Host) ->
    case exists(paxos_kv_entity_store:info_key(Kind, Host)) of
        true ->
            false;
        false ->
            exists(paxos_kv_entity_store:host_key(Kind, Host));
        Error ->
            Error
    end.

exists(Key) ->
    case paxos_kv:get(Key) of
        {ok, _} ->
            true;
        {error, not_found} ->
            false;
        Error ->
            Error
    end.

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
update({chosen, {paxos_kv_entity_host, Kind, Pid, info}, _, Info, _},
       #members{kind = Kind, infos = Infos} = M)
  when is_pid(Pid) ->
    changed(M#members{infos = Infos#{Pid => {live, Info}}});
update({chosen, {paxos_kv_entity_host, Kind, index}, Rev, Value, _}, #members{kind = Kind} = M) ->
    changed(M#members{index = {index_state(Value), Rev}});
update({erased, Key, _}, M) ->
    remove(Key, M);
update({missed, Key}, M) ->
    remove(Key, M);
update(current, #members{complete = false} = M) ->
    changed(M#members{complete = true});
update(_, M) ->
    {unchanged, M}.

index_state(Value) when Value =:= partial; Value =:= complete ->
    Value;
index_state(_) ->
    stale.

remove({paxos_kv_entity_host, Kind, index}, #members{kind = Kind} = M) ->
    changed(M#members{index = {stale, none}});
remove({paxos_kv_entity_host, Kind, Pid}, #members{kind = Kind, keys = Keys} = M) ->
    changed(prune_info(Pid, M#members{keys = maps:remove(Pid, Keys)}));
remove({paxos_kv_entity_host, Kind, Pid, info}, #members{kind = Kind, infos = Infos} = M)
  when is_map_key(Pid, Infos) ->
    #{Pid := {_, Info}} = Infos,
    changed(prune_info(Pid, M#members{infos = Infos#{Pid := {erased, Info}}}));
remove(_, M) ->
    {unchanged, M}.

prune_info(Pid, #members{keys = Keys, infos = Infos} = M) ->
    case Infos of
        #{Pid := {erased, _}} when not is_map_key(Pid, Keys) ->
            M#members{infos = maps:remove(Pid, Infos)};
        _ ->
            M
    end.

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

%% @doc Returns the draining hosts if no host serves, and otherwise none.
-spec last_hosts(members()) -> [paxos_kv_entity_record:owner()].
last_hosts(M) ->
    [Owner || serving(M) =:= [], Owner <- owners(M)].

%% @doc Returns the serving hosts with their versions. That of a host without info is unknown.
-spec versions(members()) -> versions().
versions(#members{infos = Infos} = M) ->
    [{Owner, version(maps:get(Pid, Infos, none))} || {Pid, _} = Owner <- serving(M)].

version({_, #{version := Version}}) when is_integer(Version), Version >= 0 ->
    Version;
version({_, _}) ->
    0;
version(none) ->
    unknown.

%% @doc Returns the serving hosts that use the index.
-spec indexing(members()) -> [paxos_kv_entity_record:owner()].
indexing(#members{infos = Infos} = M) ->
    [Owner || {Pid, _} = Owner <- serving(M), #{Pid := {_, #{index := true}}} <- [Infos]].

%% @doc Returns the serving hosts that accept keyed calls and messages.
-spec repeatable(members()) -> [pid()].
repeatable(#members{infos = Infos} = M) ->
    [Pid || {Pid, _} <- serving(M), #{Pid := {_, #{repeatable := true}}} <- [Infos]].

%% @doc Returns the hosts that accept the request deliver with options.
-spec accepting_options(members()) -> [pid()].
accepting_options(#members{infos = Infos}) ->
    [Pid || {Pid, {_, #{options := true}}} <- maps:to_list(Infos)].

%% @doc Returns all hosts that may be of release 0.4: see is_any_old/2.
-spec without_info(members()) -> [paxos_kv_entity_record:owner()].
without_info(#members{infos = Infos} = M) ->
    [Owner || {Pid, _} = Owner <- owners(M), not is_map_key(Pid, Infos)].

%% @doc Returns whether a host has its host key, and currently no info key.
-spec lacks_info_key(pid(), members()) -> boolean().
lacks_info_key(Host, #members{keys = Keys, infos = Infos}) ->
    case Infos of
        #{Host := {live, _}} ->
            false;
        _ ->
            is_map_key(Host, Keys)
    end.

-spec index(members()) -> index().
index(#members{index = Index}) ->
    Index.
