%% @private The key of a message, and its text form, the ticket.
-module(paxos_kv_entity_ticket).

-export([key/3,
         position/3,
         before/2,
         time/1,
         earlier/1,
         earlier/2,
         is_same_sequence/2,
         encode/1,
         decode/1,
         is_valid/1]).

-export_type([key/0,
              position/0]).

%% The time, the count within the sequence, and the random name of that sequence.
-type position() :: <<_:192>>.
%% The kind and the id are those of the receiver.
-type key() :: {paxos_kv_entity_mail, Kind :: atom(), position(), Id :: binary()}.

%% The maximum number of messages in a sequence.
-define(MAX_SEQUENCE, 120).
%% The maximum length of an atom, in characters.
-define(MAX_KIND, 255).

-spec key(atom(), position(), binary()) -> key().
key(Kind, Position, Id) ->
    {paxos_kv_entity_mail, Kind, Position, Id}.

-spec position(At :: non_neg_integer(), Count :: non_neg_integer(), Random :: binary()) ->
    position().
position(At, Count, Random) ->
    <<At:64, Count:32, Random:12/binary>>.

%% @doc Returns a key between the messages that are earlier than a time, and all others.
-spec before(atom(), At :: pos_integer()) -> key().
before(Kind, At) ->
    key(Kind, <<(At - 1):64, -1:128>>, <<>>).

-spec time(key()) -> non_neg_integer().
time({_, _, <<At:64, _/binary>>, _}) ->
    At.

%% @doc Returns the earlier messages of a sequence, the latest first.
-spec earlier(key()) -> [key()].
earlier(Key) ->
    earlier(Key, ?MAX_SEQUENCE).

%% @doc Like earlier/1, but returns at most Limit messages.
-spec earlier(key(), Limit :: pos_integer()) -> [key()].
earlier({_, Kind, <<At:64, Count:32, Random/binary>>, Id}, Limit) ->
    End = min(Count, ?MAX_SEQUENCE),
    [key(Kind, position(At, Lower, Random), Id)
     || Lower <- lists:seq(End - 1, max(End - Limit, 0), -1)].

-spec is_same_sequence(key(), key()) -> boolean().
is_same_sequence(One, Other) ->
    sequence(One) =:= sequence(Other).

sequence({_, Kind, <<At:64, _Count:32, Random/binary>>, Id}) ->
    {Kind, At, Random, Id}.

-spec encode(key()) -> paxos_kv_entity:ticket().
encode({_, Kind, Position, Id}) ->
    join([Position, atom_to_binary(Kind), Id]).

join(Parts) ->
    iolist_to_binary(lists:join($., [string:lowercase(binary:encode_hex(Part)) || Part <- Parts])).

%% @doc Returns the key for a valid ticket.
-spec decode(paxos_kv_entity:ticket()) -> key().
decode(Ticket) ->
    [Position, Kind, Id] = split(Ticket),
    key(binary_to_atom(Kind), Position, Id).

split(Ticket) ->
    lists:map(fun binary:decode_hex/1, binary:split(Ticket, <<".">>, [global])).

-spec is_valid(term()) -> boolean().
is_valid(Ticket) ->
    try
        [<<_:192>>, Kind, Id] = Parts = split(Ticket),
        length(unicode:characters_to_list(Kind)) =< ?MAX_KIND andalso
            paxos_kv_entity_route:check_size(Id, 0) =:= ok andalso
            join(Parts) =:= Ticket
    catch
        error:_ ->
            false
    end.
