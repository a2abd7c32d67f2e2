defmodule Auction.HandlersTest do
  use ExUnit.Case, async: true
  alias Auction.{Account, Lot}
  alias PaxosKV.Client.Entity.Testing

  @alarm {:paxos_kv, :alarm}

  # Starts a simulated entity from its saved state, and returns its reply and what it has saved.
  defp call(entity, module, request) do
    Testing.run(entity, fn ->
      {:ok, state} = module.init("id")
      {:reply, reply, _state} = module.handle_call(request, {self(), make_ref()}, state)
      reply
    end)
  end

  defp bid(request, bidder, amount), do: {:bid, %{request: request, bidder: bidder, amount: amount}}

  setup do
    {{:ok, _}, lot} = call(%{now: 1000}, Lot, {:open, %{request: "opening", seconds: 60}})
    {{:ok, _}, lot} = call(lot, Lot, bid("first", "ann", 30))
    %{lot: lot}
  end

  test "low and late bids fail, but a repeated one succeeds", %{lot: lot} do
    assert {{:error, :too_low}, _} = call(lot, Lot, bid("low", "bob", 30))

    lot = %{lot | now: lot.alarm}
    assert {{:error, :not_open}, _} = call(lot, Lot, bid("late", "bob", 40))
    assert {{:ok, %{bidder: "ann"}}, _} = call(lot, Lot, bid("first", "ann", 30))
  end

  test "the alarm closes the lot, and fails while no account is reachable", %{lot: lot} do
    assert lot.alarm == 61_000
    assert {:ok, lot} = call(%{lot | now: 61_005}, Lot, @alarm)
    assert %{state: %{status: :closed}, alarm: 61_005} = lot
    assert {{:error, {:charge_failed, _}}, ^lot} = call(lot, Lot, @alarm)
  end

  test "repeated deposits and charges count once" do
    deposit = {:deposit, %{request: "1", amount: 100}}
    charge = {:charge, %{lot: "lamp", price: 30}}
    {replies, _} = Enum.map_reduce([deposit, charge, deposit, charge], %{}, &call(&2, Account, &1))
    assert replies == [ok: 100, ok: 70, ok: 70, ok: 70]
  end
end
