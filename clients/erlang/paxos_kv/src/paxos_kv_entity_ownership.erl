%% @private Acquires and releases a slot's right to run instances: the record of an entity, or the
%% lock of a singleton. The requests run in linked processes, whose messages go to handle/2.
-module(paxos_kv_entity_ownership).

-export([new/2,
         handle/2,
         context/1]).

%% For an entity.
-export([start_job/3,
         hand_over/5,
         stop_job/1,
         note_record/2,
         host/1]).

%% For a singleton.
-export([lock/1,
         unlock/1,
         holder/1,
         rev/1,
         log_loss/3]).

-export_type([ownership/0]).

-type action() :: paxos_kv_entity_lifecycle:action() | delete_with_messages.
-type mandate() :: paxos_kv_entity_record:mandate().
-type unwritten() :: paxos_kv_entity_alarm:unwritten().
-type handover() :: paxos_kv_entity_handover:handover().

-type event() ::
    %% From a job. interrupted: it has exited without a result, so its action has to be repeated.
    {claimed, paxos_kv_entity_record:claim(), StoredCasts :: [binary()]} |
    {done, paxos_kv_entity_lifecycle:event()} | {unstored, Casts :: [binary()]} |
    {interrupted, action()} |
    %% From the holder of the lock.
    locked | {lost, Reason :: term()} |
    none.

-record(ownership, {
    subject :: paxos_kv_entity_report:subject(),
    %% undefined while a singleton does not hold its lock.
    mandate :: mandate() | undefined,
    record = unclaimed :: paxos_kv_entity_record:claim() | unclaimed,
    %% The claim or release in progress.
    job :: {pid(), action()} | undefined,
    holder :: pid() | undefined,
    rev :: paxos_kv:rev() | undefined,
    %% The last failure of the lock. Its repeats are not logged.
    logged :: term()
}).

-opaque ownership() :: #ownership{}.

-spec new(paxos_kv_entity_report:subject(), mandate() | undefined) -> ownership().
new(Subject, undefined) ->
    #ownership{subject = Subject};
new(Subject, Mandate) ->
    #ownership{subject = Subject, mandate = Mandate#{slot => self()}}.

