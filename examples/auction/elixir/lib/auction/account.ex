defmodule Auction.Account do
  @moduledoc "The account of a bidder. Each request is safe to repeat, and returns the balance."

  use GenServer
  alias Auction.Requests
  alias PaxosKV.Client.Entity

  # The lots that were charged are not in :requests, because an alarm can be repeated after any
  # number of other requests.
  @new %{balance: 0, lots: [], requests: []}

  @doc "Checks that `n` is valid as a deposit or a bid."
  defguard is_amount(n) when n in 1..1_000_000_000

  @impl true
  def init(_name), do: {:ok, Map.merge(@new, Entity.load(%{}))}

  @impl true
  def handle_call({:deposit, %{request: request, amount: amount}}, _from, account)
      when is_amount(amount) do
    if request in account.requests,
      do: reply(account),
      else: %{account | balance: account.balance + amount} |> Requests.add(request) |> save()
  end

  def handle_call({:charge, %{lot: lot, price: price}}, _from, account) do
    if lot in account.lots,
      do: reply(account),
      else: save(%{account | balance: account.balance - price, lots: account.lots ++ [lot]})
  end

  def handle_call({:balance, _}, _from, account), do: reply(account)
  def handle_call(_request, _from, account), do: {:reply, {:error, :bad_request}, account}

  defp save(account) do
    :ok = Entity.save(account)
    reply(account)
  end

  defp reply(account), do: {:reply, {:ok, account.balance}, account}
end
