%% @private Converts the events of a watch to those of a presence watch. Go's presenceTracker has
%% the same rules, and both are tested with the same scenarios.
-module(paxos_kv_presence_tracker).

-export([new/0,
         handle/2]).

-export_type([tracker/0]).

-type entry() :: {paxos_kv:key(), paxos_kv:rev(), paxos_kv:value(), paxos_kv:ties()}.

-record(tracker, {
    %% The latest entries of the keys that have arrived, by id/1. While the watch sends all entries
    %% again, those that it has not confirmed yet are in unconfirmed instead.
    present = #{} :: #{binary() => entry()},
    unconfirmed = #{} :: #{binary() => entry()},
    %% The last current, behind or damaged that was reported.
    status = none :: none | current | behind | {damaged, binary()}
}).

-opaque tracker() :: #tracker{}.

-spec new() -> tracker().
new() ->
    #tracker{}.

%% @doc Returns the events to report for an event of the watch. The end of a watch counts as missed.
%% missed with a key needs no action, because the state of that key follows.
-spec handle(paxos_kv:event(), tracker()) -> {[paxos_kv:presence_event()], tracker()}.
handle({chosen, Key, Rev, Value, Ties}, Tracker) ->
    {Id, Entry} = {id(Key), {Key, Rev, Value, Ties}},
    {Old, #tracker{present = Present} = Rest} = take(Id, Tracker),
    {changes(Old, Entry), Rest#tracker{present = Present#{Id => Entry}}};
handle({erased, Key, _}, Tracker) ->
    {Old, Rest} = take(id(Key), Tracker),
    {departures(Old), Rest};
handle(missed, #tracker{present = Present, unconfirmed = Unconfirmed} = Tracker) ->
    handle(behind, Tracker#tracker{present = #{}, unconfirmed = maps:merge(Unconfirmed, Present)});
handle(behind, #tracker{status = current} = Tracker) ->
    {[behind], Tracker#tracker{status = behind}};
handle(current, Tracker) ->
    finish_listing([], current, current, Tracker);
%% damaged follows the entries of all other keys. Each new watch repeats it while the value is lost.
handle({damaged, Key, _} = Event, Tracker) ->
    {Old, Rest} = take(id(Key), Tracker),
    finish_listing(Old, {damaged, id(Key)}, Event, Rest);
handle(_, Tracker) ->
    {[], Tracker}.

%% Identifies a term as the store does. Before OTP 27, a map would take 0.0 and -0.0 for one key.
id(Term) ->
    term_to_binary(Term, [deterministic]).

%% Removes a key, and returns a list with its entry if it was present.
take(Id, #tracker{present = Present, unconfirmed = Unconfirmed} = Tracker) ->
    {[Entry || #{Id := Entry} <- [Present, Unconfirmed]],
     Tracker#tracker{present = maps:remove(Id, Present),
                     unconfirmed = maps:remove(Id, Unconfirmed)}}.

changes([], New) ->
    [event(arrived, New)];
changes([{_, _, OldValue, _} = Old], {_, _, Value, _} = New) ->
    case tenure(Old) =:= tenure(New) of
        true ->
            [event(updated, New) || id(OldValue) =/= id(Value)];
        false ->
            [event(departed, Old), event(arrived, New)]
    end.

%% The processes are part of a tenure's identity, because revs restart in a cluster that has lost
%% its state.
tenure({_, Rev, _, Ties}) ->
    {proplists:get_value(since, Ties, Rev), [Pid || {pid, Pid} <- Ties]}.

%% Reports the departures of Gone and of the unconfirmed keys, and Event if the status is new.
finish_listing(Gone, Status, Event, #tracker{unconfirmed = Unconfirmed} = Tracker) ->
    {departures(Gone ++ maps:values(Unconfirmed)) ++ [Event || Status =/= Tracker#tracker.status],
     Tracker#tracker{unconfirmed = #{}, status = Status}}.

departures(Entries) ->
    [event(departed, Entry) || Entry <- Entries].

event(Name, {Key, Rev, Value, Ties}) ->
    {Name, Key, Rev, Value, Ties}.
