defmodule MyApp.Group do
  @moduledoc """
  Cluster-wide process groups. Each member has a key that is tied to its process, and the keys of a
  group share a prefix.
  """

  alias PaxosKV.Client

  @doc "Adds the caller. The watch reports the loss of its membership."
  @spec join(term) :: {:ok, Client.watch()} | {:error, Client.reason()}
  def join(group) do
    key = {__MODULE__, group, self()}
    with {:ok, _, rev} <- Client.put(key, true, pid: self(), rev: true), do: Client.lost(key, rev)
  end

  @doc "Removes the caller, given the watch from `join/1`."
  @spec leave(term, Client.watch()) :: :ok | {:error, Client.reason()}
  def leave(group, watch) do
    key = {__MODULE__, group, self()}
    Client.unwatch(watch)

    case Client.get(key, rev: true) do
      {:ok, _, rev} -> Client.release(key, rev)
      {:error, :not_found} -> :ok
      error -> error
    end
  end

  @doc "Lists the members, with a read from a quorum."
  @spec members(term) :: {:ok, [pid]} | {:error, Client.reason()}
  def members(group) do
    with {:ok, keys} <- Client.keys(prefix: {__MODULE__, group}),
         do: {:ok, for({_, _, pid} <- keys, do: pid)}
  end

  @doc "Sends the caller `{:paxos_kv, watch, event}` for each arrival and departure."
  @spec follow(term) :: {:ok, Client.watch()} | {:error, Client.reason()}
  def follow(group), do: Client.watch_presence({__MODULE__, group})

  @doc "Applies an event of `follow/1` to a set of members, which starts empty."
  @spec update(MapSet.t(pid), term) :: MapSet.t(pid)
  def update(members, {:arrived, {_, _, pid}, _, _, _}), do: MapSet.put(members, pid)
  def update(members, {:departed, {_, _, pid}, _, _, _}), do: MapSet.delete(members, pid)
  def update(members, event) when event in [:behind, :current], do: members
end
