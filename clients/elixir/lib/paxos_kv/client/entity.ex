defmodule PaxosKV.Client.Entity do
  @moduledoc """
  Runs one process per id in the cluster, with state that survives its node.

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

  A node that only calls the kind needs the child `{PaxosKV.Client.Entity, name: :accounts}`.

  An entity starts on its first request. The entities spread evenly over the hosts, and move when a
  host joins, stops or fails. Go programs can host and call the same kind.

  ## Alarms

  With `alarms: true`, each entity has one durable alarm, which `save/2` sets. It arrives as a call,
  at least once and never early, and starts the entity if necessary:

      def handle_call({:paxos_kv, :alarm}, _from, _visits) do
        :ok = Entity.save(0)
        {:reply, :ok, 0}
      end

  The reply `:ok` ends the alarm, unless the callback has set another. After any other reply or a
  crash, the alarm repeats with a backoff. See `PaxosKV.Client.Entity.Testing` for tests.

  ## Keyed calls and messages

  With `repeatable: true`, a kind accepts keyed calls and durable messages, which take effect once
  through crashes: see `call/4` and `message/4`. Both arrive as calls, and commit with the first
  save of their callback. The callback may run again until then.

      def handle_call({:transfer, to, amount}, _from, balance) do
        {_ticket, deposit} = Entity.message(:accounts, to, {:deposit, amount})
        :ok = Entity.save(balance - amount, reply: :ok, post: [deposit])
        {:reply, :ok, balance - amount}
      end

  A reply without a save commits with the stored state. A callback that neither replies nor saves
  kills its instance.

  ## Versions

  When the shape of the state changes, raise the option `:version`, and give the option
  `:migrations` a function for the previous version. `load/1` then returns the state in its new
  shape:

      {PaxosKV.Client.Entity,
       name: :accounts, module: Account, version: 1, migrations: %{0 => &Account.from_version_0/1}}

  ## Other processes

  The option `:start` runs any OTP child, such as an `Agent` or a `Supervisor`, and stops it as a
  supervisor would. Each entity has a `:via` name: see `whereis_name/1`.

      {PaxosKV.Client.Entity, name: :scores, start: {Score, :start_link, []}}

      Agent.get({:via, PaxosKV.Client.Entity, {:scores, "alice"}}, & &1)

  ## Guarantees

  A stale instance can never overwrite the state of its successor, and a plain request is delivered
  at most once. Every reply is linearizable: one without a save leaves only after a quorum has
  confirmed that the instance has no successor. Two instances of an entity can still overlap
  briefly, for example when a suspended machine resumes, so pass `token/0` to other resources.

  A host that is partitioned from the store stops its instances within 500 ms, and unsaved state is
  lost. The repository's `docs/reference/entities.md` has the guarantees and the limits.

  ## Stopping

  An instance that moves or is idle serves until it has no callback, cast or unanswered call in
  progress. Its `terminate/2` then runs with the reason `:shutdown`, even if it does not trap exits,
  and may save. A host that its supervisor stops moves all its entities within the option
  `:shutdown`, and hands the casts that are left to their next hosts. Other moves have no deadline.
  The kind stays callable from that node.

  The pid in the `from` of `handle_call/3` is that of a local process, not of the caller.
  """

  import Kernel, except: [send: 2]

  @typedoc "At most 1,024 bytes."
  @type id :: binary

  @typedoc "Unix time in milliseconds."
  @type time :: integer

  @typedoc """
  Only after `:indeterminate`, `:expired` or `:full` may an instance have received the request.

    * `:indeterminate` - the instance or its host exited, the instance was stale, a save failed, or
      the time ran out
    * `:expired` - the time of the call's key has passed, so the outcome of earlier attempts is
      unknown
    * `:not_repeatable` - the entity's host does not accept keyed calls: set `repeatable: true`
    * `:key_reused` - the key of the call has the receipt of another request
    * `:full` - the cluster has no room for the state; the request has not changed the saved state
    * `:unavailable` - no host accepted the request in time
    * `:busy` - the entity is overloaded, too many requests are waiting, or the VM is near its
      process limit
    * `{:start_failed, text}`, `:ignore` - the last start failed, or `init/1` returned `:ignore`
    * `:too_large` - the id or the request is too large, or the state is too large for a keyed call
    * `:bad_request` - the entity's host does not support the request: release 0.4 has no delete
    * `{:bad_request, text}` - the cast does not fit its Go handler, for the reason in the text
    * `:unknown_request` - the entity's host has no handler for the cast
    * `:not_started` - this node has started no host of the kind, or it has stopped and no node
      has one
  """
  @type reason :: :paxos_kv_entity.reason()

  @typedoc """
  The cause of an error.

    * `{:long_callback, method, age_ms}` - for `:unavailable`, `:busy` and `:indeterminate`: a
      callback of the entity has run for 1 s or more
    * `{:missing_child, text}` - for `:not_started`: the child that this node has to add to its
      supervision tree
  """
  @type cause :: :paxos_kv_entity.cause()

  @typedoc "Only a request with `cause: true` returns a cause, and only if one is known."
  @type error :: {:error, reason | {reason, cause}}

  @typedoc "A request takes these instead of a timeout. The defaults are 5,000 ms and `false`."
  @type request_options :: [timeout: timeout, cause: boolean]

  @typedoc """
  The key of a call, of 1 to 256 bytes. With `true`, it is generated and lasts for the timeout. Pass
  the same time in each repetition. With a retention of at most 366 days, a repetition is safe if
  its timeout ends within that many milliseconds of the start of the first call.
  """
  @type once :: boolean | {binary, time | DateTime.t() | {:retention, pos_integer}}

  @type call_options :: [timeout: timeout, cause: boolean, once: once, stale: boolean]

  @typedoc "The name of a message, which a state can hold."
  @type ticket :: binary

  @typedoc "`nil` is ignored."
  @type tickets :: ticket | nil | [ticket | nil]

  @type message :: :paxos_kv_entity.message()

  @type commit_option :: {:reply, term} | {:post, [message]} | {:cancel, tickets}

  @type option ::
          {:name, atom}
          | {:module, module | nil}
          | {:start, module | :paxos_kv_entity.child()}
          | {:idle, timeout}
          | {:remember, boolean}
          | {:alarms, boolean}
          | {:repeatable, boolean}
          | {:version, non_neg_integer}
          | {:migrations, %{non_neg_integer => (term -> term)}}
          | {:shutdown, pos_integer}
          | {:deadline, timeout}
          | {:mailbox, :next | :all | :selective}
          | {:interruptible, boolean}

  @doc """
  Returns the child spec of this node's host of a kind. Give all its hosts the same options.

    * `:name` - the kind, and the local name of the host (required)
    * `:module` - the `GenServer` or `:gen_statem` module
    * `:start` - instead of `:module`: a `{module, function, arguments}` or a child spec, to whose
      arguments the id is appended, or a module whose `child_spec/1` receives the id. With neither
      option, the host only routes requests.
    * `:idle` - stops an instance that has had no request for this many milliseconds
      (default `:infinity`)
    * `:remember` - restarts an entity without a request, until it exits with the reason `:normal`
      or is idle (default `false`)
    * `:alarms` - the entities handle the call `{:paxos_kv, :alarm}` (default `false`)
    * `:repeatable` - the entities accept keyed calls and messages, whose callbacks may run again
      (default `false`)
    * `:version` - a host does not start an entity whose state was saved with a higher version
      (default 0)
    * `:migrations` - a map from earlier versions to a function from such a state to that of the
      next version. They run before `init/1` in each start, until the entity saves. A version
      without one keeps the state. An anonymous function becomes invalid when its module is
      recompiled twice.
    * `:shutdown` - the milliseconds for a stopping host to move all its entities
      (default 10,000)
    * `:deadline` - kills an instance whose callback for a cast, an alarm or a message has run for
      this many milliseconds, which counts as a crash (default `:infinity`)
    * `:mailbox` - the queued requests that are in the mailbox of an instance. With `:next`, each
      enters it when the callback of the previous one has returned. With `:all`, they enter it at
      once. `:selective` is like `:all`, and callbacks may take them with a `receive`, so an exit
      signal loses them (default `:next`).
    * `:interruptible` - an idle stop or a move does not wait until the mailbox is empty, so it also
      ends an endless chain of messages to `self()`. The messages that are left are lost (default
      `false`).
  """
  @spec child_spec([option]) :: Supervisor.child_spec()
  def child_spec(options) do
    keys =
      ~w(name module start idle remember alarms repeatable version shutdown deadline)a ++
        ~w(migrations mailbox interruptible)a

    options = Keyword.validate!(options, keys)
    {name, options} = Keyword.pop!(options, :name)
    {module, options} = Keyword.pop(options, :module)
    {start, options} = Keyword.pop(options, :start)
    :paxos_kv_entity.child_spec(name, child(module, start), options)
  end

  defp child(module, nil), do: module || :undefined
  defp child(nil, start) when is_atom(start), do: Function.capture(start, :child_spec, 1)
  defp child(nil, start), do: start
  defp child(_, _), do: raise(ArgumentError, "pass either :module or :start, not both")

  @doc """
  Sends a `GenServer` call to an entity, and starts the entity if necessary. The call waits while
  the entity moves. After `:indeterminate` one instance may have handled the request, and after any
  other error none has. To call without blocking, wrap this function in `Task.async/1`.

  A reply without a save waits for a read of the store, which all waiting replies of the host share.
  With `stale: true` it does not, and may come from an instance that has been replaced. Use that
  option only for reads.

  With the option `:once` it is a keyed call, which is repeated through crashes, by default for
  15 s. A repetition with the same key has no second effect, and returns the saved reply. A call
  with the same key and another request returns `:key_reused`. After `:expired` the outcome is
  unknown too.
  """
  @spec call(atom, id, term, timeout | call_options) :: {:ok, term} | error
  def call(name, id, request, timeout_or_options \\ 5000)

  def call(name, id, request, options) when is_list(options),
    do: :paxos_kv_entity.call(name, id, request, Enum.map(options, &to_unix/1))

  def call(name, id, request, timeout), do: :paxos_kv_entity.call(name, id, request, timeout)

  @doc """
  Like `call/4`, but sends a cast. It returns when the entity's host has queued the message. The
  instance or its successor handles the casts of one process once and in order, unless that host
  crashes or loses the quorum. A clean stop stores them. It slows a fast sender down while the
  entity's queue is almost full, or would take over half of the option `:shutdown`.
  """
  @spec cast(atom, id, term, timeout | request_options) :: :ok | error
  defdelegate cast(name, id, message, timeout_or_options \\ 5000), to: :paxos_kv_entity

  @doc """
  Starts an entity unless it is running, and returns its instance, once a quorum has confirmed that
  it has no successor.
  """
  @spec start(atom, id, timeout | request_options) :: {:ok, pid} | error
  defdelegate start(name, id, timeout_or_options \\ 5000), to: :paxos_kv_entity

  @doc """
  Stops an entity after its acknowledged casts, and deletes its state, its alarm and its timers. A
  later request starts it without state. It also succeeds for an unknown id, and if `init/1` fails.
  After `:indeterminate` the delete may still take effect. An entity deletes itself with `erase/0`.

  In the last 2 s of its timeout, it kills an instance whose current callback has run for the time
  of the option `:shutdown`. If an acknowledged cast is running or queued, it does so only with
  `force: true`, or if the kind has a `:deadline`. Those casts are then dropped.
  """
  @spec delete(atom, id, timeout | [timeout: timeout, cause: boolean, force: boolean]) ::
          :ok | error
  defdelegate delete(name, id, timeout_or_options \\ 5000), to: :paxos_kv_entity

  @doc """
  Returns the sorted ids of the entities that have state, whether or not they are running. It reads
  all records of the kind, needs no host, and is not a snapshot.
  """
  @spec list(atom) :: {:ok, [id]} | {:error, :paxos_kv.reason()}
  defdelegate list(name), to: :paxos_kv_entity

  @doc "Like `list/1`, but reduces the ids in no particular order, one page at a time."
  @spec reduce(atom, acc, (id, acc -> acc)) :: {:ok, acc} | {:error, :paxos_kv.reason()}
        when acc: term
  def reduce(name, acc, fun), do: :paxos_kv_entity.fold(name, fun, acc)

  @doc """
  Starts an entity unless it is running, and returns its process. It returns `:undefined` if the
  start returns `:ignore`, and exits with `{:paxos_kv, reason}` after any other error of `start/3`.

  Messages to that process bypass the entity's queue. They are not refused in an overload, and are
  lost if the instance crashes first, or is already stopping. Prefer `call/4` where it applies.
  """
  @spec whereis_name({atom, id}) :: pid | :undefined
  defdelegate whereis_name(entity), to: :paxos_kv_entity

  @doc "Sends a message to the process that `whereis_name/1` returns, and returns its pid."
  @spec send({atom, id}, term) :: pid
  defdelegate send(entity, message), to: :paxos_kv_entity

  @doc false
  @spec register_name({atom, id}, pid) :: :yes | :no
  defdelegate register_name(entity, pid), to: :paxos_kv_entity

  @doc false
  @spec unregister_name({atom, id}) :: :ok
  defdelegate unregister_name(entity), to: :paxos_kv_entity

  @doc "Returns the nodes that accept entities of the kind, as far as this node knows."
  @spec hosts(atom) :: [node]
  defdelegate hosts(name), to: :paxos_kv_entity

  @doc """
  Returns the state that the calling entity saved last, after any migrations, or `default` if there
  is none.

  This function, `save/1`, `erase/0` and `token/0` also work in the child of a singleton. In any
  other process they raise the Erlang error `:not_an_entity`.
  """
  @spec load(term) :: term
  defdelegate load(default), to: :paxos_kv_entity

  @doc """
  Replaces the state of the calling entity, with one swap. It also works in `init/1` and
  `terminate/2`. If the save fails, the instance is killed before it can reply, because its memory
  may differ from the store. The host logs the cause. The entity keeps its alarm.
  """
  @spec save(term) :: :ok
  defdelegate save(state), to: :paxos_kv_entity

  @doc """
  Like `save/1`, and sets or cancels the entity's alarm in the same swap. Compute the time from
  `now/0`. A time in the past fires at once, and one after the year 9999 raises.

      :ok = Entity.save(state, alarm: Entity.now() + :timer.hours(1))

  Setting an alarm raises the Erlang error `:alarms_not_enabled` in a singleton, or without the
  option `:alarms`. While the kind has a host of release 0.4, a new alarm returns
  `{:error, :old_hosts}` and saves nothing.

  These options commit in one transaction with the state:

    * `:reply` - the result of a keyed call, whatever its callback replies. The first save of that
      callback must have it, and other callbacks ignore it.
    * `:post` - messages that this callback has built with `message/4`
    * `:cancel` - the tickets of messages to the calling entity. One that has ended is ignored.

  A keyed call or a message that stops the instance must save in its callback. If it has not, a
  change in `terminate/2` kills the instance, and the request repeats. After the crash of a
  callback, a save in `terminate/2` raises the Erlang error `{:save_after_crash, text}`.

  An invalid option or an exceeded limit raises before anything is written: see
  `:paxos_kv_entity.save/2`.
  """
  @spec save(term, [{:alarm, time | DateTime.t() | :cancel} | commit_option]) ::
          :ok | {:error, :old_hosts}
  def save(state, options), do: :paxos_kv_entity.save(state, Enum.map(options, &to_unix/1))

  @doc """
  Builds a durable message to an entity of a repeatable kind, for the option `:post` of a save in
  the same callback.

  Messages are unordered, except with `:follows` or within a sequence: those that one callback
  builds for one receiver and one time arrive in the order in which they were built.

    * `:at` - the message does not arrive before this time. To the calling entity, it is a timer.
    * `:follows` - it waits until these, at most 16, have been handled, rejected, canceled or
      dropped

  The receiver gets `request` as a call, and consumes the message with its first save or its reply.
  The message repeats with a backoff if, before a save, the callback crashes, or replies `:error` or
  a tuple that begins with `:error`. To end a message instead, reply with `reject/1`.
  """
  @spec message(atom, id, term, at: time | DateTime.t(), follows: tickets) :: {ticket, message}
  def message(name, id, request, options \\ []),
    do: :paxos_kv_entity.message(name, id, request, Enum.map(options, &to_unix/1))

  @doc """
  Returns `{:error, reason}`, as the reply by which a callback rejects its message. The message is
  not repeated and blocks no follower. It stays listed for 30 days, unless it is retried or dropped.
  A callback that has saved has handled its message, whatever it replies.

  For any other request it is an ordinary error reply, so one clause can serve calls and messages.

      def handle_call({:deposit, _}, _from, %{closed: true} = account),
        do: {:reply, Entity.reject(:closed), account}
  """
  @spec reject(reason) :: {:error, reason} when reason: term
  defdelegate reject(reason), to: :paxos_kv_entity

  defp to_unix({name, %DateTime{} = at}) when name in [:alarm, :at], do: {name, round_up(at)}
  defp to_unix({:once, {key, %DateTime{} = until}}), do: {:once, {key, round_up(until)}}
  defp to_unix(option), do: option

  # Neither an alarm nor a timer is ever early.
  defp round_up(time), do: div(DateTime.to_unix(time, :microsecond) + 999, 1000)

  @doc "Returns the time of the calling entity's alarm, which remains set during its callback."
  @spec alarm() :: time | nil
  def alarm do
    with :none <- :paxos_kv_entity.alarm(), do: nil
  end

  @doc """
  Returns an estimate of the quorum's time, by which alarms fire. It works in any process. Until the
  store has reported its time, the result is that of the local clock. In the callback of an alarm or
  a message it is at least the time of that, even if a test has fired it early.
  """
  @spec now() :: time
  defdelegate now(), to: :paxos_kv_entity

  @doc """
  Like `save/1`, but removes the state, the alarm and the timers. The entity's key is erased when
  the instance stops.
  """
  @spec erase() :: :ok
  defdelegate erase(), to: :paxos_kv_entity

  @doc """
  Like `erase/0`, with the options `:reply`, `:post` and `:cancel` of `save/2`. The entity's
  receipts and the messages of other senders remain. A timer in `:post` is dropped too.
  """
  @spec erase([commit_option]) :: :ok
  defdelegate erase(options), to: :paxos_kv_entity

  @doc """
  Returns the fencing token of the calling instance, which is higher than that of every earlier
  instance of the entity. It is the counter of a rev, as in Go.
  """
  @spec token() :: pos_integer
  defdelegate token(), to: :paxos_kv_entity
end
