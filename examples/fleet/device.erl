%% The process of a device that is connected to an Erlang node. It shares the registry of device.go.
-module(device).
-behaviour(gen_server).

-export([start_link/2]).
-export([init/1, handle_call/3, handle_cast/2]).

-spec start_link(binary(), binary()) -> gen_server:start_ret().
start_link(Id, Firmware) ->
    gen_server:start_link(?MODULE, {Id, Firmware}, []).

-spec init({binary(), binary()}) -> {ok, paxos_kv:lock()}.
init({Id, Firmware}) ->
    Registration = #{pid => self(), firmware => Firmware},
    {ok, Lock} = paxos_kv:lock(Id, [{bucket, devices}, {value, Registration}]),
    link(Lock), % the process exits when another one may register the id
    {ok, Lock}.

%% Replies to any request with the name of the device's node.
-spec handle_call(term(), gen_server:from(), State) -> {reply, node(), State}.
handle_call(_Request, _From, State) ->
    {reply, node(), State}.

-spec handle_cast(term(), State) -> {noreply, State}.
handle_cast(_Message, State) ->
    {noreply, State}.
