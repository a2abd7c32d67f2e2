defmodule Mix.Tasks.PaxosKv.Cluster do
  @shortdoc "Starts a local PaxosKV cluster for development"

  @moduledoc """
  Starts a local PaxosKV cluster for development. It requires Go.

      mix paxos_kv.cluster
      mix paxos_kv.cluster --nodes 5

  The task runs `node local`, and prints the node names and the address of the status page. Each
  input line is a command for the cluster's shell: `help` lists the commands, `kill-node 3` and
  `start-node 3` simulate a node failure and recovery, and `exit` stops the cluster. The options
  are those of `node local`: see `mix paxos_kv.cluster --help`.
  """

  use Mix.Task

  # In a clone of the repository, the command is built from source next to the client.
  @repository Path.expand("../../../../..", __DIR__)

  @impl true
  def run(arguments) do
    go =
      System.find_executable("go") ||
        Mix.raise("Cannot start a cluster: go is not in PATH. See https://go.dev/doc/install")

    {directory, program} = program()
    Mix.shell().info("Starting a cluster. The first build takes a minute or two.")

    cluster =
      Port.open({:spawn_executable, go}, [
        :binary,
        :exit_status,
        cd: directory,
        args: ["run", program, "local" | arguments]
      ])

    # The shell replies to this command as soon as the nodes are up.
    Port.command(cluster, "cluster\n")
    me = self()
    spawn_link(fn -> for line <- IO.stream(), do: send(me, {:typed, line}) end)
    relay(cluster)
  end

  defp program do
    if File.exists?(Path.join(@repository, "cmd/node/main.go")),
      do: {@repository, "./cmd/node"},
      else: {File.cwd!(), "github.com/paxoskv/paxoskv/cmd/node@latest"}
  end

  defp relay(cluster) do
    receive do
      {:typed, line} ->
        Port.command(cluster, line)
        relay(cluster)

      {^cluster, {:data, text}} ->
        IO.write(text)
        relay(cluster)

      {^cluster, {:exit_status, 0}} ->
        :ok

      {^cluster, {:exit_status, status}} ->
        exit({:shutdown, status})
    end
  end
end
