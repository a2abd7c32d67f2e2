defmodule Mix.Tasks.Compile.PaxosKvDocs do
  # What `h :paxos_kv` shows in iex.
  use Mix.Task.Compiler

  @impl true
  def run(_) do
    folder = Path.join(Mix.Project.app_path(), "doc")
    stale = Mix.Utils.stale?(Path.wildcard("src/*"), [Path.join(folder, "chunks/paxos_kv.chunk")])

    if escript = stale && System.find_executable("escript") do
      {_, 0} = System.cmd(escript, ["src/docs.escript", folder])
      {:ok, []}
    else
      {:noop, []}
    end
  end
end

# Lets mix compile the application like one of its own: a project of Elixir that
# depends on it needs neither rebar3 nor a network.
defmodule PaxosKV.Erlang.MixProject do
  use Mix.Project

  {:ok, [{:application, :paxos_kv, app}]} =
    __DIR__ |> Path.join("src/paxos_kv.app.src") |> :file.consult()

  @app app

  def project do
    [
      app: :paxos_kv,
      description: to_string(@app[:description]),
      version: to_string(@app[:vsn]),
      language: :erlang,
      compilers: Mix.compilers() ++ [:paxos_kv_docs],
      erlc_options: [:debug_info, :warn_missing_spec],
      deps: [],
      package: [
        name: to_string(@app[:pkg_name]),
        licenses: Enum.map(@app[:licenses], &to_string/1),
        links: Map.new(@app[:links], fn {name, to} -> {to_string(name), to_string(to)} end)
      ]
    ]
  end

  def application, do: Keyword.take(@app, [:mod, :registered, :env])
end
