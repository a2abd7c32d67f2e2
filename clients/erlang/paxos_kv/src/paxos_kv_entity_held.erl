%% @private The saves of terminate/2 that wait for the reply to a keyed call or a message, merged
%% into one, in the process dictionary of the instance.
%%
%% After `{stop, Reason, Reply, State}', a gen_server calls terminate/2 before it sends Reply. That
%% state has the effect of the request, so it must commit with the outcome.
-module(paxos_kv_entity_held).

-export([add/1,
         current/0,
         take/0]).

-type save() :: paxos_kv_entity_save:save().

-spec add(save()) -> ok.
add(Save) ->
    _ = put(?MODULE, merge(current(), Save)),
    ok.

merge(none, Save) ->
    Save;
merge(#{alarm := Alarm} = Earlier, #{alarm := keep} = Save) when Alarm =/= keep ->
    merge(Earlier, Save#{alarm := Alarm});
%% A transaction writes each key only once.
merge(#{posts := Posted, deleted := Earlier}, #{posts := Posts, deleted := Deleted} = Save) ->
    Save#{posts := [Post || {Key, _} = Post <- Posted, not lists:member(Key, Deleted)] ++ Posts,
          deleted := lists:usort(Earlier ++ Deleted)}.

-spec current() -> save() | none.
current() ->
    case get(?MODULE) of
        undefined ->
            none;
        Save ->
            Save
    end.

-spec take() -> save() | none.
take() ->
    Save = current(),
    _ = erase(?MODULE),
    Save.
