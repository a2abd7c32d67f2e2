defmodule PaxosKV.Client.Cached do
  @moduledoc """
  Name lookups from a cache on the caller's node, for `:via` tuples.

  The names are those of `PaxosKV.Client.Names`, and `{PaxosKV.Client.Singleton, name}` is a
  singleton. The first lookup of a name reads the store, and later ones read a local table, so a
  call by name costs as much as with `:global`.

      iex> {:ok, _} = Agent.start(fn -> 1 end, name: {:via, PaxosKV.Client.Names, :hits})
      iex> Agent.get({:via, PaxosKV.Client.Cached, :hits}, & &1)
      1
      iex> Agent.stop({:via, PaxosKV.Client.Cached, :hits})
      :ok
      iex> GenServer.whereis({:via, PaxosKV.Client.Cached, :hits})
      nil

  A name without a process is not cached. When the cache reaches the parameter `:max_cached_names`
  of the application `:paxos_kv` (default 10,000), it is emptied.

  ## Staleness

  Unlike those of `PaxosKV.Client.Names`, these lookups are not linearizable: they can return a
  process that has lost the name. The entry is dropped when the process exits or the store reports
  the erasure, usually within a round trip. During failures that takes at most 4 seconds with the
  default silence timeout. Lookups then read the store again, and fail if it does.
  """

  @doc """
  Returns the process that has `name`, or `:undefined`. It exits with `{:paxos_kv, reason}` if the
  name is not cached and the request to the store fails.
  """
  @spec whereis_name(term) :: pid | :undefined
  def whereis_name(name), do: :paxos_kv_cached.whereis_name(to_erlang(name))

  @doc """
  Like `PaxosKV.Client.Names.send/2`, with a cached lookup.
  """
  @spec send(term, message) :: pid when message: term
  def send(name, message), do: :paxos_kv_names.deliver(whereis_name(name), name, message)

  @doc """
  Like `PaxosKV.Client.Names.register_name/2`. It also drops this node's cached entry.
  """
  @spec register_name(term, pid) :: :yes | :no
  defdelegate register_name(name, pid), to: :paxos_kv_cached

  @doc """
  Like `PaxosKV.Client.Names.unregister_name/1`. It also drops this node's cached entry.
  """
  @spec unregister_name(term) :: :ok | {:error, PaxosKV.Client.reason() | :nodedown}
  defdelegate unregister_name(name), to: :paxos_kv_cached

  defp to_erlang({PaxosKV.Client.Singleton, name}), do: {:paxos_kv_singleton, name}
  defp to_erlang(name), do: name
end
