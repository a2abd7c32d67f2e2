%% @private The request mail, by which a receiver's host learns of messages before its next poll. A
%% lost notification only delays them.
-module(paxos_kv_entity_notification).

-export([send_all/1,
         send/2,
         try_send/1,
         is_valid/1,
         accept/2]).

-type key() :: paxos_kv_entity_ticket:key().

%% In milliseconds. A poll has found the messages by then.
-define(TIMEOUT, 2000).
%% The size of a position in bytes, and the maximum number of them in a notification.
-define(POSITION_SIZE, 24).
-define(MAX_POSITIONS, 4096).

%% @doc Notifies the receivers of the committed messages that are due soon, in the background.
-spec send_all([paxos_kv_entity_posts:post()]) -> ok.
send_all(Posts) ->
    Soon = [Key || {Key, #{timer := IsTimer}} <- Posts, not IsTimer orelse is_near(Key)],
    ByReceiver = maps:groups_from_list(fun({_, Kind, _, Id}) -> {Kind, Id} end, Soon),
    Notify = fun({Kind, _}, Keys) -> paxos_kv_entity_indexer:notify(Kind, Keys) end,
    maps:foreach(Notify, ByReceiver).

is_near(Key) ->
    paxos_kv_entity_ticket:time(Key) =< paxos_kv_entity_poll_plan:last_time(paxos_kv_clock:now()).

%% @doc Sends the keys of one receiver, and returns when its instance runs.
-spec send([key(), ...], timeout()) -> ok | {error, paxos_kv_entity:reason()}.
send([{_, Kind, _, Id} | _] = Keys, Timeout) ->
    Positions = <<Position || {_, _, Position, _} <- Keys>>,
    case paxos_kv_entity_route:request(self(), Kind, mail, Id, Positions, Timeout) of
        {ok, _} ->
            ok;
        Error ->
            {error, element(2, Error)}
    end.

%% @doc Like send/2, as a task that is not repeated.
-spec try_send([key(), ...]) -> ok.
try_send(Keys) ->
    _ = send(Keys, ?TIMEOUT),
    ok.

-spec is_valid(Payload :: binary()) -> boolean().
is_valid(Payload) ->
    byte_size(Payload) rem ?POSITION_SIZE =:= 0 andalso
        byte_size(Payload) =< ?MAX_POSITIONS * ?POSITION_SIZE.

%% @doc Passes on a notification for an instance that runs on this host.
-spec accept(Payload :: binary(), paxos_kv_entity_report:subject()) -> ok.
accept(Payload, {#{name := Kind}, Id}) ->
    Keys = [paxos_kv_entity_ticket:key(Kind, Position, Id)
            || <<Position:?POSITION_SIZE/binary>> <= Payload],
    paxos_kv_entity_feeder:notify(Kind, lists:usort(Keys)).