%% @doc Ignores all messages but those of the current job or holder.
-spec handle(term(), ownership()) -> {event(), ownership()}.
handle({'EXIT', Job, {done, Result}}, #ownership{job = {Job, _}} = O) ->
    on_result(Result, O#ownership{job = undefined});
handle({'EXIT', Job, _}, #ownership{job = {Job, Action}} = O) ->
    {{interrupted, Action}, O#ownership{job = undefined}};
handle({Holder, Message}, #ownership{holder = Holder} = O) when is_pid(Holder) ->
    on_lock(Message, O);
handle({'EXIT', Holder, Reason}, #ownership{holder = Holder} = O) ->
    {{lost, Reason}, O};
handle(_, O) ->
    {none, O}.

on_result({ok, Record}, O) ->
    on_result({ok, Record, []}, O);
on_result({ok, Record, Casts}, O) ->
    {{claimed, Record, Casts}, note_record(Record, O)};
on_result({unstored, _} = Unstored, O) ->
    {Unstored, O};
on_result({error, Reason}, O) ->
    {{done, {refused, {store, Reason}}}, O};
on_result(Event, O) ->
    {{done, Event}, O#ownership{record = unclaimed}}.

on_lock(standby, O) ->
    {none, O#ownership{logged = undefined}};
on_lock({held, {Token, _, _} = Rev}, #ownership{subject = {singleton, Name}} = O) ->
    Mandate = #{kind => paxos_kv_singleton:key(Name), owner => {self(), Token}},
    {locked, O#ownership{mandate = Mandate, rev = Rev, logged = undefined}};
on_lock({lost, Reason} = Lost, #ownership{subject = {singleton, Name}} = O)
  when Reason =:= never_free; element(1, Reason) =:= too_large ->
    ok = paxos_kv_singleton_failure:record(Name, start, {paxos_kv, lock, Reason}, 0),
    {Lost, O};
on_lock({lost, _} = Lost, O) ->
    {Lost, O}.

%% @doc Returns what the next instance needs to load and save its state.
-spec context(ownership()) -> paxos_kv_entity_instance:context().
context(#ownership{subject = {singleton, _}, rev = {Token, _, _}} = O) ->
    context(<<>>, Token, false, O);
context(#ownership{subject = {#{alarms := HasAlarms} = Kind, Id}, record = Record} = O) ->
    Context = context(Id, paxos_kv_entity_record:token(Record), HasAlarms, O),
    maps:merge(Context, maps:with([mailbox, migrations], Kind)).

context(Id, Token, HasAlarms, #ownership{mandate = Mandate, record = Record}) ->
    #{slot => self(), mandate => Mandate, id => Id, token => Token, record => Record,
      alarms => HasAlarms}.

%% The record of an entity

%% @doc Starts an action of paxos_kv_entity_jobs.
-spec start_job(action(), unwritten(), ownership()) -> ownership().
start_job(Action, Unwritten, O) ->
    Job = paxos_kv_job:start_link(paxos_kv_entity_jobs, run, job_arguments(Action, Unwritten, O)),
    O#ownership{job = {Job, Action}}.

%% @doc Starts a job that passes on encoded casts before the release.
-spec hand_over([binary()], {release, idle | wanted} | none, unwritten(), handover(),
                ownership()) -> {handover(), ownership()}.
hand_over(Casts, Release, Unwritten, Handover, #ownership{subject = Subject} = O) ->
    Arguments = job_arguments(Release, Unwritten, O),
    {Job, Started} = paxos_kv_entity_handover:start_link(Subject, Casts, Arguments, Handover),
    {Started, O#ownership{job = {Job, {hand_over, Release}}}}.

job_arguments(none, _, _) ->
    none;
job_arguments(Action, Unwritten,
              #ownership{subject = {_, Id}, mandate = Mandate, record = Record}) ->
    [Action, Mandate, Id, Record, Unwritten].

-spec stop_job(ownership()) -> ownership().
stop_job(#ownership{job = {Job, _}} = O) ->
    ok = paxos_kv_job:stop(Job),
    O#ownership{job = undefined};
stop_job(O) ->
    O.

%% @doc Notes the record that the instance has saved.
-spec note_record(paxos_kv_entity_record:claim(), ownership()) -> ownership().
note_record(Record, O) ->
    O#ownership{record = Record}.

-spec host(ownership()) -> pid().
host(#ownership{mandate = #{owner := {Host, _}}}) ->
    Host.

%% The lock of a singleton

%% @doc Starts to wait for the lock.
-spec lock(ownership()) -> ownership().
lock(#ownership{subject = {singleton, Name}} = O) ->
    O#ownership{holder = paxos_kv_entity_lock:start_link(paxos_kv_singleton:key(Name), keeper)}.

-spec unlock(ownership()) -> ownership().
unlock(#ownership{holder = Holder} = O) ->
    ok = paxos_kv_entity_lock:stop(Holder),
    O#ownership{holder = undefined, mandate = undefined}.

%% @doc Returns the paxos_kv_entity_lock that holds or awaits the lock. An entity has none.
-spec holder(ownership()) -> pid() | undefined.
holder(#ownership{holder = Holder}) ->
    Holder.

%% @doc Returns the rev of the last lock. An entity has none.
-spec rev(ownership()) -> paxos_kv:rev() | undefined.
rev(#ownership{rev = Rev}) ->
    Rev.

-spec log_loss(HadInstance :: boolean(), Reason :: term(), ownership()) -> ownership().
log_loss(HadInstance, Reason, #ownership{subject = Subject, logged = Logged} = O) ->
    O#ownership{logged = paxos_kv_entity_report:lock_lost(Subject, HadInstance, Reason, Logged)}.
