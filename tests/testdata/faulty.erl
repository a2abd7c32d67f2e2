%% A gen_server whose id selects the callback that fails.
-module(faulty).
-export([init/1, handle_call/3, handle_cast/2, terminate/2, fail/1]).

init(<<"exit">>) -> {ok, ?MODULE:fail(exit)};
init(<<"large">>) -> {ok, ?MODULE:fail(large)};
init(Id) -> process_flag(trap_exit, true), {ok, Id}.

handle_call(How, _, Id) -> {reply, ?MODULE:fail(How), Id}.

handle_cast(_, Id) -> {noreply, Id}.

terminate(shutdown, <<"terminate">>) -> {ok, ?MODULE:fail(large)};
terminate(_, _) -> ok.

fail(exit) -> exit(asked);
fail(large) -> error({asked, lists:seq(1, 5000)}).
