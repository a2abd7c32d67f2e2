%% @private Lets processes survive code reloads.
%%
%% A purge kills every process that has a function of the module's old version on its stack, and
%% invalidates the funs of that version. So the client's long-lived processes are gen_servers, which
%% wait in OTP's code, and they store no funs. This module covers the two other ways to wait: a
%% worker, which its owner replaces after a purge, and a caller without client code on its stack.
-module(paxos_kv_reload).

-export([start_worker/1,
         then/2,
         step/2,
         call/3,
         attempt/1,
         exit_quietly/1]).

-export_type([worker/0,
              callback/0]).

-dialyzer({no_return, start_worker/1}). % a worker exits with its result

-type worker() :: {pid(), Monitor :: reference()}.
-type callback() :: {module(), atom(), [term()]}.

%% @doc Runs Work in a monitored process. The reason of its DOWN is {done, Result}, or killed after
%% a purge.
-spec start_worker(fun(() -> term())) -> worker().
start_worker(Work) ->
    spawn_monitor(fun() -> exit({done, Work()}) end).

%% @doc Calls First, and then the current version of Next, with the result before its arguments. As
%% a tail call it leaves only OTP's code on the stack while First runs.
-spec then(First :: callback(), Next :: callback()) -> term().
then(First, Next) ->
    lists:foldl(fun ?MODULE:step/2, none, [{first, First}, {next, Next}]).

%% @private It is exported, because an external fun always calls the current version.
-spec step({first | next, callback()}, term()) -> term().
step({first, {Module, Function, Arguments}}, _) ->
    apply(Module, Function, Arguments);
step({next, {Module, Function, Arguments}}, Result) ->
    apply(Module, Function, [Result | Arguments]).

%% @doc Sends a gen_server request, and waits without a timeout. Next receives {reply, Reply} or
%% {error, {ExitReason, Server}}.
-spec call(pid(), term(), Next :: callback()) -> term().
call(Server, Request, Next) ->
    RequestId = gen_server:send_request(Server, Request),
    then({gen_server, receive_response, [RequestId, infinity]}, Next).

%% @doc Calls a user's function, and returns {value, Outcome, _}, where Outcome is {returned, Value}
%% or {raised, Class, Reason, Stack}. A compiled try would keep this module on the stack.
-spec attempt(fun(() -> term())) -> {value, tuple(), term()}.
attempt(Fun) ->
    {ok, Tokens, _} = erl_scan:string("try {returned, F()} catch C:R:S -> {raised, C, R, S} end."),
    {ok, Expressions} = erl_parse:parse_exprs(Tokens),
    erl_eval:exprs(Expressions, erl_eval:add_binding('F', Fun, erl_eval:new_bindings())).

%% @doc Exits without the crash report of a gen_server. The process must not trap exits.
-spec exit_quietly(term()) -> no_return().
exit_quietly(Reason) ->
    true = exit(self(), Reason),
    exit(Reason). % not reached: a signal to the sender takes effect at once
