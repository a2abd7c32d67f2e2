%% @private A slot's copy of the requests that it has sent to one instance.
%%
%% In the mode next, only the first of them is in the mailbox: see paxos_kv_entity_holdback. In the
%% other modes, all are. A request leaves the copy in one of three ways:
%%
%% - It begins, as paxos_kv_entity_delivery reports.
%% - It is withdrawn while it is held back, or in a check, for which the instance waits between two
%%   callbacks.
%% - It is taken without a report: by a receive in a callback, or after sys:no_debug/1. An audit
%%   finds that, by reading the mailbox in a check. A taken request counts as begun.
%%
%% The slot passes each message `{mailbox, Event}' to handle/2.
-module(paxos_kv_entity_mailbox).

-export([closed/0,
         open/3,
         send/2,
         handle/2,
         replied/2,
         expire/2,
         tick/1]).

-export([request_check/1,
         recall/1,
         check/4,
         after_exit/1]).

-export([server/1,
         count/1,
         has_cast/1,
         only_calls_follow_request/1,
         is_in_callback/1,
         has_unread_receipts/1,
         is_open/1,
         is_idle/1]).

-export_type([mailbox/0,
              mode/0]).

%% The values of the host option mailbox.
-type mode() :: next | all | selective.
-type key() :: paxos_kv_entity_request:key().
-type request() :: paxos_kv_entity_request:request().

-record(mailbox, {
    server :: pid() | undefined,
    control :: paxos_kv_entity_delivery:control(),
    holdback = none :: paxos_kv_entity_holdback:holdback(),
    %% recalling: the next check withdraws all requests.
    status = closed :: open | recalling | closed,
    sent = paxos_kv_entity_queue:new() :: paxos_kv_entity_queue:queue(),
    %% The calls that the next check withdraws.
    expired = [] :: [key()],
    %% The numbers of the requests that the slot has put into the mailbox, and of the receipts that
    %% it has read.
    sends = 0 :: non_neg_integer(),
    receipts = 0 :: non_neg_integer(),
    last_cast = none :: key() | none,
    %% The last callback was for a request, and not for another message.
    after_request = false :: boolean(),
    in_callback = false :: boolean(),
    %% The debug function is believed to be installed.
    followed = false :: boolean(),
    %% The first request has begun since the last tick.
    advanced = false :: boolean(),
    needs_audit = false :: boolean(),
    %% The instance has taken a request, or its mode says that it may.
    takes = false :: boolean()
}).

-opaque mailbox() :: #mailbox{}.

%% @doc Returns the mailbox of a slot without an instance.
-spec closed() -> mailbox().
closed() ->
    #mailbox{control = paxos_kv_entity_delivery:new()}.

-spec open(Server :: pid(), mode(), paxos_kv_entity_report:subject()) -> mailbox().
open(Server, next, {#{held := Table}, _}) ->
    Holdback = paxos_kv_entity_holdback:new(Server, Table),
    (closed())#mailbox{server = Server, status = open, holdback = Holdback};
open(Server, selective, _) ->
    (closed())#mailbox{server = Server, status = open, takes = true};
open(Server, all, _) ->
    (closed())#mailbox{server = Server, status = open}.

%% @doc Sends a call or a cast.
-spec send(request(), mailbox()) -> mailbox().
send(Request, #mailbox{sent = Sent} = M) ->
    LastCast =
        case paxos_kv_entity_request:type(Request) of
            cast ->
                paxos_kv_entity_request:key(Request);
            _ ->
                M#mailbox.last_cast
        end,
    Delivered = deliver(paxos_kv_entity_request:key(Request),
                        paxos_kv_entity_request:message(Request), M),
    Delivered#mailbox{sent = paxos_kv_entity_queue:put(Request, Sent), last_cast = LastCast}.

deliver(_, Message, #mailbox{holdback = none, server = Server} = M) ->
    Followed = follow(M),
    Server ! Message,
    count_send(Followed);
deliver(Key, Message, #mailbox{holdback = Holdback} = M) ->
    case is_idle(M) of
        true ->
            Followed = follow(M),
            ok = paxos_kv_entity_holdback:send(Message, Holdback),
            count_send(Followed);
        false ->
            ok = paxos_kv_entity_holdback:add(Key, Message, Holdback),
            pass(M)
    end.

pass(#mailbox{holdback = Holdback} = M) ->
    case paxos_kv_entity_holdback:pass(Holdback) of
        true ->
            count_send(M);
        false ->
            M
    end.

count_send(#mailbox{sends = Sends} = M) ->
    M#mailbox{sends = Sends + 1}.

%% The system message is only sent while a request is queued, so it cannot restart a timeout, or
%% make a callback expect a further request.
follow(#mailbox{followed = true} = M) ->
    M;
follow(#mailbox{server = Server, control = Control, holdback = Holdback} = M) ->
    ok = paxos_kv_entity_delivery:follow(Server, Control, Holdback),
    M#mailbox{followed = true}.

%% @doc Returns the requests that have begun.
-spec handle(Event :: term(), mailbox()) -> {[request()], mailbox()}.
handle(_, #mailbox{status = closed} = M) ->
    {[], M};
handle({began, Receipt}, #mailbox{receipts = Receipts} = M) ->
    %% The return of a callback is not reported once the mode is off.
    on_receipt(Receipt, M#mailbox{receipts = Receipts + 1, in_callback = not is_idle(M)});
handle(returned, M) ->
    {[], unfollow_if_idle(M#mailbox{in_callback = false})};
handle({rested, Server, Sends}, #mailbox{server = Server, sends = Sends} = M) ->
    Taken = not_held(M),
    Rested = note_taken(Taken, M#mailbox{in_callback = false, followed = false}),
    ok = paxos_kv_entity_holdback:reset(M#mailbox.holdback),
    case is_idle(Rested) of
        true ->
            {Taken, unfollow_if_idle(Rested)};
        false ->
            {Taken, pass(follow(Rested))}
    end;
handle({expired, Key}, #mailbox{sent = Sent} = M) ->
    case paxos_kv_entity_queue:take(Key, Sent) of
        {Call, Others} ->
            Answered = paxos_kv_entity_request:answer({error, expiry_reason(Key, M)}, Call),
            {[], M#mailbox{sent = paxos_kv_entity_queue:put(Answered, Others)}};
        error ->
            {[], M}
    end;
handle(_, M) ->
    {[], M}.

%% Other processes may send to the instance too.
on_receipt(Receipt, #mailbox{sent = Sent} = M) ->
    Begun = [First || {_, First} <- [paxos_kv_entity_queue:first(Sent)],
                      Message <- [paxos_kv_entity_request:message(First)],
                      paxos_kv_entity_delivery:receipt(Message) =:= Receipt],
    case {Begun, Receipt} of
        {[], {call, {request, Key}}} ->
            replied(Key, M);
        {[], _} ->
            {[], M#mailbox{after_request = false}};
        _ ->
            {Begun, remove(Begun, M#mailbox{advanced = true, after_request = true})}
    end.

%% Between two callbacks, the instance may begin its first request before the next check.
expiry_reason(_, #mailbox{takes = true}) ->
    indeterminate;
expiry_reason(Key, #mailbox{sent = Sent, in_callback = InCallback}) ->
    case paxos_kv_entity_queue:first(Sent) of
        {Key, _} when not InCallback ->
            indeterminate;
        _ ->
            unavailable
    end.

unfollow_if_idle(#mailbox{status = Status, control = Control} = M) ->
    case is_idle(M) andalso Status =/= closed of
        true ->
            ok = paxos_kv_entity_delivery:set_mode(off, Control),
            M#mailbox{status = open, followed = false, expired = [], needs_audit = false};
        false ->
            M
    end.

%% @doc Returns a call that the instance has received, if it has not begun in its turn.
-spec replied(key(), mailbox()) -> {[request()], mailbox()}.
replied(Key, #mailbox{sent = Sent} = M) ->
    case paxos_kv_entity_queue:take(Key, Sent) of
        {Call, _} ->
            {[Call], unfollow_if_idle(pass(note_taken([Call], M)))};
        error ->
            {[], M}
    end.

note_taken([], M) ->
    M;
note_taken(Taken, M) ->
    remove(Taken, forget(Taken, M#mailbox{takes = true})).

%% Lets the requests that are held back pass those that get no callback.
forget(Requests, #mailbox{holdback = Holdback} = M) ->
    _ = [paxos_kv_entity_holdback:forget(paxos_kv_entity_request:message(Request), Holdback)
         || Request <- Requests],
    M.

%% Ensures that none of these requests is still passed. Returns those that have been already.
take_held(Requests, #mailbox{holdback = Holdback}) ->
    [Request || Request <- Requests,
                Key <- [paxos_kv_entity_request:key(Request)],
                paxos_kv_entity_holdback:take(Key, Holdback) =:= error].

not_held(#mailbox{sent = Sent, holdback = Holdback}) ->
    [Request || Request <- paxos_kv_entity_queue:to_list(Sent),
                Key <- [paxos_kv_entity_request:key(Request)],
                not paxos_kv_entity_holdback:is_held(Key, Holdback)].

remove(Requests, #mailbox{sent = Sent} = M) ->
    M#mailbox{sent = lists:foldl(fun paxos_kv_entity_queue:remove/2, Sent, Requests)}.

%% @doc Withdraws a call whose time has run out. If it is in the mailbox, its reply waits for a
%% message of the slot to itself, which follows all reports that the instance has sent without
%% noticing the check.
-spec expire(key(), mailbox()) -> {Withdrawn :: [request()], mailbox()}.
expire(Key, #mailbox{sent = Sent, expired = Expired, holdback = Holdback} = M) ->
    case {paxos_kv_entity_queue:take(Key, Sent), paxos_kv_entity_holdback:take(Key, Holdback)} of
        {{Call, Others}, {ok, _}} ->
            {[Call], unfollow_if_idle(M#mailbox{sent = Others})};
        {{_, _}, error} ->
            ok = request_check(M),
            self() ! {mailbox, {expired, Key}},
            {[], M#mailbox{expired = [Key | Expired]}};
        {error, _} ->
            {[], M}
    end.

%% @doc Looks for taken requests and a removed debug function. The slot calls it periodically.
-spec tick(mailbox()) -> mailbox().
tick(#mailbox{advanced = true, takes = false} = M) ->
    M#mailbox{advanced = false};
tick(#mailbox{server = Server, sends = Sends} = M) ->
    case is_idle(M) of
        true ->
            M;
        false ->
            ok = request_check(M),
            _ = [self() ! {mailbox, {rested, Server, Sends}}
                 || paxos_kv_entity_process:is_at_rest(Server)],
            Followed = M#mailbox.in_callback orelse M#mailbox.advanced,
            Ticked = M#mailbox{advanced = false, needs_audit = true, followed = Followed},
            case is_stuck(Ticked) of
                true ->
                    follow(Ticked);
                false ->
                    Ticked
            end
    end.

%% A request has left the mailbox without a report, so the debug function may be gone. An instance
%% that never comes to rest would then get none of the requests that are held back.
is_stuck(#mailbox{holdback = Holdback, followed = Followed} = M) ->
    Holdback =/= none andalso not Followed andalso audit(M) =/= [] andalso
        not has_unread_receipts(M).

%% @doc Makes the instance wait for check/4 after its current or next callback.
-spec request_check(mailbox()) -> ok.
request_check(#mailbox{control = Control}) ->
    paxos_kv_entity_delivery:set_mode(check, Control).

%% @doc Withdraws all requests in the next check. Until then, the mailbox is not open.
-spec recall(mailbox()) -> mailbox().
recall(#mailbox{status = Status, sent = Sent} = M) ->
    case paxos_kv_entity_queue:count(Sent) of
        Count when Count > 0, Status =:= open ->
            ok = request_check(M),
            M#mailbox{status = recalling};
        _ ->
            M
    end.

%% @doc Answers a check. With a predicate, it also withdraws the first requests while they match,
%% and asks for the next check.
-spec check(gen_server:from(), running | exiting, fun((request()) -> boolean()) | none,
            mailbox()) -> {Taken :: [request()], Withdrawn :: [request()], mailbox()}.
check({Server, _} = From, exiting, _, #mailbox{server = Server} = M) ->
    Taken = audit(M),
    Rest = paxos_kv_entity_queue:to_list((remove(Taken, M))#mailbox.sent),
    _ = take_held(Rest, M),
    ok = gen_server:reply(From, []),
    {Taken, Rest, closed()};
check({Server, _} = From, running, IsRefused, #mailbox{server = Server, status = Status} = M) ->
    NeedsAudit = M#mailbox.needs_audit orelse Status =:= recalling orelse
        (M#mailbox.takes andalso select(IsRefused, M) =/= []) orelse
        paxos_kv_entity_holdback:is_missing(M#mailbox.holdback),
    Taken = [Request || NeedsAudit, Request <- audit(M)],
    Audited = note_taken(Taken, M),
    Withdrawn = select(IsRefused, Audited),
    InMailbox = take_held(Withdrawn, M),
    Checked = pass(remove(Withdrawn, forget(InMailbox, Audited))),
    ok = paxos_kv_entity_delivery:set_mode(report, M#mailbox.control),
    _ = IsRefused =:= none orelse request_check(M),
    ok = gen_server:reply(From, lists:map(fun paxos_kv_entity_request:message/1, InMailbox)),
    Open = Checked#mailbox{status = open, expired = [], needs_audit = false},
    {Taken, Withdrawn, unfollow_if_idle(Open)};
check(From, _, _, M) ->
    ok = gen_server:reply(From, []),
    {[], [], M}.

select(_, #mailbox{status = recalling, sent = Sent}) ->
    paxos_kv_entity_queue:to_list(Sent);
select(IsRefused, #mailbox{sent = Sent, expired = Keys} = M) ->
    Expired = [Call || Key <- lists:usort(Keys),
                       {Call, _} <- [paxos_kv_entity_queue:take(Key, Sent)]],
    Expired ++ take_while(IsRefused, remove(Expired, M)).

take_while(none, _) ->
    [];
take_while(IsRefused, #mailbox{sent = Sent} = M) ->
    case [First || {_, First} <- [paxos_kv_entity_queue:first(Sent)], IsRefused(First)] of
        [] ->
            [];
        Refused ->
            Refused ++ take_while(IsRefused, remove(Refused, M))
    end.

%% Returns the taken requests. Of equal casts, a receive takes the oldest.
audit(#mailbox{server = Server, sent = Sent} = M) ->
    case paxos_kv_entity_queue:count(Sent) > 0 andalso process_info(Server, messages) of
        {messages, Messages} ->
            Copies = maps:groups_from_list(fun(Message) -> Message end, Messages),
            {Taken, _} = lists:foldr(fun find/2, {[], Copies}, not_held(M)),
            Taken;
        _ ->
            []
    end.

find(Request, {Taken, Copies}) ->
    Message = paxos_kv_entity_request:message(Request),
    case Copies of
        #{Message := [_ | Others]} ->
            {Taken, Copies#{Message := Others}};
        _ ->
            {[Request | Taken], Copies}
    end.

%% @doc Returns the requests that an exited instance may have taken, and those that it has left.
-spec after_exit(mailbox()) -> {Uncertain :: [request()], Left :: [request()]}.
after_exit(#mailbox{takes = Takes, sent = Sent} = M) ->
    Passed = take_held(paxos_kv_entity_queue:to_list(Sent), M),
    Uncertain = [Request || Takes, Request <- Passed],
    {Uncertain, paxos_kv_entity_queue:to_list((remove(Uncertain, M))#mailbox.sent)}.

-spec server(mailbox()) -> pid() | undefined.
server(#mailbox{server = Server}) ->
    Server.

%% @doc Returns the number of requests that have not begun. Their receipts can be behind thousands
%% of requests in the mailbox of the slot.
-spec count(mailbox()) -> non_neg_integer().
count(#mailbox{sent = Sent, receipts = Receipts, control = Control}) ->
    Unread = paxos_kv_entity_delivery:receipts(Control) - Receipts,
    max(0, paxos_kv_entity_queue:count(Sent) - Unread).

%% @doc Whether the copy has a cast. The instance may have just begun it.
-spec has_cast(mailbox()) -> boolean().
has_cast(#mailbox{sent = Sent}) ->
    lists:any(fun(Request) -> paxos_kv_entity_request:type(Request) =:= cast end,
              paxos_kv_entity_queue:to_list(Sent)).

%% @doc Whether a request was handled last, and no cast is left. A recall after any other callback
%% would starve the calls of an instance that keeps sending to itself.
-spec only_calls_follow_request(mailbox()) -> boolean().
only_calls_follow_request(#mailbox{sent = Sent, last_cast = Last, after_request = AfterRequest}) ->
    AfterRequest andalso (Last =:= none orelse paxos_kv_entity_queue:take(Last, Sent) =:= error).

-spec is_in_callback(mailbox()) -> boolean().
is_in_callback(#mailbox{in_callback = InCallback}) ->
    InCallback.

%% @doc Whether the instance has begun a later callback than the last one that the slot knows.
-spec has_unread_receipts(mailbox()) -> boolean().
has_unread_receipts(#mailbox{receipts = Receipts, control = Control}) ->
    paxos_kv_entity_delivery:receipts(Control) > Receipts.

-spec is_open(mailbox()) -> boolean().
is_open(#mailbox{status = Status}) ->
    Status =:= open.

%% @doc Whether the callbacks of all requests have returned.
-spec is_idle(mailbox()) -> boolean().
is_idle(#mailbox{sent = Sent, in_callback = InCallback}) ->
    not InCallback andalso paxos_kv_entity_queue:count(Sent) =:= 0.
