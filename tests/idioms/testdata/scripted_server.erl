%% A gen_server whose messages are its callbacks, so that an idiom has both sides in one place. Its
%% state is a list of notes, to which it appends any other message. It saves in terminate/2.
-module(scripted_server).

-behaviour(gen_server).

-export([start_link/1, on_terminate/1, replying/2]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, handle_continue/2, terminate/2,
         code_change/3, format_status/1]).

-type notes() :: [term()].

-spec start_link(binary()) -> gen_server:start_ret().
start_link(Id) ->
    gen_server:start_link(?MODULE, Id, []).

%% Makes the calling server pass the reason of its terminate/2 to Fun.
-spec on_terminate(fun((term()) -> term())) -> term().
on_terminate(Fun) ->
    put(on_terminate, Fun).

%% Returns a message that makes the server reply to a deferred call.
-spec replying(gen_server:from(), term()) -> fun((notes()) -> {noreply, notes()}).
replying(From, Reply) ->
    fun(Notes) ->
        gen_server:reply(From, Reply),
        {noreply, Notes}
    end.

-spec init(binary()) -> term().
init(Id) ->
    on_terminate(fun(_) -> ok end),
    case {idiom_runner:init_of(Id), idiom:load([])} of
        {Init, []} when is_function(Init) -> Init();
        {_, Notes} -> {ok, Notes}
    end.

-spec handle_call(term(), gen_server:from(), notes()) -> term().
handle_call(notes, _, Notes) ->
    {reply, Notes, Notes};
handle_call(Callback, From, Notes) when is_function(Callback) ->
    Callback(From, Notes);
handle_call(Note, _, Notes) ->
    {reply, ok, Notes ++ [Note]}.

-spec handle_cast(term(), notes()) -> term().
handle_cast({pause, S}, Notes) ->
    idiom:pause(S),
    {noreply, Notes};
handle_cast(Message, Notes) ->
    handle_continue(Message, Notes).

%% A message that is no callback also ends the calls that are noted as {waiting, From}. Their reply
%% has the message and their number.
-spec handle_info(term(), notes()) -> term().
handle_info(Callback, Notes) when is_function(Callback) ->
    Callback(Notes);
handle_info(Message, Notes) ->
    Waiting = [Note || {waiting, _} = Note <- Notes],
    _ = [gen_server:reply(From, {Message, length(Waiting)}) || {_, From} <- Waiting],
    {noreply, (Notes -- Waiting) ++ [Message]}.

-spec handle_continue(term(), notes()) -> term().
handle_continue(Callback, Notes) when is_function(Callback) ->
    Callback(Notes);
handle_continue(Note, Notes) ->
    {noreply, Notes ++ [Note]}.

-spec terminate(term(), notes()) -> term().
terminate(Reason, Notes) ->
    idiom:save(Notes),
    (get(on_terminate))(Reason).

-spec code_change(term(), notes(), term()) -> {ok, notes()}.
code_change(Old, Notes, Extra) ->
    {ok, Notes ++ [{code_change, Old, Extra}]}.

-spec format_status(map()) -> map().
format_status(#{state := Notes} = Status) ->
    Status#{state := Notes -- [secret]}.
