%% @private Selects the value of the host option mailbox for a host that has none.
%%
%% A module with a selective receive for requests needs them in its mailbox. In any doubt the value
%% is next, with which neither a catch-all receive nor an exit signal loses a request.
-module(paxos_kv_entity_mailbox_default).

-include_lib("kernel/include/logger.hrl").

-export([of_module/1]).

%% The first bytes of a compressed file.
-define(GZIP, 16#1f8b:16).

%% @doc The result is kept for each version of the module. The first call reads a file, so it must
%% not run in a host or a slot.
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
            {Value, Doubt} = decide(object_code(Module)),
            _ = keep(Key, Value) andalso log(Doubt, Module),
            Value;
        Value ->
            Value
    end.

%% Returns true for one of the instances that start together. None of them waits for another.
keep(Key, Value) ->
    Put = fun() -> persistent_term:get(Key, unknown) =:= unknown andalso
                       persistent_term:put(Key, Value)
          end,
    global:trans({Key, self()}, Put, [node()], 0) =:= ok.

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

%% A warning for each module without a file would concern nearly none of them.
decide(none) ->
    {next, none};
decide(Beam) ->
    try paxos_kv_entity_receives:mentions_request(Beam) andalso
            paxos_kv_entity_receives:clauses(Beam) of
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
