%% @private The hash by which the requests of keyed calls are compared. It is stored, and
%% entitykey.Fingerprint computes the same in Go, so it must never change.
%%
%% It is the MD5 of the canonical encoding of Go's term.Key. The option deterministic of
%% term_to_binary/2 gives another order, which may change with the release of OTP.
-module(paxos_kv_entity_fingerprint).

-export([of_request/1]).

-export_type([fingerprint/0]).

-type fingerprint() :: <<_:128>>.

%% The tags of the external term format.
-define(VERSION, 131).
-define(NEW_PID, 88).
-define(NEW_PORT, 89).
-define(NEWER_REFERENCE, 90).
-define(SMALL_TUPLE, 104).
-define(LARGE_TUPLE, 105).
-define(STRING, 107).
-define(LIST, 108).
-define(NEW_FUN, 112).
-define(MAP, 116).
-define(V4_PORT, 120).

%% @doc A Go caller sends `{Name, nil}' where Erlang sends Name, so they are the same request.
-spec of_request(term()) -> fingerprint().
of_request({Name, nil}) when is_atom(Name), Name =/= '' ->
    of_request(Name);
of_request(Request) ->
    erlang:md5([?VERSION, encode(Request)]).

-spec encode(term()) -> iodata().
encode(Tuple) when tuple_size(Tuple) < 256 ->
    [?SMALL_TUPLE, tuple_size(Tuple), encode_each(tuple_to_list(Tuple))];
encode(Tuple) when is_tuple(Tuple) ->
    [<<?LARGE_TUPLE, (tuple_size(Tuple)):32>>, encode_each(tuple_to_list(Tuple))];
encode(Map) when is_map(Map) ->
    Pairs = [{iolist_to_binary(encode(Key)), Value} || {Key, Value} <- maps:to_list(Map)],
    [<<?MAP, (map_size(Map)):32>>, [[Key, encode(Value)] || {Key, Value} <- lists:sort(Pairs)]];
encode([_ | _] = List) ->
    case length_if_bytes(List, 0) of
        Length when is_integer(Length), Length < 65536 ->
            [<<?STRING, Length:16>>, List];
        _ ->
            encode_list(List, 0, [])
    end;
encode(Leaf) ->
    <<?VERSION, Encoded/binary>> = term_to_binary(Leaf, [{minor_version, 2}]),
    normalize(Encoded, Leaf).

encode_each(Terms) ->
    lists:map(fun encode/1, Terms).

length_if_bytes([Byte | Rest], Length) when is_integer(Byte), Byte >= 0, Byte < 256 ->
    length_if_bytes(Rest, Length + 1);
length_if_bytes([], Length) ->
    Length;
length_if_bytes(_, _) ->
    none.

encode_list([Element | Rest], Length, Reversed) ->
    encode_list(Rest, Length + 1, [encode(Element) | Reversed]);
encode_list(Tail, Length, Reversed) ->
    [<<?LIST, Length:32>>, lists:reverse(Reversed), encode(Tail)].

%% Equal ports, references and closures have several encodings.
normalize(<<?V4_PORT, Rest/binary>> = Encoded, _) ->
    case Rest of
        <<Node:(byte_size(Rest) - 12)/binary, 0:36, Id:28, Creation:32>> ->
            <<?NEW_PORT, Node/binary, Id:32, Creation:32>>;
        _ ->
            Encoded
    end;
normalize(<<?NEWER_REFERENCE, Count:16, Rest/binary>>, _) ->
    {Origin, Words} = split_binary(Rest, byte_size(Rest) - 4 * Count),
    case <<Words/binary, 0:(32 * (5 - Count))>> of
        <<Three:12/binary, 0:64>> ->
            [<<?NEWER_REFERENCE, 3:16>>, Origin, Three];
        Five ->
            [<<?NEWER_REFERENCE, 5:16>>, Origin, Five]
    end;
normalize(<<?NEW_FUN, _Size:32, Fixed:25/binary, Rest/binary>>, Fun) ->
    {env, Variables} = erlang:fun_info(Fun, env),
    ModuleIndexAndUniq = take_terms(3, Rest),
    NoCreator = [?NEW_PID, encode('nonode@nohost'), <<0:96>>],
    Body = [Fixed, encode_each(ModuleIndexAndUniq), NoCreator, encode_each(Variables)],
    [<<?NEW_FUN, (4 + iolist_size(Body)):32>>, Body];
normalize(Encoded, _) ->
    Encoded.

take_terms(0, _) ->
    [];
take_terms(Count, Encoded) ->
    {Term, Used} = binary_to_term(<<?VERSION, Encoded/binary>>, [used]),
    {_, Rest} = split_binary(Encoded, Used - 1),
    [Term | take_terms(Count - 1, Rest)].
