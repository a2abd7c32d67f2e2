%% The Erlang side of the actor ledger that tests/entities/ledger_test.go describes. The module
%% counter has its switches.
-module(ledger).
-behaviour(gen_server).
-export([init/1, handle_call/3, handle_cast/2]).

init(Id) -> {ok, {Id, paxos_kv_entity:load(#{notes => [], tickets => [], padding => <<>>})}}.

handle_call({paxos_kv, alarm}, _, {Id, State}) ->
    Next = add_note(<<"alarm">>, State),
    {reply, paxos_kv_entity:save(Next), {Id, Next}};
handle_call({act, #{note := Note, crashes := Crashes} = Action}, _, {Id, _} = S) ->
    Label = <<Id/binary, " ", Note/binary>>,
    counter:note_firing(Label),
    counter:pass({held, Label}),
    counter:count({held, Label}) =< Crashes andalso exit(self(), kill),
    case {counter:is_on({handler_fails, Label}), counter:is_on({handler_missing, Label}), Action} of
        {true, _, _} -> {reply, {error, {failed, <<"no_database">>}}, S};
        {_, true, _} -> {reply, {error, unknown_request}, S};
        {_, _, #{rejects := true}} -> {reply, reject(declined), S};
        _ ->
            try
                act(Action, S)
            catch
                error:{_, _} = Reason -> {reply, {error, {failed, iolist_to_binary(io_lib:format("~0p", [Reason]))}}, S}
            end
    end.

handle_cast(_, S) -> {noreply, S}.

act(#{note := Note, posts := Posts, alarm := Alarm, state_bytes := Bytes} = Action, {Id, #{tickets := Earlier} = State}) ->
    Copies = [Post || #{copies := N} = Post <- list(Posts), _ <- lists:seq(0, N)],
    {Messages, Tickets} = lists:mapfoldl(fun build/2, list(Earlier), Copies),
    Next = add_note(Note, State#{tickets := Tickets, padding := <<0:Bytes/unit:8>>}),
    Reply = {ok, reply(Action, Next)},
    Options = [{reply, Reply}, {post, Messages}] ++ [{cancel, Earlier} || maps:get(cancels, Action)] ++
        [{alarm, Alarm} || Alarm > 0],
    case Action of
        #{deletes := true} ->
            ok = paxos_kv_entity:erase(Options),
            {stop, normal, Reply, {Id, State}};
        _ ->
            case {paxos_kv_entity:save(Next, Options), Action} of
                {{error, old_hosts} = Refusal, #{careless := false}} -> {reply, Refusal, {Id, State}};
                _ -> {reply, Reply, {Id, Next}}
            end
    end.

build(#{repeats := true, action := Action} = Post, Tickets) ->
    build(Post#{repeats := false, action := Action#{posts := [Post]}}, Tickets);
build(#{kind := Kind, id := Id, action := Action, at := At, follows := Follows, bytes := Bytes}, Tickets) ->
    Options = [{at, At} || At > 0] ++ [{follows, Tickets} || Follows],
    {Ticket, Message} = paxos_kv_entity:message(Kind, Id, {act, Action#{padding := <<0:Bytes/unit:8>>}}, Options),
    {Message, Tickets ++ [Ticket]}.

reply(#{reply_bytes := 0}, #{notes := Notes}) -> length(Notes);
reply(#{reply_bytes := Bytes}, _) -> binary:copy(<<"x">>, Bytes).

add_note(Note, #{notes := Notes} = State) -> State#{notes := list(Notes) ++ [Note]}.

%% Go encodes a nil slice as nil.
list(nil) -> [];
list(List) -> List.

%% The tests of upgrades also run this module on the last release, where any error rejects.
reject(Reason) ->
    {module, _} = code:ensure_loaded(paxos_kv_entity),
    case erlang:function_exported(paxos_kv_entity, reject, 1) of
        true -> paxos_kv_entity:reject(Reason);
        false -> {error, Reason}
    end.
