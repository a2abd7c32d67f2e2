defmodule Auction.Lot do
  @moduledoc """
  An item on sale. It is `:open`, then `:closed` with its winner, and `:settled` once that has paid.
  An idle lot has no process, and its timer starts it.
  """

  use GenServer
  import Auction.Account, only: [is_amount: 1]
  alias PaxosKV.Client.Entity

  @new %{status: nil, bidder: "", price: 0, ends_at: 0, timer: ""}
  @max_seconds 30 * 24 * 60 * 60
  # The name of a bidder is the id of an account.
  @max_name_bytes 1024

  # The merge adds the fields that older code has not saved, and keeps those of newer code.
  @impl true
  def init(id), do: {:ok, {id, Map.merge(@new, Entity.load(%{}))}}

  # A lot that version 0 has saved has an alarm instead of a timer, until it is settled.
  @impl true
  def handle_call({:paxos_kv, :alarm}, _from, {id, lot}) do
    {_reply, lot} = sell(id, lot)
    {:reply, :ok, {id, lot}}
  end

  def handle_call(request, _from, {id, lot}) do
    {reply, lot} = handle(request, id, lot)
    {:reply, reply, {id, lot}}
  end

  defp handle({:open, seconds}, id, lot) when seconds in 1..@max_seconds do
    if lot.status == nil, do: open(id, lot, seconds), else: {{:error, :exists}, lot}
  end

  defp handle({:bid, %{bidder: bidder, amount: amount}}, _id, lot)
       when is_binary(bidder) and byte_size(bidder) <= @max_name_bytes and is_amount(amount) do
    cond do
      lot.status != :open or has_ended(lot) -> {{:error, :not_open}, lot}
      amount <= lot.price -> {{:error, :too_low}, lot}
      true -> save(%{lot | bidder: bidder, price: amount})
    end
  end

  defp handle({:close, _}, id, %{status: :open} = lot), do: sell(id, lot)
  defp handle({:settle, _}, _id, %{status: :closed} = lot), do: save(%{lot | status: :settled})
  defp handle({name, _}, _id, lot) when name in [:close, :settle, :show], do: {show(lot), lot}
  defp handle(_request, _id, lot), do: {{:error, :bad_request}, lot}

  defp open(id, lot, seconds) do
    ends_at = Entity.now() + seconds * 1000
    {timer, close} = Entity.message(:lots, id, {:close, nil}, at: ends_at)
    save(%{lot | status: :open, ends_at: ends_at, timer: timer}, post: [close])
  end

  # The timer may be late, and so may the alarm of version 0.
  defp has_ended(lot), do: Entity.now() >= (Entity.alarm() || lot.ends_at)

  # Ends the bidding. The messages commit with the status, so the winner pays exactly once.
  defp sell(id, lot) do
    {paid, charges} = charge(lot)
    {_ticket, settle} = Entity.message(:lots, id, {:settle, nil}, follows: paid)
    save(%{lot | status: :closed}, post: charges ++ [settle], cancel: lot.timer, alarm: :cancel)
  end

  defp charge(%{price: 0}), do: {nil, []}

  defp charge(lot) do
    {ticket, charge} = Entity.message(:accounts, lot.bidder, {:charge, lot.price})
    {ticket, [charge]}
  end

  defp show(%{status: nil}), do: Entity.reject(:not_found)
  defp show(lot), do: {:ok, Map.take(lot, [:status, :bidder, :price])}

  # The reply is saved with the state, so that a repeated keyed call gets it too.
  defp save(lot, options \\ []) do
    reply = show(lot)
    :ok = Entity.save(lot, [reply: reply] ++ options)
    {reply, lot}
  end
end
