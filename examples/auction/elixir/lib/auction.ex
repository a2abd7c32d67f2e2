defmodule Auction do
  @moduledoc """
  The requests of the service. A Go node or an Elixir node may handle each. A change is a keyed
  call, which takes effect once although it is repeated through crashes.
  """

  alias PaxosKV.Client.Entity

  @type summary :: %{status: :open | :closed | :settled, bidder: String.t(), price: integer}
  @type result(value) :: {:ok, value} | {:error, term}

  @spec open(String.t(), pos_integer) :: result(summary)
  def open(lot, seconds), do: call(:lots, lot, {:open, seconds}, once: true)

  @spec bid(String.t(), String.t(), pos_integer) :: result(summary)
  def bid(lot, bidder, amount),
    do: call(:lots, lot, {:bid, %{bidder: bidder, amount: amount}}, once: true)

  @spec close(String.t()) :: result(summary)
  def close(lot), do: call(:lots, lot, {:close, nil}, once: true)

  @spec show(String.t()) :: result(summary)
  def show(lot), do: call(:lots, lot, {:show, nil})

  @spec deposit(String.t(), pos_integer) :: result(integer)
  def deposit(name, amount), do: call(:accounts, name, {:deposit, amount}, once: true)

  @spec balance(String.t()) :: result(integer)
  def balance(name), do: call(:accounts, name, {:balance, nil})

  defp call(kind, id, request, options \\ []) do
    with {:ok, reply} <- Entity.call(kind, id, request, options), do: reply
  end
end
