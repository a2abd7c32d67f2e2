defmodule PaxosKV.Client.Error do
  @moduledoc """
  The exception raised by the `!` functions of `PaxosKV.Client`.

  `:reason` is the error reason; see `PaxosKV.Client`. `:why` is the store's explanation, or
  `nil`.
  """

  defexception [:reason, :call, :why]

  @type t :: %__MODULE__{reason: PaxosKV.Client.reason(), call: String.t(), why: binary | nil}

  @impl true
  def message(%{reason: {:bad_request, why}, call: call}), do: "#{call}: #{why}"
  def message(%{reason: {:damaged, why}, call: call}), do: "#{call}: #{why}"
  def message(%{why: why, call: call}) when why != nil, do: "#{call}: #{why}"
  def message(%{reason: reason, call: call}), do: "#{call}: #{inspect(reason)}"
end
