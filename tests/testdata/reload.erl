%% Replaces modules as a recompilation or a release upgrade does, and reports the processes that it
%% kills.
-module(reload).
-export([compile/1, unchanged/1, once/1, monitor_all/0, casualties/0, parse_transform/2]).

%% Returns new versions of modules. They differ from the loaded ones, whose funs a purge therefore
%% invalidates.
compile(Sources) ->
    Options = [binary, report_errors, no_ssa_opt, {parse_transform, ?MODULE}],
    [begin
         {ok, Module, Binary} = compile:file(Source, Options),
         {Module, Source, Binary}
     end || Source <- Sources].

%% Returns the modules whose new version equals the loaded one.
-spec unchanged([{module(), file:filename(), binary()}]) -> [module()].
unchanged(Versions) ->
    [Module || {Module, _, Binary} <- Versions,
               beam_lib:md5(Binary) =:= {ok, {Module, Module:module_info(md5)}}].

%% Adds an exported function with a new result.
parse_transform([File, Module | Forms], _) ->
    Version = {function, 0, version, 0, [{clause, 0, [], [], [{integer, 0, erlang:unique_integer([positive])}]}]},
    [File, Module, {attribute, 0, export, [{version, 0}]} | lists:droplast(Forms)] ++ [Version, lists:last(Forms)].

%% One load for all modules, because each waits for all schedulers, which is slow on a busy machine.
once(Versions) ->
    ok = code:atomic_load(Versions),
    lists:foreach(fun({Module, _, _}) -> code:purge(Module) end, Versions).

%% Monitors every process of proc_lib. The client starts only its replaceable workers without it.
monitor_all() ->
    [monitor(process, Pid, [{tag, {casualty, Call}}])
     || Pid <- processes(), Call <- [proc_lib:initial_call(Pid)], Call =/= false],
    ok.

casualties() ->
    receive
        {{casualty, _}, _, _, _, Reason} when Reason =:= normal; Reason =:= noproc -> casualties();
        {{casualty, {paxos_kv_search, _, _}}, _, _, _, killed} -> casualties(); % also replaced after a slow reply
        %% A host of entities stops its watch when such a search selects another node. A purge would
        %% kill it.
        {{casualty, {paxos_kv_watcher, _, _}}, _, _, _, shutdown} -> casualties();
        {{casualty, {Module, Function, _}}, _, _, _, Reason} -> [{Module, Function, Reason} | casualties()]
    after 0 -> []
    end.
