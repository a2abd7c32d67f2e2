%% @private Finds out how the receives of a compiled module treat requests.
%%
%% The clauses of a receive are the instructions from loop_rec to the instructions remove_message,
%% each of which ends one clause. They are interpreted for a cast, for a call, and for tuples of the
%% same sizes with a tag that no code has. A clause that accepts a request is selective if it
%% rejects that other tuple, and otherwise a catch-all.
%%
%% A variable that is bound before the receive is assumed to be no request and no tag of one, as in
%% the pattern `{Ref, Reply}'.
-module(paxos_kv_entity_receives).

-export([mentions_request/1,
         clauses/1]).

-export_type([clause/0]).

-type clause() :: selective | catch_all.

%% A value that is not known.
-define(ANY, '$paxos_kv_any').
-define(OTHER_TAG, '$paxos_kv_other').
-define(IS_TAG(Term),
        (Term =:= '$gen_cast' orelse Term =:= '$gen_call' orelse Term =:= ?OTHER_TAG)).

%% @doc Returns false if no instruction can have the tag of a request. It needs no compiler. The
%% atoms of a constant pattern are only among the literals.
-spec mentions_request(Beam :: binary()) -> boolean().
mentions_request(Beam) ->
    {ok, {_, [{_, Atoms}, {_, Literals}]}} =
        beam_lib:chunks(Beam, ["AtU8", "LitT"], [allow_missing_chunks]),
    Tags = [<<"$gen_cast">>, <<"$gen_call">>],
    lists:any(fun(Table) -> is_binary(Table) andalso binary:match(Table, Tags) =/= nomatch end,
              [Atoms, uncompress(Literals)]).

%% Since OTP 28, the size 0 marks a table without compression.
uncompress(<<Size:32, Compressed/binary>>) when Size > 0 ->
    zlib:uncompress(Compressed);
uncompress(Table) ->
    Table.

%% @doc Returns the sorted types of the clauses that accept a request. It raises an exception
%% without the application compiler.
-spec clauses(Beam :: binary()) -> [clause()].
clauses(Beam) ->
    {beam_file, _, _, _, _, Functions} = beam_disasm:file(Beam),
    lists:usort([Clause || {function, _, _, _, Code} <- Functions, Clause <- of_function(Code)]).

of_function(Instructions) ->
    Numbered = lists:enumerate(Instructions),
    Labels = maps:from_list([{Label, At} || {At, {label, Label}} <- Numbered]),
    Code = {list_to_tuple(Instructions), Labels},
    [Clause || {At, {loop_rec, _, Register}} <- Numbered,
               Request <- [{'$gen_cast', ?ANY}, {'$gen_call', ?ANY, ?ANY}],
               Clause <- of_receive(At + 1, Register, Request, Code)].

of_receive(At, Register, Request, Code) ->
    Accept = fun(Message) -> walk([{At, #{Register => Message}}], #{}, Code) end,
    OfRequest = Accept(Request),
    Selective = OfRequest -- Accept(setelement(1, Request, ?OTHER_TAG)),
    [selective || Selective =/= []] ++ [catch_all || Selective =/= OfRequest].

%% Returns the positions of the instructions remove_message that these states can reach. A state is
%% a position and the known registers.
walk([], Seen, {Instructions, _}) ->
    lists:usort([At || {At, _} <- maps:keys(Seen), element(At, Instructions) =:= remove_message]);
walk([State | States], Seen, Code) when is_map_key(State, Seen) ->
    walk(States, Seen, Code);
walk([{At, Registers} = State | States], Seen, {Instructions, Labels} = Code) ->
    {Targets, Changed} = step(element(At, Instructions), Registers),
    Next = [{At + 1, Changed} || lists:member(next, Targets)] ++
        [{maps:get(Label, Labels), Registers} || {f, Label} <- Targets, Label =/= 0],
    walk(Next ++ States, Seen#{State => true}, Code).

%% Returns where an instruction may continue, and the registers for the next one.
step(remove_message, Registers) ->
    {[], Registers};
step({loop_rec_end, _}, Registers) ->
    {[], Registers};
step({jump, Label}, Registers) ->
    {[Label], Registers};
step({move, Source, Target}, Registers) ->
    {[next], set(Target, value(Source, Registers), Registers)};
step({get_tuple_element, Source, Index, Target}, Registers) ->
    step({bif, element, {f, 0}, [{integer, Index + 1}, Source], Target}, Registers);
step({bif, Name, Fail, Operands, Target}, Registers) ->
    try bif(Name, values(Operands, Registers)) of
        ?ANY ->
            {[next, Fail], set(Target, ?ANY, Registers)};
        Result ->
            {[next], set(Target, Result, Registers)}
    catch
        error:_ ->
            {[Fail], Registers}
    end;
step({test, bs_start_match3, Fail, Live, [Source], Target}, Registers) ->
    step({bs_start_match3, Fail, Source, Live, Target}, Registers); % the form of OTP 25
step({bs_start_match3, Fail, Source, _Live, Target}, Registers) ->
    step({bif, bit_size, Fail, [Source], Target}, Registers);
step({test, Name, Fail, Operands}, Registers) ->
    Result = test(Name, values(Operands, Registers)),
    {[next || Result =/= false] ++ [Fail || Result =/= true], Registers};
step({select_val, Source, Fail, {list, Choices}}, Registers) ->
    {select(value(Source, Registers), Choices, Fail), Registers};
step({select_tuple_arity, Source, Fail, {list, Choices}}, Registers) ->
    {select(bif(tuple_size, [value(Source, Registers)]), Choices, Fail), Registers};
step(Instruction, Registers) ->
    Operands = operands(Instruction),
    {[next | [Label || {f, _} = Label <- Operands]], maps:without(Operands, Registers)}.

select(_, [], Fail) ->
    [Fail];
select(Value, [Choice, Label | Choices], Fail) ->
    case equal(Value, value(Choice, #{})) of
        true ->
            [Label];
        false ->
            select(Value, Choices, Fail);
        ?ANY ->
            [Label | select(Value, Choices, Fail)]
    end.

%% Returns true, false or ?ANY.
test(Name, [A, B]) when Name =:= is_eq_exact; Name =:= is_eq ->
    equal(A, B);
test(Name, [A, B]) when Name =:= is_ne_exact; Name =:= is_ne ->
    bif('not', [equal(A, B)]);
test(_, [?ANY | _]) ->
    ?ANY;
test(is_tagged_tuple, [Term, Size, Tag]) ->
    test(test_arity, [Term, Size]) andalso equal(element(1, Term), Tag);
test(test_arity, [Term, Size]) ->
    is_tuple(Term) andalso tuple_size(Term) =:= Size;
test(Name, [Term]) when Name =:= is_nil; Name =:= is_nonempty_list ->
    is_list(Term) andalso ?ANY;
test(Name, [Term]) ->
    bif(Name, [Term]);
test(is_function2, _) ->
    false;
test(_, _) ->
    ?ANY.

bif(Name, [A, B]) when Name =:= '=:='; Name =:= '==' ->
    equal(A, B);
bif(Name, Arguments) ->
    case Arguments =:= [] orelse lists:member(?ANY, Arguments) of
        true ->
            ?ANY;
        false ->
            apply(erlang, Name, Arguments)
    end.

equal(?ANY, Term) when ?IS_TAG(Term); ?IS_TAG(element(1, Term)) ->
    false;
equal(?ANY, _) ->
    ?ANY;
equal(Term, ?ANY) ->
    equal(?ANY, Term);
equal(A, B) when tuple_size(A) =:= tuple_size(B), element(1, A) =:= element(1, B) ->
    ?ANY;
equal(A, B) ->
    A =:= B.

%% Operands

values(Operands, Registers) ->
    [value(Operand, Registers) || Operand <- Operands].

value({tr, Register, _Type}, Registers) ->
    value(Register, Registers);
value({Type, Constant}, _) when Type =:= atom; Type =:= integer; Type =:= literal ->
    Constant;
value(Size, _) when is_integer(Size) ->
    Size;
value(Register, Registers) ->
    maps:get(Register, Registers, ?ANY).

set({tr, Register, _Type}, Value, Registers) ->
    set(Register, Value, Registers);
set(Register, ?ANY, Registers) ->
    maps:remove(Register, Registers);
set(Register, Value, Registers) ->
    Registers#{Register => Value}.

%% Returns the registers and the labels of an instruction.
operands({Type, N} = Operand) when is_integer(N), Type =:= x orelse Type =:= y orelse Type =:= f ->
    [Operand];
operands({literal, _}) ->
    [];
operands(Tuple) when is_tuple(Tuple) ->
    operands(tuple_to_list(Tuple));
operands([Head | Tail]) ->
    operands(Head) ++ operands(Tail);
operands(_) ->
    [].
