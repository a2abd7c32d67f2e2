%% An entity whose requests and messages are its callbacks. Its saved state is a list of notes, to
%% which it appends any other request or message.
-module(scripted_entity).

-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-spec init(binary()) -> {ok, [term()]}.
init(_) ->
    {ok, paxos_kv_entity:load([])}.

-spec handle_call(term(), gen_server:from(), [term()]) -> {reply, term(), [term()]}.
handle_call(notes, _, Notes) ->
    {reply, Notes, Notes};
handle_call(Request, _, Notes) ->
    {reply, ok, element(2, handle_cast(Request, Notes))}.

-spec handle_cast(term(), [term()]) -> {noreply, [term()]} | {noreply, [term()], timeout()}.
handle_cast(Callback, Notes) when is_function(Callback) ->
    Callback(Notes);
handle_cast(Note, Notes) ->
    ok = paxos_kv_entity:save(Notes ++ [Note]),
    {noreply, Notes ++ [Note]}.

-spec handle_info(term(), [term()]) -> {noreply, [term()]} | {noreply, [term()], timeout()}.
handle_info(Message, Notes) ->
    handle_cast(Message, Notes).
