%% The timer of ../timer.go in Erlang. Its node must have the flags of hooks.ErlangClock.
-module(chaos_timer).

-behaviour(gen_server).

-export([hosts/0,
         true_time/0]).

-export([init/1,
         handle_call/3,
         handle_cast/2]).

-record(timer, {
    id :: binary(),
    number :: non_neg_integer(),
    on_alarm = woke :: woke | fired
}).

-spec hosts() -> [supervisor:child_spec()].
hosts() ->
    Options = #{alarms => true, idle => 100},
    [paxos_kv_entity:child_spec(Kind, ?MODULE, Options) || Kind <- [timers, restored_timers]].

%% In Unix milliseconds. On a node whose clock should be ahead but is right, all alarms seem early.
-spec true_time() -> integer().
true_time() ->
    os:system_time(millisecond) - 1000 * list_to_integer(os:getenv("CHAOS_CLOCK_SECONDS")).

-spec init(binary()) -> {ok, #timer{}}.
init(Id) ->
    {ok, #timer{id = Id, number = paxos_kv_entity:load(0)}}.

-spec handle_call({paxos_kv, alarm} | map(), gen_server:from(), #timer{}) -> {reply, ok, #timer{}}.
handle_call({paxos_kv, alarm}, _From, #timer{on_alarm = Event} = Timer) ->
    note(Event, 0, Timer),
    {reply, ok, Timer};
handle_call(#{number := Number, at := At} = Request, _From, Before) ->
    Timer = Before#timer{number = Number, on_alarm = fired},
    note(saving, At, Timer),
    ok = save(Request),
    note(saved, At, Timer),
    {reply, ok, Timer}.

-spec handle_cast(term(), #timer{}) -> {noreply, #timer{}}.
handle_cast(_, Timer) ->
    {noreply, Timer}.

save(#{erase := true}) ->
    paxos_kv_entity:erase();
save(#{number := Number, at := 0}) ->
    paxos_kv_entity:save(Number, #{alarm => cancel});
save(#{number := Number, at := At}) ->
    paxos_kv_entity:save(Number, #{alarm => At}).

note(Event, At, #timer{id = Id, number = Number}) ->
    Line = io_lib:format("~b ~s ~b ~b ~s Erlang ~s~n", [true_time(), Event, Number, At, Id, node()]),
    ok = file:write_file(os:getenv("CHAOS_ALARMS"), iolist_to_binary(Line), [append, raw]).
