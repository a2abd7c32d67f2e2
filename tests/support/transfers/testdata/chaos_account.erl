%% The account of ../account.go and the caller of ../call.go in Erlang. Its node must have the flags
%% of hooks.ErlangClock.
-module(chaos_account).

-behaviour(gen_server).

-export([host/0,
         send/1]).

-export([init/1,
         handle_call/3,
         handle_cast/2]).

-define(MIN_BALANCE, -200).

-type state() :: {Id :: binary(), Account :: map()}.

-spec host() -> supervisor:child_spec().
host() ->
    Options = #{repeatable => true, idle => 1000, shutdown => 3000},
    paxos_kv_entity:child_spec(accounts, ?MODULE, Options).

%% Makes the call of an encoded order from a linked process. The journal gets its result.
-spec send(string()) -> ok.
send(Encoded) ->
    #{number := Number} = Order = binary_to_term(base64:decode(Encoded)),
    ok = note(called, Number, ""),
    _ = spawn_link(fun() ->
                       Result = catch call(Order),
                       ok = note(outcome(Result), Number, describe(Result))
                   end),
    ok.

call(#{payer := Payer, transfer := Transfer, timeout := Timeout} = Order) ->
    Options = [{once, key(Order)} | [{timeout, Timeout} || Timeout =/= 0]],
    paxos_kv_entity:call(accounts, Payer, {transfer, Transfer}, maps:from_list(Options)).

key(#{key := <<>>}) ->
    true;
key(#{key := Key, until := 0, retention := Retention}) ->
    {Key, {retention, Retention}};
key(#{key := Key, until := Until}) ->
    {Key, Until}.

outcome({ok, {ok, _}}) ->
    acknowledged;
outcome({ok, {error, overdrawn}}) ->
    rejected;
outcome({error, Reason}) when Reason =:= indeterminate; Reason =:= expired; Reason =:= full ->
    Reason;
outcome({error, Reason}) when Reason =:= unavailable; Reason =:= busy; Reason =:= not_started ->
    refused;
outcome({error, {start_failed, _}}) ->
    refused;
outcome(_) ->
    undocumented.

describe({ok, {ok, Reply}}) ->
    io_lib:format("~0p", [Reply]);
describe(Result) ->
    io_lib:format("~0p", [Result]).

-spec init(binary()) -> {ok, state()}.
init(Id) ->
    {ok, {Id, paxos_kv_entity:load(#{balance => 0, entries => []})}}.

-spec handle_call({transfer | apply, map()}, gen_server:from(), state()) ->
    {reply, term(), state()}.
handle_call({transfer, Transfer}, _From, {Id, Before}) ->
    #{number := Number, amount := Amount, work := Work} = Transfer,
    ok = note(handling, Number, ""),
    timer:sleep(Work),
    hang(0, Transfer),
    case book(debit, Number, -Amount, Before) of
        {_, #{balance := Balance}} when Balance < ?MIN_BALANCE ->
            {reply, {error, overdrawn}, {Id, Before}};
        {Time, Account} ->
            Options = #{reply => {ok, Time}, post => messages(Id, Transfer)},
            ok = paxos_kv_entity:save(Account, Options),
            hang(1, Transfer),
            {reply, {ok, Time}, {Id, Account}}
    end;
handle_call({apply, #{step := decline}}, _From, State) ->
    {reply, paxos_kv_entity:reject(declined), State};
handle_call({apply, Posting}, _From, {Id, Before}) ->
    #{step := Step, transfer := Number, amount := Amount, cancel := Timer} = Posting,
    {_, Account} = book(Step, Number, Amount, Before),
    ok = paxos_kv_entity:save(Account, #{cancel => [Timer]}),
    {reply, {ok, nil}, {Id, Account}}.

-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast(_, State) ->
    {noreply, State}.

hang(Parity, #{number := Number, hangs_on := Node}) ->
    Number rem 2 =:= Parity andalso Node =:= atom_to_binary(node()) andalso timer:sleep(infinity).

messages(Id, #{number := Number, payee := Payee, amount := Amount} = Transfer) ->
    #{declines := Declines, timer_at := At, cancels := Cancels} = Transfer,
    Message = fun(To, Fields, Options) ->
                  Posting = maps:merge(#{transfer => Number, amount => 0, cancel => <<>>}, Fields),
                  paxos_kv_entity:message(accounts, To, {apply, Posting}, Options)
              end,
    First = Message(Payee, #{step => first_credit, amount => Amount div 2}, #{}),
    Declined = [Message(Payee, #{step => decline}, #{}) || Declines],
    {Credited, _} = Second =
        Message(Payee, #{step => second_credit, amount => Amount - Amount div 2}, #{}),
    Timers = [Message(Id, #{step => timer}, #{at => At}) || At =/= 0],
    Cancel = iolist_to_binary([Ticket || {Ticket, _} <- Timers, Cancels]),
    Settlement = Message(Id, #{step => settle, cancel => Cancel}, #{follows => Credited}),
    [Built || {_, Built} <- [First, Second, Settlement | Declined ++ Timers]].

book(Step, Number, Amount, #{balance := Balance, entries := Entries}) ->
    Time = true_time(),
    Entry = #{step => Step, transfer => Number, time => Time},
    {Time, #{balance => Balance + Amount, entries => Entries ++ [Entry]}}.

%% In Unix microseconds.
true_time() ->
    os:system_time(microsecond) - 1000000 * list_to_integer(os:getenv("CHAOS_CLOCK_SECONDS")).

note(Event, Number, Detail) ->
    Line = io_lib:format("~b ~s ~b Erlang ~s\t~s~n", [true_time(), Event, Number, node(), Detail]),
    file:write_file(os:getenv("CHAOS_TRANSFERS"), iolist_to_binary(Line), [append, raw]).
