%% @private Determines whether the calling gen_server or gen_statem is in its callback terminate,
%% and whether a callback has crashed before.
%%
%% A host that stops an instance with stop/1 leaves a mark in it. OTP has no debug event for any
%% other end. But the behaviour's own function terminate keeps the class, the reason and the stack
%% trace of the exit in its frame, and a backtrace shows them as text.
-module(paxos_kv_entity_terminate).

-export([stop/1,
         stage/0]).

-export([mark/1,
         on_event/3]).

-export_type([stage/0]).

%% stopping: terminate has the current state. crashed: it has the state from before a callback.
-type stage() :: running | stopping | {crashed, Cause :: binary()}.

%% The maximum length of a reason, and of a stack trace, in the text of a cause.
-define(MAX_TEXT, 200).

%% @doc Makes Server run terminate between two callbacks, with the reason shutdown. Another message
%% can arrive between these requests, so each callback removes the mark.
-spec stop(Server :: pid()) -> ok.
stop(Server) ->
    ok = paxos_kv_entity_delivery:install(Server, ?MODULE, fun ?MODULE:on_event/3, none),
    ok = paxos_kv_entity_process:send_system(Server, {replace_state, fun ?MODULE:mark/1}),
    paxos_kv_entity_process:send_system(Server, {terminate, shutdown}).

-spec mark(State) -> State.
mark(State) ->
    _ = put(?MODULE, stopping),
    State.

-spec on_event(none, Event :: term(), Name :: term()) -> none.
on_event(none, _, _) ->
    _ = erase(?MODULE),
    none.

-spec stage() -> stage().
stage() ->
    case get(?MODULE) of
        stopping ->
            stopping;
        undefined ->
            read_stack()
    end.

%% Only the slower backtrace has all frames of a deep stack.
read_stack() ->
    {_, Stack} = process_info(self(), current_stacktrace),
    Modules = [gen_server, gen_statem, proc_lib],
    case [Name || {Module, Name, _, _} <- Stack, lists:member(Module, Modules)] of
        [Function | _] when Function =/= try_terminate, Function =/= terminate ->
            running;
        _ ->
            {_, Backtrace} = process_info(self(), backtrace),
            read_backtrace(Backtrace)
    end.

read_backtrace(Backtrace) ->
    Frames = binary:split(Backtrace, <<"\n\n">>, [global]),
    case lists:filter(fun is_terminate/1, Frames) of
        [] ->
            running;
        [Frame | _] ->
            [_ | Lines] = binary:split(Frame, <<"\n">>, [global, trim]),
            read_variables(lists:map(fun value/1, Lines))
    end.

is_terminate(Frame) ->
    matches(Frame, "^0x\\w+ Return addr 0x\\w+ \\(gen_(server|statem):terminate/").

value(Line) ->
    re:replace(Line, "^y\\(\\d+\\) +", "", [{return, binary}]).

read_variables(Values) ->
    case lists:any(fun is_trace_of_stop/1, Values) andalso
             not lists:any(fun is_bad_return/1, Values) of
        true ->
            stopping;
        false ->
            {crashed, cause(lists:reverse(Values))}
    end.

%% Without an exception, the behaviour takes the stack trace in its own loop. The reason is no
%% evidence, because a callback can also raise normal or shutdown.
is_trace_of_stop(Value) ->
    matches(Value, "^\\[\\{gen_(server|statem),(handle_|decode_|loop|system_)\\w*,\\d").

%% The behaviour has discarded the result of the callback, with the state in it.
is_bad_return(Value) ->
    matches(Value, "^\\{bad_(return_value|\\w+_from_state_function),").

%% The exception that a refused save raises replaces the original one in all logs. Only this text
%% depends on the order of the variables.
cause([Class, Reason, <<"[", _/binary>> = Stack | _])
  when Class =:= <<"error">>; Class =:= <<"exit">> ->
    <<(shorten(Reason))/binary, " at ", (shorten(Stack))/binary>>;
cause([_ | Values]) ->
    cause(Values);
cause([]) ->
    <<"unknown">>.

shorten(<<Prefix:?MAX_TEXT/binary, _, _/binary>>) ->
    <<Prefix/binary, "...">>;
shorten(Text) ->
    Text.

matches(Text, Pattern) ->
    re:run(Text, Pattern, [{capture, none}]) =:= match.
