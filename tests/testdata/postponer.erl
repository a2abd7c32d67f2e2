%% An entity that postpones every cast. A call is a function that returns the callback's result.
-module(postponer).
-export([init/1, callback_mode/0, closed/3]).

init(_) -> {ok, closed, none}.

callback_mode() -> state_functions.

closed(cast, _, _) -> {keep_state_and_data, [postpone, hibernate]};
closed({call, From}, Fun, _) -> Fun(From).
