# Stand-ins for the third-party software in docs/guides and examples, and helpers for
# TestIntegrationRecipes.

defmodule Commanded.Registration.Adapter do
  @callback child_spec(term, term) :: term
  @callback supervisor_child_spec(term, term, term) :: term
  @callback start_child(term, term, term, term) :: term
  @callback start_link(term, term, term, term, term) :: term
  @callback whereis_name(term, term) :: term
  @callback via_tuple(term, term) :: term
end

defmodule :rabbit_peer_discovery_backend do
  @callback init() :: term
  @callback list_nodes() :: term
  @callback supports_registration() :: term
  @callback register() :: term
  @callback unregister() :: term
  @callback post_registration() :: term
  @callback lock(term) :: term
  @callback unlock(term) :: term
end

defmodule Probe do
  @moduledoc "Runs functions in background processes, and records their results in a table."

  def start do
    Agent.start(fn -> :ets.new(Probe, [:named_table, :public]) end)
  end

  def put(tag, value), do: :ets.insert(Probe, {tag, value})
  def get(tag), do: Enum.find_value(:ets.lookup(Probe, tag), &elem(&1, 1))
  def add(tag, step), do: :ets.update_counter(Probe, tag, step, {tag, 0})

  # Records the result of fun. The process then stays, and serves run/2.
  def background(tag, fun) do
    spawn(fn ->
      put(tag, fun.())
      serve()
    end)
  end

  def run(pid, fun) do
    send(pid, {:run, self(), fun})
    receive do: ({^pid, result} -> result)
  end

  defp serve do
    receive do: ({:run, from, fun} -> send(from, {self(), fun.()}))
    serve()
  end

  def alive?(pid), do: :rpc.call(node(pid), :erlang, :is_process_alive, [pid]) == true

  def supervise(children) do
    {:ok, supervisor} = Supervisor.start_link(children, strategy: :one_for_one)
    Process.unlink(supervisor)
    supervisor
  end

  # Calls a function ten times on each of the nodes at once, and returns the results.
  def race(nodes, module, function, args) do
    requests = for _ <- 1..10, n <- nodes, do: :erpc.send_request(n, module, function, args)
    Enum.map(requests, &:erpc.receive_response/1)
  end

  # Returns the pid of a process that has exited.
  def exited do
    {pid, monitor} = spawn_monitor(fn -> :ok end)
    receive do: ({:DOWN, ^monitor, _, _, _} -> pid)
  end

  # Records the set of a group's members after each event.
  def follow(tag, group) do
    spawn(fn ->
      {:ok, watch} = apply(MyApp.Group, :follow, [group])
      follow(tag, watch, MapSet.new())
    end)
  end

  defp follow(tag, watch, members) do
    put(tag, Enum.sort(members))

    receive do
      {:paxos_kv, ^watch, event} ->
        follow(tag, watch, apply(MyApp.Group, :update, [members, event]))
    end
  end
end

defmodule Aggregate do
  use GenServer, restart: :temporary

  def start_link(options), do: GenServer.start_link(__MODULE__, :aggregate, options)

  def init(kind) do
    Probe.add({:inits, kind}, 1)
    {:ok, kind}
  end
end

defmodule Scheduler do
  @moduledoc "A library's supervisor. Its worker is below a second supervisor, and is slow to stop."
  use Supervisor

  def start_link(options), do: Supervisor.start_link(__MODULE__, options, name: __MODULE__)
  def jobs, do: GenServer.call(Scheduler.Worker, :jobs)

  def init(options) do
    worker = {Scheduler.Worker, options}
    inner = {Supervisor, :start_link, [[worker], [strategy: :one_for_one]]}
    Supervisor.init([%{id: :inner, start: inner, type: :supervisor}], strategy: :one_for_one)
  end
end

defmodule Scheduler.Worker do
  use GenServer, shutdown: :infinity

  def start_link(options), do: GenServer.start_link(__MODULE__, options, name: __MODULE__)

  def init(options) do
    Process.flag(:trap_exit, true)
    {others, _} = :rpc.multicall(Node.list(), Process, :whereis, [__MODULE__])
    Probe.add(:overlaps, Enum.count(others, &is_pid/1))
    Probe.put(:token, options[:token])
    {:ok, options}
  end

  def handle_call(:jobs, _, options), do: {:reply, {node(), options[:every]}, options}
  def terminate(_, _), do: Process.sleep(Probe.get(:stop_time) || 200)
end

defmodule MyApp do
  @moduledoc "The work under a permit. It lasts until the process receives :finish."

  def export do
    Process.put(:exporting, true)
    receive do: (:finish -> Process.delete(:exporting))
  end

  def exporting?(pid) do
    case :erpc.call(node(pid), Process, :info, [pid, :dictionary]) do
      {:dictionary, entries} -> Keyword.has_key?(entries, :exporting)
      nil -> false
    end
  end

  # Holds one of three permits briefly, and returns the number of holders, which `judge` counts.
  def contend(judge) do
    {:ok, lock, {permit, rev}} = apply(MyApp.Semaphore, :acquire, [:contended, 3])
    holders = :erpc.call(judge, Probe, :add, [:holders, 1])
    order = :erpc.call(judge, Probe, :add, [:acquisitions, 1])
    Process.sleep(50)
    :erpc.call(judge, Probe, :add, [:holders, -1])
    :ok = PaxosKV.Client.unlock(lock)
    %{holders: holders, order: order, permit: permit, rev: rev}
  end
end
