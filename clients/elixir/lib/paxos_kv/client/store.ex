defmodule PaxosKV.Client.Store do
  @moduledoc """
  Runs a node of the store as a port of this VM, and connects the client to it.

  ## Development and tests

  With `private: true`, the node is an empty, in-memory store for this VM alone. Add it to your
  supervision tree before the children that use the store, or to `test/test_helper.exs`:

      children = [{PaxosKV.Client.Store, private: true}, {PaxosKV.Client.Isolate, [MyApp.Worker]}]

      {:ok, _} = PaxosKV.Client.Store.start_link(private: true)

  Plain `mix test` and `iex -S mix` then work: distribution is started if necessary, and the node
  serves EPMD if none is running. Each start gets a new store with a unique name, so concurrent
  runs share nothing. `start_supervised!({PaxosKV.Client.Store, private: true})` gives one
  synchronous test a store of its own.

  A private store replaces the configured `:nodes` while it runs. It ignores the `PAXOSKV_*`
  environment variables, and listens on loopback unless the VM uses TLS.

  ## Releases

  With `:name`, the node joins a cluster. Run one beside each of three or five instances:

      {PaxosKV.Client.Store,
       name: "store",
       join: [:"store@10.0.0.1", :"store@10.0.0.2", :"store@10.0.0.3"],
       data_dir: "/var/lib/kv",
       plaintext: true}

  List your own children in a `PaxosKV.Client.Isolate` after it, so that their crashes cannot stop
  the node.

  The node needs one of `:data_dir`, `in_memory: true` and `no_seat: true`. Beyond loopback, it
  needs TLS, or `plaintext: true` on a network that you trust.

  It has the host and the cookie of this VM, which finds it through EPMD. It also reads the
  `PAXOSKV_*` environment variables. Pass secrets such as `PAXOSKV_HTTP_TOKEN` that way; `:args`
  refuses them, because other users can read a command line.

  ## Distribution settings

  The node follows the VM's name, including an IPv6 address or a short name, its cookie and its
  EPMD port. If the VM cannot connect to the node, a private store fails to start, and a named one
  logs an error; both give the cause. Two settings need more:

    * With `-proto_dist inet_tls`, give the node certificates: `--tls-cert`, `--tls-key` and
      `--tls-ca` in `:args`. The VM must enable TLS 1.3, which OTP 25 does not by default.
    * With `-erl_epmd_port`, the VM dials only its own port. The node then needs that port on
      another address, in `:name` and `:args`, and the VM must not listen on all addresses.

  ## The executable

  The executable is the first of:

    1. the option `:binary`;
    2. the environment variable `PAXOSKV_BINARY`;
    3. the one that `mix paxos_kv.build` has put into this application, and so into a release.

  Under Mix, a missing executable is built on first use if the client is a Git or path dependency
  and Go is installed.

  The node's log goes to `Logger`. The node stops with this process, and with the VM, even if that
  is killed. If the node fails, this process exits.
  """

  use GenServer, shutdown: 35_000

  require Logger

  alias PaxosKV.Client.Store.{Binary, Options}

  @typedoc "An option of `start_link/1`."
  @type option ::
          {:private, boolean}
          | {:name, atom | String.t()}
          | {:join, [node]}
          | {:size, pos_integer}
          | {:data_dir, Path.t()}
          | {:in_memory, boolean}
          | {:no_seat, boolean}
          | {:plaintext, boolean}
          | {:buckets, [atom | String.t()]}
          | {:args, [String.t()]}
          | {:binary, Path.t()}
          | {:wait, timeout}

  # How long the node may take to start, and to stop, in milliseconds.
  @start_timeout 60_000
  # A clean stop takes up to 27 seconds: see "Stop sequence" in docs/internals/operations.md.
  @stop_timeout 30_000

  @levels %{"DEBUG" => :debug, "INFO" => :info, "WARN" => :warning, "ERROR" => :error}

  @doc """
  Starts the node, and returns when it serves requests. Options:

    * `:private` - if `true`, the store is for this VM alone; give either this option or `:name`
    * `:name` - the node's name, as `NAME` or `NAME@HOST`
    * `:join` - the nodes of the cluster, which may include this one; requires `:name`
    * `:size` - the number of voting members (default 3); requires `:name`
    * `:data_dir` - the directory for the node's data; requires `:name`
    * `:in_memory` - if `true`, the data is lost when the cluster stops; requires `:name`
    * `:no_seat` - if `true`, the node stores nothing, and only serves requests; requires `:name`
    * `:plaintext` - if `true`, the node may listen beyond loopback without TLS
    * `:buckets` - buckets to start in addition to the default one
    * `:args` - further command-line arguments, such as `["--http", "localhost:8080"]`
    * `:binary` - the path of the executable
    * `:wait` - how long to wait for a quorum, in milliseconds or `:infinity` (default: 0 with
      `:name`, because the other nodes may start later, and otherwise 60 seconds)

  The start fails with an exception that has the cause, for example if there is no executable.
  """
  @spec start_link([option]) :: GenServer.on_start()
  def start_link(options \\ []) do
    options = Options.validate!(options)
    binary = Binary.find!(options[:binary])
    GenServer.start_link(__MODULE__, {binary, options}, name: __MODULE__)
  end

  @impl true
  def init({binary, options}) do
    Process.flag(:trap_exit, true)
    {:ok, _} = Application.ensure_all_started(:paxos_kv)
    private? = !options[:name]
    configured = List.wrap(Application.get_env(:paxos_kv, :nodes))
    # Once distribution is started, the client would connect to the configured nodes.
    if private?, do: Application.put_env(:paxos_kv, :nodes, [])

    try do
      unless Node.alive?(), do: start_distribution(private?)
      node = node_name(options[:name])
      port = open(binary, node, options)
      command(port, "cluster\n")
      await_start(port, [])
      connect(port, node, private?)
      others = if private?, do: [], else: configured ++ List.wrap(options[:join])
      Application.put_env(:paxos_kv, :nodes, Enum.uniq([node | others]))
      :ok = :paxos_kv_finder.search_again()
      await_quorum(node, Keyword.get(options, :wait, if(private?, do: @start_timeout, else: 0)))
      {:ok, %{port: port, node: node, configured: configured}}
    rescue
      error ->
        Application.put_env(:paxos_kv, :nodes, configured)
        reraise error, __STACKTRACE__
    end
  end

  defp start_distribution(false = _private?) do
    raise "cannot start a named store node: the VM is not distributed; start it with " <>
            "--name or --sname, or replace :name with `private: true`"
  end

  # A VM that does not listen needs no EPMD, and cannot collide with another VM.
  defp start_distribution(true = _private?) do
    name = :"#{unique_name("client")}@#{loopback()}"

    case :net_kernel.start(name, %{name_domain: :longnames, dist_listen: false}) do
      {:ok, _} -> :ok
      {:error, why} -> raise "cannot start distribution: #{inspect(why)}; start the VM with --name"
    end
  end

  defp loopback do
    cond do
      String.starts_with?(dist_protocol(), "inet6") -> "::1"
      :net_kernel.get_state()[:name_domain] == :shortnames -> "localhost"
      true -> "127.0.0.1"
    end
  end

  defp dist_protocol do
    case :init.get_argument(:proto_dist) do
      {:ok, [[protocol | _] | _]} -> to_string(protocol)
      _ -> "inet_tcp"
    end
  end

  # The client of a named store can still use the other nodes of the cluster.
  defp connect(port, node, private?) do
    unless :paxos_kv_search.connect(node, @start_timeout) do
      log_pending(port)

      text =
        "this VM cannot connect to its store node: #{node} " <>
          "#{:paxos_kv_search.why_not_connected(node)}; " <>
          "see \"Distribution settings\" in the documentation of #{inspect(__MODULE__)}"

      if private?, do: raise(text), else: Logger.error("paxos_kv: " <> text)
    end
  end

  defp unique_name(prefix), do: "#{prefix}-#{System.pid()}-#{:erlang.phash2(make_ref())}"

  # With TLS, a private store keeps the host of the VM, for which the certificate is valid.
  defp node_name(nil = _name) do
    host = if String.ends_with?(dist_protocol(), "_tls"), do: own_host(), else: loopback()
    :"#{unique_name("paxoskv")}@#{host}"
  end

  defp node_name(name), do: if("#{name}" =~ "@", do: :"#{name}", else: :"#{name}@#{own_host()}")

  defp own_host, do: node() |> Atom.to_string() |> String.split("@") |> List.last()

  # The node's shell reads the port. It exits at the end of its input, which the operating system
  # signals however the VM exits.
  defp open(binary, node, options) do
    Port.open({:spawn_executable, binary}, [
      :binary,
      :exit_status,
      :stderr_to_stdout,
      line: 65_536,
      args: Options.arguments(node, options),
      env: environment(node, options)
    ])
  end

  # The cookie is in the environment, because other users can read a command line. PAXOSKV_BINARY
  # and PAXOSKV_NO_SHELL are not meant for this node.
  defp environment(node, options) do
    unset =
      for {"PAXOSKV_" <> rest = name, _} <- System.get_env(),
          rest != "COOKIE" and (rest in ["BINARY", "NO_SHELL"] or !options[:name]),
          do: {to_charlist(name), false}

    [{~c"PAXOSKV_COOKIE", to_charlist(cookie!(node, options))} | epmd_port() ++ unset]
  end

  # A port unsets an empty variable, so the node could not refuse an empty cookie itself.
  defp cookie!(node, options) do
    cookie = Atom.to_string(:erlang.get_cookie(node))

    cond do
      cookie in ["", "nocookie"] ->
        raise "cannot start the store node: the cookie of this VM is empty; set a secret with " <>
                "RELEASE_COOKIE or --cookie, or remove the empty setting"

      options[:name] && System.get_env("PAXOSKV_COOKIE", cookie) != cookie ->
        raise "cannot start the store node: PAXOSKV_COOKIE differs from the cookie of this VM, " <>
                "which the node must have; unset it, and set RELEASE_COOKIE or --cookie"

      true ->
        cookie
    end
  end

  # erl turns ERL_EPMD_PORT into this argument, but vm.args can also set it directly.
  defp epmd_port do
    case :init.get_argument(:epmd_port) do
      {:ok, [[port | _] | _]} -> [{~c"ERL_EPMD_PORT", port}]
      _ -> []
    end
  end

  # The shell replies to its first command when the node is up.
  defp await_start(port, output) do
    receive do
      {^port, {:data, {_, line}}} ->
        if line =~ "{quorum,",
          do: output |> Enum.reverse() |> Enum.each(&log/1),
          else: await_start(port, [line | output])

      {^port, {:exit_status, status}} ->
        fail("it exited with status #{status}", output)

      {:EXIT, ^port, reason} ->
        fail("its port closed with #{inspect(reason)}", output)
    after
      @start_timeout -> fail("it did not reply within #{@start_timeout} ms", output)
    end
  end

  @spec fail(String.t(), [String.t()]) :: no_return
  defp fail(cause, output) do
    lines = output |> Enum.reverse() |> Enum.map(&Options.translate/1)
    raise "cannot start the store node: #{Enum.join([cause | lines], "\n")}"
  end

  # Unlike Port.command/2, a message to a closed port does not raise.
  defp command(port, line), do: send(port, {self(), {:command, line}})

  defp await_quorum(_node, 0), do: :ok

  defp await_quorum(node, timeout) do
    with {:error, reason} <- :paxos_kv.wait_for_quorum(timeout) do
      raise "the store node #{node} has no quorum after #{timeout} ms: #{inspect(reason)}; " <>
              "check that the nodes in :join are running"
    end
  end

  @impl true
  def handle_info({port, {:data, {_, line}}}, %{port: port} = state) do
    log(line)
    {:noreply, state}
  end

  def handle_info({port, {:exit_status, status}}, %{port: port} = state),
    do: {:stop, {:store_exited, status}, %{state | port: nil}}

  def handle_info({:EXIT, port, reason}, %{port: port} = state),
    do: {:stop, {:store_exited, reason}, %{state | port: nil}}

  def handle_info(_, state), do: {:noreply, state}

  defp log_pending(port) do
    receive do
      {^port, {:data, {_, line}}} ->
        log(line)
        log_pending(port)
    after
      0 -> :ok
    end
  end

  defp log(line) do
    case Regex.run(~r/^time=\S+ level=(\w+) (.*)/, line) do
      [_, level, text] -> Logger.log(Map.get(@levels, level, :info), "paxos_kv: store: " <> text)
      nil -> Logger.warning("paxos_kv: store: " <> line)
    end
  end

  # Waits for the exit, so that a restart finds the name and the data directory free.
  @impl true
  def terminate(_, %{port: port} = state) do
    restore_nodes(state.configured)

    if port do
      command(port, "exit\n")

      receive do
        {^port, {:exit_status, _}} -> :ok
      after
        @stop_timeout -> :ok
      end
    end

    Node.disconnect(state.node)
  end

  # The application controller may be waiting for this process to stop. It then serves the call
  # later.
  defp restore_nodes(nodes) do
    Application.put_env(:paxos_kv, :nodes, nodes, timeout: 100)
  catch
    :exit, _ -> :ok
  end
end
