defmodule PaxosKV.Client.Entity.Testing do
  @moduledoc """
  Functions for the tests of entities.

  `run/2` tests callbacks without a cluster. With a cluster, such as that of
  `PaxosKV.Client.Store`, `stop/3`, `fire_alarm/3` and `fire_message/2` replace the wait for an idle
  stop, an alarm and a timer.
  """

  alias PaxosKV.Client.Entity

  @typedoc """
  A simulated entity. All keys are optional.

    * `:kind`, `:id` - with both, an erase drops the timers that the entity has posted to itself
    * `:state`, `:alarm` - what the entity has saved
    * `:messages` - what it has posted and not canceled: see `t:pending/0`
    * `:once` - `true` simulates a keyed call. The first save replaces this key with its `:reply`.
    * `:now` - the result of `PaxosKV.Client.Entity.now/0` (default: the local clock)
    * `:token` - the result of `PaxosKV.Client.Entity.token/0` (default 1)
    * `:value_limit` - the store's limit `value`, in bytes (default 16 MiB). A save that the store
      would refuse raises the Erlang error `{:too_large, _}`.
  """
  @type entity :: :paxos_kv_entity_testing.entity()

  @typedoc """
  A pending or a rejected message: a map with its `:ticket`, the `:kind` and `:id` of its receiver,
  and its `:request`, `:at`, `:follows`, `:timer`, `:failures` and `:error`.
  """
  @type pending :: :paxos_kv_entity_testing.pending()

  @doc """
  Calls `fun` in the calling process, where the functions `load`, `save`, `erase`, `message`,
  `alarm`, `now` and `token` of `PaxosKV.Client.Entity` use `entity` instead of the store. It
  returns the result of `fun`, and the entity after its saves.

      iex> alias PaxosKV.Client.Entity
      iex> Entity.Testing.run([state: 7, now: 1000], fn ->
      ...>   Entity.save(Entity.load(0) + 1, alarm: Entity.now() + 500)
      ...> end)
      {:ok, %{state: 8, alarm: 1500, now: 1000}}

  Call your callbacks in `fun`. To test an alarm, pass `{:paxos_kv, :alarm}` to `handle_call/3`.
  To test a message, pass its request.
  """
  @spec run(entity | keyword, (() -> result)) :: {result, entity} when result: term
  def run(entity \\ [], fun), do: :paxos_kv_entity_testing.run(Map.new(entity), fun)

  @doc """
  Returns what `PaxosKV.Client.Entity.load/1` returns for a state that was saved with an earlier
  version, on a host with these options. Use the result as the `:state` of `run/2`. It raises the
  Erlang error `{:start_failed, text}` if a migration fails, or the host's version is too low.

      iex> alias PaxosKV.Client.Entity
      iex> Entity.Testing.migrate(7, 0, version: 1, migrations: %{0 => &%{balance: &1}})
      %{balance: 7}
  """
  @spec migrate(term, non_neg_integer, [Entity.option()]) :: term
  def migrate(state, version, host_options) do
    options = Keyword.drop(host_options, [:name, :module, :start])
    :paxos_kv_entity_testing.migrate(state, version, options)
  end

  @doc """
  Stops an entity as if it were idle, and returns when its host has released it. The state and the
  alarm remain, so the next request shows what the entity has saved.
  """
  @spec stop(atom, Entity.id(), timeout) :: :ok | {:error, Entity.reason()}
  defdelegate stop(name, id, timeout \\ 5000), to: :paxos_kv_entity_testing

  @doc """
  Fires the pending alarm of an entity now, after the requests that are queued, and returns when
  the outcome is saved. It starts the entity if necessary. In the callback,
  `PaxosKV.Client.Entity.now/0` returns at least the alarm's time.

  The error is `{:failed, text}` after a reply other than `:ok`, and `:indeterminate` after a crash.
  """
  @spec fire_alarm(atom, Entity.id(), timeout) ::
          :ok | {:error, :no_alarm | {:failed, binary} | Entity.reason()}
  defdelegate fire_alarm(name, id, timeout \\ 5000), to: :paxos_kv_entity_testing

  @doc "Returns the messages to an entity that have not ended, the earliest first."
  @spec pending(atom, Entity.id()) :: {:ok, [pending]} | {:error, :paxos_kv.reason()}
  defdelegate pending(name, id), to: :paxos_kv_entity_testing

  @doc """
  Returns the messages that an entity has rejected, the earliest first: see
  `PaxosKV.Client.Entity.reject/1`.
  """
  @spec rejected(atom, Entity.id()) :: {:ok, [pending]} | {:error, :paxos_kv.reason()}
  defdelegate rejected(name, id), to: :paxos_kv_entity_testing

  @doc """
  Ends the wait of a message for its time or its backoff, and returns when the outcome is saved. The
  message still waits for its predecessors. In the callback, `PaxosKV.Client.Entity.now/0` returns
  at least the message's time.

  The error is `{:failed, text}` if the attempt has failed, and `:no_message` if the message had
  ended before. A rejection is an outcome too: see `rejected/2`.
  """
  @spec fire_message(Entity.ticket(), timeout) ::
          :ok | {:error, :no_message | {:failed, binary} | Entity.reason() | :paxos_kv.reason()}
  defdelegate fire_message(ticket, timeout \\ 5000), to: :paxos_kv_entity_testing

  @doc """
  Makes a rejected message pending again, and continues like `fire_message/2`. The error is
  `:no_message` if no rejected message has the ticket.
  """
  @spec retry_rejected(Entity.ticket(), timeout) ::
          :ok | {:error, :no_message | {:failed, binary} | Entity.reason() | :paxos_kv.reason()}
  defdelegate retry_rejected(ticket, timeout \\ 5000), to: :paxos_kv_entity_testing
end
