%% @private Decides what a running instance gets next, and when it is quiet enough to stop.
%%
%% The slot passes the messages `{{pause, _}, _}', `{probed, _}' and `{expired, _}' to handle/2.
-module(paxos_kv_entity_dispatcher).

-export([new/3,
         policy/2,
         advance/5,
         handle/2,
         losses/1,
         is_probing/1,
         is_quiet/2]).

-export_type([dispatcher/0,
              goal/0]).

%% What the slot waits for:
%%
%% - stay: nothing.
%% - quiet: a moment without a callback, a cast or an unanswered call.
%% - finish: the same, and the instance begins no further call or alarm.
%% - hand_over: the same, but it leaves its casts to the next host.
%% - hurry: the end of the current callback.
%% - exit: the exit of an instance that has the signal to stop.
-type goal() :: stay | quiet | finish | hand_over | hurry | exit.

-type requests() :: paxos_kv_entity_requests:requests().
-type alarm() :: paxos_kv_entity_alarm:alarm().

-record(dispatcher, {
    server :: pid(),
    pause :: paxos_kv_entity_pause:pause(),
    %% A child can be any process. It gets requests only after a probe has shown a gen_server or a
    %% gen_statem, because the slot would wait forever for any other to finish them.
    probe :: needed | sent | passed
}).

-opaque dispatcher() :: #dispatcher{}.

-spec new(Server :: pid(), paxos_kv_entity_process:traits(), paxos_kv_entity_report:subject()) ->
    dispatcher().
new(Server, #{module := Module} = Traits, Subject) ->
    Probe =
        case Module of
            undefined ->
                needed;
            _ ->
                passed
        end,
    Pause = paxos_kv_entity_pause:new(Server, Traits, is_interruptible(Subject)),
    #dispatcher{server = Server, pause = Pause, probe = Probe}.

is_interruptible({#{interruptible := true}, _}) ->
    true;
is_interruptible(_) ->
    false.

%% @doc Restricts the policy of the lifecycle to what the instance can do.
-spec policy(paxos_kv_entity_lifecycle:policy(), dispatcher() | undefined) ->
    paxos_kv_entity_requests:policy().
policy(deliver, undefined) ->
    wait; % for the rest of the tree
policy(deliver, #dispatcher{pause = Pause, probe = Probe}) ->
    case {Probe, paxos_kv_entity_pause:is_holding(Pause)} of
        {passed, false} ->
            deliver;
        {passed, true} ->
            hide;
        {_, false} ->
            locate;
        {_, true} ->
            wait
    end;
policy(Policy, _) ->
    Policy.

%% @doc Continues after any change. Reached: the instance can stop.
-spec advance(goal(), paxos_kv_entity_lifecycle:policy(), requests(), alarm(), dispatcher()) ->
    {Reached :: boolean(), requests(), alarm(), dispatcher()}.
advance(Goal, Policy, Requests, Alarm, #dispatcher{pause = Pause} = D) ->
    Settled = paxos_kv_entity_requests:settle(policy(Policy, D), Requests),
    Inbox = paxos_kv_entity_requests:inbox(Settled),
    Demand = demand(Goal, Inbox, Alarm),
    Paused = paxos_kv_entity_pause:advance(Demand, Settled, Pause),
    Next = D#dispatcher{pause = Paused},
    case {paxos_kv_entity_pause:is_holding(Pause), paxos_kv_entity_pause:is_holding(Paused)} of
        {true, false} ->
            advance(Goal, Policy, Settled, Alarm, Next);
        {_, IsHolding} ->
            IsHeld = IsHolding andalso Demand =/= later,
            Flow = flow(Goal, IsHeld orelse D#dispatcher.probe =/= passed, Inbox),
            {Sent, Offered} =
                paxos_kv_entity_alarm:advance(paxos_kv_entity_inbox:set_flow(Flow, Inbox), Alarm),
            {Goal =/= exit andalso paxos_kv_entity_pause:is_complete(Paused),
             paxos_kv_entity_requests:set_inbox(Sent, Settled),
             Offered,
             probe(IsHeld, Settled, Alarm, Next)}
    end.

demand(Goal, _, _) when Goal =:= stay; Goal =:= exit ->
    never;
demand(hurry, _, _) ->
    now;
demand(Goal, Inbox, Alarm) ->
    case is_quiet(Inbox, Alarm) orelse (Goal =:= hand_over andalso has_finished(Inbox, Alarm)) of
        true when Goal =:= quiet ->
            at_rest;
        true ->
            soon;
        false ->
            later
    end.

flow(Goal, IsHeld, _) when IsHeld; Goal =:= hurry; Goal =:= exit ->
    none;
flow(stay, _, _) ->
    all;
flow(quiet, _, _) ->
    sparing;
flow(finish, _, _) ->
    casts;
%% A reply may depend on a cast.
flow(hand_over, _, Inbox) ->
    case paxos_kv_entity_inbox:unanswered(Inbox) of
        0 ->
            none;
        _ ->
            casts
    end.

%% @doc Whether no request or alarm is in progress, and no cast is queued. Queued calls can go to
%% the next instance.
-spec is_quiet(paxos_kv_entity_inbox:inbox(), alarm()) -> boolean().
is_quiet(Inbox, Alarm) ->
    has_finished(Inbox, Alarm) andalso paxos_kv_entity_inbox:last_cast(Inbox) =:= none.

has_finished(Inbox, Alarm) ->
    paxos_kv_entity_inbox:is_idle(Inbox) andalso
        paxos_kv_entity_inbox:unanswered(Inbox) =:= 0 andalso
        paxos_kv_entity_alarm:is_quiet(Alarm).

probe(false, Requests, Alarm, #dispatcher{probe = needed, server = Server} = D) ->
    HasWork = paxos_kv_entity_requests:has_waiting(Requests) orelse
        paxos_kv_entity_inbox:count(paxos_kv_entity_requests:inbox(Requests)) > 0 orelse
        paxos_kv_entity_alarm:is_due(Alarm),
    case HasWork of
        true ->
            ok = paxos_kv_entity_process:send_system(Server, get_status, probed),
            D#dispatcher{probe = sent};
        false ->
            D
    end;
probe(_, _, _, D) ->
    D.

-spec handle(term(), dispatcher() | undefined) -> dispatcher() | undefined.
handle({{pause, _}, _} = Message, #dispatcher{pause = Pause} = D) ->
    D#dispatcher{pause = paxos_kv_entity_pause:handle(Message, Pause)};
handle({probed, {status, Server, {module, Behaviour}, _}}, #dispatcher{server = Server} = D)
  when Behaviour =:= gen_server; Behaviour =:= gen_statem ->
    D#dispatcher{probe = passed};
%% A callback may have received the probe.
handle({expired, _}, #dispatcher{probe = sent, server = Server} = D) ->
    case paxos_kv_entity_process:is_at_rest(Server) of
        true ->
            D#dispatcher{probe = needed};
        false ->
            D
    end;
handle(_, D) ->
    D.

-spec losses(dispatcher()) -> [paxos_kv_entity_pause:loss()].
losses(#dispatcher{pause = Pause}) ->
    paxos_kv_entity_pause:losses(Pause).

-spec is_probing(dispatcher() | undefined) -> boolean().
is_probing(D) ->
    D =/= undefined andalso D#dispatcher.probe =:= sent.
