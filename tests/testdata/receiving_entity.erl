%% Like scripted_entity, but the module itself has a selective receive for casts.
-module(receiving_entity).

-export([start_link/1, take/1]).
-export([init/1, handle_call/3, handle_cast/2]).

-spec start_link(binary()) -> {ok, pid()}.
start_link(Id) ->
    gen_server:start_link(?MODULE, Id, []).

-spec take(term()) -> {took, term()} | nothing.
take(Cast) ->
    receive {'$gen_cast', Cast} -> {took, Cast} after 0 -> nothing end.

-spec init(binary()) -> {ok, [term()]}.
init(Id) ->
    scripted_entity:init(Id).

-spec handle_call(term(), gen_server:from(), [term()]) -> {reply, term(), [term()]}.
handle_call(Request, From, Notes) ->
    scripted_entity:handle_call(Request, From, Notes).

-spec handle_cast(term(), [term()]) -> {noreply, [term()]} | {noreply, [term()], timeout()}.
handle_cast(Request, Notes) ->
    scripted_entity:handle_cast(Request, Notes).
