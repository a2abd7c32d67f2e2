%% An entity that handles calls in batches, and replies with the size of the batch. It has no
%% handle_cast/2.
-module(batcher).
-export([start_link/1, init/1, handle_call/3, handle_info/2]).

start_link(Id) -> gen_server:start_link(?MODULE, Id, []).

init(_) -> {ok, []}.

handle_call({run, Fun}, _, []) -> {reply, Fun(), []};
handle_call(by_timeout, From, Batch) -> {noreply, [From | Batch], 0};
handle_call(by_message, From, Batch) ->
    _ = [self() ! timeout || Batch =:= []],
    {noreply, [From | Batch]};
handle_call(by_receive, From, []) -> handle_info(timeout, [From | take()]);
handle_call(take_and_crash, _, []) -> exit({took, length(take())}).

handle_info(timeout, Batch) ->
    [gen_server:reply(From, length(Batch)) || From <- Batch],
    {noreply, []}.

take() -> receive {'$gen_call', From, by_receive} -> [From | take()] after 0 -> [] end.
