defmodule PaxosKV.Client.Store.Binary do
  # Finds and builds the executable of the store. It never searches PATH, where node is Node.js.
  @moduledoc false

  # The root of the repository, if the client is a Git or path dependency.
  @repository Path.expand("../../../../../..", __DIR__)
  @package "github.com/paxoskv/paxoskv/cmd/node"

  @doc "Returns the given or installed executable, or `nil`. It raises if a given one is missing."
  @spec find(Path.t() | nil) :: Path.t() | nil
  def find(given) do
    case {given, System.get_env("PAXOSKV_BINARY", "")} do
      {nil, ""} -> if File.regular?(installed()), do: installed()
      {nil, path} -> executable!(path, "PAXOSKV_BINARY")
      {path, _} -> executable!(path, "the option :binary")
    end
  end

  defp executable!(path, source) do
    System.find_executable(Path.expand(path)) ||
      raise "cannot run the store: #{source} is #{path}, which is not an executable file; " <>
              "correct it, or remove it and run `mix paxos_kv.build`"
  end

  @doc "Like `find/1`, but builds a missing executable if Mix is running and the source is local."
  @spec find!(Path.t() | nil) :: Path.t()
  def find!(given) do
    cond do
      path = find(given) ->
        path

      List.keymember?(Application.started_applications(), :mix, 0) and local_source?() ->
        build!()

      true ->
        raise "cannot run the store: its executable is missing; run `mix paxos_kv.build` " <>
                "(before `mix release`, with the same MIX_ENV), or set PAXOSKV_BINARY to its path"
    end
  end

  @doc "Builds the executable into the priv directory of this application, and returns its path."
  @spec build!() :: Path.t()
  def build! do
    go =
      System.find_executable("go") ||
        raise "cannot build the store's executable: go is not in PATH; install Go " <>
                "(https://go.dev/doc/install), or set PAXOSKV_BINARY to a built executable"

    Mix.shell().info("Building the PaxosKV store. The first build takes a minute or two.")
    # The rename is atomic, so a concurrent run never finds a partial file.
    directory = Path.join(Path.dirname(installed()), "build-#{System.pid()}")
    File.mkdir_p!(directory)

    {arguments, options} =
      if local_source?(),
        do: {["build", "-o", directory, "./cmd/node"], cd: @repository},
        else: {["install", @package <> "@latest"], env: [{"GOBIN", directory}]}

    try do
      case System.cmd(go, arguments, [stderr_to_stdout: true] ++ options) do
        {_, 0} -> File.rename!(Path.join(directory, hd(File.ls!(directory))), installed())
        {output, _} -> raise "cannot build the store's executable: go failed:\n#{output}"
      end

      installed()
    after
      File.rm_rf(directory)
    end
  end

  defp local_source?, do: File.exists?(Path.join(@repository, "cmd/node/main.go"))

  defp installed do
    extension = if match?({:win32, _}, :os.type()), do: ".exe", else: ""
    Application.app_dir(:paxos_kv_client, "priv/paxoskv-node" <> extension)
  end
end
