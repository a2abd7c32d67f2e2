%% The process of a device that is connected to an Erlang node. It shares the registry of device.go.
-module(device).
-behaviour(gen_server).

-export([start_link/2]).
-export([init/1, handle_continue/2, handle_info/2, handle_call/3, handle_cast/2]).

-type device() :: {Id :: binary(), Firmware :: binary()}.

-spec start_link(binary(), binary()) -> gen_server:start_ret().
start_link(Id, Firmware) ->
    gen_server:start_link(?MODULE, {Id, Firmware}, []).

-spec init(device()) -> {ok, device(), {continue, register}}.
init(Device) ->
    {ok, Device, {continue, register}}.

-spec handle_continue(register, device()) ->
    {noreply, device()} | {noreply, device(), {continue, register}}.
handle_continue(register, {Id, Firmware} = Device) ->
    Value = #{pid => self(), firmware => Firmware},
    Options = [{bucket, devices}, {value, Value}, {timeout, infinity}, {on_loss, notify}],
    case paxos_kv:lock(Id, Options) of
        {ok, _Lock} ->
            {noreply, Device};
        {error, invalid_value} -> % too few members can reach this node yet
            timer:sleep(1000),
            {noreply, Device, {continue, register}}
    end.

-spec handle_info(term(), device()) ->
    {noreply, device()} | {noreply, device(), {continue, register}}.
handle_info({paxos_kv, _Lock, {lost, _, _, _}}, Device) -> % another process may register the id
    {noreply, Device, {continue, register}};
handle_info(_Message, Device) ->
    {noreply, Device}.

%% Replies to any request with the name of the device's node.
-spec handle_call(term(), gen_server:from(), State) -> {reply, node(), State}.
handle_call(_Request, _From, State) ->
    {reply, node(), State}.

-spec handle_cast(term(), State) -> {noreply, State}.
handle_cast(_Message, State) ->
    {noreply, State}.
