defmodule PaxosKV.Client.Config do
  @moduledoc """
  A value that changes, such as a configuration, the same for all nodes.

  Put it into the supervision tree of each node that needs it, after `PaxosKV.Client`:

      children = [
        {PaxosKV.Client, nodes: [:"node1@127.0.0.1"], wait: 10_000},
        {PaxosKV.Client.Config, key: :limits, name: MyApp.Limits}
      ]

  Its process knows the latest version, and asks no other node for it:

      iex> {:ok, limits} = PaxosKV.Client.Config.start_link(key: :limits)
      iex> PaxosKV.Client.Config.set(limits, %{users: 100})
      {:ok, %{users: 100}}
      iex> PaxosKV.Client.Config.update(limits, fn {:ok, l} -> %{l | users: 2 * l.users} end)
      {:ok, %{users: 200}}
      iex> PaxosKV.Client.Config.latest(limits)
      {:ok, %{users: 200}}

  Each version is a key of its own, `{:config, key, version}`, that is never erased. The highest
  version is the latest, and all nodes see the same versions in the same order. Use it for what
  changes only now and then: old versions take memory as long as the cluster exists.

  If the store loses versions, because the cluster was restored from a backup or the bucket was
  emptied, the process goes back to the latest version in the store, or to none.
  """

  @type latest :: {:ok, PaxosKV.Client.value()} | {:error, :not_found}

  @doc """
  A child for a supervisor. Options are those of `start_link/1`.
  """
  @spec child_spec(keyword) :: Supervisor.child_spec()
  def child_spec(options) do
    id = {__MODULE__, Keyword.fetch!(options, :key)}
    %{id: id, start: {__MODULE__, :start_link, [options]}}
  end

  @doc """
  Starts the process, once it knows the latest version. Options:

    * `:key` - the key of the value in the cluster
    * `:name` - a name for the process on its node, an atom
    * `:bucket`, `:at`, `:timeout` - as for `PaxosKV.Client.watch/2`
  """
  @spec start_link(keyword) :: {:ok, pid} | {:error, term} | :ignore
  def start_link(options) do
    {key, options} = Keyword.pop!(options, :key)

    case Keyword.pop(options, :name) do
      {nil, options} -> :paxos_kv_config.start_link(key, options)
      {name, options} -> :paxos_kv_config.start_link({:local, name}, key, options)
    end
  end

  @doc """
  The latest version that this node knows.
  """
  @spec latest(GenServer.server()) :: latest
  defdelegate latest(config), to: :paxos_kv_config

  @doc """
  Makes `value` the next version.
  """
  @spec set(GenServer.server(), value) :: {:ok, value} | {:error, PaxosKV.Client.reason()}
        when value: term
  defdelegate set(config, value), to: :paxos_kv_config

  @doc """
  Calls `change` with what `latest/1` returns, and makes its result the next version. If somebody
  else was faster, it calls `change` again with that version, so no update is lost. After
  `:indeterminate` the update may have been made, once.
  """
  @spec update(GenServer.server(), (latest -> value)) ::
          {:ok, value} | {:error, PaxosKV.Client.reason()}
        when value: term
  defdelegate update(config, change), to: :paxos_kv_config

  @doc """
  Sends the calling process `{:paxos_kv_config, key, value}`, now if there is a value, and at each
  change.
  """
  @spec subscribe(GenServer.server()) :: :ok
  defdelegate subscribe(config), to: :paxos_kv_config
end
