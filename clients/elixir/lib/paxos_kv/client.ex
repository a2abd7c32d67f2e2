defmodule PaxosKV.Client do
  @moduledoc """
  The client of a PaxosKV store, for programs in Elixir.

  The first value that is put for a key is what the key holds, on all nodes, for ever or as
  long as what it is tied to, such as a process:

      iex> PaxosKV.Client.put(:color, :red)
      {:ok, :red}
      iex> PaxosKV.Client.put(:color, :blue)
      {:ok, :red}
      iex> PaxosKV.Client.get(:color)
      {:ok, :red}

  Any term is a key or a value. Two keys are the same exactly when they are `===`.

  ## How the cluster is found

  Your node must be alive (`iex --name`, `Node.start/2`) and have the cookie of the store.
  The client asks one node of the store, and another when that one goes. It finds them
  among the nodes that yours is connected to, and among those that you name. Name them in
  your supervision tree, before the children that use the store:

      children = [
        {PaxosKV.Client, nodes: [:"node1@127.0.0.1", :"node2@127.0.0.1"], wait: 10_000},
        MyApp.Worker
      ]

  or in the configuration:

      config :paxos_kv, nodes: [:"node1@127.0.0.1", :"node2@127.0.0.1"]

  ## Results

  Functions return `{:ok, value}` or `{:error, reason}` within their `:timeout`. Those with
  `!` return the value or raise `PaxosKV.Client.Error`. The reasons:

    * `:no_node` - no node of the store answers; the log says why
    * `:no_quorum` - too few members are connected, and nothing was put
    * `:not_found` - the key holds nothing, or is not tied to a process or node
    * `:invalid_value` - the process, node or key to tie to has ended already
    * `:indeterminate` - nobody knows whether the value was put; put the same value again
    * `:timeout` - the time was too short, and nothing was put
    * `:too_large` - the key, the value or its ties exceed a limit of the store
    * `:unknown_bucket` - the store has no such bucket
    * `:busy`, `:closed` - the store has too much to do, or stops; try again later
    * `:refused` - the new size would leave the cluster without a quorum
    * `:locked` - another process holds the key, and `try_lock/2` does not wait
    * `:never_free` - a lock would wait for ever: see `lock/2`
    * `:no_connection` - the store cannot connect to that node
    * `:not_started` - the application `:paxos_kv` does not run
    * `{:bad_request, why}` - an option is wrong, or the function does not take it

  ## Options

  Options that all functions take:

    * `:timeout` - milliseconds, or `:infinity`; 5000 by default
    * `:at` - ask this node and no other

  Functions with a key also take:

    * `:bucket` - the bucket of the key; `PaxosKV` by default
    * `:no_quorum` - what to do without a quorum: `:retry` within the timeout (the default),
      `:return` the error at once, or `:fail`, which exits

  `put/3` takes what the key is tied to. When one of these ends, the key is erased:

    * `:pid` - a process; this and the next two may be given more than once
    * `:node` - a node
    * `:key` - another key of the same bucket
    * `:until` - a time, as a `DateTime` or in milliseconds of the system's time

  Reads take:

    * `:default` - what to return in place of `:not_found`
    * `:stale` - `true` returns what the node has learned, without asking others

  Puts and reads take:

    * `:rev` - with `true` the answer is `{:ok, value, rev}`. The revs of a key only grow, so
      a rev is a fencing token: send it with every write to what the key protects, and refuse
      lower ones there. Functions with `!` do not take it.

  Puts take:

    * `:created` - with `true` the answer is `{:ok, value, rev, created}`, and the last says
      whether it was this put that the key has its value from

  `keys/1` and `stream_keys/1` take:

    * `:entries` - with `true` each key comes as `{key, value, rev, ties}`
    * `:prefix` - only keys that begin so: `{:worker}` is the beginning of `{:worker, 7}`, and
      `"a"` that of `"abc"`

  `lost/3`, `lock/2` and `once/3` take:

    * `:silence` - the option of that name of the store's nodes, in milliseconds; 5000 by
      default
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
          | {:until, DateTime.t() | integer}
          | {:default, term}
          | {:stale, boolean}
          | {:rev, boolean}
          | {:created, boolean}
          | {:value, value}
          | {:entries, boolean}
          | {:prefix, term}
          | {:silence, pos_integer}
          | {:why, boolean}

  @typedoc "Options, see the module's documentation."
  @type options :: [option]

  @typedoc "What tells one value of a key from the next; see the option `:rev`."
  @type rev :: :paxos_kv.rev()

  @typedoc "A watch, see `watch/2`."
  @type watch :: :paxos_kv.watch()

  @typedoc "A process that lives as long as a lock, see `lock/2`."
  @type lock :: pid

  @typedoc "Why there is no answer, see the module's documentation."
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
          | :locked
          | :never_free
          | :no_connection
          | :not_started
          | {:bad_request, binary}

  @doc """
  A child for your supervisor, which names nodes of the store. It starts no process. Options:

    * `:nodes` - a node of the store, or a list of them; they are added to those that the
      client knows
    * `:wait` - how long to wait for a quorum, in milliseconds or `:infinity`. Without one the
      start fails, with `:no_quorum`, or with `:no_node` if no node answers. By default it
      does not wait.
    * `:id` - the id of the child; `PaxosKV.Client` by default
  """
  @spec child_spec(keyword) :: Supervisor.child_spec()
  def child_spec(options) do
    {id, options} = Keyword.pop(options, :id, __MODULE__)
    %{id: id, start: {__MODULE__, :start_link, [options]}}
  end

  @doc """
  Names nodes of the store, and waits for a quorum: see `child_spec/1`.
  """
  @spec start_link(keyword) :: :ignore | {:error, reason}
  def start_link(options) do
    options = Keyword.validate!(options, nodes: [], wait: 0)
    nodes = List.wrap(options[:nodes])

    unless Enum.all?(nodes, &is_atom/1) do
      raise ArgumentError, "nodes: expected a node or a list of nodes, got: #{inspect(nodes)}"
    end

    # Loading it later would replace what is set here.
    _ = Application.load(:paxos_kv)
    known = List.wrap(Application.get_env(:paxos_kv, :nodes, []))
    Application.put_env(:paxos_kv, :nodes, Enum.uniq(known ++ nodes))

    with {:ok, _} <- Application.ensure_all_started(:paxos_kv),
         :ok <- wait(options[:wait]) do
      :ignore
    end
  end

  defp wait(0), do: :ok
  defp wait(timeout), do: wait_for_quorum(timeout)

  @doc """
  Puts `value` for `key`, unless the key holds something already, and returns what the key
  holds.

      iex> {:ok, owner} = Agent.start(fn -> :idle end)
      iex> PaxosKV.Client.put(:owner, :me, pid: owner)
      {:ok, :me}
      iex> PaxosKV.Client.pid(:owner) == {:ok, owner}
      true
      iex> Agent.stop(owner)
      :ok

  A process that puts itself as the value learns whether it holds the key. The answer
  is the same when it puts again:

      iex> PaxosKV.Client.put(:leader, self(), pid: self()) == {:ok, self()}
      true
      iex> PaxosKV.Client.put(:leader, self(), pid: self()) == {:ok, self()}
      true
  """
  @spec put(key, value, options) ::
          {:ok, value} | {:ok, value, rev} | {:ok, value, rev, boolean} | {:error, reason}
  def put(key, value, options \\ []), do: :paxos_kv.put(key, value, to_erlang(options))

  @doc """
  Gives up a key although what it is tied to goes on. It is for whoever holds the key, with the rev
  that the put returned. Then the key is free on all nodes, or somebody has it who came later. The
  error is `:refused` where the key is tied to nothing: then it stays.

      iex> {:ok, :mine, rev} = PaxosKV.Client.put(:desk, :mine, pid: self(), rev: true)
      iex> PaxosKV.Client.release(:desk, rev)
      :ok
      iex> PaxosKV.Client.get(:desk)
      {:error, :not_found}
  """
  @spec release(key, rev, options) :: :ok | {:error, reason}
  def release(key, rev, options \\ []), do: :paxos_kv.release(key, rev, options)

  @doc """
  What `key` holds.

      iex> PaxosKV.Client.get("nobody has put this")
      {:error, :not_found}
      iex> PaxosKV.Client.get("nobody has put this", default: 0)
      {:ok, 0}
  """
  @spec get(key, options) :: {:ok, value} | {:ok, value, rev} | {:error, reason}
  def get(key, options \\ []), do: :paxos_kv.get(key, to_erlang(options))

  @doc """
  The process that `key` is tied to, the first where there are several.
  """
  @spec pid(key, options) :: {:ok, pid} | {:error, reason}
  def pid(key, options \\ []), do: :paxos_kv.pid(key, to_erlang(options))

  @doc """
  The node that `key` is tied to, by itself or through a process.

      iex> [there | _] = PaxosKV.Client.nodes!()
      iex> PaxosKV.Client.put({:roof, there}, "tiles", node: there)
      {:ok, "tiles"}
      iex> PaxosKV.Client.node({:roof, there}) == {:ok, there}
      true
  """
  @spec node(key, options) :: {:ok, node} | {:error, reason}
  def node(key, options \\ []), do: :paxos_kv.node(key, to_erlang(options))

  @doc """
  The keys of a bucket that hold something, or what they hold, with the option `:entries`.
  `watch_all/1` also tells of changes.

      iex> PaxosKV.Client.put("a key", 1)
      {:ok, 1}
      iex> "a key" in PaxosKV.Client.keys!()
      true
      iex> {:ok, entries} = PaxosKV.Client.keys(entries: true)
      iex> for {"a key", value, _rev, ties} <- entries, do: {value, ties}
      [{1, []}]
  """
  @spec keys(options) :: {:ok, [key | {key, value, rev, keyword}]} | {:error, reason}
  def keys(options \\ []), do: :paxos_kv.keys(options)

  @doc """
  The same as a stream, for a bucket with very many keys. It asks for a page at a time, and raises
  `PaxosKV.Client.Error` when it fails. A key that is there the whole time comes once, in no order.

      iex> PaxosKV.Client.put({:streamed, 1}, "a")
      {:ok, "a"}
      iex> Enum.to_list(PaxosKV.Client.stream_keys(prefix: {:streamed}))
      [{:streamed, 1}]
  """
  @spec stream_keys(options) :: Enumerable.t()
  def stream_keys(options \\ []) do
    next = fn
      :done ->
        {:halt, :done}

      cursor ->
        case :paxos_kv.keys_after(cursor, options) do
          {:ok, keys, next} -> {keys, next}
          {:error, reason} -> raise(Error, reason: reason, call: "stream_keys")
        end
    end

    Stream.resource(fn -> "" end, next, fn _ -> :ok end)
  end

  @doc """
  What each member of the cluster holds of `key`, for those who want to know why `get/2`
  answers what it does: `{:live, rev, ties, state}`, where the state of the ties is `:holds`,
  `:suspect` or `:gone`; `{:erased, rev}`, `:nothing` or `:no_answer`.

      iex> {:ok, 1, rev} = PaxosKV.Client.put(:looked_at, 1, rev: true)
      iex> held = PaxosKV.Client.info!(:looked_at)
      iex> Enum.any?(held, &match?({_node, {:live, ^rev, [], :holds}}, &1))
      true
  """
  @spec info(key, options) :: {:ok, [{node, :paxos_kv.held()}]} | {:error, reason}
  def info(key, options \\ []), do: :paxos_kv.info(key, options)

  @doc """
  The nodes of the store: the one that is asked, and all that it is connected to.
  """
  @spec nodes(options) :: {:ok, [node]} | {:error, reason}
  def nodes(options \\ []), do: :paxos_kv.nodes(options)

  @doc """
  The size of the cluster: how many members it has when it is complete.
  """
  @spec cluster_size(options) :: {:ok, pos_integer} | {:error, reason}
  def cluster_size(options \\ []), do: :paxos_kv.cluster_size(options)

  @doc """
  The nodes and the size, at the same moment.

      iex> {nodes, size} = PaxosKV.Client.nodes_and_cluster_size!()
      iex> length(nodes) > size / 2
      true
  """
  @spec nodes_and_cluster_size(options) :: {:ok, {[node], pos_integer}} | {:error, reason}
  def nodes_and_cluster_size(options \\ []), do: :paxos_kv.nodes_and_cluster_size(options)

  @doc """
  Whether more than half of the members are connected, so that keys can be put.

      iex> PaxosKV.Client.quorum()
      {:ok, true}
  """
  @spec quorum(options) :: {:ok, boolean} | {:error, reason}
  def quorum(options \\ []), do: :paxos_kv.quorum(options)

  @doc """
  Whether a node of the store answers.

      iex> PaxosKV.Client.ping()
      :pong
  """
  @spec ping(options) :: :pong | :pang
  def ping(options \\ []), do: :paxos_kv.ping(options)

  @doc """
  Changes the size of the cluster, in steps of one. `{:error, :refused}` means that the nodes that
  are there are not enough: stop or start some first. With the option `why: true` errors are
  `{:error, {reason, text}}`, and the text says more. After `:indeterminate` the size may still
  change.

      iex> size = PaxosKV.Client.cluster_size!()
      iex> PaxosKV.Client.resize_cluster(size)
      :ok
  """
  @spec resize_cluster(pos_integer, options) :: :ok | {:error, reason | {reason, binary}}
  def resize_cluster(size, options \\ []), do: :paxos_kv.resize_cluster(size, options)

  @doc """
  Sends `:quorum_reached` or `:quorum_lost` to a process of this node, now and at each change.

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
  Ends what `subscribe/1` began.
  """
  @spec unsubscribe(pid) :: :ok | {:error, reason}
  def unsubscribe(pid \\ self()), do: :paxos_kv.unsubscribe(pid)

  @doc """
  Sends the calling process what `key` holds, and then each change, in messages
  `{:paxos_kv, watch, event}`, until it ends or calls `unwatch/1`. The events:

    * `{:chosen, key, rev, value, ties}` - the key holds `value` now; `ties` are the options
      that it was put with, and `{:prev, rev}` where it replaced something
    * `{:erased, key, rev}` - the key holds nothing now
    * `{:missed, key}` - some events are lost: treat the key as empty until the next event
    * `{:behind, key}` - events may be late from now on, until `:current`
    * `{:current, key}` - the watch is up to date
    * `:closed` - the application stops; this is the last event

  When the node of the store that sends them goes, another one goes on, after `:behind` and
  `:missed`. Options are `:bucket`, `:at` and `:timeout`.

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
  Watches all keys of a bucket: see `watch/2`. Here `:missed`, `:behind` and `:current` come
  without a key. After `:missed` forget all keys: those that hold something are sent again,
  until `:current`. `{:missed, key}` comes too, and then what that key holds.
  """
  @spec watch_all(options) :: {:ok, watch} | {:error, reason}
  def watch_all(options \\ []), do: :paxos_kv.watch_all(options)

  @doc """
  Ends a watch of the calling process, or what `lost/3` began, and removes its messages.
  """
  @spec unwatch(watch) :: :ok
  def unwatch(watch), do: :paxos_kv.unwatch(watch)

  @doc """
  Sends the calling process one message, `{:paxos_kv, watch, {:lost, key, rev, reason}}`, as
  soon as it is uncertain whether the key still holds what was put with this rev. Call it
  right after the put, on the node of the process that the key is tied to; after `:no_quorum`
  or `:no_node`, put the key again first. The reasons:

    * `:erased` - the key is erased
    * `:no_quorum` - the store may erase the key at any moment: most of its members have lost
      the connection to what the key is tied to
    * `:no_node` - no node of the store answers this one
    * `:closed` - the application stops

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
  Waits until the calling process holds `key`. Any of those who wait may be next. The error is
  `:timeout` where another holds it for so long, and at once `:never_free` where that would not
  end: the key is tied to nothing, or the caller holds it already.

  The lock is a process. It ends with an error as soon as another may hold the key, and when the
  calling process ends. So who calls `Process.link(lock)` ends with it, and who monitors it is
  told.

      iex> {:ok, lock} = PaxosKV.Client.lock(:printer)
      iex> Process.link(lock)
      iex> PaxosKV.Client.get(:printer) == {:ok, Node.self()}
      true
      iex> PaxosKV.Client.unlock(lock)
      :ok

  With `rev: true` the answer is `{:ok, lock, rev}`. Each later holder has a higher one. For a
  moment two may believe that they hold the lock, as when a machine is suspended. So send the
  rev with every write to what the lock protects, and refuse lower ones there.

  The key holds the name of this node, or what the option `:value` says.
  """
  @spec lock(key, options) :: {:ok, lock} | {:ok, lock, rev} | {:error, reason}
  def lock(key, options \\ []), do: :paxos_kv.lock(key, options)

  @doc """
  The same as `lock/2`, but does not wait for another holder: then the error is `:locked`.
  """
  @spec try_lock(key, options) :: {:ok, lock} | {:ok, lock, rev} | {:error, reason}
  def try_lock(key, options \\ []), do: :paxos_kv.try_lock(key, options)

  @doc """
  Ends a lock, and returns when its key is free on all nodes. After an error it is free as soon
  as there is a quorum.
  """
  @spec unlock(lock, timeout) :: :ok | {:error, reason}
  def unlock(lock, timeout \\ 5000), do: :paxos_kv.unlock(lock, timeout)

  @doc """
  Does something once in the cluster, such as the first filling of a database, and returns the
  result, whichever program did it. `key` holds the result for ever.

      iex> PaxosKV.Client.once("schema 7", fn -> :done end)
      {:ok, :done}
      iex> PaxosKV.Client.once("schema 7", fn -> :again end)
      {:ok, :done}

  One process does it at a time, and others wait, as long as `:timeout` says. If `fun` raises, so
  does this call, and the next one tries. `fun` may take any time.

  Everybody gets the same result, and `fun` is not called any more once there is one. But it may
  be called twice: a node may end, or be cut off, before the result is put. So it has to be
  something that can be repeated. It runs in a process of its own, which ends as soon as another
  may begin.
  """
  @spec once(key, (() -> result), options) :: {:ok, result} | {:error, reason} when result: term
  def once(key, fun, options \\ []), do: :paxos_kv.once(key, fun, options)

  @doc """
  Starts a bucket on all nodes of the store, where it does not run yet. Each bucket has keys of its
  own. A node that starts later does not have it, unless it is started with `--bucket`.

      iex> PaxosKV.Client.start_bucket(:jobs)
      :ok
      iex> PaxosKV.Client.put(:color, :green, bucket: :jobs)
      {:ok, :green}
  """
  @spec start_bucket(atom | binary, options) :: :ok | {:error, reason}
  def start_bucket(bucket, options \\ []), do: :paxos_kv.start_bucket(bucket, options)

  @doc """
  Erases all keys of a bucket at once. Then everybody finds them free, on any node. The error is
  `:refused` where the bucket was not started as one that can be emptied, as `--emptiable-bucket`
  does it.

      iex> PaxosKV.Client.start_bucket(:jobs)
      :ok
      iex> PaxosKV.Client.empty(:jobs)
      {:error, :refused}
  """
  @spec empty(atom | binary, options) :: :ok | {:error, reason}
  def empty(bucket, options \\ []), do: :paxos_kv.empty(bucket, options)

  @doc """
  Waits until the store has a bucket. After the timeout the error is `:unknown_bucket`, or says why
  nobody knows.
  """
  @spec wait_for_bucket(atom | binary, timeout) :: :ok | {:error, reason}
  def wait_for_bucket(bucket, timeout \\ 5000), do: :paxos_kv.wait_for_bucket(bucket, timeout)

  @doc """
  Connects the store to a node, such as a further one of the store. The error is `:no_connection`
  where that node does not let it in, or does not run.

      iex> PaxosKV.Client.connect(Node.self())
      :ok
  """
  @spec connect(node, options) :: :ok | {:error, reason}
  def connect(node, options \\ []), do: :paxos_kv.connect(node, options)

  @doc "As `put/3`, but returns the value or raises `PaxosKV.Client.Error`."
  @spec put!(key, value, options) :: value
  def put!(key, value, options \\ []), do: put(key, value, options) |> ok!("put", key)

  @doc "As `get/2`, but returns the value or raises `PaxosKV.Client.Error`."
  @spec get!(key, options) :: value
  def get!(key, options \\ []), do: get(key, options) |> ok!("get", key)

  @doc "As `pid/2`, but returns the process or raises `PaxosKV.Client.Error`."
  @spec pid!(key, options) :: pid
  def pid!(key, options \\ []), do: pid(key, options) |> ok!("pid", key)

  @doc "As `node/2`, but returns the node or raises `PaxosKV.Client.Error`."
  @spec node!(key, options) :: node
  def node!(key, options \\ []), do: node(key, options) |> ok!("node", key)

  @doc "As `keys/1`, but returns the keys or raises `PaxosKV.Client.Error`."
  @spec keys!(options) :: [key | {key, value, rev, keyword}]
  def keys!(options \\ []), do: keys(options) |> ok!("keys")

  @doc "As `info/2`, but returns what is held or raises `PaxosKV.Client.Error`."
  @spec info!(key, options) :: [{node, :paxos_kv.held()}]
  def info!(key, options \\ []), do: info(key, options) |> ok!("info", key)

  @doc "As `nodes/1`, but returns the nodes or raises `PaxosKV.Client.Error`."
  @spec nodes!(options) :: [node]
  def nodes!(options \\ []), do: nodes(options) |> ok!("nodes")

  @doc "As `cluster_size/1`, but returns the size or raises `PaxosKV.Client.Error`."
  @spec cluster_size!(options) :: pos_integer
  def cluster_size!(options \\ []), do: cluster_size(options) |> ok!("cluster_size")

  @doc "As `nodes_and_cluster_size/1`, but returns both or raises `PaxosKV.Client.Error`."
  @spec nodes_and_cluster_size!(options) :: {[node], pos_integer}
  def nodes_and_cluster_size!(options \\ []),
    do: nodes_and_cluster_size(options) |> ok!("nodes_and_cluster_size")

  @doc "As `quorum/1`, but returns a boolean or raises `PaxosKV.Client.Error`."
  @spec quorum!(options) :: boolean
  def quorum!(options \\ []), do: quorum(options) |> ok!("quorum")

  @doc "As `resize_cluster/2`, but raises `PaxosKV.Client.Error` when it fails."
  @spec resize_cluster!(pos_integer, options) :: :ok
  def resize_cluster!(size, options \\ []) do
    case resize_cluster(size, Keyword.put(options, :why, true)) do
      {:error, {reason, why}} when reason != :bad_request ->
        raise Error, reason: reason, why: why, call: "resize_cluster #{size}"

      result ->
        ok!(result, "resize_cluster", size)
    end
  end

  @doc "As `lock/2`, but returns the lock or raises `PaxosKV.Client.Error`."
  @spec lock!(key, options) :: lock
  def lock!(key, options \\ []), do: lock(key, options) |> ok!("lock", key)

  @doc "As `once/3`, but returns the result or raises `PaxosKV.Client.Error`."
  @spec once!(key, (() -> result), options) :: result when result: term
  def once!(key, fun, options \\ []), do: once(key, fun, options) |> ok!("once", key)

  @doc "As `wait_for_quorum/1`, but raises `PaxosKV.Client.Error` when it fails."
  @spec wait_for_quorum!(timeout) :: :ok
  def wait_for_quorum!(timeout \\ 5000), do: wait_for_quorum(timeout) |> ok!("wait_for_quorum")

  defp ok!({:ok, value}, _call), do: value
  defp ok!(:ok, _call), do: :ok
  defp ok!({:error, reason}, call), do: raise(Error, reason: reason, call: call)

  defp ok!(result, call, argument), do: ok!(result, "#{call} #{inspect(argument, limit: 20)}")

  # Erlang has no DateTime; it checks the other options itself.
  defp to_erlang([{:until, %DateTime{} = time} | options]),
    do: [{:until, DateTime.to_unix(time, :millisecond)} | to_erlang(options)]

  defp to_erlang([option | options]), do: [option | to_erlang(options)]
  defp to_erlang(options), do: options
end
