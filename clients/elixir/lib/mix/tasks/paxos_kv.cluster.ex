defmodule Mix.Tasks.PaxosKv.Cluster do
  @shortdoc "Starts a local PaxosKV cluster for development"

  @moduledoc """
  Starts a local PaxosKV cluster for development. It finds or builds the executable as
  `PaxosKV.Client.Store` does.

      mix paxos_kv.cluster
      mix paxos_kv.cluster --nodes 5

  The task runs `paxoskv local`, and prints the node names and the address of the status page. Each
  input line is a command for the cluster's shell: `help` lists the commands, `kill-node 3` and
  `start-node 3` simulate a node failure and recovery, and `exit` stops the cluster. The options
  are those of `paxoskv local`: see `mix paxos_kv.cluster --help`.
  """

  use Mix.Task

  alias PaxosKV.Client.Store.Binary

  @impl true
  def run(arguments) do
    cluster =
      Port.open({:spawn_executable, Binary.find(nil) || Binary.build!()}, [
        :binary,
        :exit_status,
        args: ["local" | arguments],
        env: [{~c"PAXOSKV_BINARY", false}]
      ])

    # The shell replies to this command as soon as the nodes are up.
    Port.command(cluster, "cluster\n")
    me = self()
    spawn_link(fn -> for line <- IO.stream(), do: send(me, {:typed, line}) end)
    relay(cluster)
  end

  defp relay(cluster) do
    receive do
      {:typed, line} ->
        # The dash lets the shell continue after a mistyped command.
        Port.command(cluster, ["-", line])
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
