%% A gen_statem whose events are its callbacks, like scripted_server. Its data is a list of notes,
%% to which it appends other events and each change of state. Its first state is locked.
-module(scripted_statem).

-behaviour(gen_statem).

-export([start_link/1]).
-export([init/1, callback_mode/0, handle_event/4, terminate/3, code_change/4]).

-type notes() :: [term()].

-spec start_link(binary()) -> gen_statem:start_ret().
start_link(Id) ->
    gen_statem:start_link(?MODULE, Id, []).

-spec init(binary()) -> term().
init(Id) ->
    case {idiom_runner:init_of(Id), idiom:load({locked, []})} of
        {Init, {locked, []}} when is_function(Init) -> Init();
        {_, {State, Notes}} -> {ok, State, Notes}
    end.

-spec callback_mode() -> gen_statem:callback_mode_result().
callback_mode() ->
    [handle_event_function, state_enter].

%% The enter call of a start is not noted, but that of repeat_state is.
-spec handle_event(enter | gen_statem:event_type(), term(), atom(), notes()) -> term().
handle_event(enter, _, State, Notes) ->
    case put(has_entered, true) of
        undefined -> keep_state_and_data;
        true -> {keep_state, Notes ++ [{enter, State}]}
    end;
handle_event({call, From}, notes, _, Notes) ->
    {keep_state_and_data, {reply, From, Notes}};
handle_event(cast, {pause, S}, _, _) ->
    idiom:pause(S),
    keep_state_and_data;
handle_event(Type, Callback, State, Notes) when is_function(Callback) ->
    Callback(Type, State, Notes);
handle_event(Type, Content, _, Notes) ->
    {keep_state, Notes ++ [{Type, Content}]}.

-spec terminate(term(), atom(), notes()) -> term().
terminate(_, State, Notes) ->
    idiom:save({State, Notes}).

-spec code_change(term(), atom(), notes(), term()) -> {ok, atom(), notes()}.
code_change(Old, State, Notes, Extra) ->
    {ok, State, Notes ++ [{code_change, Old, Extra}]}.
