%% @private Encodes and sends the replies of hosts and slots.
-module(paxos_kv_entity_reply).

-export([send/2,
         send/3]).

%% The maximum size of an encoded reply, in bytes. A Go node closes the connection on twice that.
-define(MAX_REPLY, 64 * 1024 * 1024).

%% @doc Replies without blocking. A send to a node that has stopped reading suspends the sender,
%% which then could not handle the loss of the host key.
-spec send(gen_server:from() | term(), term()) -> ok.
send({Pid, _} = From, Reply) when node(Pid) =:= node() ->
    gen_server:reply(From, Reply);
send({Pid, Tag} = From, Reply) when is_pid(Pid) ->
    case paxos_kv_spawn:attempt(fun() -> spawn(gen_server, reply, [From, Reply]) end) of
        {ok, _} ->
            ok;
        {error, busy} ->
            _ = erlang:send(address(From), {Tag, Reply}, [nosuspend, noconnect]),
            ok
    end;
send(_, _) ->
    ok.

%% As in gen_server:reply/2, an alias drops the reply if its caller has given up.
address({_, [alias | Alias]}) when is_reference(Alias) ->
    Alias;
address({_, [[alias | Alias] | _]}) when is_reference(Alias) ->
    Alias;
address({Pid, _}) ->
    Pid.

%% @doc Like send/2, but gives a result the form that the caller of an operation expects.
-spec send(gen_server:from(), paxos_kv_entity_request:op(),
           {ok | refused | moved | error, term()} | {error, atom(), paxos_kv_entity:cause()}) ->
    ok.
send(From, Op, Result) ->
    send(From, format(Op, Result)).

format(lookup, {ok, Server}) ->
    Server;
format(lookup, _) ->
    undefined;
format(mail, {ok, _Server}) ->
    {ok, term_to_binary(ok)};
%% A receipt is encoded already, and the outcome of a message stays on this node.
format(Op, {ok, _} = Result) when Op =:= once; Op =:= message ->
    Result;
format(_, {ok, Reply}) ->
    encode(term_to_binary(Reply));
%% An entity without a record has nothing to stop or delete.
format(Op, {error, {start_failed, {store, no_room_for_record}}}) when Op =:= delete; Op =:= stop ->
    format(Op, {ok, ok});
format(_, {error, {start_failed, {store, Why}}}) when Why =:= full; Why =:= no_room_for_record ->
    {error, full};
format(_, {error, {start_failed, Reason}}) ->
    {error, {start_failed, paxos_kv_entity_report:describe(Reason)}};
format(_, Reply) ->
    Reply.

encode(Binary) when byte_size(Binary) =< ?MAX_REPLY ->
    {ok, Binary};
encode(_) ->
    {error, indeterminate}.
