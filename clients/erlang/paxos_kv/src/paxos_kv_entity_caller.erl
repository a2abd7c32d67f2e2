%% @private The requests of the application: it reads their options, sends them with
%% paxos_kv_entity_route, and reports their errors.
-module(paxos_kv_entity_caller).

-include_lib("kernel/include/logger.hrl").

-export([request/5,
         read_plain_call/2,
         request_for/6,
         command/5]).

-export_type([op/0]).

-type op() :: paxos_kv_entity_route:op() | stale_call | {once, paxos_kv_entity_keyed:given()}.
-type options() :: timeout() | paxos_kv_entity:request_options().

%% The default of the option timeout, in milliseconds.
-define(TIMEOUT, 5000).
%% The minimum interval of the log lines about one problem of a kind, in milliseconds.
-define(LOG_INTERVAL, 60000).

-spec request(atom(), op(), binary(), term(), options()) -> {ok, term()} | paxos_kv_entity:error().
request(Name, Op, Id, Message, Options) ->
    request_for(self(), Name, Op, Id, Message, Options).

%% @doc Like request/5, on behalf of another process.
-spec request_for(Sender :: pid(), atom(), op(), binary(), term(), options()) ->
    {ok, term()} | paxos_kv_entity:error().
request_for(Sender, Name, Op, Id, Message, Options) ->
    Defaults = #{op => Op, message => Message, cause => false},
    #{cause := WantsCause} = Read = read_options(Options, Defaults),
    case advise(send(Sender, Name, Id, Read), Name, Id, Read) of
        {ok, _} = Result ->
            Result;
        {error, not_started} ->
            fail(Name, Id, not_started, diagnose_not_started(Name, Id), WantsCause);
        {error, Reason} ->
            fail(Name, Id, Reason, none, WantsCause);
        {error, Reason, Cause} ->
            fail(Name, Id, Reason, Cause, WantsCause)
    end.

