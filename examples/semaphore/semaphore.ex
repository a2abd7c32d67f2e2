defmodule MyApp.Semaphore do
  @moduledoc """
  A counting semaphore whose permits are locks. A further lock queues the waiters, so only the
  first waiter watches the permits.
  """

  alias PaxosKV.Client

  @doc "Waits for one of `count` permits. `PaxosKV.Client.unlock/1` frees it."
  @spec acquire(term, pos_integer) ::
          {:ok, Client.lock(), {permit :: pos_integer, Client.rev()}} | {:error, Client.reason()}
  def acquire(name, count) do
    with {:ok, queue} <- Client.lock({__MODULE__, name, :queue}, timeout: :infinity) do
      permits = {__MODULE__, name, :permit}

      result =
        with {:ok, watch} <- Client.watch_prefix(permits) do
          result = take(permits, 1, count, watch)
          Client.unwatch(watch)
          result
        end

      _ = Client.unlock(queue)
      result
    end
  end

  # Tries the permits from `permit` on. If all are held, waits until one may be free.
  @spec take(tuple, pos_integer, pos_integer, Client.watch()) ::
          {:ok, Client.lock(), {pos_integer, Client.rev()}} | {:error, Client.reason()}
  defp take(permits, permit, count, watch) when permit <= count do
    case Client.try_lock(Tuple.insert_at(permits, 3, permit), rev: true) do
      {:ok, lock, rev} -> {:ok, lock, {permit, rev}}
      {:error, why} when why in [:locked, :never_free] -> take(permits, permit + 1, count, watch)
      error -> error
    end
  end

  defp take(permits, permit, count, watch) do
    receive do
      {:paxos_kv, ^watch, {:chosen, _, _, _, _}} -> take(permits, permit, count, watch)
      {:paxos_kv, ^watch, :closed} -> {:error, :closed}
      {:paxos_kv, ^watch, _maybe_freed} -> take(permits, 1, count, watch)
    end
  end
end
