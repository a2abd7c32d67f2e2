defmodule PaxosKV.Client.Isolate do
  @moduledoc """
  Supervises children, and keeps their failures from its own supervisor.

  Use it for your own children in a tree that also has `PaxosKV.Client.Store`:

      children = [
        {PaxosKV.Client.Store, name: "store", join: nodes, data_dir: "/var/lib/kv"},
        {PaxosKV.Client.Isolate, [MyApp.Watcher, MyApp.Endpoint]}
      ]

  A supervisor that exceeds its restart intensity stops all its children. One bad value that
  crashes a process on every node would thus stop the quorum, without which the value cannot be
  corrected.

  The children run under a `:one_for_one` supervisor with the default intensity. If that supervisor
  exits or fails to start, this process logs the cause and starts it again. The delay begins at
  0.1 s and doubles to 5 s, until the supervisor has run for 5 s. The start of this process waits
  for the first attempt, and succeeds even if that fails.
  """

  use GenServer

  require Logger

  @typedoc "A child as `Supervisor.start_link/2` accepts it."
  @type child :: Supervisor.child_spec() | {module, term} | module

  # The bounds of the delay before a restart, in milliseconds.
  @min_delay 100
  @max_delay 5000

  @doc "Returns the child spec."
  @spec child_spec([child]) :: Supervisor.child_spec()
  def child_spec(children),
    do: %{id: __MODULE__, start: {__MODULE__, :start_link, [children]}, type: :supervisor}

  @doc "Starts the children in order."
  @spec start_link([child]) :: GenServer.on_start()
  def start_link(children) when is_list(children), do: GenServer.start_link(__MODULE__, children)

  @impl true
  def init(children) do
    Process.flag(:trap_exit, true)
    {:ok, start(%{children: children, supervisor: nil, started_at: nil, delay: 0})}
  end

  defp start(state) do
    state = %{state | started_at: System.monotonic_time(:millisecond)}

    case Supervisor.start_link(state.children, strategy: :one_for_one) do
      {:ok, supervisor} -> %{state | supervisor: supervisor}
      {:error, reason} -> back_off(state, reason)
    end
  end

  defp back_off(state, reason) do
    Logger.error(
      "paxos_kv: isolated children have stopped, and restart after a backoff: " <>
        Exception.format_exit(reason)
    )

    ran = System.monotonic_time(:millisecond) - state.started_at
    doubled = (2 * state.delay) |> max(@min_delay) |> min(@max_delay)
    delay = if state.supervisor && ran >= @max_delay, do: @min_delay, else: doubled
    Process.send_after(self(), :restart, :paxos_kv_jitter.apply_to(delay))
    %{state | supervisor: nil, delay: delay}
  end

  # Release upgrades and observer treat this process as a supervisor.
  @impl true
  def handle_call(:which_children, _, state) do
    {:reply, [{Supervisor, state.supervisor || :restarting, :supervisor, [Supervisor]}], state}
  end

  def handle_call(:count_children, _, state) do
    active = if state.supervisor, do: 1, else: 0
    {:reply, [specs: 1, active: active, supervisors: 1, workers: 0], state}
  end

  def handle_call(_, _, state), do: {:reply, {:error, :bad_request}, state}

  @impl true
  def handle_info({:EXIT, supervisor, reason}, %{supervisor: supervisor} = state),
    do: {:noreply, back_off(state, reason)}

  def handle_info(:restart, %{supervisor: nil} = state), do: {:noreply, start(state)}
  def handle_info(_, state), do: {:noreply, state}

  # Waits for the children, so that they stop before the store does.
  @impl true
  def terminate(_, %{supervisor: nil}), do: :ok

  def terminate(_, %{supervisor: supervisor}),
    do: :paxos_kv_sup.stop(supervisor, :shutdown, :infinity)
end
