%% @private Decides when an instance has been idle for long enough to stop.
%%
%% A request does not restart the slot's timer, which keeps requests cheap. Instead, check/4 returns
%% the remaining time when the timer expires.
-module(paxos_kv_entity_idle).

-export([new/0,
         check/4,
         confirm/4,
         is_due/1]).

-export_type([idle/0]).

-record(idle, {
    %% In monotonic milliseconds.
    since :: integer(),
    due = false :: boolean()
}).

-opaque idle() :: #idle{}.

-type subject() :: paxos_kv_entity_report:subject().
-type inbox() :: paxos_kv_entity_inbox:inbox().
-type alarm() :: paxos_kv_entity_alarm:alarm().

%% How often an idle instance is checked while its work delays the stop, in milliseconds.
-define(RECHECK_INTERVAL, 250).

%% @doc Starts the idle time now.
-spec new() -> idle().
new() ->
    #idle{since = erlang:monotonic_time(millisecond)}.

%% @doc Returns whether the idle time has elapsed, and the milliseconds until the next check.
-spec check(subject(), inbox(), alarm(), idle()) ->
    {elapsed, timeout(), idle()} | {remaining, timeout()}.
check({#{idle := IdleTime}, _} = Subject, Inbox, Alarm, #idle{since = Since} = I) ->
    case paxos_kv_retry:left(Since + IdleTime) of
        0 ->
            IsDue = may_stop(Subject, Inbox, Alarm),
            {elapsed, min(IdleTime, ?RECHECK_INTERVAL), I#idle{due = IsDue}};
        Left ->
            {remaining, Left}
    end.

%% @doc Cancels a due stop if the instance has new work, such as an alarm that it has just saved.
-spec confirm(subject(), inbox(), alarm(), idle()) -> idle().
confirm(Subject, Inbox, Alarm, #idle{due = IsDue} = I) ->
    I#idle{due = IsDue andalso may_stop(Subject, Inbox, Alarm)}.

%% @doc Whether the instance has to stop once it is quiet.
-spec is_due(idle()) -> boolean().
is_due(#idle{due = IsDue}) ->
    IsDue.

may_stop(Subject, Inbox, Alarm) ->
    IsIdle = paxos_kv_entity_dispatcher:is_quiet(Inbox, Alarm) andalso
        not paxos_kv_entity_alarm:is_near(Alarm),
    case IsIdle andalso paxos_kv_entity_alarm:is_postponed_by_init(Alarm) of
        true ->
            paxos_kv_entity_report:log(Subject, postponed_by_init, none),
            false;
        false ->
            IsIdle
    end.
