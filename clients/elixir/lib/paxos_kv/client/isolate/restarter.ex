defmodule PaxosKV.Client.Isolate.Restarter do
  @moduledoc false
  # Runs the supervisor of one isolated child, and restarts it with a backoff.

  use GenServer

  require Logger

  # The bounds of the delay before a restart, in milliseconds.
  @min_delay 100
  @max_delay 5000

  @spec start_link(PaxosKV.Client.Isolate.child()) :: GenServer.on_start()
  def start_link(child), do: GenServer.start_link(__MODULE__, child)

  @impl true
  def init(child) do
    Process.flag(:trap_exit, true)
    {:ok, start(%{child: child, supervisor: nil, started_at: nil, delay: 0})}
  end

  defp start(state) do
    state = %{state | started_at: System.monotonic_time(:millisecond)}

    case Supervisor.start_link([state.child], strategy: :one_for_one) do
      {:ok, supervisor} -> %{state | supervisor: supervisor}
      {:error, reason} -> back_off(state, reason)
    end
  end

  defp back_off(state, reason) do
    Logger.error(
      "paxos_kv: an isolated child has exited, and restarts after a backoff: " <>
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

  # Waits for the child, so that it stops before the store does.
  @impl true
  def terminate(_, %{supervisor: nil}), do: :ok

  def terminate(_, %{supervisor: supervisor}),
    do: :paxos_kv_sup.stop(supervisor, :shutdown, :infinity)
end
