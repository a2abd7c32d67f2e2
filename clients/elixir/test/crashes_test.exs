defmodule PaxosKV.Client.CrashesTest do
  use ExUnit.Case, async: true

  alias PaxosKV.Client.{Isolate, Singleton}

  @moduletag :cluster
  @moduletag :capture_log

  # Fails at the place that its agent names, and reports each attempt.
  defmodule Buggy do
    use GenServer

    def start_link(arguments), do: GenServer.start_link(__MODULE__, arguments)

    @impl true
    def init({bug, test} = state) do
      fail_at(:init, bug, test)
      send(self(), :event)
      {:ok, state}
    end

    @impl true
    def handle_info(:event, {bug, test} = state) do
      fail_at(:event, bug, test)
      send(test, {:healthy, self()})
      {:noreply, state}
    end

    defp fail_at(place, bug, test) do
      if Agent.get(bug, & &1) == place do
        send(test, :failing)
        raise "bad value"
      end
    end
  end

  for place <- [:init, :event], wrapper <- [Singleton, Isolate] do
    test "#{inspect(wrapper)} keeps failures in #{place} from the supervisor, and recovers" do
      bug = start_supervised!({Agent, fn -> unquote(place) end})
      child = wrap(unquote(wrapper), {Buggy, {bug, self()}})
      {:ok, top} = Supervisor.start_link([child], strategy: :one_for_one, max_restarts: 0)

      for _ <- 1..5, do: assert_receive(:failing, 60_000)
      Agent.update(bug, fn _ -> nil end)
      assert_receive {:healthy, process}, 60_000

      :ok = Supervisor.stop(top)
      refute Process.alive?(process)
    end
  end

  test "an isolated child that keeps failing stops no sibling" do
    bug = start_supervised!({Agent, fn -> :event end})
    test = self()
    sibling = {Agent, fn -> send(test, {:sibling, self()}) end}
    start_supervised!({Isolate, [sibling, {Buggy, {bug, test}}]})

    assert_receive {:sibling, process}, 60_000
    for _ <- 1..5, do: assert_receive(:failing, 60_000)
    assert Process.alive?(process)
  end

  defp wrap(Singleton, child), do: {Singleton, name: make_ref(), child: child}
  defp wrap(Isolate, child), do: {Isolate, [child]}
end
