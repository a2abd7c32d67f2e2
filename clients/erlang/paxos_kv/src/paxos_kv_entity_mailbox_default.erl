%% @private Selects the value of the host option mailbox for a host that has none.
%%
%% A module with a selective receive for requests needs them in its mailbox. In any doubt the value
%% is next, with which neither a catch-all receive nor an exit signal loses a request.
-module(paxos_kv_entity_mailbox_default).

-include_lib("kernel/include/logger.hrl").

-export([of_module/1]).

%% The first bytes of a compressed file.
-define(GZIP, 16#1f8b:16).

%% @doc The result is kept for each version of the module. The first calls wait for the read of a
%% file, so they must not run in a host or a slot.
-spec of_module(module()) -> next | selective.
of_module(Module) ->
    case erlang:module_loaded(Module) of
        true ->
            of_version(Module, {?MODULE, Module, Module:module_info(md5)});
        false ->
            next
    end.

of_version(Module, Key) ->
    case persistent_term:get(Key, unknown) of
        unknown ->
            Monitor = monitor(process, inspector(Module, Key)),
            receive
                {'DOWN', Monitor, _, _, _} ->
                    of_version(Module, Key)
            end;
        Value ->
            Value
    end.

%% One process at a time inspects a module. If each of the instances that start together did that,
%% their requests would time out.
inspector(Module, Key) ->
    case whereis(?MODULE) of
        undefined ->
            spawn(fun() -> takes_turn() andalso inspect(Module, Key) end);
        Pid ->
            Pid
    end.

takes_turn() ->
    try
        register(?MODULE, self())
    catch
        error:badarg ->
            false
    end.

inspect(Module, Key) ->
    case persistent_term:get(Key, unknown) of
        unknown ->
            {Value, Doubt} = decide(Module),
            ok = persistent_term:put(Key, Value),
            log(Doubt, Module);
        _ ->
            ok
    end.

%% The file of a module may be outside the code path. A cover-compiled module has no file name, and
%% one that was compiled in memory may have that of its source.
object_code(Module) ->
    File = code:which(Module),
    case is_list(File) andalso erl_prim_loader:get_file(File) of
        {ok, <<"FOR1", _/binary>> = Beam, _} ->
            Beam;
        {ok, <<?GZIP, _/binary>> = Beam, _} ->
            Beam;
        _ ->
            in_code_path(Module)
    end.

in_code_path(Module) ->
    case code:get_object_code(Module) of
        {_, Beam, _} ->
            Beam;
        error ->
            none
    end.

%% It must not fail, because the inspection would then be repeated without end.
decide(Module) ->
    try clauses(object_code(Module)) of
        [selective] ->
            {selective, none};
        [catch_all, selective] ->
            {next, catch_all};
        _ ->
            {next, none}
    catch
        error:undef ->
            {next, {unreadable, "the application compiler is missing"}};
        _:_ ->
            {next, {unreadable, "its file cannot be disassembled"}}
    end.

%% A warning for each module without a file would concern nearly none of them.
clauses(none) ->
    [];
clauses(Beam) ->
    case paxos_kv_entity_receives:mentions_request(Beam) of
        true ->
            paxos_kv_entity_receives:clauses(Beam);
        false ->
            []
    end.

log(none, _) ->
    ok;
log(catch_all, Module) ->
    ?LOG_WARNING("paxos_kv: the receive for casts or calls in the entity module ~0tp finds no "
                 "queued request, because a catch-all clause in that module could consume them; "
                 "set the host option mailbox to selective or next",
                 [Module]);
log({unreadable, Cause}, Module) ->
    ?LOG_WARNING("paxos_kv: cannot determine whether the entity module ~0tp has a receive for "
                 "casts or calls, because ~ts; set the host option mailbox to selective if it has "
                 "one, and otherwise to next",
                 [Module, Cause]).