send(Sender, Name, Id, #{op := {once, Key}, message := Request} = Options) ->
    Timeout = maps:get(timeout, Options, paxos_kv_entity_keyed:default_timeout()),
    paxos_kv_entity_keyed:call(Sender, Name, Id, Request, Key, Timeout);
send(Sender, Name, Id, #{op := stale_call, message := Request} = Options) ->
    Timeout = maps:get(timeout, Options, ?TIMEOUT),
    paxos_kv_entity_route:request(Sender, Name, call, Id, Request, #{stale => true}, Timeout);
send(Sender, Name, Id, #{op := Op, message := Message} = Options) ->
    Timeout = maps:get(timeout, Options, ?TIMEOUT),
    paxos_kv_entity_route:request(Sender, Name, Op, Id, Message, Timeout).

%% The error is an atom, so the log names the next step.
advise(Result, Name, Id, #{op := delete, message := []})
  when element(2, Result) =:= indeterminate ->
    _ = take_log_turn({delete, Name}) andalso
            ?LOG_WARNING("paxos_kv: the delete of entity ~0tp of ~0tp is indeterminate, and may "
                         "still take effect; if it waits for casts that never finish, repeat it "
                         "with force => true, which drops them",
                         [Id, Name]),
    Result;
advise(Result, _, _, _) ->
    Result.

%% @doc Reads the options of the request call, from a caller without this client.
-spec read_plain_call(map(), DefaultTimeout :: non_neg_integer()) ->
    {ok, call | stale_call, Timeout :: non_neg_integer()} | {error, bad_request}.
read_plain_call(Options, DefaultTimeout) ->
    case maps:merge(#{stale => false, timeout => DefaultTimeout}, Options) of
        #{timeout := Ms} = All when map_size(All) > 2; not is_integer(Ms); Ms < 0 ->
            {error, bad_request};
        #{stale := true, timeout := Ms} ->
            {ok, stale_call, Ms};
        #{stale := false, timeout := Ms} ->
            {ok, call, Ms};
        _ ->
            {error, bad_request}
    end.

%% @doc Like request/5, for an operation whose reply has no value.
-spec command(atom(), cast | delete | stop, binary(), term(), options()) ->
    ok | paxos_kv_entity:error().
command(Name, Op, Id, Message, Options) ->
    case request(Name, Op, Id, Message, Options) of
        {ok, _} ->
            ok;
        Error ->
            Error
    end.

read_options(Options, Defaults) when is_map(Options) ->
    read_options(maps:to_list(Options), Defaults);
read_options(Options, Defaults) when is_list(Options) ->
    lists:foldr(fun read_option/2, Defaults, Options);
read_options(Timeout, Defaults) ->
    Defaults#{timeout => Timeout}.

read_option({timeout, Ms}, Options) when Ms =:= infinity; is_integer(Ms), Ms >= 0 ->
    Options#{timeout => Ms};
read_option({cause, Flag}, Options) when is_boolean(Flag) ->
    Options#{cause := Flag};
read_option({force, true}, #{op := delete} = Options) ->
    Options#{message := force};
read_option({force, false}, #{op := delete} = Options) ->
    Options#{message := []};
read_option({compare, _} = Option, _) ->
    error({bad_option, Option, paxos_kv_entity_keyed:compare_is_removed()});
read_option({Name, false}, #{op := Op} = Options)
  when Name =:= once orelse Name =:= stale,
       Op =:= call orelse Op =:= stale_call orelse element(1, Op) =:= once ->
    Options;
read_option({stale, true}, #{op := Op} = Options) when Op =:= call; Op =:= stale_call ->
    Options#{op := stale_call};
read_option({Name, _} = Option, #{op := Op})
  when Name =:= once, Op =:= stale_call; Option =:= {stale, true}, element(1, Op) =:= once ->
    error({bad_option, Option,
           <<"a keyed call commits its reply, so it cannot be stale; remove once or stale">>});
read_option({once, Value} = Option, #{op := call} = Options) ->
    case paxos_kv_entity_keyed:read_option(Value) of
        {ok, Key} ->
            Options#{op := {once, Key}};
        error ->
            error({bad_option, Option})
    end;
read_option(Option, _) ->
    error({bad_option, Option}).

fail(Name, Id, Reason, Cause, WantsCause) ->
    paxos_kv_entity_report:delivery_error(Name, Id, Reason, Cause),
    case WantsCause andalso Cause =/= none of
        true ->
            {error, {Reason, Cause}};
        false ->
            {error, Reason}
    end.

%% A missing child

%% No child is missing on a node whose host has stopped.
diagnose_not_started(Name, Id) ->
    case paxos_kv_entity_table:locate(Name, Id) of
        not_started ->
            Child = unicode:characters_to_binary(format_child(Name)),
            _ = take_log_turn(Name) andalso
                    ?LOG_ERROR("paxos_kv: requests to the entities of ~0tp return not_started, "
                               "because this node has no host of that kind; to call them without "
                               "running any, add the child ~ts to a supervisor, before its callers",
                               [Name, Child]),
            {missing_child, Child};
        _ ->
            none
    end.

format_child(Name) ->
    case erlang:module_loaded('Elixir.PaxosKV.Client.Entity') of
        true ->
            ["{PaxosKV.Client.Entity, name: ", apply('Elixir.Kernel', inspect, [Name]), "}"];
        false ->
            io_lib:format("paxos_kv_entity:child_spec(~0tp, undefined, #{})", [Name])
    end.

%% Returns true for one caller per interval. It needs no process or table of this application, which
%% may not be running either. Replacing a small integer causes no global garbage collection.
take_log_turn(Topic) ->
    Key = {?MODULE, Topic},
    Now = erlang:monotonic_time(millisecond),
    IsDue = fun() -> persistent_term:get(Key, Now) =< Now end,
    Take = fun() -> IsDue() andalso persistent_term:put(Key, Now + ?LOG_INTERVAL) end,
    IsDue() andalso global:trans({Key, self()}, Take, [node()], 0) =:= ok.
