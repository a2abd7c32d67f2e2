%% Compiles small modules with the compiler of the running OTP release, and checks their default.
-module(paxos_kv_entity_mailbox_default_tests).

-include_lib("eunit/include/eunit.hrl").

-define(TAKE, "receive {'$gen_cast', M} -> M after 0 -> none end").

%% Bodies of functions with the arguments A and B.
selective() ->
    [?TAKE,
     "receive {'$gen_call', From, A} -> From end",
     "receive {'$gen_cast', flush} -> ok after A -> none end",
     "receive {'$gen_cast', {add, N}} when N > A -> N; {'EXIT', B, _} -> B; stop -> ok end",
     "receive {Tag, M} when Tag =:= '$gen_cast'; Tag =:= other -> M end",
     "receive {Tag, M} when (Tag =:= '$gen_cast') or (Tag =:= other) -> M end",
     "receive M when element(1, M) == '$gen_call' -> M end",
     "receive {'$gen_cast', #{key := V}} -> V; {'$gen_call', _, <<N, _/binary>>} -> N end",
     "fun() -> try " ?TAKE " after B ! done end end",
     %% No request reaches the last clause.
     "receive {'$gen_cast', M} -> M; {'$gen_call', From, _} -> From; _ -> other end"].

mentions() ->
    ["A ! {'$gen_cast', B}",
     "erlang:send_after(10, self(), {'$gen_cast', tick})",
     "case A of {'$gen_cast', M} -> M; {'$gen_call', _, _} -> B end",
     "receive go -> A ! {'$gen_cast', B} after 0 -> {'$gen_call', A, B} end",
     "receive {forward, {'$gen_cast', M}} -> M end",
     "receive {'$gen_cast', _, _, M} -> M end",
     "receive {Tag, M} when Tag =/= '$gen_cast' -> M end",
     "receive go when A =:= '$gen_cast' -> B end"].

%% These accept no request.
other_receives() ->
    ["receive {A, Reply} -> Reply; {'DOWN', A, _, _, Reason} -> exit(Reason) end",
     "receive A -> B end",
     "receive {Pid, M} when is_pid(Pid) -> M end",
     "receive <<N, _/binary>> -> N; [H | _] -> H; #{key := V} -> V; F when is_function(F, 0) -> F end",
     "receive after A -> B end"].

catch_alls() ->
    ["receive M -> M end",
     "receive done -> A; _ -> B after 0 -> none end",
     "receive {From, M} -> From ! M end",
     "receive M -> case M of {'$gen_cast', Cast} -> Cast; _ -> A end end",
     "receive {'$gen_cast', 1} -> A; {'$gen_call', _, 2} -> B; _ -> dropped end"].

default_test_() ->
    Cases = [{selective, [Body]} || Body <- selective()] ++
        [{next, [Body]} || Body <- mentions() ++ catch_alls()] ++
        [{next, [?TAKE, Body]} || Body <- catch_alls()] ++
        [{selective, [?TAKE, Body]} || Body <- other_receives()] ++
        [{selective, [?TAKE | mentions()]}, {next, mentions() ++ other_receives() ++ catch_alls()}],
    [{lists:flatten(lists:join(" and ", Bodies)),
      {timeout, 60, ?_assertEqual(Value, default(compile(name(), Bodies)))}}
     || {Value, Bodies} <- Cases].

files_test_() ->
    [{timeout, 60, Test}
     || Test <- [fun stripped_file/0, fun each_version_is_read_once/0, fun module_without_file/0,
                 fun damaged_file/0, fun missing_compiler/0, fun concurrent_starts_read_once/0]].

stripped_file() ->
    {Module, Beam} = compile(name(), selective()),
    {ok, {_, Stripped}} = beam_lib:strip(Beam),
    ?assertEqual(selective, default({Module, Stripped})).

each_version_is_read_once() ->
    Module = name(),
    ?assertEqual(next, default(compile(Module, mentions()))),
    ?assertEqual(selective, default(compile(Module, [?TAKE]))),
    ?assertEqual(selective, paxos_kv_entity_mailbox_default:of_module(Module)).

concurrent_starts_read_once() ->
    {Module, Beam} = compile(name(), selective()),
    Read = {paxos_kv_entity_receives, mentions_request, 1},
    {module, _} = code:ensure_loaded(paxos_kv_entity_receives),
    1 = erlang:trace_pattern(Read, true, [call_count]),
    Values = with_file(Module, Beam, Beam, fun() -> concurrent_defaults(Module, 100) end),
    Reads = erlang:trace_info(Read, call_count),
    1 = erlang:trace_pattern(Read, false, [call_count]),
    ?assertEqual({[selective], {call_count, 1}}, {lists:usort(Values), Reads}).

concurrent_defaults(Module, Count) ->
    Start = fun() -> exit(paxos_kv_entity_mailbox_default:of_module(Module)) end,
    Starts = [spawn_monitor(Start) || _ <- lists:seq(1, Count)],
    [receive {'DOWN', Monitor, _, _, Value} -> Value end || {_, Monitor} <- Starts].

module_without_file() ->
    {Module, Beam} = compile(name(), [?TAKE]),
    ?assertEqual(next, paxos_kv_entity_mailbox_default:of_module(Module)),
    {module, Module} = code:load_binary(Module, "", Beam),
    ?assertEqual(next, paxos_kv_entity_mailbox_default:of_module(Module)).

damaged_file() ->
    {Module, Beam} = compile(name(), [?TAKE]),
    ?assertEqual(next, default(Module, Beam, binary:part(Beam, 0, 100))).

missing_compiler() ->
    Paths = [filename:dirname(code:which(M)) || M <- [?MODULE, paxos_kv_entity_mailbox_default]],
    {ok, Peer, _} = peer:start_link(#{connection => standard_io,
                                      args => ["-kernel", "logger_level", "none", "-pa" | Paths]}),
    true = peer:call(Peer, code, del_path, [compiler], infinity),
    Compiled = compile(name(), [?TAKE]),
    ?assertEqual(next, peer:call(Peer, erlang, apply, [fun default/1, [Compiled]], infinity)),
    peer:stop(Peer).

name() ->
    list_to_atom(lists:concat([receiver_, os:getpid(), "_", erlang:unique_integer([positive])])).

compile(Module, Bodies) ->
    Functions = [lists:concat([f, N, "(A, B) -> ", Body, "."]) || {N, Body} <- lists:enumerate(Bodies)],
    Forms = lists:map(fun parse/1, [lists:concat(["-module(", Module, ")."]) | Functions]),
    {ok, Module, Beam} = compile:forms(Forms, [export_all]),
    {Module, Beam}.

parse(Text) ->
    {ok, Tokens, _} = erl_scan:string(Text),
    {ok, Form} = erl_parse:parse_form(Tokens),
    Form.

default({Module, Beam}) ->
    default(Module, Beam, Beam).

default(Module, Beam, Content) ->
    Select = fun() -> paxos_kv_entity_mailbox_default:of_module(Module) end,
    with_file(Module, Beam, Content, Select).

%% Loads a module whose file is outside the code path, and exists only during the call.
with_file(Module, Beam, Content, Call) ->
    File = filename:join(os:getenv("TMPDIR", "/tmp"), lists:concat([Module, ".beam"])),
    ok = file:write_file(File, Content),
    try
        {module, Module} = code:load_binary(Module, File, Beam),
        Call()
    after
        ok = file:delete(File)
    end.
