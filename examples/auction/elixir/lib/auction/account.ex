defmodule Auction.Account do
  @moduledoc "The account of a bidder. Each request returns the balance."

  use GenServer
  alias PaxosKV.Client.Entity

  @new %{balance: 0}

  @doc "Checks that `n` is valid as a deposit or a bid."
  defguard is_amount(n) when n in 1..1_000_000_000

  @impl true
  def init(_name), do: {:ok, Map.merge(@new, Entity.load(%{}))}

  @impl true
  def handle_call({:deposit, amount}, _from, account) when is_amount(amount),
    do: add(account, amount)

  def handle_call({:charge, price}, _from, account) when is_integer(price), do: add(account, -price)
  def handle_call({:balance, _}, _from, account), do: {:reply, {:ok, account.balance}, account}
  def handle_call(_request, _from, account), do: {:reply, {:error, :bad_request}, account}

  # The reply is saved with the state, so that a repeated keyed call gets it too.
  defp add(account, amount) do
    account = %{account | balance: account.balance + amount}
    reply = {:ok, account.balance}
    :ok = Entity.save(account, reply: reply)
    {:reply, reply, account}
  end
end
