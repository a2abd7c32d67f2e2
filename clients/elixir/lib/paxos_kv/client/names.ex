defmodule PaxosKV.Client.Names do
  @moduledoc """
  A cluster-wide process registry for `:via` tuples, shared by all clients of the store.

      iex> name = {:via, PaxosKV.Client.Names, :counter}
      iex> {:ok, counter} = Agent.start(fn -> 1 end, name: name)
      iex> Agent.get(name, & &1)
      1
      iex> Agent.start(fn -> 2 end, name: name) == {:error, {:already_started, counter}}
      true
      iex> Agent.stop(name)
      :ok

  A name is freed when its process exits or its node stops. Registration and lookup need a quorum.
  Without one, starting a process fails after 5 seconds with `{:paxos_kv, :no_quorum}`, and a call
  through a name exits with the same reason after 2 seconds. `PaxosKV.Client.Cached` looks the same
  names up in a local cache.

  ## Name conflicts

  A node that loses its connection to the store loses its names. Its processes keep running, and
  other processes may register the names. When the node reconnects, a process gets its name back if
  the store can show that no other process has had it in between. The store remembers that for 15
  minutes, unless the cluster loses its state. Otherwise the process is terminated with the exit reason
  `{:name_conflict, name, other}`; if it traps exits, it is killed 5 seconds later. `other` is the
  process that has the name, or `:undefined` if the name is free.

  A process that must not run beside its successor calls `hold/2`, which returns a fencing token
  and reports the loss of the name. To have the cluster start the process too, use
  `PaxosKV.Client.Singleton`.
  """

  @doc """
  Returns the fencing token of the caller's name, and from then on reports the loss of the name as
  early as that of a lock. It registers the caller first, unless it has the name already. A process
  with a `:via` name calls it in `init/1`:

      iex> cart = {:via, PaxosKV.Client.Names, :cart}
      iex> init = fn -> PaxosKV.Client.Names.hold(:cart, on_loss: :stop) end
      iex> {:ok, _} = Agent.start(init, name: cart)
      iex> {:ok, {_token, _, _}} = Agent.get(cart, & &1)
      iex> Agent.stop(cart)
      :ok

  The option `:on_loss` selects what happens as soon as the name may be lost:

    * `:notify` (default) - the caller receives `{:paxos_kv_names, name, {:lost, reason}}`. If it
      gets the name back, it receives `{:paxos_kv_names, name, {:reclaimed, rev}}`.
    * `:stop` - the caller receives the exit signal `{:name_lost, name, reason}`. If it traps exits,
      it is killed 500 ms later, as is the rest of its supervision tree.

  The reasons are those of `PaxosKV.Client.lost/3`, whose options `:timeout` and `:silence` also
  apply. A second call replaces the first. The caller's own `unregister_name/1` is not reported. The
  error is `:refused` if another node maintains the caller's name.
  """
  @spec hold(term, on_loss: :notify | :stop, timeout: timeout, silence: pos_integer) ::
          {:ok, PaxosKV.Client.rev()} | {:error, {:taken, pid} | PaxosKV.Client.reason()}
  defdelegate hold(name, options \\ []), to: :paxos_kv_names

  @doc """
  Registers `pid` under `name`. Returns `:no` if the name is taken.
  """
  @spec register_name(term, pid) :: :yes | :no
  defdelegate register_name(name, pid), to: :paxos_kv_names

  @doc """
  Unregisters a name. The process keeps running.
  """
  @spec unregister_name(term) :: :ok | {:error, PaxosKV.Client.reason() | :nodedown}
  defdelegate unregister_name(name), to: :paxos_kv_names

  @doc """
  Returns the process registered under `name`, or `:undefined`. It exits with
  `{:paxos_kv, reason}` if the request to the store fails.
  """
  @spec whereis_name(term) :: pid | :undefined
  defdelegate whereis_name(name), to: :paxos_kv_names

  @doc """
  Sends a message to the process registered under `name`, and returns its pid. It exits if the
  name is not registered.
  """
  @spec send(term, message) :: pid when message: term
  defdelegate send(name, message), to: :paxos_kv_names
end
