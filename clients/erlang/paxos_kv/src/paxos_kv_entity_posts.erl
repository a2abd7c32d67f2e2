%% @private The messages that the current callback of an instance has built, in its process
%% dictionary. Each can be saved only once, because a key that is created again would repeat its
%% message.
%%
%% A debug function reports where a callback ends. A process without one has no known callbacks, so
%% each save that posts or cancels ends its sequences.
-module(paxos_kv_entity_posts).

-export([begin_callback/0,
         as_callback/1,
         build/4,
         read_tickets/1,
         prepare/2,
         note_saved/2]).

-export_type([message/0,
              post/0]).

-type key() :: paxos_kv_entity_ticket:key().
-type post() :: {key(), paxos_kv_entity_message:value()}.
-opaque message() :: {?MODULE, key()}.

-record(posts, {
    is_callback :: boolean(),
    %% The time of the first message, which the later ones share.
    now :: paxos_kv_entity:time() | undefined,
    %% The next count and the name of each sequence.
    sequences = #{} :: #{{atom(), binary(), integer()} => {pos_integer(), binary()}},
    unsaved = #{} :: #{key() => paxos_kv_entity_message:value()},
    canceled = [] :: [key()],
    %% The posts and cancellations of the saves so far.
    saved = 0 :: non_neg_integer()
}).

%% The latest time of a message: the end of the year 9999.
-define(MAX_TIME, 253402300799999).

-spec begin_callback() -> ok.
begin_callback() ->
    store(#posts{is_callback = true}).

%% @doc Calls Fun as one callback, in a test.
-spec as_callback(fun(() -> Result)) -> Result.
as_callback(Fun) ->
    Previous = current(),
    ok = begin_callback(),
    try
        Fun()
    after
        store(Previous)
    end.

-spec build(atom(), binary(), term(), [{atom(), term()}]) -> {paxos_kv_entity:ticket(), message()}.
build(Kind, Id, Request, Options) ->
    Given = maps:from_list(lists:map(fun read_option/1, Options)),
    Follows = maps:get(follows, Given, []),
    Encoded = term_to_binary(Request),
    ok = paxos_kv_entity_limits:check(id_bytes, byte_size(Id)),
    ok = paxos_kv_entity_limits:check(message_bytes, byte_size(Encoded)),
    ok = paxos_kv_entity_limits:check(predecessors, length(Follows)),
    #posts{now = Now, unsaved = Unsaved} = Posts = with_time(current()),
    At = max(Now, maps:get(at, Given, Now)),
    {Key, Sequences} = next_key({Kind, Id, At}, Posts#posts.sequences),
    Value = paxos_kv_entity_message:new(Encoded, Follows, is_map_key(at, Given), At),
    ok = store(Posts#posts{sequences = Sequences, unsaved = Unsaved#{Key => Value}}),
    {paxos_kv_entity_ticket:encode(Key), {?MODULE, Key}}.

read_option({at, At} = Option) when is_integer(At), At =< ?MAX_TIME ->
    Option;
read_option({follows, _} = Option) ->
    {follows, read_tickets(Option)};
read_option(Option) ->
    error({bad_option, Option}).

%% @doc Returns the distinct tickets of an option that has one ticket or a list of them.
-spec read_tickets({atom(), term()}) -> [paxos_kv_entity:ticket()].
read_tickets({_, Given} = Option) ->
    Tickets = lists:usort(lists:flatten([Given])) -- [nil, undefined, <<>>],
    case lists:all(fun paxos_kv_entity_ticket:is_valid/1, Tickets) of
        true ->
            Tickets;
        false ->
            error({bad_option, Option})
    end.

with_time(#posts{now = undefined} = Posts) ->
    Posts#posts{now = paxos_kv_entity_instance:quorum_time()};
with_time(Posts) ->
    Posts.

next_key({Kind, Id, At} = Sequence, Sequences) ->
    {Count, Random} = maps:get(Sequence, Sequences, {0, paxos_kv_entity_store:unique_name()}),
    ok = paxos_kv_entity_limits:check(posts_and_cancellations, Count + 1),
    Position = paxos_kv_entity_ticket:position(At, Count, Random),
    {paxos_kv_entity_ticket:key(Kind, Position, Id), Sequences#{Sequence => {Count + 1, Random}}}.

%% @doc Returns what a save has to create and to delete. A message that is canceled before its
%% commit is in neither list.
-spec prepare([message()], Canceled :: [key()]) -> {[post()], [key()]}.
prepare(Messages, Canceled) ->
    #posts{unsaved = Unsaved, saved = Saved, canceled = Earlier} = current(),
    Count = Saved + length(Messages) + length(Canceled),
    ok = paxos_kv_entity_limits:check(posts_and_cancellations, Count),
    {Posts, _} = lists:mapfoldl(fun take/2, Unsaved, Messages),
    {[Post || {Key, _} = Post <- Posts, not lists:member(Key, Canceled ++ Earlier)],
     [Key || Key <- Canceled, not is_map_key(Key, Unsaved)]}.

take({?MODULE, Key}, Unsaved) ->
    case maps:take(Key, Unsaved) of
        {Value, Others} ->
            {{Key, Value}, Others};
        error ->
            error({stale_message, paxos_kv_entity_ticket:encode(Key)})
    end;
take(Other, _) ->
    error({bad_option, {post, Other}}).

%% @doc Notes that the arguments of prepare/2 have been committed.
-spec note_saved([message()], Canceled :: [key()]) -> ok.
note_saved([], []) ->
    ok;
note_saved(Messages, Canceled) ->
    case current() of
        #posts{is_callback = true, unsaved = Unsaved, saved = Saved, canceled = Earlier} = Posts ->
            store(Posts#posts{unsaved = maps:without([Key || {_, Key} <- Messages], Unsaved),
                              canceled = Canceled ++ Earlier,
                              saved = Saved + length(Messages) + length(Canceled)});
        _ ->
            store(#posts{is_callback = false})
    end.

current() ->
    case get(?MODULE) of
        undefined ->
            #posts{is_callback = false};
        Posts ->
            Posts
    end.

store(Posts) ->
    _ = put(?MODULE, Posts),
    ok.
