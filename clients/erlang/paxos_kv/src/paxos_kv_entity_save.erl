%% @private A save by the user's code: it reads the options, and collects what commits with the
%% state. Without a receipt or a message, a save is one swap.
-module(paxos_kv_entity_save).

-export([run/2]).

-export_type([options/0,
              save/0]).

-type options() :: #{
    alarm := keep | cancel | paxos_kv_entity:time(),
    post := [paxos_kv_entity:message()],
    cancel := [paxos_kv_entity_ticket:key()],
    reply => term()
}.

%% What a save changes, apart from the receipt or the message of its callback.
-type save() :: #{
    state := paxos_kv_entity_record:state(),
    alarm := keep | cancel | paxos_kv_entity:time(),
    posts := [paxos_kv_entity_posts:post()],
    deleted := [paxos_kv_entity_ticket:key()]
}.

%% The latest time of an alarm: the end of the year 9999.
-define(MAX_ALARM, 253402300799999).

%% @doc Saves a state, or with none erases it.
-spec run(paxos_kv_entity_record:state(), map() | [{atom(), term()}]) -> ok | {error, old_hosts}.
run(State, Given) when is_map(Given) ->
    run(State, maps:to_list(Given));
run(State, Given) ->
    Defaults = #{alarm => default_alarm(State), post => [], cancel => []},
    Options = lists:foldl(fun(Option, Acc) -> read_option(Option, State, Acc) end, Defaults, Given),
    #{alarm := Alarm, post := Messages, cancel := Canceled} = Options,
    {Posts, Deleted} = paxos_kv_entity_posts:prepare(Messages, Canceled),
    Save = #{state => State, alarm => Alarm, posts => Posts, deleted => Deleted},
    Stage = paxos_kv_entity_terminate:stage(),
    case submit(paxos_kv_entity_instance:simulated(), Stage, Save, Options) of
        ok ->
            paxos_kv_entity_posts:note_saved(Messages, Canceled);
        Refusal ->
            Refusal
    end.

default_alarm(none) ->
    cancel;
default_alarm(_) ->
    keep.

read_option({alarm, At}, {ok, _}, Options) when At =:= cancel; is_integer(At), At =< ?MAX_ALARM ->
    Options#{alarm := At};
read_option({reply, Reply}, _, Options) ->
    Options#{reply => Reply};
read_option({post, Messages}, _, #{post := Earlier} = Options) when length(Messages) >= 0 ->
    Options#{post := Earlier ++ Messages};
read_option({cancel, _} = Option, _, #{cancel := Earlier} = Options) ->
    Keys = lists:map(fun paxos_kv_entity_ticket:decode/1,
                     paxos_kv_entity_posts:read_tickets(Option)),
    Options#{cancel := lists:usort(Earlier ++ Keys)};
read_option(Option, _, _) ->
    error({bad_option, Option}).

submit({ok, Entity}, _, Save, Options) ->
    paxos_kv_entity_instance:set_simulated(paxos_kv_entity_simulation:save(Save, Options, Entity));
submit(none, {crashed, Cause}, _, _) ->
    error({save_after_crash,
           <<"terminate cannot save after a crash, because its state may be outdated; "
             "save in the callbacks, or in terminate only for the reason shutdown; "
             "the crash was ", Cause/binary>>});
submit(none, Stage, #{state := State} = Save, #{cancel := Canceled} = Options) ->
    lists:foreach(fun check_receiver/1, Canceled),
    case paxos_kv_entity_handling:steps(Stage, State, Options) of
        [] ->
            write(Save, []);
        OfAttempt ->
            Result = write(Save, OfAttempt),
            ok = paxos_kv_entity_handling:note_save(Result, Options),
            Result
    end.

%% OfAttempt has the steps that commit a keyed call or a message.
write(#{state := State, alarm := Alarm, posts := Posts, deleted := Deleted}, OfAttempt) ->
    %% A timer may cancel itself, and a transaction writes each key only once.
    Steps = OfAttempt ++ [{create, Key, Value, [mutable]} || {Key, Value} <- Posts] ++
        ([{delete, Key} || Key <- Deleted] -- OfAttempt),
    case paxos_kv_entity_instance:save(State, Alarm, Steps) of
        ok ->
            lists:foreach(fun withdraw/1, Deleted);
        Refusal ->
            Refusal
    end.

check_receiver({_, Kind, _, Id} = Key) ->
    paxos_kv_entity_instance:is_instance(Kind, Id) orelse
        error({not_the_receiver, paxos_kv_entity_ticket:encode(Key)}).

withdraw({_, Kind, _, _} = Key) ->
    ok = paxos_kv_entity_handling:withdraw(Key),
    ok = paxos_kv_entity_timers:note_ended(Key),
    paxos_kv_entity_feeder:recheck(Kind, [Key]).
