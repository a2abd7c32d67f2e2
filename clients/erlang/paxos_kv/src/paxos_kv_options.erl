%% @private Validates the options of a call, and separates those that the client uses from those
%% that it sends to the store.
-module(paxos_kv_options).

-export([default/2,
         read/2,
         with/3,
         location/1]).

-export_type([call/0,
              kind/0]).

%% The kind of call: watch covers watch/2, watch_prefix/2 and watch_all/1, records covers keys/1 and
%% info/2, command covers start_bucket/2 and connect/2, and lock also covers try_lock/2. name is
%% that of paxos_kv_names:hold/2.
-type kind() ::
    put | swap | set | delete | delete_key | delete_prefix | commit | renew | update | release |
    read | records | resize | cluster | command | watch | lost | lock | once | name.

-type call() :: #{
    timeout := timeout(),
    at := node() | undefined,
    no_quorum := retry | return | fail,
    silence := pos_integer(),
    %% All other options, which are sent with the request.
    wire := [term()],
    %% Not options: the end of the timeout, a node to avoid, the sender of an attempt, and the
    %% monitor of an owner.
    deadline => paxos_kv_retry:deadline(),
    lost => node() | undefined,
    send => fun(),
    owner => reference(),
    %% Set by paxos_kv_lock.
    on_loss => link | notify
}.

-define(IS_FLAG(Name),
        Name =:= stale;
        Name =:= rev;
        Name =:= created;
        Name =:= entries;
        Name =:= sorted;
        Name =:= why;
        Name =:= mutable;
        Name =:= since).
%% The kinds of call that send one request about the keys of a bucket, or a loop of them.
-define(KEYED,
        [put, swap, set, delete, delete_key, delete_prefix, commit, renew, update, release, read,
         records]).
-define(ALL, [resize, cluster, command, watch, lost, lock, once | ?KEYED]).

%% The maximum length of a bucket name, in characters. An atom has at most 255, and the names of a
%% bucket's servers add up to ten.
-define(MAX_BUCKET_LENGTH, 245).

%% The default silence timeout of the store's nodes, in milliseconds.
-define(DEFAULT_SILENCE, 5000).
%% The maximum silence timeout, in milliseconds. Timers are derived from it, and their range is
%% limited.
-define(MAX_SILENCE, (1 bsl 40)).

%% @doc Returns a call with the default options, these for the store, and a deadline.
-spec default([term()], paxos_kv_retry:deadline()) -> call().
default(Wire, Deadline) ->
    (default())#{wire := Wire, deadline => Deadline}.

default() ->
    Silence = application:get_env(paxos_kv, silence, ?DEFAULT_SILENCE),
    #{timeout => 5000, at => undefined, no_quorum => retry, silence => Silence, wire => []}.

%% @doc Parses the options of a call. If a single-valued option is repeated, the last one wins.
-spec read(kind(), term()) -> {ok, call()} | {error, {bad_request, binary()}}.
read(Kind, Options) when is_map(Options) ->
    read(Kind, maps:to_list(Options));
read(Kind, Options) ->
    read(Options, Kind, default()).

