defmodule Mix.Tasks.PaxosKv.Build do
  @shortdoc "Builds the PaxosKV executable for PaxosKV.Client.Store"

  @moduledoc """
  Builds the executable that `PaxosKV.Client.Store` runs. Go must be installed.

  The executable is put into the build directory of the client for the current `MIX_ENV`, so a
  release includes it, and needs no Go:

      MIX_ENV=prod mix do paxos_kv.build + release

  Run the task again after you update a path dependency. If the client is a Hex package, Go
  downloads the latest version of the store.
  """

  use Mix.Task

  @requirements ["loadpaths"]

  @impl true
  def run([]), do: Mix.shell().info("Built #{PaxosKV.Client.Store.Binary.build!()}")
  def run(_), do: Mix.raise("mix paxos_kv.build takes no arguments")
end
