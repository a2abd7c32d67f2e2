defmodule PaxosKV.Client.Entity do
  @moduledoc """
  Runs one `GenServer` per id in the cluster, with state that survives its node.

  An entity is a plain `GenServer` module, whose `init/1` receives the id:

      defmodule Account do
        use GenServer
        alias PaxosKV.Client.Entity

        def init(_id), do: {:ok, Entity.load(0)}

        def handle_call(:visit, _from, visits) do
          :ok = Entity.save(visits + 1)
          {:reply, visits + 1, visits + 1}
        end
      end

  Add the host of its kind to the supervision tree of every node, after `PaxosKV.Client`:

      {PaxosKV.Client.Entity, name: :accounts, module: Account, idle: 60_000}

  Then call it from any of them:

      {:ok, 1} = PaxosKV.Client.Entity.call(:accounts, "alice", :visit)

  An entity starts on its first request. The entities spread evenly over the hosts, and move when a
  host joins, stops or fails. Go programs can host and call the same kind.

  ## Guarantees

  A stale instance can never overwrite the state of its successor, and a request is delivered at
  most once. Two instances of an entity can overlap briefly, for example when a suspended machine
  resumes, so a reply without a save can be stale. Pass `token/0` to other resources.

  A host that is partitioned from the store stops its instances within 500 ms, and unsaved state is
  lost. The repository's `docs/entities.md` has the lifecycle and the limits.

  ## Stopping

  An instance that moves or is idle first handles its casts, and replies to the calls that it has
  begun. Its `terminate/2` then runs with the reason `:shutdown`, even if it does not trap exits,
  and may save. A host that its supervisor stops moves all its entities in this way, within the
  option `:shutdown`. Other moves have no deadline. The kind stays callable from that node.

  The pid in the `from` of `handle_call/3` is that of a local process, not of the caller.
  """

  @typedoc "At most 1,024 bytes."
  @type id :: binary

  @typedoc """
  Only after `:indeterminate` may an instance have received the request.

    * `:indeterminate` - the instance or its host exited, a save failed, or the time ran out
    * `:unavailable` - no host accepted the request in time
    * `:busy` - too many requests are waiting
    * `{:start_failed, text}`, `:ignore` - the last start failed, or `init/1` returned `:ignore`
    * `:too_large` - the id or the request is too large
    * `:not_started` - this node has started no host of the kind, or it has stopped and no node
      has one
  """
  @type reason :: :paxos_kv_entity.reason()

  @type option ::
          {:name, atom}
          | {:module, module | nil}
          | {:idle, timeout}
          | {:remember, boolean}
          | {:shutdown, pos_integer}

  @doc """
  Returns the child spec of this node's host of a kind. Give all its hosts the same options.

    * `:name` - the kind, and the local name of the host (required)
    * `:module` - the `GenServer` module; without it, the host only routes requests
    * `:idle` - stops an instance that has had no request for this many milliseconds
      (default `:infinity`)
    * `:remember` - restarts an entity without a request, until it exits with the reason `:normal`
      or is idle (default `false`)
    * `:shutdown` - the milliseconds for a stopping host to move all its entities
      (default 10,000)
  """
  @spec child_spec([option]) :: Supervisor.child_spec()
  def child_spec(options) do
    options = Keyword.validate!(options, [:name, :module, :idle, :remember, :shutdown])
    {name, options} = Keyword.pop!(options, :name)
    {module, options} = Keyword.pop(options, :module)
    :paxos_kv_entity.child_spec(name, module || :undefined, options)
  end

  @doc """
  Sends a `GenServer` call to an entity, and starts the entity if necessary. The call waits while
  the entity moves. After `:indeterminate` one instance may have handled the request, and after any
  other error none has. To call without blocking, wrap this function in `Task.async/1`.
  """
  @spec call(atom, id, term, timeout) :: {:ok, term} | {:error, reason}
  defdelegate call(name, id, request, timeout \\ 5000), to: :paxos_kv_entity

  @doc """
  Like `call/4`, but sends a cast. It returns when the entity's host has queued the message. The
  instance or its successor handles the casts of one process once and in order, unless that host
  fails or its drain runs out of time.
  """
  @spec cast(atom, id, term, timeout) :: :ok | {:error, reason}
  defdelegate cast(name, id, message, timeout \\ 5000), to: :paxos_kv_entity

  @doc "Starts an entity unless it is running, and returns its current instance."
  @spec start(atom, id, timeout) :: {:ok, pid} | {:error, reason}
  defdelegate start(name, id, timeout \\ 5000), to: :paxos_kv_entity

  @doc "Returns the nodes that accept entities of the kind, as far as this node knows."
  @spec hosts(atom) :: [node]
  defdelegate hosts(name), to: :paxos_kv_entity

  @doc """
  Returns the state that the calling entity saved last, or `default` if there is none.

  This function, `save/1`, `erase/0` and `token/0` also work in the child of a singleton. In any
  other process they raise the Erlang error `:not_an_entity`.
  """
  @spec load(term) :: term
  defdelegate load(default), to: :paxos_kv_entity

  @doc """
  Replaces the state of the calling entity, with one swap. It also works in `init/1` and
  `terminate/2`. If the save fails, the instance is killed before it can reply, because its memory
  may differ from the store. The host logs the cause.
  """
  @spec save(term) :: :ok
  defdelegate save(state), to: :paxos_kv_entity

  @doc "Like `save/1`, but removes the state. The entity's key is erased when the instance stops."
  @spec erase() :: :ok
  defdelegate erase(), to: :paxos_kv_entity

  @doc """
  Returns the fencing token of the calling instance, which is higher than that of every earlier
  instance of the entity. It is the counter of a rev, as in Go.
  """
  @spec token() :: pos_integer
  defdelegate token(), to: :paxos_kv_entity
end
