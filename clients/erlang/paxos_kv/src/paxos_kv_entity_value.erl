%% @private The value of an entity's record: `{Owner}', `{Owner, State}' or `{Owner, State, Meta}'.
%% See "Keys" in docs/internals/entities.md.
-module(paxos_kv_entity_value).

-export([decode/1,
         encode/3,
         version/1]).

-export_type([meta/0]).

-type owner() :: paxos_kv_entity_record:owner() | idle | wanted.
-type meta() :: #{
    %% The alarm is for At. Wake and Token name its hint.
    alarm => {At :: pos_integer(), Wake :: pos_integer(), Token :: non_neg_integer()},
    %% The failed attempts of that alarm.
    failures => pos_integer(),
    version => pos_integer()
}.

-define(IS_UINT64(N, Min), (is_integer(N) andalso N >= Min andalso N < 1 bsl 64)).

-spec decode(term()) ->
    {ok, owner(), paxos_kv_entity_record:state(), meta()} | {error, not_a_record | later_release}.
decode({Owner}) ->
    validate(Owner, none, #{});
decode({Owner, State}) ->
    validate(Owner, {ok, State}, #{});
decode({Owner, State, Meta}) when is_map(Meta) ->
    validate(Owner, {ok, State}, Meta);
decode(_) ->
    {error, not_a_record}.

validate(Owner, State, Meta) ->
    Unknown = maps:without([alarm, failures, version], Meta),
    case {is_owner(Owner), lists:all(fun is_field/1, maps:to_list(Meta))} of
        {true, true} ->
            {ok, Owner, State, Meta};
        {true, false} when map_size(Unknown) > 0 ->
            {error, later_release};
        _ ->
            {error, not_a_record}
    end.

is_owner({Pid, Token}) ->
    is_pid(Pid) andalso is_integer(Token);
is_owner(Owner) ->
    Owner =:= idle orelse Owner =:= wanted.

is_field({alarm, {At, Wake, Token}}) ->
    ?IS_UINT64(At, 1) andalso ?IS_UINT64(Wake, 1) andalso ?IS_UINT64(Token, 0);
is_field({Name, N}) ->
    (Name =:= failures orelse Name =:= version) andalso ?IS_UINT64(N, 1).

%% @doc Omits an empty Meta, so that a host of release 0.4 can read the value.
-spec encode(owner(), paxos_kv_entity_record:state(), meta()) -> tuple().
encode(Owner, none, _) ->
    {Owner};
encode(Owner, {ok, State}, Meta) when map_size(Meta) =:= 0 ->
    {Owner, State};
encode(Owner, {ok, State}, Meta) ->
    {Owner, State, Meta}.

-spec version(meta()) -> non_neg_integer().
version(Meta) ->
    maps:get(version, Meta, 0).
