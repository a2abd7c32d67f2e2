%% @private The caller's side of a keyed call: it completes the key, and repeats the call after an
%% indeterminate attempt.
-module(paxos_kv_entity_keyed).

-export([read_option/1,
         read_request/1,
         default_timeout/0,
         compare_is_removed/0,
         call/6]).

-export_type([given/0]).

%% The parts of a key that the caller has chosen.
-type given() :: #{key => binary(), until => integer(), retention => non_neg_integer()}.

-record(call, {
    sender :: pid(),
    name :: atom(),
    id :: binary(),
    request :: term(),
    %% It is a paxos_kv_entity_receipt:key() once it has until.
    key :: map(),
    chooses_until :: boolean(),
    deadline :: paxos_kv_retry:deadline(),
    %% An attempt may have taken effect.
    uncertain = false :: boolean(),
    %% The remaining delays, which start anew when the host keys differ from these.
    delays :: [pos_integer()],
    hosts :: [paxos_kv_entity_record:owner()]
}).

%% In milliseconds. It outlasts the detection of a failed host.
-define(TIMEOUT, 15000).
%% The delays before the repetitions, in milliseconds. They are few, because the request itself may
%% crash the instance.
-define(DELAYS, [100, 400, 1600]).
%% The longest time for which the key of a call follows its timeout, in milliseconds.
-define(MAX_CHOSEN_UNTIL, 3600000).
%% The longest wait for the time of the quorum, and the delay before the next, in milliseconds.
-define(CLOCK_TIMEOUT, 2000).
-define(CLOCK_DELAY, 50).

-spec default_timeout() -> pos_integer().
default_timeout() ->
    ?TIMEOUT.

%% @doc Returns the text of the error for the option compare.
-spec compare_is_removed() -> binary().
compare_is_removed() ->
    <<"every call with the caller's key is compared with its receipt; remove the option compare">>.

%% @doc Reads the value of the option once.
-spec read_option(term()) -> {ok, given()} | error.
read_option(true) ->
    {ok, #{}};
read_option({Key, {retention, Ms}}) ->
    validate(#{key => Key, retention => Ms});
read_option({Key, Until}) ->
    validate(#{key => Key, until => Until});
read_option(_) ->
    error.

%% @doc Reads the options of the request once, from a caller without this client.
-spec read_request(map()) ->
    {ok, given(), Timeout :: non_neg_integer()} | {error, bad_request | {bad_request, binary()}}.
read_request(#{compare := _}) ->
    {error, {bad_request, compare_is_removed()}};
read_request(Options) ->
    case {validate(maps:remove(timeout, Options)), maps:get(timeout, Options, ?TIMEOUT)} of
        {{ok, Given}, Timeout} when is_integer(Timeout), Timeout >= 0 ->
            {ok, Given, Timeout};
        _ ->
            {error, bad_request}
    end.

validate(Given) ->
    Key = maps:merge(#{key => <<"generated">>, until => 0, retention => 0}, Given),
    HasEnd = not is_map_key(key, Given) orelse is_map_key(until, Given) orelse
        maps:get(retention, Key) =/= 0,
    case HasEnd andalso map_size(Key) =:= 3 andalso paxos_kv_entity_receipt:is_valid(Key) of
        true ->
            {ok, Given};
        false ->
            error
    end.

-spec call(Sender :: pid(), atom(), binary(), term(), given(), timeout()) ->
    paxos_kv_entity_route:result().
call(Sender, Name, Id, Request, Given, Timeout) ->
    Key = maps:merge(#{key => paxos_kv_entity_store:unique_name(), retention => 0},
                     with_fingerprint(Request, Given)),
    Call = #call{sender = Sender, name = Name, id = Id, request = Request, key = Key,
                 chooses_until = not is_map_key(until, Given),
                 deadline = paxos_kv_retry:deadline(Timeout),
                 delays = ?DELAYS, hosts = paxos_kv_entity_table:owners(Name)},
    case paxos_kv_entity_table:locate(Name, Id) of
        not_started ->
            {error, not_started};
        _ when Call#call.chooses_until ->
            attempt(with_until(paxos_kv_clock:latest(), Call));
        _ ->
            attempt(Call)
    end.

%% No other request can have a generated key.
with_fingerprint(Request, #{key := _} = Given) ->
    Given#{fingerprint => paxos_kv_entity_fingerprint:of_request(Request)};
with_fingerprint(_, Given) ->
    Given.

with_until(unknown, C) ->
    C;
with_until(Latest, #call{deadline = Deadline, key = Key} = C) ->
    C#call{key = Key#{until => Latest + min(paxos_kv_retry:left(Deadline), ?MAX_CHOSEN_UNTIL)}}.

attempt(#call{key = #{until := _} = Key, sender = Sender, name = Name, id = Id} = C) ->
    Timeout = paxos_kv_retry:left(C#call.deadline),
    Options = Key#{refusals => true},
    case paxos_kv_entity_route:request(Sender, Name, once, Id, C#call.request, Options, Timeout) of
        {ok, _} = Reply ->
            Reply;
        %% A refusal has no receipt, so an earlier attempt may still find a handler.
        {refused, _} when C#call.uncertain ->
            {error, indeterminate};
        {refused, Reply} ->
            {ok, Reply};
        Error ->
            on_error(element(2, Error), Error, C)
    end;
attempt(#call{deadline = Deadline} = C) ->
    Latest = paxos_kv_clock:read_latest(min(?CLOCK_TIMEOUT, paxos_kv_retry:left(Deadline))),
    case Latest =/= unknown orelse paxos_kv_retry:pause(?CLOCK_DELAY, Deadline) of
        true ->
            attempt(with_until(Latest, C));
        false ->
            {error, unavailable}
    end.

on_error(indeterminate, Error, C) ->
    repeat(Error, C#call{uncertain = true});
%% The clocks have jumped. No attempt has had an effect, so the key may get a later end.
on_error(expired, Error, #call{chooses_until = true, uncertain = false, key = Key} = C) ->
    repeat(Error, C#call{key = maps:remove(until, Key)});
on_error(Reason, Error, #call{uncertain = true}) when Reason =/= expired ->
    setelement(2, Error, indeterminate);
on_error(_, Error, _) ->
    Error.

repeat(Error, #call{name = Name, hosts = Before, delays = Delays} = C) ->
    case {paxos_kv_entity_table:owners(Name), Delays} of
        {Before, []} ->
            Error;
        {Before, [Delay | Later]} ->
            Jittered = paxos_kv_jitter:between(Delay * 3 div 4, Delay * 5 div 4),
            case paxos_kv_retry:pause(Jittered, C#call.deadline) of
                true ->
                    attempt(C#call{delays = Later});
                false ->
                    Error
            end;
        {Changed, _} ->
            repeat(Error, C#call{hosts = Changed, delays = ?DELAYS})
    end.
