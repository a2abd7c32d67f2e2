defmodule PaxosKV.Client.Singleton do
  @moduledoc """
  Runs one instance of a process in the cluster, with automatic failover.

  Add it to the supervision tree of every node, after `PaxosKV.Client`:

      children = [
        {PaxosKV.Client, nodes: [:"node1@127.0.0.1"]},
        {PaxosKV.Client.Singleton, child: {MyApp.Scheduler, every: 1000}}
      ]

  One node runs `MyApp.Scheduler`, and the others stand by. When that node fails or its
  application stops, another node starts the process, usually within 200 ms.

  Call it from any node by its name, which defaults to the child id:

      GenServer.call({:via, PaxosKV.Client.Singleton, MyApp.Scheduler}, :status)

  A singleton is a special entity, so its process can keep its state with
  `PaxosKV.Client.Entity.load/1` and `PaxosKV.Client.Entity.save/1`.

  ## Failures

    * If the process crashes, or its start fails or returns `:ignore`, the node logs that and lets
      other nodes try. Its own next attempt follows after 0.1 s, doubling to 5 s. The supervisor
      sees no exit. `paxoskv doctor` reports a singleton that keeps crashing or failing to start.
    * A permanent process that exits normally starts again in the same way.
    * A transient or temporary process that exits normally has finished. It runs again only when
      another node takes over, or its supervisor restarts.

  ## Guarantees

  The store assigns the process to one node at a time. A node that is partitioned from the store
  stops the process, and after 500 ms kills what remains of its supervision tree, before another
  node may start it. Without a quorum no node can confirm that it is the only one, so the process
  stops until there is a quorum again, and a warning is logged.

  Two instances can still overlap briefly: when a connection closes and another node detects that
  first, or when a suspended machine resumes. If they must never write to the same resource, pass
  a function. It receives a rev, which increases with each takeover. Use the rev as a fencing
  token: send it with every write, and have the resource reject lower revs:

      {PaxosKV.Client.Singleton, name: :writer, child: fn rev -> {MyApp.Writer, token: rev} end}

  An anonymous function becomes invalid when its module is recompiled twice. The node then puts the
  new rev into the last child that the function has returned, and fails to start if that is not
  possible. A capture such as `&MyApp.writer/1` survives all recompiles.
  """

  @typedoc "A child as a supervisor accepts it, or a function that builds it from the rev."
  @type child ::
          Supervisor.child_spec()
          | {module, term}
          | module
          | (PaxosKV.Client.rev() -> Supervisor.child_spec() | {module, term} | module)

  @doc """
  Returns the child spec to add to a supervisor on every node. Options:

    * `:child` - the process to run, as for `Supervisor.init/2`, or a function that receives the
      rev and returns such a child
    * `:name` - the cluster-wide name (default: the child id); required if `:child` is a function
  """
  @spec child_spec(child: child, name: term) :: Supervisor.child_spec()
  def child_spec(options) do
    options = Keyword.validate!(options, [:child, :name])
    child = Keyword.fetch!(options, :child)
    name = if is_function(child), do: Keyword.fetch!(options, :name), else: spec(child).id
    :paxos_kv_singleton.child_spec(Keyword.get(options, :name, name), to_erlang(child))
  end

  # A closure of this module would become invalid when the module is reloaded.
  defp to_erlang(child) when is_function(child, 1), do: {__MODULE__, :build, [child]}
  defp to_erlang(child), do: spec(child)

  @doc false
  @spec build((PaxosKV.Client.rev() -> term), PaxosKV.Client.rev()) :: Supervisor.child_spec()
  def build(child, rev), do: spec(child.(rev))

  defp spec(child), do: Supervisor.child_spec(child, [])

  @doc """
  Returns the singleton's pid, or `:undefined`. It exits with `{:paxos_kv, reason}` if the request
  to the store fails.
  """
  @spec whereis_name(term) :: pid | :undefined
  defdelegate whereis_name(name), to: :paxos_kv_singleton

  @doc """
  Sends a message to the singleton, and returns its pid. It exits if the singleton is not running.
  """
  @spec send(term, message) :: pid when message: term
  defdelegate send(name, message), to: :paxos_kv_singleton
end
