defmodule Auction do
  @moduledoc "The requests of the service. A Go node or an Elixir node may handle each."

  import Auction.Requests, only: [new_id: 0, retry: 3]

  @type summary :: %{status: :open | :closed | :settled, bidder: String.t(), price: integer}
  @type result(value) :: {:ok, value} | {:error, term}

  @spec open(String.t(), pos_integer) :: result(summary)
  def open(lot, seconds), do: retry(:lots, lot, {:open, %{request: new_id(), seconds: seconds}})

  @spec bid(String.t(), String.t(), pos_integer) :: result(summary)
  def bid(lot, bidder, amount),
    do: retry(:lots, lot, {:bid, %{request: new_id(), bidder: bidder, amount: amount}})

  @spec close(String.t()) :: result(summary)
  def close(lot), do: retry(:lots, lot, {:close, nil})

  @spec show(String.t()) :: result(summary)
  def show(lot), do: retry(:lots, lot, {:show, nil})

  @spec deposit(String.t(), pos_integer) :: result(integer)
  def deposit(name, amount),
    do: retry(:accounts, name, {:deposit, %{request: new_id(), amount: amount}})

  @spec balance(String.t()) :: result(integer)
  def balance(name), do: retry(:accounts, name, {:balance, nil})
end
