%% @private Inspects the user's process without a message, which would restart the timeout of a
%% gen_server or end its hibernation.
-module(paxos_kv_entity_process).

-export([traits/2,
         handles_casts/1,
         is_new_gen_server/1,
         is_at_rest/1,
         is_in_callback/1,
         is_suspended/1,
         has_messages/1,
         system_message/1,
         send_system/2,
         send_system/3]).

-export_type([loop/0,
              traits/0]).

%% special: a loop of the user's that handles system messages. It never appears to be at rest.
-type loop() :: behaviour | special | plain.
-type traits() :: #{
    %% The callback module, if it is known.
    module := module() | undefined,
    loop := loop(),
    mailbox := paxos_kv_entity_mailbox:mode(),
    %% Only a gen_server or a gen_statem has it.
    progress => paxos_kv_entity_progress:progress()
}.

%% @doc Describes a server of a module, or a child that has just started.
-spec traits(module() | pid(), paxos_kv_entity_mailbox:mode()) -> traits().
traits(Module, Mailbox) when is_atom(Module) ->
    #{module => Module, loop => behaviour, mailbox => Mailbox};
traits(Pid, Mailbox) ->
    {Module, Function, _} = proc_lib:translate_initial_call(Pid),
    IsServer = is_server(Module),
    case {Function, loop(Pid, Module)} of
        {init, behaviour} when IsServer ->
            traits(Module, Mailbox);
        {_, Loop} ->
            #{module => undefined, loop => Loop, mailbox => Mailbox}
    end.

is_server(Module) ->
    erlang:function_exported(Module, handle_call, 3) orelse handles_casts(Module).

loop(Pid, Module) ->
    case {erlang:function_exported(Module, system_continue, 3), runs_behaviour(Pid, Module)} of
        {_, true} ->
            behaviour;
        {true, false} ->
            special;
        {false, false} ->
            plain
    end.

%% A hibernating process has no stack. Any process may be in a function for the clients of a
%% behaviour, and would then never answer a request to suspend.
runs_behaviour(Pid, Module) ->
    case process_info(Pid, [current_function, backtrace]) of
        [{_, {erlang, hibernate, _}}, _] ->
            is_server(Module) orelse
                lists:member(Module, [supervisor, supervisor_bridge, gen_event]);
        [_, {_, Backtrace}] ->
            OfClient = "call|rpc|start|stop|mc_|rec_nodes|\\w*(multi_call|_response)",
            Frame = ["\\(gen_(server|statem|event):(?!", OfClient, ")"],
            re:run(Backtrace, Frame, [{capture, none}]) =:= match;
        undefined ->
            false
    end.

%% @doc Whether the current code of a gen_server or a gen_statem may have a handler for casts.
-spec handles_casts(module() | undefined) -> boolean().
handles_casts(undefined) ->
    true;
handles_casts(Module) ->
    erlang:function_exported(Module, handle_cast, 2) orelse
        erlang:function_exported(Module, callback_mode, 0).

%% @doc Whether a child that has just started is certainly a gen_server. The initial call of an
%% agent or a supervisor does not show that.
-spec is_new_gen_server(pid()) -> boolean().
is_new_gen_server(Pid) ->
    [] =/= [Function || {_, Stack} <- [process_info(Pid, current_stacktrace)],
                        {gen_server, Function, _, _} <- Stack,
                        Function =:= init_it orelse Function =:= loop].

%% @doc Whether a process waits in the loop of its behaviour, with an empty mailbox.
-spec is_at_rest(pid()) -> boolean().
is_at_rest(Pid) ->
    case process_info(Pid, [message_queue_len, current_function]) of
        %% It is handling an event, so at the second look it may be waiting in a callback. Newer
        %% releases of OTP hibernate inside loop_hibernate.
        [_, {_, {gen_statem, Name, _}}]
          when Name =/= loop, Name =/= loop_receive, Name =/= loop_hibernate ->
            false;
        [{_, 0}, {_, Function}] ->
            is_loop(Function) andalso process_info(Pid, status) =:= {status, waiting};
        _ ->
            false
    end.

%% @doc Whether a gen_server or a gen_statem is outside the loop of its behaviour.
-spec is_in_callback(pid()) -> boolean().
is_in_callback(Pid) ->
    case process_info(Pid, current_function) of
        {_, Function} ->
            not is_loop(Function);
        undefined ->
            false
    end.

is_loop({Module, Function, _}) when Module =:= gen_server; Module =:= gen_statem ->
    lists:prefix("loop", atom_to_list(Function));
is_loop({Module, Function, _}) ->
    lists:member({Module, Function},
                 [{erlang, hibernate}, {gen_event, fetch_msg}, {sys, suspend_loop}]);
is_loop(undefined) ->
    false.

%% @doc Whether a process is suspended, and has no system message that may resume it. The second
%% look is needed because it may have been receiving such a message.
-spec is_suspended(pid()) -> boolean().
is_suspended(Pid) ->
    waits_for_resume(Pid) andalso
        [] =:= [Message || {messages, Messages} <- [process_info(Pid, messages)],
                           {system, _, _} = Message <- Messages] andalso
        waits_for_resume(Pid).

waits_for_resume(Pid) ->
    case process_info(Pid, current_function) of
        {_, {sys, suspend_loop, _}} ->
            true;
        _ ->
            false
    end.

-spec has_messages(pid()) -> boolean().
has_messages(Pid) ->
    process_info(Pid, message_queue_len) > {message_queue_len, 0}.

%% @doc Returns a request of sys whose reply is sent to a reference, which drops it.
-spec system_message(Request :: term()) -> {system, {reference(), ignored}, term()}.
system_message(Request) ->
    {system, {make_ref(), ignored}, Request}.

%% @doc Sends a request of sys without waiting.
-spec send_system(pid(), Request :: term()) -> ok.
send_system(Pid, Request) ->
    Pid ! system_message(Request),
    ok.

%% @doc Like send_system/2, but the caller gets `{Tag, Reply}'.
-spec send_system(pid(), Request :: term(), Tag :: term()) -> ok.
send_system(Pid, Request, Tag) ->
    Pid ! {system, {self(), Tag}, Request},
    ok.
