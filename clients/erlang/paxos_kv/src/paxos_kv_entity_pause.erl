%% @private Suspends an instance between two callbacks, before its slot stops it.
%%
%% A slot does not see the callbacks for timers, or for messages to the pid or the via name. So it
%% keeps serving until the instance has answered sys:suspend/1. The stop then interrupts no
%% callback, and none runs while casts to the entity have to wait. A pause has these steps:
%%
%% 1. Lookups wait, and the callers of earlier lookups get time to send their messages.
%% 2. The instance comes to rest, so that a timeout of 0 still expires.
%% 3. It is suspended. If it was not at rest or has messages, it gets another round.
%%
%% An interruptible instance has one round, and does not have to come to rest.
%%
%% A callback may need one of the requests that wait meanwhile, so a long pause lets them through.
%%
%% The slot passes each message `{{pause, _}, _}' to handle/2, and then calls advance/3.
-module(paxos_kv_entity_pause).

-export([new/3,
         advance/3,
         handle/2,
         losses/1,
         is_holding/1,
         is_complete/1]).

-export_type([demand/0,
              loss/0,
              pause/0]).

%% later: the instance has requests again, and the pause continues after them. at_rest: only an
%% instance at rest is suspended, however long that takes. soon: the rounds are limited. now: only
%% step 3, once.
-type demand() :: never | later | at_rest | soon | now.
-type loss() :: {direct_messages, boolean()}.
-type tag() :: {pause, reference() | returned}.

-record(pause, {
    server :: pid(),
    loop :: paxos_kv_entity_process:loop(),
    progress :: paxos_kv_entity_progress:progress() | undefined,
    is_interruptible :: boolean(),
    has_direct_messages = false :: boolean(),
    %% All times are in monotonic milliseconds. Requests have waited since began_at.
    began_at = none :: integer() | none,
    step = none ::
        none | {yielding | resting, Since :: integer()} |
        {suspending, tag(), WasAtRest :: boolean()} | {suspended, WasAtRest :: boolean()} |
        complete,
    rounds = 0 :: non_neg_integer(),
    timer :: tag() | undefined
}).

-opaque pause() :: #pause{}.

%% The time from a lookup until the message of its caller, in milliseconds.
-define(LOOKUP_TIME, 100).
%% How long each round waits for the instance to come to rest, in milliseconds.
-define(REST_TIME, 100).
-define(MAX_ROUNDS, 3).
%% How long requests wait for a pause, and how long a busy instance then gets them, in milliseconds.
-define(MAX_HOLD, 1000).
-define(MAX_YIELD, 2000).
%% The longest delay between two looks at the instance, in milliseconds.
-define(MAX_POLL, 50).

-spec new(Server :: pid(), paxos_kv_entity_process:traits(), IsInterruptible :: boolean()) ->
    pause().
new(Server, #{loop := Loop} = Traits, IsInterruptible) ->
    #pause{server = Server, loop = Loop, progress = maps:get(progress, Traits, undefined),
           is_interruptible = IsInterruptible}.

-spec advance(demand(), paxos_kv_entity_requests:requests(), pause()) -> pause().
advance(_, _, #pause{step = complete} = P) ->
    P;
advance(at_rest, Requests, P) when P#pause.loop =:= special; P#pause.is_interruptible ->
    advance(soon, Requests, P);
advance(Demand, Requests, #pause{step = {yielding, Since}, timer = undefined} = P) ->
    IsBusy = Demand =:= at_rest andalso not paxos_kv_entity_process:is_at_rest(P#pause.server),
    case (IsBusy orelse Demand =:= later) andalso now_ms() - Since < ?MAX_YIELD of
        true ->
            set_timer(?MAX_POLL, P);
        false ->
            advance(Demand, Requests, P#pause{step = none})
    end;
advance(_, _, #pause{step = {yielding, _}} = P) ->
    P;
advance(Demand, _, #pause{began_at = none} = P) when Demand =:= never; Demand =:= later ->
    P;
advance(never, _, P) ->
    (resume(P))#pause{began_at = none, rounds = 0};
advance(Demand, Requests, #pause{began_at = none} = P) ->
    advance(Demand, Requests, P#pause{began_at = now_ms()});
advance(Demand, Requests, #pause{began_at = BeganAt} = P) ->
    Held = now_ms() - BeganAt,
    Next = step(Demand, paxos_kv_entity_requests:located_at(Requests), P),
    case Held >= ?MAX_HOLD andalso (Demand =:= later orelse is_stuck(Requests, P, Next)) of
        _ when Next#pause.step =:= complete ->
            Next;
        true ->
            set_timer(1, (resume(Next))#pause{step = {yielding, now_ms()}, began_at = none});
        false ->
            set_timer(min(1 + Held div 8, ?MAX_POLL), Next)
    end.

%% An instance at rest has not answered because a callback has received the request to suspend,
%% unless it has only just got that.
is_stuck(Requests, #pause{server = Server, step = Before}, #pause{step = After}) ->
    paxos_kv_entity_requests:has_waiting(Requests) orelse
        paxos_kv_entity_inbox:count(paxos_kv_entity_requests:inbox(Requests)) > 0 orelse
        (Before =:= After andalso paxos_kv_entity_process:is_at_rest(Server)).

step(later, _, P) ->
    resume(P);
step(Demand, LocatedAt, #pause{step = none} = P) ->
    case Demand =:= now orelse LocatedAt =:= never orelse now_ms() - LocatedAt >= ?LOOKUP_TIME of
        true ->
            step(Demand, LocatedAt, P#pause{step = {resting, now_ms()}});
        false ->
            P
    end;
step(_, _, #pause{loop = plain} = P) ->
    P#pause{step = complete};
step(Demand, _, #pause{step = {resting, Since}, server = Server} = P) ->
    IsAtRest = paxos_kv_entity_process:is_at_rest(Server),
    IsOverdue = Demand =:= soon andalso now_ms() - Since >= ?REST_TIME,
    case IsAtRest orelse IsOverdue orelse Demand =:= now of
        true ->
            suspend(IsAtRest, P);
        false ->
            P
    end;
step(_, _, #pause{step = {suspended, _}, is_interruptible = true} = P) ->
    P#pause{step = complete};
step(Demand, _, #pause{step = {suspended, WasAtRest}, rounds = Rounds} = P)
  when Demand =:= at_rest; Demand =:= soon, Rounds < ?MAX_ROUNDS ->
    case WasAtRest andalso not paxos_kv_entity_process:has_messages(P#pause.server) of
        true ->
            P#pause{step = complete};
        false ->
            (resume(P))#pause{rounds = Rounds + 1}
    end;
%% The slot has sent no request after the one to suspend, so any message is a direct one.
step(_, _, #pause{step = {suspended, _}, server = Server} = P) ->
    P#pause{step = complete, has_direct_messages = paxos_kv_entity_process:has_messages(Server)};
step(_, _, P) ->
    P.

%% An instance that the user has suspended must not be resumed.
suspend(IsAtRest, #pause{server = Server} = P) ->
    case paxos_kv_entity_process:is_suspended(Server) of
        true ->
            P#pause{step = complete};
        false ->
            Tag = {pause, make_ref()},
            ok = paxos_kv_entity_process:send_system(Server, suspend, Tag),
            P#pause{step = {suspending, Tag, IsAtRest}}
    end.

resume(#pause{step = Step, server = Server} = P)
  when element(1, Step) =:= suspending; element(1, Step) =:= suspended ->
    ok = paxos_kv_entity_process:send_system(Server, resume),
    P#pause{step = none};
resume(P) ->
    P#pause{step = none}.

-spec handle({tag(), term()}, pause()) -> pause().
%% A poll would rarely find the short rest between two slow ticks. Only a poll asks for the report,
%% so that fast callbacks cause few.
handle({Tag, _}, #pause{timer = Tag, progress = Progress} = P) ->
    _ = Progress =:= undefined orelse paxos_kv_entity_progress:report_return(Progress),
    P#pause{timer = undefined};
handle({Tag, ok}, #pause{step = {suspending, Tag, WasAtRest}} = P) ->
    P#pause{step = {suspended, WasAtRest}};
handle(_, P) ->
    P.

%% @doc Returns what the suspended instance loses when it stops: the messages to its pid.
-spec losses(pause()) -> [loss()].
losses(#pause{has_direct_messages = HasMessages}) ->
    [{direct_messages, HasMessages}].

%% @doc Whether requests have to wait for the pause.
-spec is_holding(pause()) -> boolean().
is_holding(#pause{began_at = BeganAt}) ->
    BeganAt =/= none.

-spec is_complete(pause()) -> boolean().
is_complete(#pause{step = Step}) ->
    Step =:= complete.

set_timer(Ms, #pause{timer = undefined} = P) ->
    Tag = {pause, make_ref()},
    _ = erlang:send_after(Ms, self(), {Tag, timeout}),
    P#pause{timer = Tag};
set_timer(_, P) ->
    P.

now_ms() ->
    erlang:monotonic_time(millisecond).
