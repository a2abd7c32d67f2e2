defmodule Auction.Lot do
  @moduledoc """
  An item on sale. It is `:open`, then `:closed` with its winner, and `:settled` once that has paid.
  An idle lot has no process, and its alarm starts it.
  """

  use GenServer
  import Auction.Account, only: [is_amount: 1]
  alias Auction.Requests
  alias PaxosKV.Client.Entity

  @new %{status: nil, bidder: "", price: 0, requests: []}
  @max_seconds 30 * 24 * 60 * 60

  # The merge adds the fields that older code has not saved, and keeps those of newer code.
  @impl true
  def init(id), do: {:ok, {id, Map.merge(@new, Entity.load(%{}))}}

  # An alarm is repeated unless its reply is :ok.
  @impl true
  def handle_call({:paxos_kv, :alarm}, _from, {id, lot}) do
    case on_alarm(id, lot) do
      {:ok, lot} -> {:reply, :ok, {id, lot}}
      error -> {:reply, error, {id, lot}}
    end
  end

  def handle_call(request, _from, {id, lot}) do
    case handle(request, lot) do
      {:ok, lot} -> {:reply, {:ok, Map.take(lot, [:status, :bidder, :price])}, {id, lot}}
      error -> {:reply, error, {id, lot}}
    end
  end

  defp handle({:open, %{request: request, seconds: seconds}}, lot)
       when seconds in 1..@max_seconds do
    cond do
      request in lot.requests -> {:ok, lot}
      lot.status != nil -> {:error, :exists}
      true -> lot |> Requests.add(request) |> open(seconds)
    end
  end

  defp handle({:bid, %{request: request, bidder: bidder, amount: amount}}, lot)
       when is_binary(bidder) and is_amount(amount) do
    cond do
      request in lot.requests -> {:ok, lot}
      # The alarm may be late.
      lot.status != :open or Entity.now() >= Entity.alarm() -> {:error, :not_open}
      amount <= lot.price -> {:error, :too_low}
      true -> %{lot | bidder: bidder, price: amount} |> Requests.add(request) |> save()
    end
  end

  defp handle({:close, _}, %{status: :open} = lot), do: close(lot)
  defp handle({:close, _}, lot), do: show(lot)
  defp handle({:show, _}, lot), do: show(lot)
  defp handle(_request, _lot), do: {:error, :bad_request}

  defp on_alarm(_id, %{status: :open} = lot), do: close(lot)
  defp on_alarm(id, lot), do: settle(id, lot)

  defp open(lot, seconds), do: save(%{lot | status: :open}, alarm: Entity.now() + seconds * 1000)

  # Ends the bidding, and leaves the charge to an immediate alarm. If it charged the winner itself,
  # a crash before its save would reopen a lot that has been paid for.
  defp close(lot), do: save(%{lot | status: :closed}, alarm: Entity.now())

  defp show(%{status: nil}), do: {:error, :not_found}
  defp show(lot), do: {:ok, lot}

  # Charges the winner exactly once: the alarm is repeated after an error or a crash, and the
  # account ignores a second charge for the lot.
  defp settle(id, lot) do
    with :ok <- charge(id, lot) do
      save(%{lot | status: :settled}, alarm: :cancel)
    end
  end

  defp charge(_id, %{price: 0}), do: :ok

  defp charge(id, lot) do
    case Entity.call(:accounts, lot.bidder, {:charge, %{lot: id, price: lot.price}}) do
      {:ok, {:ok, _balance}} -> :ok
      failure -> {:error, {:charge_failed, failure}}
    end
  end

  defp save(lot, options \\ []) do
    with :ok <- Entity.save(lot, options), do: {:ok, lot}
  end
end
