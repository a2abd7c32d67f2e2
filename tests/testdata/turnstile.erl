%% A gen_statem for tests/entities. It postpones casts while it is closed. While it is open, it
%% handles them like the counter, which also gets all other calls.
%%
%%   open           is a cast that opens it
%%   {last, R}      is a cast that is handled like R, and then closes it
%%   {now, R}       is a cast that is never postponed
-module(turnstile).
-export([init/1, callback_mode/0, handle_event/4]).

init(Id) ->
    {ok, Data} = counter:init(Id),
    gen_statem:cast(self(), own), % each instance sends it again, so no successor may inherit it
    {ok, closed, Data}.

callback_mode() -> handle_event_function.

handle_event(cast, open, _, Data) -> {next_state, open, Data};
handle_event(cast, {now, Request}, _, Data) -> handle_event(cast, Request, open, Data);
handle_event(cast, _, closed, _) -> {keep_state_and_data, [postpone]};
handle_event(cast, {last, Request}, open, Data) ->
    {keep_state, Next} = handle_event(cast, Request, open, Data),
    {next_state, closed, Next};
handle_event(cast, own, open, Data) ->
    undefined = put(own, true),
    {keep_state, Data};
handle_event(cast, Request, open, Data) ->
    {reply, _, Next} = counter:handle_call(Request, none, Data),
    {keep_state, Next};
handle_event({call, From}, Request, _, Data) ->
    {reply, Reply, Next} = counter:handle_call(Request, From, Data),
    {keep_state, Next, [{reply, From, Reply}]}.
