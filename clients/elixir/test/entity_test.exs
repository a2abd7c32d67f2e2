defmodule PaxosKV.Client.EntityTest do
  use ExUnit.Case, async: true

  alias PaxosKV.Client
  alias PaxosKV.Client.{Entity, Singleton}

  @moduletag :cluster
  @moduletag :capture_log
  @timeout 60_000

  defmodule Basket do
    use GenServer

    def init(id), do: {:ok, id, {:continue, :load}}
    def handle_continue(:load, _id), do: {:noreply, Entity.load([])}
    def handle_cast({:add, item}, items), do: {:noreply, [item | items]}
    def handle_call(:items, _from, items), do: {:reply, {items, Entity.token()}, items}
    def handle_call(:erase, _from, _items), do: {:stop, :normal, Entity.erase(), []}
    def terminate(:shutdown, items), do: Entity.save(items)
    def terminate(_, _), do: :ok
  end

  test "an entity keeps its state when its host restarts" do
    id = "basket #{System.system_time()}"
    host = {Entity, name: :baskets, module: Basket, deadline: @timeout}
    start_supervised!(host, id: :host)
    assert Entity.cast(:baskets, id, {:add, :apple}, @timeout) == :ok
    assert {:ok, {[:apple], first}} = Entity.call(:baskets, id, :items, @timeout)
    assert {:ok, pid} = Entity.start(:baskets, id, @timeout)
    assert :sys.get_state(pid) == [:apple]
    assert node() in Entity.hosts(:baskets)

    stop_supervised!(:host)
    assert Entity.call(:baskets, id, :items) == {:error, :not_started}
    start_supervised!(host, id: :host)
    assert {:ok, {[:apple], second}} = Entity.call(:baskets, id, :items, @timeout)
    assert second > first
    assert Entity.call(:baskets, id, :erase, @timeout) == {:ok, :ok}
  end

  test "the key of a call ends at a DateTime" do
    kind = :"keyed #{System.system_time()}"
    start_supervised!({Entity, name: kind, module: Basket, repeatable: true})
    call = &Entity.call(kind, "a", :items, once: {"key", &1}, timeout: @timeout)
    assert call.(~U[2001-01-01 00:00:00Z]) == {:error, :expired}
    assert {:ok, {[], _}} = call.(DateTime.add(DateTime.utc_now(), 3600))
  end

  test "a key refuses another request" do
    kind = :"compared #{System.system_time()}"
    start_supervised!({Entity, name: kind, module: Basket, repeatable: true})
    options = [once: {"key", {:retention, 60_000}}, timeout: @timeout]
    assert {:ok, reply} = Entity.call(kind, "a", :items, options)
    assert Entity.call(kind, "a", :erase, options) == {:error, :key_reused}
    assert Entity.call(kind, "a", :items, options) == {:ok, reply}
  end

  test "a host migrates the state of an earlier version" do
    kind = :"migrated #{System.system_time()}"
    {:ok, _} = Client.put({:paxos_kv_entity, kind, "a"}, {:idle, :apple}, mutable: true)
    host = {Entity, name: kind, module: Basket, version: 1, migrations: %{0 => &List.wrap/1}}
    start_supervised!(host)
    assert {:ok, {[:apple], _}} = Entity.call(kind, "a", :items, stale: true, timeout: @timeout)
  end

  defmodule Collector do
    use GenServer

    def init(_id), do: {:ok, nil}

    def handle_cast({:collect, test}, state) do
      send(test, {:collecting, self()})
      receive do: (:go -> send(test, {:collected, collect()}))
      {:noreply, state}
    end

    def handle_cast({:item, test, n}, state) do
      send(test, {:handled, n})
      {:noreply, state}
    end

    def handle_call(:sync, _from, state), do: {:reply, :ok, state}

    defp collect do
      receive do
        {:"$gen_cast", {:item, _, n}} -> [n | collect()]
      after
        0 -> []
      end
    end
  end

  for {mailbox, collected} <- [next: [], selective: [1, 2, 3]] do
    test "with the mailbox #{mailbox}, a receive takes the casts #{inspect(collected)}" do
      kind = :"collectors #{System.system_time()}"
      start_supervised!({Entity, name: kind, module: Collector, mailbox: unquote(mailbox)})
      :ok = Entity.cast(kind, "a", {:collect, self()}, @timeout)
      assert_receive {:collecting, pid}, @timeout
      for n <- 1..3, do: :ok = Entity.cast(kind, "a", {:item, self(), n}, @timeout)
      # The reply to this request proves that the host has passed on the casts.
      assert Entity.start(kind, "a", @timeout) == {:ok, pid}
      send(pid, :go)
      assert_receive {:collected, unquote(collected)}, @timeout
      assert Entity.call(kind, "a", :sync, @timeout) == {:ok, :ok}
      for n <- [1, 2, 3] -- unquote(collected), do: assert_received({:handled, ^n})
      refute_received {:handled, _}
    end
  end

  defmodule Broken do
    use GenServer

    def init("absent" = id), do: {:ok, _} = Base.decode16(id)
    def init(id), do: raise(ArgumentError, "no account #{id}")
  end

  test "an error in init reaches the caller in Elixir's notation" do
    start_supervised!({Entity, name: :broken, module: Broken})
    assert {:error, {:start_failed, text}} = Entity.call(:broken, "é", :items, @timeout)
    assert text =~ ~r/^\*\* \(ArgumentError\) no account é\n.*Broken.init\/1/
    assert {:error, {:start_failed, text}} = Entity.call(:broken, "absent", :items, @timeout)
    assert text =~ "** (MatchError)"
  end

  test "a host without a module only routes" do
    start_supervised!({Entity, name: :unhosted})
    assert Entity.call(:unhosted, "a", :items, 50) == {:error, :unavailable}
    assert_raise ArgumentError, fn -> Entity.child_spec(name: :unhosted, idel: 1) end
  end

  test "a call without a host names the missing child" do
    child = "{PaxosKV.Client.Entity, name: Shop.Orders}"
    call = fn -> assert Entity.call(Shop.Orders, "a", :items) == {:error, :not_started} end
    assert ExUnit.CaptureLog.capture_log(call) =~ child

    assert Entity.cast(Shop.Orders, "a", :items, timeout: 50, cause: true) ==
             {:error, {:not_started, {:missing_child, child}}}
  end

  test "a delete ends an agent that is stuck in a direct message" do
    agent = fn _id -> Agent.child_spec(fn -> 0 end) |> Map.put(:shutdown, :infinity) end
    kind = :"agents #{System.system_time()}"
    start_supervised!({Entity, name: kind, start: agent, shutdown: 100})
    {:ok, pid} = Entity.start(kind, "a", @timeout)

    Agent.cast(pid, fn _ ->
      Process.flag(:trap_exit, true)
      Process.sleep(:infinity)
    end)

    calls = Stream.repeatedly(fn -> Entity.call(kind, "a", :get, timeout: 200, cause: true) end)
    assert {:error, {_, cause}} = Enum.find(calls, &match?({:error, {_, _}}, &1))
    assert {:long_callback, "message", _} = cause
    Stream.repeatedly(fn -> Entity.delete(kind, "a", 2000) end) |> Enum.find(&(&1 == :ok))
    refute Process.alive?(pid)
  end

  test "only a forced delete ends a cast that never returns" do
    kind = :"stuck #{System.system_time()}"
    start_supervised!({Entity, name: kind, module: Collector, shutdown: 1})
    :ok = Entity.cast(kind, "a", {:collect, self()}, @timeout)
    assert_receive {:collecting, pid}, @timeout
    assert {:error, _} = Entity.delete(kind, "a", force: false, timeout: 500)
    assert Process.alive?(pid)
    deletes = Stream.repeatedly(fn -> Entity.delete(kind, "a", force: true, timeout: 2000) end)
    assert :ok in Stream.take(deletes, 20)
    refute Process.alive?(pid)
  end

  defmodule Poller do
    use GenServer

    def init(_id), do: {:ok, send(self(), :poll)}

    def handle_info(:poll, state) do
      send(self(), :poll)
      Process.sleep(10)
      {:noreply, state}
    end
  end

  test "an interruptible entity stops as idle during an endless job" do
    kind = :"pollers #{System.system_time()}"
    start_supervised!({Entity, name: kind, module: Poller, idle: 100, interruptible: true})
    {:ok, pid} = Entity.start(kind, "a", @timeout)
    monitor = Process.monitor(pid)
    assert_receive {:DOWN, ^monitor, _, _, reason}, @timeout
    assert reason in [:shutdown, :noproc]
  end

  test "a singleton starts again after its child function has been recompiled twice" do
    name = {__MODULE__, System.system_time()}
    app = compile_app(1)
    keeper = start_supervised!({Singleton, name: name, child: app.child(self())})
    assert_receive {:started, first}, @timeout
    Enum.each([2, 3], &compile_app/1)
    :ok = Client.delete({:paxos_kv_singleton, name}, first)
    assert_receive {:started, second}, @timeout
    assert second > first
    assert Process.alive?(keeper)
  end

  def announce(to, rev), do: send(to, {:started, rev})

  # Replaces the module as `recompile` does.
  defp compile_app(version) do
    :code.purge(__MODULE__.App)
    :code.delete(__MODULE__.App)

    [{app, _}] =
      Code.compile_string("""
      defmodule #{inspect(__MODULE__)}.App do
        def version, do: #{version}

        def child(to) do
          fn rev -> %{id: :it, start: {Agent, :start_link, [#{__MODULE__}, :announce, [to, rev]]}} end
        end
      end
      """)

    app
  end
end
