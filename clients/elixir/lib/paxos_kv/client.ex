defmodule PaxosKV.Client do
  @moduledoc """
  Elixir client for PaxosKV, a leaderless, linearizable key-value store for cluster coordination.

  Use strings as keys and values. They are the text keys that Go, HTTP and the command line share.

      iex> {:ok, "8", _rev} = PaxosKV.Client.set("config/workers", "8")
      iex> {:ok, "eu", _rev} = PaxosKV.Client.set("config/region", "eu")
      iex> PaxosKV.Client.get("config/workers")
      {:ok, "8"}
      iex> PaxosKV.Client.keys(prefix: "config/", sorted: true)
      {:ok, ["config/region", "config/workers"]}
      iex> PaxosKV.Client.delete_key("config/region")
      :ok

  `watch_prefix/2` follows the changes of keys, `update/3` and `commit/2` change keys atomically,
  and `lock/2` acquires a lock. For processes, see `PaxosKV.Client.Singleton`,
  `PaxosKV.Client.Entity` and `PaxosKV.Client.Names`.

  `put/3` is the write-once primitive: the first value wins on all nodes. The key is permanent
  unless it is mutable, or tied to a process, a node, another key or a deadline.

      iex> PaxosKV.Client.put(:color, :red)
      {:ok, :red}
      iex> PaxosKV.Client.put(:color, :blue)
      {:ok, :red}
      iex> PaxosKV.Client.get(:color)
      {:ok, :red}

  In every function, keys and values can be any term. Keys are compared with `===`.

  ## Connecting to the cluster

  Your node must be distributed (`iex --name`, `Node.start/2`) and share the store's cookie. The
  client sends requests to one node of the store, and fails over to another. It stays with the
  cluster of the configured nodes, or without any, with the first cluster that it is connected to.
  Configure the nodes in your supervision tree, before the children that use the store:

      children = [
        {PaxosKV.Client, nodes: [:"node1@127.0.0.1", :"node2@127.0.0.1"], wait: 10_000},
        MyApp.Worker
      ]

  or in the configuration:

      config :paxos_kv, nodes: [:"node1@127.0.0.1", :"node2@127.0.0.1"]

  To run the store from your own supervision tree instead, see `PaxosKV.Client.Store`.

  ## Results

  Functions return `{:ok, value}` or `{:error, reason}` within their `:timeout`. The `!` variants
  return the value or raise `PaxosKV.Client.Error`. The reasons are:

    * `:no_node` - no node of the store replies; the cause is logged
    * `:no_quorum` - too few members are connected; nothing was stored
    * `:not_found` - the key has no value, or is not tied to a process or node
    * `:invalid_value` - the process, node or key of a tie does not exist any more
    * `:indeterminate` - the change may have taken effect, or may still. Only some calls may be
      repeated, and `set/3`, `delete_key/2`, `delete_prefix/2`, `update/3` and `commit/2` could take
      effect twice: see `docs/guides/retries.md#after-an-indeterminate-change`.
    * `:timeout` - the call timed out; nothing was stored
    * `:too_large` - the key, the value or its ties exceed a limit of the store
    * `:full` - the cluster has no room for a write that grows the data; nothing was stored
    * `{:damaged, text}` - no reachable node has an intact copy of a value, so nothing was changed.
      The text names the key. `set/3` replaces it, and `delete_key/2` erases even a permanent one.
    * `:unknown_bucket` - the store has no such bucket
    * `:busy`, `:closed` - the store is overloaded or stopping; retry later
    * `:refused` - the store rejects a change, a resize, a release or an empty; see those functions
    * `{:changed, value, rev}` - the key has another entry than `swap/4` or `delete/3` expected
    * `{:erased | :changed | :not_found, key}` - a condition of `commit/2` is false
    * `:erased` - the tenure is over, so `renew/4` or `set_lock/3` changed nothing
    * `:locked` - the key has another holder, so `try_lock/2` or `set/3` changed nothing
    * `:never_free` - waiting for the lock cannot succeed; see `lock/2`
    * `:no_connection` - the store cannot connect to the given node
    * `:not_started` - the `:paxos_kv` application is not running
    * `{:bad_request, why}` - an option is invalid, or the function does not accept it

  ## Options

  All functions with options accept:

    * `:timeout` - milliseconds or `:infinity` (default 5000)
    * `:at` - sends the request to this node only

  Functions with a key also accept:

    * `:bucket` - the bucket of the key (default `PaxosKV`)
    * `:no_quorum` - the behaviour without a quorum: `:retry` until the timeout (default),
      `:return` the error immediately, or `:fail`, which exits. Watches, locks and `once/3` do not
      accept it.

  `set/3`, `put/3` and `swap/4` accept `mutable: true`, which lets a key without ties change, and
  ties. The key is erased as soon as one of them fails:

    * `:pid` - the process exits; this option and the next two may be repeated
    * `:node` - the node stops or disconnects
    * `:key` - the other key, in the same bucket, is erased
    * `:ttl_ms` - this many milliseconds pass, counted from the time of a quorum, so a wrong clock
      on this node has no effect
    * `:until` - the deadline passes; a `DateTime`, or system time in milliseconds

  Reads accept:

    * `:default` - the value to return instead of `:not_found`
    * `:stale` - if `true`, returns the node's last learned value without querying other nodes

  Puts and reads accept:

    * `:rev` - if `true`, the result is `{:ok, value, rev}`. The revs of a key increase, so a rev
      is a fencing token: send it with every write to the protected resource, and have the
      resource reject lower revs. The `!` variants do not accept this option.
    * `:since` - like `:rev`, and appends the first rev of the tenure, which is the fencing token
      of a holder that swaps or renews its entry. `swap/4`, `delete/3` and `renew/4` accept it too.

  Puts accept:

    * `:created` - if `true`, the result is `{:ok, value, rev, created}`, where `created` is true
      if this put created the entry

  `set/3`, `delete_key/2`, `delete_prefix/2`, `update/3`, `commit/2`, `swap/4`, `delete/3`,
  `renew/4` and `resize_cluster/2` accept:

    * `:why` - if `true`, the store's errors are `{:error, {reason, text}}`

  `keys/1` and `stream_keys/1` accept:

    * `:entries` - if `true`, each key is returned as `{key, value, rev, ties}`
    * `:prefix` - returns only keys with this prefix: `"a"` matches `"abc"`, and `{:worker}` matches
      `{:worker, 7}`
    * `:sorted` - if `true`, keys are returned in key order
    * `:start_after` - returns, in key order, the keys that follow this one
    * `:limit` - the maximum number of keys in a sorted list, or in each page of a stream

  `lost/3`, `lock/2` and `once/3` accept:

    * `:silence` - the silence timeout of the store's nodes, in milliseconds. The default is
      5000, or `config :paxos_kv, silence: ms`, which also applies to entities and singletons.
  """

  import Kernel, except: [node: 0, node: 1]

  alias PaxosKV.Client.Error

  @typedoc "A key: any term."
  @type key :: term

  @typedoc "A value: any term."
  @type value :: term

  @typedoc "An option, see the module's documentation."
  @type option ::
          {:timeout, timeout}
          | {:at, node}
          | {:bucket, atom | binary}
          | {:no_quorum, :retry | :return | :fail}
          | {:pid, pid}
          | {:node, node}
          | {:key, key}
          | {:ttl_ms, pos_integer}
          | {:until, DateTime.t() | integer}
          | {:default, term}
          | {:stale, boolean}
          | {:rev, boolean}
          | {:created, boolean}
          | {:mutable, boolean}
          | {:since, boolean}
          | {:value, value}
          | {:on_loss, :link | :notify}
          | {:entries, boolean}
          | {:prefix, term}
          | {:sorted, boolean}
          | {:start_after, key}
          | {:limit, pos_integer}
          | {:silence, pos_integer}
          | {:why, boolean}

  @typedoc "Options, see the module's documentation."
  @type options :: [option]

  @typedoc "The revision of an entry, usable as a fencing token; see the option `:rev`."
  @type rev :: :paxos_kv.rev()

  @typedoc "A condition or a write of a transaction, see `commit/2`."
  @type step ::
          :paxos_kv.step() | {:create, key, value, [:paxos_kv.tie() | {:until, DateTime.t()}]}

  @typedoc "A watch, see `watch/2`."
  @type watch :: :paxos_kv.watch()

  @typedoc "A process that runs as long as the lock is held, see `lock/2`."
  @type lock :: pid

  @typedoc "An error reason, see the module's documentation."
  @type reason ::
          :no_node
          | :no_quorum
          | :not_found
          | :invalid_value
          | :indeterminate
          | :timeout
          | :unknown_bucket
          | :closed
          | :busy
          | :refused
          | :too_large
          | :full
          | :locked
          | :never_free
          | :erased
          | :changed
          | :no_connection
          | :not_started
          | {:damaged, binary}
          | {:bad_request, binary}

  @doc """
  Returns a child spec that configures the store's nodes. It starts no process. Options:

    * `:nodes` - a node of the store or a list of nodes, added to those already configured
    * `:wait` - how long to wait for a quorum, in milliseconds or `:infinity` (default: no wait).
      On timeout the start fails with `:no_quorum`, or with `:no_node` if no node replies.
    * `:id` - the child id (default `PaxosKV.Client`)
  """
  @spec child_spec(keyword) :: Supervisor.child_spec()
  def child_spec(options) do
    {id, options} = Keyword.pop(options, :id, __MODULE__)
    %{id: id, start: {__MODULE__, :start_link, [options]}}
  end

  @doc """
  Configures the store's nodes, and optionally waits for a quorum: see `child_spec/1`.
  """
  @spec start_link(keyword) :: :ignore | {:error, reason}
  def start_link(options) do
    options = Keyword.validate!(options, nodes: [], wait: 0)
    nodes = List.wrap(options[:nodes])

    unless Enum.all?(nodes, &is_atom/1) do
      raise ArgumentError, "nodes: expected a node or a list of nodes, got: #{inspect(nodes)}"
    end

    # Load the application first: loading it later would overwrite the environment.
    _ = Application.load(:paxos_kv)
    known = List.wrap(Application.get_env(:paxos_kv, :nodes, []))
    Application.put_env(:paxos_kv, :nodes, Enum.uniq(known ++ nodes))

    with {:ok, _} <- Application.ensure_all_started(:paxos_kv),
         :ok <- if(nodes -- known == [], do: :ok, else: :paxos_kv_finder.search_again()),
         :ok <- wait(options[:wait]) do
      :ignore
    end
  end

  defp wait(0), do: :ok
  defp wait(timeout), do: wait_for_quorum(timeout)

  @doc """
  Stores `value` under `key` unless the key already has a value, and returns the key's value.

      iex> {:ok, owner} = Agent.start(fn -> :idle end)
      iex> PaxosKV.Client.put(:owner, :me, pid: owner)
      {:ok, :me}
      iex> PaxosKV.Client.pid(:owner) == {:ok, owner}
      true
      iex> Agent.stop(owner)
      :ok

  A process that puts its own pid learns whether it is the holder. Repeating the put returns the
  same result:

      iex> PaxosKV.Client.put(:leader, self(), pid: self()) == {:ok, self()}
      true
      iex> PaxosKV.Client.put(:leader, self(), pid: self()) == {:ok, self()}
      true
  """
  @spec put(key, value, options) :: :paxos_kv.answer(value)
  def put(key, value, options \\ []), do: :paxos_kv.put(key, value, to_erlang(options))

  @doc """
  Replaces the value of `key` if its entry still has `rev`.

      iex> {:ok, :red, rev} = PaxosKV.Client.put(:light, :red, pid: self(), rev: true)
      iex> {:ok, :green, next} = PaxosKV.Client.swap(:light, rev, :green)
      iex> PaxosKV.Client.swap(:light, rev, :amber) == {:error, {:changed, :green, next}}
      true

  After `{:changed, value, rev}` or `:not_found`, the call has had no effect. The error is
  `:refused` if the key is permanent, or a node is too old for swaps; `why: true` adds the cause.

  Without tie options the ties stay; `:ttl_ms`, `:until` or `:mutable` alone replaces the deadline;
  any other tie replaces all. With the same ties and no earlier deadline the tenure continues: the
  holder keeps the key, and the first rev of the tenure as its fencing token.
  """
  @spec swap(key, rev, value, options) :: :paxos_kv.changed()
  def swap(key, rev, value, options \\ []) do
    :paxos_kv.swap(key, rev, value, to_erlang(options))
  end

  @doc """
  Stores `value` under `key`, whatever value the key has. A new key is mutable, unless the options
  tie it. The result has the new rev.

      iex> {:ok, "4", _rev} = PaxosKV.Client.set("pool/size", "4")
      iex> {:ok, "8", _rev} = PaxosKV.Client.set("pool/size", "8")
      iex> PaxosKV.Client.delete_prefix("pool/")
      {:ok, 1, 0}

  The error is `:locked` if the entry has a tie that the options do not repeat, and `:refused` if
  the key is permanent. An attempt without a reply is not repeated.
  """
  @spec set(key, value, options) :: :paxos_kv.changed()
  def set(key, value, options \\ []), do: :paxos_kv.set(key, value, to_erlang(options))

  @doc """
  Erases `key`, whatever value it has. It also erases a tied key, and notifies its holder.

      iex> {:ok, "hello", _rev} = PaxosKV.Client.set("banner", "hello")
      iex> PaxosKV.Client.delete_key("banner")
      :ok
      iex> PaxosKV.Client.delete_key("banner")
      {:error, :not_found}

  The error is `:refused` if the key is permanent, or all nodes are of release 0.4 or earlier;
  `why: true` adds the cause.

  An attempt without a reply is not repeated, because it could erase a later value. Before you
  repeat the call after `:indeterminate`, see
  `docs/guides/retries.md#after-an-indeterminate-change`.
  To erase only the entry that you have read, use `delete/3`.
  """
  @spec delete_key(key, options) :: :ok | {:error, reason | {reason, binary}}
  def delete_key(key, options \\ []), do: :paxos_kv.delete_key(key, options)

  @doc """
  Erases the mutable keys that begin with `prefix`, one by one, and returns `{:ok, deleted, kept}`.
  It keeps the keys that are permanent or tied.
  """
  @spec delete_prefix(key, options) :: :paxos_kv.deletion()
  def delete_prefix(prefix, options \\ []), do: :paxos_kv.delete_prefix(prefix, options)

  @doc """
  Applies all writes among `steps` at one moment at which all conditions hold, or none of them.

      iex> PaxosKV.Client.commit([{:create, :alice, 70, []}, {:create, :bob, 30, []}])
      :ok
      iex> {:ok, 70, rev} = PaxosKV.Client.get(:alice, rev: true)
      iex> close = [{:if_rev, :alice, rev}, {:delete, :alice}, {:set, :bob, 100}]
      iex> PaxosKV.Client.commit(close)
      :ok
      iex> PaxosKV.Client.commit(close)
      {:error, {:not_found, :alice}}
      iex> PaxosKV.Client.commit([{:delete, :bob}])
      :ok

  Conditions refer to the state before the writes. A transaction has at most 128 steps and 2 MiB,
  and writes each key at most once. The steps are:

    * `{:if_held, key, fencing_token}` - requires the tenure with this fencing token: the first
      element of its first rev, such as the rev of a lock. Otherwise the error is `{:erased, key}`.
    * `{:if_rev, key, rev}` - requires that entry, or fails with `{:changed, key}` or
      `{:not_found, key}`
    * `{:if_absent, key}` - requires that the key has no value, or fails with `{:changed, key}`
    * `{:set, key, value}` - replaces the value and keeps the ties, or creates a mutable key
    * `{:create, key, value, ties}` - `:if_absent` and `:set`, with the tie options of `put/3`
    * `{:delete, key}` - erases the key, if it has a value

  The error is `:refused` if a written key is permanent, or a node is too old for transactions;
  `why: true` adds the cause. After any error but `:indeterminate` no value has changed, although
  the written keys may have new revs. The client never repeats an attempt whose outcome is unknown.
  Before you repeat the call, see `docs/guides/retries.md#after-an-indeterminate-change`.
  """
  @spec commit([step], options) :: :paxos_kv.committed()
  def commit(steps, options \\ []), do: :paxos_kv.commit(steps_to_erlang(steps), options)

  @doc """
  Erases `key` if its entry still has `rev`, and notifies its holder. The errors are those of
  `swap/4`. To erase a key without its rev, use `delete_key/2`.

      iex> {:ok, 1, rev} = PaxosKV.Client.put(:draft, 1, mutable: true, rev: true)
      iex> PaxosKV.Client.delete(:draft, rev)
      :ok
      iex> PaxosKV.Client.delete(:draft, rev)
      {:error, :not_found}
  """
  @spec delete(key, rev, options) :: :ok | :paxos_kv.changed()
  def delete(key, rev, options \\ []), do: :paxos_kv.delete(key, rev, options)

  @doc """
  Extends the deadline of `key`, to `{:ttl_ms, milliseconds}` or a time as for the option `:until`.
  It never shortens, so it is safe to repeat. `rev` is any rev of the tenure, and the error is
  `:erased` if that is over. It is `:invalid_value` for a time that has passed.

      iex> {:ok, :me, rev} = PaxosKV.Client.put(:lease, :me, pid: self(), ttl_ms: 60_000, rev: true)
      iex> {:ok, :me, renewed} = PaxosKV.Client.renew(:lease, rev, {:ttl_ms, 120_000})
      iex> PaxosKV.Client.get(:lease, since: true) == {:ok, :me, renewed, rev}
      true
  """
  @spec renew(key, rev, {:ttl_ms, pos_integer} | DateTime.t() | integer, options) ::
          :paxos_kv.changed()
  def renew(key, rev, until, options \\ []) do
    [until: deadline] = to_erlang(until: until)
    :paxos_kv.renew(key, rev, deadline, options)
  end

  @doc """
  Atomically replaces the value of `key` with the result of `change`, which gets the result of
  `get/2`. A missing key is created as mutable.

      iex> {:ok, 1, _} = PaxosKV.Client.update(:visits, fn {:error, :not_found} -> 1 end)
      iex> PaxosKV.Client.update!(:visits, fn {:ok, n} -> n + 1 end)
      2
      iex> {:ok, 20, rev} = PaxosKV.Client.update(:visits, fn {:ok, n} -> 10 * n end)
      iex> PaxosKV.Client.delete(:visits, rev)
      :ok

  `change` runs in the caller, and again after each conflict. If it raises, nothing changes.
  """
  @spec update(key, :paxos_kv.change(), options) :: :paxos_kv.changed()
  def update(key, change, options \\ []), do: :paxos_kv.update(key, change, options)

  @doc """
  Erases a tied key on request, although its ties still hold.

  The holder calls it with the rev that its put returned. On success the key is free on all nodes,
  or has a later holder. The error is `:refused` if the key is permanent.

      iex> {:ok, :mine, rev} = PaxosKV.Client.put(:desk, :mine, pid: self(), rev: true)
      iex> PaxosKV.Client.release(:desk, rev)
      :ok
      iex> PaxosKV.Client.get(:desk)
      {:error, :not_found}
  """
  @spec release(key, rev, options) :: :ok | {:error, reason}
  def release(key, rev, options \\ []), do: :paxos_kv.release(key, rev, options)

  @doc """
  Returns the value of `key`.

      iex> PaxosKV.Client.get("nobody has put this")
      {:error, :not_found}
      iex> PaxosKV.Client.get("nobody has put this", default: 0)
      {:ok, 0}
  """
  @spec get(key, options) :: :paxos_kv.answer(value)
  def get(key, options \\ []), do: :paxos_kv.get(key, to_erlang(options))

  @doc """
  Returns the process that `key` is tied to, or the first one if there are several.
  """
  @spec pid(key, options) :: {:ok, pid} | {:error, reason}
  def pid(key, options \\ []), do: :paxos_kv.pid(key, to_erlang(options))

  @doc """
  Returns the node that `key` is tied to, directly or through a process.

      iex> [there | _] = PaxosKV.Client.nodes!()
      iex> PaxosKV.Client.put({:roof, there}, "tiles", node: there)
      {:ok, "tiles"}
      iex> PaxosKV.Client.node({:roof, there}) == {:ok, there}
      true
  """
  @spec node(key, options) :: {:ok, node} | {:error, reason}
  def node(key, options \\ []), do: :paxos_kv.node(key, to_erlang(options))

  @doc """
  Returns the live keys of a bucket, or their entries with the option `:entries`. The order is
  unspecified without `:sorted`. To follow changes, use `watch_prefix/2` or `watch_all/1`.

      iex> for key <- ["sizes/s", "sizes/m"], do: PaxosKV.Client.set(key, "in stock")
      iex> PaxosKV.Client.keys!(prefix: "sizes/", sorted: true)
      ["sizes/m", "sizes/s"]
      iex> {:ok, entries} = PaxosKV.Client.keys(prefix: "sizes/", sorted: true, entries: true)
      iex> for {key, value, _rev, _ties} <- entries, do: {key, value}
      [{"sizes/m", "in stock"}, {"sizes/s", "in stock"}]
  """
  @spec keys(options) :: {:ok, [key | {key, value, rev, keyword}]} | {:error, reason}
  def keys(options \\ []), do: :paxos_kv.keys(options)

  @doc """
  Like `keys/1`, but returns a stream, for large buckets.

  The stream reads one page at a time, and raises `PaxosKV.Client.Error` if a request fails. A key
  that is live throughout is emitted exactly once. The order is unspecified without `:sorted`.
  If the values of entries are lost, it emits the others before it raises.

      iex> for i <- [2, 3, 1], do: PaxosKV.Client.put({:streamed, i}, "a")
      iex> Enum.to_list(PaxosKV.Client.stream_keys(prefix: {:streamed}, sorted: true))
      [{:streamed, 1}, {:streamed, 2}, {:streamed, 3}]
  """
  @spec stream_keys(options) :: Enumerable.t()
  def stream_keys(options \\ []) do
    next = fn listing ->
      case :paxos_kv_listing.next(listing, options) do
        {:ok, keys, next} -> {keys, next}
        :done -> {:halt, listing}
        {:error, reason} -> raise(Error, reason: reason, call: "stream_keys")
      end
    end

    Stream.resource(&:paxos_kv_listing.new/0, next, fn _ -> :ok end)
  end

  @doc """
  Returns each member's record of `key`. Use it to diagnose an unexpected result of `get/2`.

  A record is `{:live, rev, ties, state}`, `{:erased, rev}`, `:nothing` or `:no_answer`. `state`
  is the state of the ties on that member: `:holds`, `:suspect` or `:gone`.

      iex> {:ok, 1, rev} = PaxosKV.Client.put(:looked_at, 1, rev: true)
      iex> held = PaxosKV.Client.info!(:looked_at)
      iex> Enum.any?(held, &match?({_node, {:live, ^rev, [], :holds}}, &1))
      true
  """
  @spec info(key, options) :: {:ok, [{node, :paxos_kv.held()}]} | {:error, reason}
  def info(key, options \\ []), do: :paxos_kv.info(key, options)

  @doc """
  Returns the store's nodes: the node that serves the request and those connected to it.
  """
  @spec nodes(options) :: {:ok, [node]} | {:error, reason}
  def nodes(options \\ []), do: :paxos_kv.nodes(options)

  @doc """
  Returns the cluster size: the number of members when no seat is vacant.
  """
  @spec cluster_size(options) :: {:ok, pos_integer} | {:error, reason}
  def cluster_size(options \\ []), do: :paxos_kv.cluster_size(options)

  @doc """
  Returns the store's nodes and the cluster size from one snapshot.

      iex> {nodes, size} = PaxosKV.Client.nodes_and_cluster_size!()
      iex> length(nodes) > size / 2
      true
  """
  @spec nodes_and_cluster_size(options) :: {:ok, {[node], pos_integer}} | {:error, reason}
  def nodes_and_cluster_size(options \\ []), do: :paxos_kv.nodes_and_cluster_size(options)

  @doc """
  Returns whether a majority of the members is connected, which puts require.

      iex> PaxosKV.Client.quorum()
      {:ok, true}
  """
  @spec quorum(options) :: {:ok, boolean} | {:error, reason}
  def quorum(options \\ []), do: :paxos_kv.quorum(options)

  @doc """
  Returns whether the store is reachable and has a quorum. Unlike `quorum/1`, it returns `false`
  instead of an error, and does not wait for a node.

      iex> PaxosKV.Client.quorum?()
      true
  """
  @spec quorum?() :: boolean
  def quorum?, do: :paxos_kv.has_quorum()

  @doc """
  Returns `:pong` if a node of the store replies, and `:pang` otherwise.

      iex> PaxosKV.Client.ping()
      :pong
  """
  @spec ping(options) :: :pong | :pang
  def ping(options \\ []), do: :paxos_kv.ping(options)

  @doc """
  Changes the cluster size, one member at a time.

  The error is `:refused` if the running nodes do not allow the new size: start or stop nodes
  first. With `why: true`, errors are `{:error, {reason, text}}`, where `text` is the store's
  explanation. After `:indeterminate`, the size may still change. Without `:timeout`, the call
  continues for as long as the merges of the connected members advance.

      iex> size = PaxosKV.Client.cluster_size!()
      iex> PaxosKV.Client.resize_cluster(size)
      :ok
  """
  @spec resize_cluster(pos_integer, options) :: :ok | {:error, reason | {reason, binary}}
  def resize_cluster(size, options \\ []), do: :paxos_kv.resize_cluster(size, options)

  @doc """
  Subscribes a local process to the quorum state. It receives `:quorum_reached` or `:quorum_lost`
  for the current state and on each change.

      iex> PaxosKV.Client.subscribe()
      :ok
      iex> receive do
      ...>   state -> state
      ...> end
      :quorum_reached
  """
  @spec subscribe(pid) :: :ok | {:error, reason}
  def subscribe(pid \\ self()), do: :paxos_kv.subscribe(pid)

  @doc """
  Cancels a subscription made by `subscribe/1`.
  """
  @spec unsubscribe(pid) :: :ok | {:error, reason}
  def unsubscribe(pid \\ self()), do: :paxos_kv.unsubscribe(pid)

  @doc """
  Sends the calling process the current entry of `key` and then each change, as
  `{:paxos_kv, watch, event}`, until the process exits or calls `unwatch/1`. The events are:

    * `{:chosen, key, rev, value, ties}` - the key has `value`; `ties` are the tie options of its
      put, plus `{:prev, rev}` if the entry replaced another
    * `{:erased, key, rev}` - the key has no value
    * `{:missed, key}` - events were dropped; treat the key as absent until its next event
    * `{:behind, key}` - events may be delayed until the next `:current`
    * `{:current, key}` - the watch is up to date
    * `{:damaged, key, text}` - the key's value is lost; `:closed` follows
    * `:closed` - the application is stopping, or a value is lost; this is the last event

  If the serving node fails, the watch moves to another node, after `:behind` and `:missed`. The
  options are `:bucket`, `:at` and `:timeout`.

      iex> PaxosKV.Client.put(:watched, 1)
      {:ok, 1}
      iex> {:ok, watch} = PaxosKV.Client.watch(:watched)
      iex> receive do
      ...>   {:paxos_kv, ^watch, {:chosen, :watched, _rev, value, _ties}} -> value
      ...> end
      1
      iex> PaxosKV.Client.unwatch(watch)
      :ok
  """
  @spec watch(key, options) :: {:ok, watch} | {:error, reason}
  def watch(key, options \\ []), do: :paxos_kv.watch(key, options)

  @doc """
  Watches the keys that begin with `prefix`: it sends their entries, the event `:current`, and then
  each change. The events are those of `watch_all/1`, and the options those of `watch/2`.

      iex> {:ok, "on", _rev} = PaxosKV.Client.set("flags/search", "on")
      iex> {:ok, watch} = PaxosKV.Client.watch_prefix("flags/")
      iex> receive do
      ...>   {:paxos_kv, ^watch, {:chosen, key, _rev, value, _ties}} -> {key, value}
      ...> end
      {"flags/search", "on"}
      iex> PaxosKV.Client.unwatch(watch)
      :ok

  A string matches leading bytes, so `""` selects all binary keys. A tuple or list matches leading
  elements, and any other term only itself. Each call starts an independent watch.
  """
  @spec watch_prefix(key, options) :: {:ok, watch} | {:error, reason}
  def watch_prefix(prefix, options \\ []), do: :paxos_kv.watch_prefix(prefix, options)

  @doc """
  Watches all keys of a bucket: see `watch/2`.

  `:missed`, `:behind` and `:current` have no key here. After `:missed`, discard all keys: the
  live entries are sent again, followed by `:current`. `{:missed, key}` can also occur, followed
  by the state of that key.
  """
  @spec watch_all(options) :: {:ok, watch} | {:error, reason}
  def watch_all(options \\ []), do: :paxos_kv.watch_all(options)

  @doc """
  Reports the arrivals and departures of the keys that begin with `prefix`, as
  `{:paxos_kv, watch, event}`. The prefix and the options are those of `watch_prefix/2`.

      iex> {:ok, lock} = PaxosKV.Client.lock("printers/1", value: "laser")
      iex> {:ok, watch} = PaxosKV.Client.watch_presence("printers/")
      iex> receive do
      ...>   {:paxos_kv, ^watch, {:arrived, key, _rev, value, _ties}} -> {key, value}
      ...> end
      {"printers/1", "laser"}
      iex> PaxosKV.Client.unlock(lock)
      iex> receive do
      ...>   {:paxos_kv, ^watch, {:departed, key, _rev, value, _ties}} -> {key, value}
      ...> end
      {"printers/1", "laser"}
      iex> PaxosKV.Client.unwatch(watch)
      :ok

  The events are:

    * `{:arrived, key, rev, value, ties}` - a tenure of the key has begun
    * `{:updated, key, rev, value, ties}` - the value has changed within the tenure
    * `{:departed, key, rev, value, ties}` - the tenure has ended, and this was its last entry
    * `:behind` - events may be delayed until the next `:current`
    * `:current` - the reported keys are up to date
    * `{:damaged, key, text}` - the key's value is lost, so it counts as absent. It replaces
      `:current` until no value is lost.
    * `:closed` - the last event: the application has stopped on this node

  For each key, `:arrived` and `:departed` alternate, and a key that has passed to another holder
  departs before it arrives again. After an outage the watch sends the differences to what it has
  reported. A tenure that begins and ends during the outage may not be reported.
  """
  @spec watch_presence(key, options) :: {:ok, watch} | {:error, reason}
  def watch_presence(prefix, options \\ []), do: :paxos_kv.watch_presence(prefix, options)

  @doc """
  Cancels a watch started by `watch/2`, `watch_prefix/2`, `watch_all/1`, `watch_presence/2` or
  `lost/3`, and flushes its messages from the caller's mailbox.
  """
  @spec unwatch(watch) :: :ok
  def unwatch(watch), do: :paxos_kv.unwatch(watch)

  @doc """
  Notifies the calling process when it may have lost a tied key.

  It sends one message, `{:paxos_kv, watch, {:lost, key, rev, reason}}`, as soon as the tenure of
  this rev cannot be confirmed as live. The reasons are:

    * `:erased` - the entry was erased, or its deadline has passed
    * `:no_quorum` - a majority of the members has lost its connection to the node of the tie, and
      may erase the key at any moment
    * `:no_node` - no node of the store replies
    * `:closed` - the application is stopping

  Call it right after the put, on the node of the tied process. After `:no_quorum` or `:no_node`,
  put the key again first.

      iex> {:ok, owner} = Agent.start(fn -> :idle end)
      iex> {:ok, :me, rev} = PaxosKV.Client.put(:owned, :me, pid: owner, rev: true)
      iex> {:ok, watch} = PaxosKV.Client.lost(:owned, rev)
      iex> Agent.stop(owner)
      iex> receive do
      ...>   {:paxos_kv, ^watch, {:lost, :owned, ^rev, reason}} -> reason
      ...> end
      :erased
  """
  @spec lost(key, rev, options) :: {:ok, watch} | {:error, reason}
  def lost(key, rev, options \\ []), do: :paxos_kv.lost(key, rev, options)

  @doc """
  Waits until there is a quorum.

      iex> PaxosKV.Client.wait_for_quorum(10_000)
      :ok
  """
  @spec wait_for_quorum(timeout) :: :ok | {:error, reason}
  def wait_for_quorum(timeout \\ 5000), do: :paxos_kv.wait_for_quorum(timeout)

  @doc """
  Blocks until the calling process has acquired the lock on `key`.

  Waiters on all nodes are served approximately in order of arrival. The error is `:timeout` if
  another holder keeps the lock for too long. It is `:never_free` if waiting cannot succeed: the key
  is permanent, or the caller already holds it.

  The lock is a process that is linked to the caller. As soon as another holder may acquire the
  key, it exits with `{:lost, key, rev, reason}`, which stops the caller unless that traps exits.
  The reasons are those of `lost/3`. The lock is released when the caller exits.

      iex> {:ok, lock} = PaxosKV.Client.lock(:printer)
      iex> {:ok, _token} = PaxosKV.Client.token(lock)
      iex> PaxosKV.Client.get(:printer) == {:ok, Node.self()}
      true
      iex> PaxosKV.Client.unlock(lock)
      :ok

  With `on_loss: :notify` there is no link, and the caller receives the message
  `{:paxos_kv, lock, {:lost, key, rev, reason}}` instead. With `rev: true` the result is
  `{:ok, lock, rev}`.

  The key's value is the name of this node, unless the option `:value` is given.
  """
  @spec lock(key, options) :: {:ok, lock} | {:ok, lock, rev} | {:error, reason}
  def lock(key, options \\ []), do: :paxos_kv.lock(key, options)

  @doc """
  Like `lock/2`, but returns the error `:locked` instead of waiting for another holder. If the
  caller holds the lock itself, the error is `:never_free`.
  """
  @spec try_lock(key, options) :: {:ok, lock} | {:ok, lock, rev} | {:error, reason}
  def try_lock(key, options \\ []), do: :paxos_kv.try_lock(key, options)

  @doc """
  Releases a lock, and returns when its key is free on all nodes. After an error, the key is
  erased as soon as there is a quorum. It removes the link, and flushes the message of a loss from
  the caller's mailbox.
  """
  @spec unlock(lock, timeout) :: :ok | {:error, reason}
  def unlock(lock, timeout \\ 5000), do: :paxos_kv.unlock(lock, timeout)

  @doc """
  Returns the fencing token of a lock, which is the first element of its rev. The error is
  `:erased` if the lock is not held.

  Each later holder gets a higher token. Two holders can overlap briefly, for example when a
  machine is suspended. So send the token with every write to the protected resource, and have the
  resource reject lower tokens.
  """
  @spec token(lock) :: {:ok, pos_integer} | {:error, reason}
  def token(lock), do: :paxos_kv.token(lock)

  @doc """
  Changes the value of a held lock's key. The lock and its fencing token stay. The error is
  `:erased` if the lock is not held.

      iex> {:ok, lock} = PaxosKV.Client.lock(:primary, value: :starting)
      iex> {:ok, :ready, _} = PaxosKV.Client.set_lock(lock, :ready)
      iex> PaxosKV.Client.unlock(lock)
      :ok
  """
  @spec set_lock(lock, value, timeout) :: :paxos_kv.changed()
  def set_lock(lock, value, timeout \\ 5000), do: :paxos_kv.set_lock(lock, value, timeout)

  @doc """
  Runs `fun` once in the cluster, for example to initialize a database, and returns its result to
  every caller. The result is stored permanently under `key`.

      iex> PaxosKV.Client.once("schema 7", fn -> :done end)
      {:ok, :done}
      iex> PaxosKV.Client.once("schema 7", fn -> :again end)
      {:ok, :done}

  One caller runs `fun` at a time. The others wait up to their `:timeout`, which does not limit
  `fun` itself. If `fun` raises, this call raises too, and the next caller runs `fun`.

  `fun` is not called once a result is stored. It can run more than once if a node stops or is
  partitioned before it stores the result, so it must be idempotent. It runs in a separate
  process, which is terminated as soon as another caller may start.
  """
  @spec once(key, (() -> result), options) :: {:ok, result} | {:error, reason} when result: term
  def once(key, fun, options \\ []), do: :paxos_kv.once(key, fun, options)

  @doc """
  Starts a bucket, a separate key namespace, on every node of the store that does not run it yet.
  A node that starts later has the bucket only if it is started with `--bucket`.

      iex> PaxosKV.Client.start_bucket(:jobs)
      :ok
      iex> PaxosKV.Client.put(:color, :green, bucket: :jobs)
      {:ok, :green}
  """
  @spec start_bucket(atom | binary, options) :: :ok | {:error, reason}
  def start_bucket(bucket, options \\ []), do: :paxos_kv.start_bucket(bucket, options)

  @doc """
  Erases all keys of a bucket atomically. Afterwards they are free on every node. The error is
  `:refused` unless the bucket was started as emptiable, for example with `--emptiable-bucket`.

      iex> PaxosKV.Client.start_bucket(:jobs)
      :ok
      iex> PaxosKV.Client.empty(:jobs)
      {:error, :refused}
  """
  @spec empty(atom | binary, options) :: :ok | {:error, reason}
  def empty(bucket, options \\ []), do: :paxos_kv.empty(bucket, options)

  @doc """
  Waits until the store runs a bucket. On timeout the error is `:unknown_bucket`, or the reason
  why the store could not be queried.
  """
  @spec wait_for_bucket(atom | binary, timeout) :: :ok | {:error, reason}
  def wait_for_bucket(bucket, timeout \\ 5000), do: :paxos_kv.wait_for_bucket(bucket, timeout)

  @doc """
  Connects the store to `node`, for example to a new node of the store. The error is
  `:no_connection` if `node` is not running or rejects the connection.

      iex> PaxosKV.Client.connect(Node.self())
      :ok
  """
  @spec connect(node, options) :: :ok | {:error, reason}
  def connect(node, options \\ []), do: :paxos_kv.connect(node, options)

  @doc "Like `put/3`, but returns the value or raises `PaxosKV.Client.Error`."
  @spec put!(key, value, options) :: value
  def put!(key, value, options \\ []), do: put(key, value, options) |> ok!("put", key)

  @doc "Like `update/3`, but returns the value or raises `PaxosKV.Client.Error`."
  @spec update!(key, :paxos_kv.change(), options) :: value
  def update!(key, change, options \\ []) do
    case update(key, change, Keyword.put(options, :why, true)) do
      {:ok, value, _rev} ->
        value

      {:error, {reason, why}} when reason not in [:bad_request, :damaged] ->
        raise Error, reason: reason, why: why, call: "update #{inspect(key, limit: 20)}"

      {:error, reason} ->
        raise Error, reason: reason, call: "update #{inspect(key, limit: 20)}"
    end
  end

  @doc "Like `get/2`, but returns the value or raises `PaxosKV.Client.Error`."
  @spec get!(key, options) :: value
  def get!(key, options \\ []), do: get(key, options) |> ok!("get", key)

  @doc "Like `pid/2`, but returns the process or raises `PaxosKV.Client.Error`."
  @spec pid!(key, options) :: pid
  def pid!(key, options \\ []), do: pid(key, options) |> ok!("pid", key)

  @doc "Like `node/2`, but returns the node or raises `PaxosKV.Client.Error`."
  @spec node!(key, options) :: node
  def node!(key, options \\ []), do: node(key, options) |> ok!("node", key)

  @doc "Like `keys/1`, but returns the keys or raises `PaxosKV.Client.Error`."
  @spec keys!(options) :: [key | {key, value, rev, keyword}]
  def keys!(options \\ []), do: keys(options) |> ok!("keys")

  @doc "Like `info/2`, but returns the records or raises `PaxosKV.Client.Error`."
  @spec info!(key, options) :: [{node, :paxos_kv.held()}]
  def info!(key, options \\ []), do: info(key, options) |> ok!("info", key)

  @doc "Like `nodes/1`, but returns the nodes or raises `PaxosKV.Client.Error`."
  @spec nodes!(options) :: [node]
  def nodes!(options \\ []), do: nodes(options) |> ok!("nodes")

  @doc "Like `cluster_size/1`, but returns the size or raises `PaxosKV.Client.Error`."
  @spec cluster_size!(options) :: pos_integer
  def cluster_size!(options \\ []), do: cluster_size(options) |> ok!("cluster_size")

  @doc "Like `nodes_and_cluster_size/1`, but returns both or raises `PaxosKV.Client.Error`."
  @spec nodes_and_cluster_size!(options) :: {[node], pos_integer}
  def nodes_and_cluster_size!(options \\ []),
    do: nodes_and_cluster_size(options) |> ok!("nodes_and_cluster_size")

  @doc "Like `quorum/1`, but returns a boolean or raises `PaxosKV.Client.Error`."
  @spec quorum!(options) :: boolean
  def quorum!(options \\ []), do: quorum(options) |> ok!("quorum")

  @doc "Like `resize_cluster/2`, but raises `PaxosKV.Client.Error` when it fails."
  @spec resize_cluster!(pos_integer, options) :: :ok
  def resize_cluster!(size, options \\ []) do
    case resize_cluster(size, Keyword.put(options, :why, true)) do
      {:error, {reason, why}} when reason != :bad_request ->
        raise Error, reason: reason, why: why, call: "resize_cluster #{size}"

      result ->
        ok!(result, "resize_cluster", size)
    end
  end

  @doc "Like `lock/2`, but returns the lock or raises `PaxosKV.Client.Error`."
  @spec lock!(key, options) :: lock
  def lock!(key, options \\ []), do: wait!(:lock, [key, options])

  @doc "Like `once/3`, but returns the result or raises `PaxosKV.Client.Error`."
  @spec once!(key, (() -> result), options) :: result when result: term
  def once!(key, fun, options \\ []), do: wait!(:once, [key, fun, options])

  @doc "Like `wait_for_quorum/1`, but raises `PaxosKV.Client.Error` when it fails."
  @spec wait_for_quorum!(timeout) :: :ok
  def wait_for_quorum!(timeout \\ 5000), do: wait_for_quorum(timeout) |> ok!("wait_for_quorum")

  # Waits without this module on the stack, so that the caller survives a code reload.
  defp wait!(function, [key | _] = arguments) do
    :paxos_kv_reload.then({:paxos_kv, function, arguments}, {__MODULE__, :ok!, [function, key]})
  end

  defp ok!({:ok, value}, _call), do: value
  defp ok!(:ok, _call), do: :ok
  defp ok!({:error, reason}, call), do: raise(Error, reason: reason, call: call)

  @doc false
  @spec ok!(:ok | {:ok | :error, term}, atom | String.t(), term) :: term
  def ok!(result, call, argument), do: ok!(result, "#{call} #{inspect(argument, limit: 20)}")

  # Converts a DateTime to milliseconds. The Erlang client validates the options.
  defp to_erlang([{:until, %DateTime{} = time} | options]),
    do: [{:until, DateTime.to_unix(time, :millisecond)} | to_erlang(options)]

  defp to_erlang([option | options]), do: [option | to_erlang(options)]
  defp to_erlang(options), do: options

  defp steps_to_erlang([{:create, key, value, ties} | steps]),
    do: [{:create, key, value, to_erlang(ties)} | steps_to_erlang(steps)]

  defp steps_to_erlang([step | steps]), do: [step | steps_to_erlang(steps)]
  defp steps_to_erlang(steps), do: steps
end
