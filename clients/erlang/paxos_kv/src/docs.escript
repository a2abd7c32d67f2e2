%% Generates EEP 48 documentation chunks from the source comments, for h(paxos_kv) in the Erlang shell
%% and `h :paxos_kv` in iex. edoc can do this too, but Debian packages it separately, so it may be
%% missing.
-mode(compile).

main([Folder]) ->
    Files = filelib:wildcard("src/*.erl"),
    ok = filelib:ensure_dir(filename:join([Folder, "chunks", "x"])),
    lists:foreach(fun(File) -> write(File, filename:join([Folder, "chunks", filename:basename(File, ".erl") ++ ".chunk"])) end, Files).

write(File, Chunk) ->
    {ok, Text} = file:read_file(File),
    {ok, Tokens, _} = erl_scan:string(unicode:characters_to_list(Text), 1, [return_comments]),
    [Module | Forms] = forms(Tokens),
    Docs = {docs_v1, 0, erlang, <<"application/erlang+html">>, element(2, Module), #{otp_doc_vsn => {1, 0, 0}},
            lists:flatmap(fun entry/1, Forms)},
    ok = file:write_file(Chunk, term_to_binary(Docs, [compressed])).

%% Returns each form with the comment before it. Forms with macros do not parse, and are not needed.
forms([]) -> [];
forms(Tokens) ->
    {Comments, Rest} = lists:splitwith(fun(T) -> element(1, T) =:= comment end, Tokens),
    case lists:splitwith(fun(T) -> element(1, T) =/= dot end, Rest) of
        {_, []} -> [];
        {Form, [Dot | More]} ->
            Code = [T || T <- Form ++ [Dot], element(1, T) =/= comment],
            [{erl_parse:parse_form(Code), doc([string:trim(C, leading, "%") || {comment, _, C} <- Comments])} | forms(More)]
    end.

%% A function without documentation is a behaviour callback, and is omitted.
entry({{ok, {attribute, _, spec, _}}, none}) -> [];
entry({{ok, {attribute, Line, spec, {{Name, Arity}, _}} = Spec}, Doc}) -> [entry(function, Name, Arity, Line, Spec, Doc)];
entry({{ok, {attribute, Line, Kind, {Name, _, Parameters}} = Type}, Doc}) when Kind =:= type; Kind =:= opaque ->
    [entry(type, Name, length(Parameters), Line, Type, Doc)];
entry(_) -> [].

entry(Kind, Name, Arity, Line, Form, Doc) ->
    {{Kind, Name, Arity}, Line, [unicode:characters_to_binary(io_lib:format("~tp/~p", [Name, Arity]))], Doc, #{signature => [Form]}}.

doc([" @doc " ++ Text | More]) -> html([Text | More]);
doc([" @equiv " ++ Call | _]) -> html(["The same as `" ++ Call ++ "'."]);
doc([" @private" ++ _ | _]) -> hidden;
doc([_ | More]) -> doc(More);
doc([]) -> none.

html(Lines) -> #{<<"en">> => blocks([string:trim(Line, trailing) || Line <- Lines], [])}.

blocks([], Words) -> paragraph(Words);
blocks(["" | More], Words) -> paragraph(Words) ++ blocks(More, []);
blocks([" ```" | More], Words) ->
    {Code, [_ | After]} = lists:splitwith(fun(Line) -> Line =/= " '''" end, More),
    paragraph(Words) ++ [{pre, [], [{code, [], [text(lists:join("\n", [string:slice(Line, 1) || Line <- Code]))]}]}] ++ blocks(After, []);
blocks([" == " ++ Title | More], Words) -> paragraph(Words) ++ [{h2, [], [text(string:trim(Title, both, " ="))]} | blocks(More, [])];
blocks([Line | More], Words) -> blocks(More, [string:trim(Line) | Words]).

paragraph([]) -> [];
paragraph(Lines) -> [{p, [], inline(lists:append(lists:join(" ", lists:reverse(Lines))))}].

%% Inline code is delimited by ` and '.
inline(Text) ->
    case string:split(Text, "`") of
        [Plain] -> [text(Plain)];
        [Plain, Rest] ->
            [Code, After] = string:split(Rest, "'"),
            [text(Plain), {code, [], [text(Code)]} | inline(After)]
    end.

text(Text) -> unicode:characters_to_binary(Text).
