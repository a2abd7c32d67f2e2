defmodule PaxosKV.Client.EntityChildrenTest do
  use ExUnit.Case, async: true

  alias PaxosKV.Client.Entity
  alias PaxosKV.Client.Entity.Testing

  @moduletag :cluster
  @moduletag :capture_log
  @timeout 60_000

  defmodule Door do
    def start_link(id), do: :gen_statem.start_link(__MODULE__, id, [])
    def callback_mode, do: :handle_event_function
    def init(_id), do: {:ok, Entity.load(:closed), nil}

    def handle_event(:cast, :open, _, data) do
      :ok = Entity.save(:open, alarm: Entity.now() + 3_600_000)
      {:next_state, :open, data}
    end

    def handle_event(:cast, :crash, _, _), do: exit(:crash)

    def handle_event({:call, from}, :state, state, _),
      do: {:keep_state_and_data, {:reply, from, state}}

    def handle_event({:call, from}, {:paxos_kv, :alarm}, :open, data),
      do: {:next_state, :closed, data, {:reply, from, Entity.save(:closed)}}
  end

  defmodule Room do
    use Supervisor

    def start_link(id), do: Supervisor.start_link(__MODULE__, id)
    def init(id), do: Supervisor.init([{Agent, fn -> id end}], strategy: :one_for_one)
  end

  defmodule Score do
    use Agent

    def start_link("absent"), do: :ignore
    def start_link(id), do: Agent.start_link(fn -> Entity.load(0) end, name: name(id))
    def name(id), do: {:via, Entity, {:scores, id}}
  end

  def start_echo(_id), do: Task.start_link(&echo/0)

  defp echo do
    receive do: ({:echo, to} -> send(to, :echo))
    echo()
  end

  setup_all do
    hosts = [
      [name: :module_doors, module: Door, alarms: true],
      [name: :child_doors, start: {Door, :start_link, []}, alarms: true],
      [name: :module_rooms, module: Room],
      [name: :rooms, start: %{start: {Room, :start_link, []}, type: :supervisor}],
      [name: :scores, start: Score, remember: true],
      [name: :echoes, start: {__MODULE__, :start_echo, []}]
    ]

    Enum.each(hosts, &start_supervised!({Entity, &1}))
  end

  setup do: [id: "#{System.system_time()}"]

  for kind <- [:module_doors, :child_doors] do
    @tag kind: kind
    test "a gen_statem of #{kind} has casts, calls, state and an alarm", %{kind: kind, id: id} do
      assert Entity.cast(kind, id, :crash, @timeout) == :ok
      assert Entity.cast(kind, id, :open, @timeout) == :ok
      assert Testing.stop(kind, id, @timeout) == :ok
      assert Entity.call(kind, id, :state, @timeout) == {:ok, :open}
      assert Testing.fire_alarm(kind, id, @timeout) == :ok
      assert Testing.fire_alarm(kind, id, @timeout) == {:error, :no_alarm}
      assert :gen_statem.call({:via, :paxos_kv_entity, {kind, id}}, :state) == :closed
    end
  end

  test "a supervisor stops with its children", %{id: id} do
    assert {:ok, room} = Entity.start(:rooms, id, @timeout)
    assert Supervisor.which_children(:rooms) == [{id, room, :supervisor, [Room]}]
    assert [{Agent, agent, _, _}] = Supervisor.which_children({:via, Entity, {:rooms, id}})
    assert Entity.delete(:rooms, id, @timeout) == :ok
    refute Process.alive?(room) or Process.alive?(agent)
  end

  test "the module of a supervisor is refused with the cause", %{id: id} do
    assert {:error, {:start_failed, text}} = Entity.start(:module_rooms, id, @timeout)
    assert text =~ ~r/Room.*start function/
    assert Entity.delete(:module_rooms, id, @timeout) == :ok
  end

  test "an Agent starts under its via name, and saves", %{id: id} do
    assert {:ok, first} = Entity.start(:scores, id, @timeout)
    assert Agent.get_and_update(Score.name(id), &{Entity.save(&1 + 1), &1 + 1}, @timeout) == :ok
    assert Score.start_link(id) == {:error, {:already_started, first}}
    assert Testing.stop(:scores, id, @timeout) == :ok
    assert Agent.get(Score.name(id), &{&1, self() == first}) == {1, false}
    assert {:ok, ids} = Entity.list(:scores)
    assert id in ids
    assert Entity.delete(:scores, id, @timeout) == :ok
    assert Entity.reduce(:scores, false, &(&2 or &1 == id)) == {:ok, false}
    assert GenServer.whereis(Score.name("absent")) == nil
  end

  test "a plain process gets messages, and a cast does not prevent its stop", %{id: id} do
    assert {:ok, pid} = Entity.start(:echoes, id, @timeout)
    assert Entity.send({:echoes, id}, {:echo, self()}) == pid
    assert_receive :echo, @timeout
    assert {:error, _} = Entity.cast(:echoes, id, :ignored, 20)
    assert Testing.stop(:echoes, id, @timeout) == :ok
    refute Process.alive?(pid)
  end

  test "an invalid child is refused" do
    assert_raise ArgumentError, fn -> Entity.child_spec(name: :a, module: Room, start: Room) end
    assert {:bad_child, _} = catch_error(Entity.child_spec(name: :a, start: {Room, []}))
  end
end
