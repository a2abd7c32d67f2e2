defmodule Auction.Requests do
  @moduledoc "Request ids, which make a change safe to repeat."

  alias PaxosKV.Client.Entity

  # It must exceed the number of changes that an entity gets while one caller retries.
  @max_recent 100
  @max_attempts 5
  @retry_delay_ms 200

  @spec new_id() :: String.t()
  def new_id, do: Base.encode32(:crypto.strong_rand_bytes(15))

  @doc "Adds a request id to a state, so that a change and its id are saved together."
  @spec add(map, String.t()) :: map
  def add(state, id), do: %{state | requests: Enum.take(state.requests ++ [id], -@max_recent)}

  @doc """
  Repeats a request until the entity replies. After `:indeterminate` the entity may have applied it,
  so every attempt has the same request id. For the same reason, the outcome is unknown if no
  attempt gets a reply.
  """
  @spec retry(atom, Entity.id(), term, pos_integer) :: Auction.result(term)
  def retry(kind, id, request, attempts \\ @max_attempts) do
    case Entity.call(kind, id, request) do
      {:ok, reply} ->
        reply

      {:error, reason} when reason in [:indeterminate, :busy, :unavailable] and attempts > 1 ->
        Process.sleep(@retry_delay_ms)
        retry(kind, id, request, attempts - 1)

      error ->
        error
    end
  end
end
