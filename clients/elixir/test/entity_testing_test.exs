defmodule PaxosKV.Client.EntityTestingTest do
  use ExUnit.Case, async: true

  alias PaxosKV.Client.Entity
  alias PaxosKV.Client.Entity.Testing

  doctest Testing

  test "a save keeps or cancels the alarm, and an erase removes both" do
    entity = %{state: 1, alarm: 5}
    assert Testing.run(entity, &Entity.alarm/0) == {5, entity}
    assert Testing.run(entity, fn -> Entity.save(2) end) == {:ok, %{state: 2, alarm: 5}}
    assert Testing.run(entity, fn -> Entity.save(2, alarm: :cancel) end) == {:ok, %{state: 2}}
    assert Testing.run(entity, &Entity.erase/0) == {:ok, %{}}
  end

  test "a new entity has neither state nor alarm" do
    read = fn -> {Entity.load(:new), Entity.alarm(), Entity.token()} end
    assert Testing.run(read) == {{:new, nil, 1}, %{}}
  end

  test "a DateTime is rounded up" do
    save = fn -> Entity.save(1, alarm: ~U[1970-01-01 00:00:01.000001Z]) end
    assert {:ok, %{alarm: 1001}} = Testing.run(save)
  end

  test "a keyed call saves its reply and a timer, which an erase cancels" do
    remind = fn ->
      {ticket, timer} = Entity.message(:lots, "a", :close, at: ~U[1970-01-01 00:00:01.000001Z])
      :ok = Entity.save(1, reply: :open, post: [timer], cancel: nil)
      ticket
    end

    {ticket, entity} = Testing.run([once: true, now: 5], remind)
    assert %{reply: :open, messages: [%{ticket: ^ticket, request: :close, at: 1001}]} = entity
    assert {:ok, %{messages: []}} = Testing.run(entity, fn -> Entity.erase(cancel: ticket) end)
  end

  test "an invalid option raises, which ends the simulation" do
    for option <- [alarm: 253_402_300_800_000, alarm: nil, alram: 1] do
      assert catch_error(Testing.run(fn -> Entity.save(1, [option]) end)) == {:bad_option, option}
    end

    assert catch_error(Entity.load(0)) == :not_an_entity
    assert catch_error(Testing.run([stat: 1], fn -> :ok end)) == {:bad_option, {:stat, 1}}
  end
end
