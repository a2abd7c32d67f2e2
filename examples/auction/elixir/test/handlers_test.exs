defmodule Auction.HandlersTest do
  use ExUnit.Case, async: true
  alias Auction.{Account, Lot}
  alias PaxosKV.Client.Entity.Testing

  # Starts a simulated entity from its saved state, and returns its reply and what it has saved.
  defp call(entity, module, request) do
    Testing.run(entity, fn ->
      {:ok, state} = module.init("id")
      {:reply, reply, _state} = module.handle_call(request, {self(), make_ref()}, state)
      reply
    end)
  end

  defp bid(bidder, amount), do: {:bid, %{bidder: bidder, amount: amount}}

  setup do
    {{:ok, _}, lot} = call(%{now: 1000}, Lot, {:open, 60})
    {{:ok, _}, lot} = call(lot, Lot, bid("ann", 30))
    %{lot: lot}
  end

  test "low, late and invalid bids fail", %{lot: lot} do
    assert {{:error, :too_low}, _} = call(lot, Lot, bid("bob", 30))
    assert {{:error, :not_open}, _} = call(%{lot | now: 61_000}, Lot, bid("bob", 40))
    assert {{:error, :bad_request}, _} = call(lot, Lot, bid(String.duplicate("b", 1025), 40))
  end

  test "the timer closes the lot, which is settled after the charge", %{lot: lot} do
    assert [%{kind: :lots, id: "id", at: 61_000, request: close}] = lot.messages
    assert {{:ok, %{status: :closed}}, lot} = call(%{lot | now: 61_000}, Lot, close)
    assert [%{kind: :accounts, id: "ann"} = charge, %{kind: :lots} = settle] = lot.messages
    assert settle.follows == [charge.ticket]
    assert {{:ok, -30}, _} = call(%{}, Account, charge.request)
    assert {{:ok, %{status: :settled}}, _} = call(lot, Lot, settle.request)
  end

  test "a second close charges nothing", %{lot: lot} do
    {_, closed} = call(lot, Lot, {:close, nil})
    assert {{:ok, %{status: :closed}}, ^closed} = call(closed, Lot, {:close, nil})
  end

  test "a keyed call saves its reply", %{lot: lot} do
    assert {{:ok, 100}, %{reply: {:ok, 100}}} = call(%{once: true}, Account, {:deposit, 100})
    assert {reply, %{reply: reply}} = call(Map.put(lot, :once, true), Lot, bid("bob", 40))
  end

  test "the alarm finishes a lot of version 0" do
    state = %{status: :open, bidder: "ann", price: 30, requests: ["1"]}
    assert {{:ok, _}, lot} = call(%{state: state, alarm: 2000, now: 1000}, Lot, bid("bob", 40))
    assert {:ok, lot} = call(%{lot | now: 2000}, Lot, {:paxos_kv, :alarm})
    assert [%{id: "bob", request: {:charge, 40}}, %{request: {:settle, nil}}] = lot.messages
    refute Map.has_key?(lot, :alarm)
  end
end