read([], _, #{wire := Wire} = Call) ->
    {ok, Call#{wire := lists:reverse(Wire)}};
read([Flag | More], Kind, Call) when ?IS_FLAG(Flag) ->
    read([{Flag, true} | More], Kind, Call);
read([{silence, Ms} | _], _, _) when is_integer(Ms), Ms > ?MAX_SILENCE ->
    bad_request("option silence takes at most ~b milliseconds", [?MAX_SILENCE]);
read([{Name, Value} | More], Kind, Call) ->
    case option(Name, Kind) of
        {Kinds, Expected, IsValid} ->
            case {lists:member(Kind, Kinds), IsValid(Value)} of
                {false, _} ->
                    bad_request("this call has no option ~0tp", [Name]);
                {_, false} ->
                    bad_request("option ~0tp takes ~ts, not ~0tP", [Name, Expected, Value, 20]);
                {true, true} ->
                    read(More, Kind, set_option(Name, Value, Call))
            end;
        unknown ->
            bad_request("not an option: ~0tP", [{Name, Value}, 20])
    end;
read([Option | _], _, _) ->
    bad_request("not an option: ~0tP", [Option, 20]);
read(Options, _, _) ->
    bad_request("options are a list or a map, not ~0tP", [Options, 20]).

%% @doc Calls Fun with the parsed options and the deadline, or returns their error.
-spec with(kind(), term(), fun((call()) -> Result)) -> Result | {error, {bad_request, binary()}}.
with(Kind, Options, Fun) ->
    case read(Kind, Options) of
        {ok, #{timeout := Timeout} = Call} ->
            Fun(Call#{deadline => paxos_kv_retry:deadline(Timeout)});
        Error ->
            Error
    end.

%% Returns the kinds of call that accept an option, a description of its value, and a validator.
option(on_loss, lock) ->
    {[lock], "link or notify", fun(V) -> V =:= link orelse V =:= notify end};
option(Name, _) ->
    option(Name).

option(timeout) ->
    {[name | ?ALL], "milliseconds or infinity", fun is_timeout/1};
option(at) ->
    {?ALL, "a node", fun is_atom/1};
option(no_quorum) ->
    {[resize, cluster, command | ?KEYED], "retry, return or fail",
     fun(V) -> lists:member(V, [retry, return, fail]) end};
option(bucket) ->
    {[watch, lost, lock, once | ?KEYED], "the name of a bucket", fun(V) -> name(V) =/= [] end};
option(rev) ->
    {[put, read, lock], "a boolean", fun is_boolean/1};
option(created) ->
    {[put], "a boolean", fun is_boolean/1};
option(value) ->
    {[lock], "a term", fun(_) -> true end};
option(pid) ->
    {[put, swap, set], "a pid", fun is_pid/1};
option(node) ->
    {[put, swap, set], "a node", fun is_atom/1};
option(key) ->
    {[put, swap, set], "a key", fun(_) -> true end};
option(mutable) ->
    {[put, swap, set], "a boolean", fun is_boolean/1};
option(since) ->
    {[put, swap, delete, renew, read, records], "a boolean", fun is_boolean/1};
option(until) ->
    {[put, swap, set], "a system time in milliseconds", fun is_integer/1};
option(ttl_ms) ->
    {[put, swap, set], "milliseconds, 1 or more", fun(V) -> is_integer(V) andalso V > 0 end};
option(default) ->
    {[read], "a term", fun(_) -> true end};
option(stale) ->
    {[read], "a boolean", fun is_boolean/1};
option(prefix) ->
    {[records], "a key prefix", fun(_) -> true end};
option(sorted) ->
    {[records], "a boolean", fun is_boolean/1};
option(start_after) ->
    {[records], "a key", fun(_) -> true end};
option(limit) ->
    {[records], "a number of keys, 1 or more", fun(V) -> is_integer(V) andalso V > 0 end};
option(entries) ->
    {[records], "a boolean", fun is_boolean/1};
option(why) ->
    {[resize, swap, set, delete, delete_key, delete_prefix, commit, renew, update], "a boolean",
     fun is_boolean/1};
option(silence) ->
    {[lost, lock, once, name], "milliseconds, 10 or more",
     fun(V) -> is_integer(V) andalso V >= 10 end};
option(on_loss) ->
    {[name], "notify or stop", fun(V) -> V =:= notify orelse V =:= stop end};
option(_) ->
    unknown.

%% @doc Returns the options at and bucket of a call, for further calls on the same key.
-spec location(call()) -> [{at, node()} | {bucket, term()}].
location(#{at := At, wire := Wire}) ->
    [{at, At} || At =/= undefined] ++ [Bucket || {bucket, _} = Bucket <- Wire].

is_timeout(V) ->
    V =:= infinity orelse is_integer(V) andalso V >= 0.

%% Returns the wire form of a bucket name, or [] if it is invalid. A string becomes a binary,
%% because the store accepts only Latin-1 in strings.
name(V) when is_atom(V) ->
    case name(atom_to_binary(V)) of
        [] ->
            [];
        _ ->
            V
    end;
name(V) ->
    try unicode:characters_to_list(V) of
        Text when is_list(Text), Text =/= [], length(Text) =< ?MAX_BUCKET_LENGTH ->
            unicode:characters_to_binary(Text);
        _ ->
            []
    catch
        error:badarg ->
            []
    end.

set_option(Flag, true, #{wire := Wire} = Call) when ?IS_FLAG(Flag) ->
    Call#{wire := [Flag | Wire]};
set_option(Flag, false, Call) when ?IS_FLAG(Flag) ->
    Call;
set_option(bucket, Value, #{wire := Wire} = Call) ->
    Call#{wire := [{bucket, name(Value)} | Wire]};
set_option(Name, Value, Call) when is_map_key(Name, Call) ->
    Call#{Name := Value};
set_option(Name, Value, #{wire := Wire} = Call) ->
    Call#{wire := [{Name, Value} | Wire]}.

bad_request(Format, Arguments) ->
    {error, {bad_request, unicode:characters_to_binary(io_lib:format(Format, Arguments))}}.
