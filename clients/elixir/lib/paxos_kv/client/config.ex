defmodule PaxosKV.Client.Config do
  @moduledoc """
  A replicated, versioned value, such as a configuration.

  Deprecated, because its old versions are never freed. Use a mutable key with
  `PaxosKV.Client.update/3` and `PaxosKV.Client.watch/2`; `docs/operating/upgrading.md` has the
  migration.

  Add it to the supervision tree of each node that needs it, after `PaxosKV.Client`:

      children = [
        {PaxosKV.Client, nodes: [:"node1@127.0.0.1"], wait: 10_000},
        {PaxosKV.Client.Config, key: :limits, name: MyApp.Limits}
      ]

  The process caches the latest version, so reads are local:

      iex> {:ok, limits} = PaxosKV.Client.Config.start_link(key: :limits)
      iex> PaxosKV.Client.Config.set(limits, %{users: 100})
      {:ok, %{users: 100}}
      iex> PaxosKV.Client.Config.update(limits, fn {:ok, l} -> %{l | users: 2 * l.users} end)
      {:ok, %{users: 200}}
      iex> PaxosKV.Client.Config.latest(limits)
      {:ok, %{users: 200}}

  Each version is a permanent key, `{:config, key, version}`. The highest version is the latest,
  and all nodes see the same versions in the same order. Use it for values that change rarely: old
  versions use memory for the lifetime of the cluster.

  If the store loses versions, because the cluster was restored from a backup or the bucket was
  emptied, the process reverts to the latest version in the store, or to none.
  """
  @moduledoc deprecated: "Use PaxosKV.Client.update/3 and PaxosKV.Client.watch/2 instead"

  @type latest :: {:ok, PaxosKV.Client.value()} | {:error, :not_found}

  @doc """
  Returns a child spec. The options are those of `start_link/1`.
  """
  @spec child_spec(keyword) :: Supervisor.child_spec()
  def child_spec(options) do
    id = {__MODULE__, Keyword.fetch!(options, :key)}
    %{id: id, start: {__MODULE__, :start_link, [options]}}
  end

  @doc """
  Starts the process, and returns once it has read the latest version. Options:

    * `:key` - the key of the value in the cluster
    * `:name` - an atom under which the process is registered locally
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
  Returns the latest version cached on this node.
  """
  @spec latest(GenServer.server()) :: latest
  defdelegate latest(config), to: :paxos_kv_config

  @doc """
  Stores `value` as the next version.
  """
  @spec set(GenServer.server(), value) :: {:ok, value} | {:error, PaxosKV.Client.reason()}
        when value: term
  defdelegate set(config, value), to: :paxos_kv_config

  @doc """
  Calls `change` with the result of `latest/1`, and stores its result as the next version.

  If a concurrent update wins, `change` is called again with that version, so no update is lost.
  After `:indeterminate`, the update has been applied at most once.
  """
  @spec update(GenServer.server(), (latest -> value)) ::
          {:ok, value} | {:error, PaxosKV.Client.reason()}
        when value: term
  defdelegate update(config, change), to: :paxos_kv_config

  @doc """
  Subscribes the calling process. It receives `{:paxos_kv_config, key, value}` for the current
  value, if there is one, and on each change.
  """
  @spec subscribe(GenServer.server()) :: :ok
  defdelegate subscribe(config), to: :paxos_kv_config
end
