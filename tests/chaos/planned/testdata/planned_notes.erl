%% The kind of ../app/notes.go in Erlang.
-module(planned_notes).

-export([module/0,
         cast/2]).

-export([init/1,
         handle_cast/2]).

%% Returns the module of this node's host. planned_agent has no handle_cast/2.
-spec module() -> module().
module() ->
    case os:getenv("PLANNED_LACKS_HANDLER") of
        "true" ->
            planned_agent;
        "false" ->
            ?MODULE
    end.

-spec cast(binary(), timeout()) -> ok | {error, term()}.
cast(Id, Timeout) ->
    #{sender := Sender, number := Number} = Message = planned_counter:message(#{}),
    Note = {note, Message#{sender := list_to_binary(Sender)}},
    case paxos_kv_entity:cast(notes, Id, Note, Timeout) of
        ok ->
            planned_journal:add(acknowledged, Id, Number, Sender);
        {error, unknown_request} ->
            planned_journal:note(refused, Id);
        Error ->
            Error
    end.

-spec init(binary()) -> {ok, binary()}.
init(Id) ->
    {ok, Id}.

-spec handle_cast({note, map()}, binary()) -> {noreply, binary()}.
handle_cast({note, #{sender := Sender, number := Number}}, Id) ->
    planned_journal:add(received, Id, Number, Sender),
    {noreply, Id}.
