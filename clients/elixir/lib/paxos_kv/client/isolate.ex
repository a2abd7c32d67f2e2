defmodule PaxosKV.Client.Isolate do
  @moduledoc """
  Supervises children, and keeps their failures from its own supervisor.

  Use it for your own children in a tree that also has `PaxosKV.Client.Store`:

      children = [
        {PaxosKV.Client.Store, name: "store", join: nodes, data_dir: "/var/lib/kv"},
        {PaxosKV.Client.Isolate, [MyApp.Watcher, MyApp.Endpoint]}
      ]

  A supervisor that exceeds its restart intensity stops all its children. One bad value that
  crashes a process on every node would thus stop the quorum, without which the value cannot be
  corrected.

  Each child runs under a supervisor of its own, with the default intensity, so it stops no sibling
  either. If that supervisor exits or fails to start, the cause is logged, and it starts again. The
  delay begins at 0.1 s and doubles to 5 s, until the supervisor has run for 5 s. The start waits
  for the first attempt of each child, and succeeds even if that fails.
  """

  @typedoc "A child as `Supervisor.start_link/2` accepts it."
  @type child :: Supervisor.child_spec() | {module, term} | module

  @doc "Returns the child spec."
  @spec child_spec([child]) :: Supervisor.child_spec()
  def child_spec(children),
    do: %{id: __MODULE__, start: {__MODULE__, :start_link, [children]}, type: :supervisor}

  @doc "Starts the children in order."
  @spec start_link([child]) :: Supervisor.on_start()
  def start_link(children) when is_list(children) do
    restarters =
      for {child, position} <- Enum.with_index(children) do
        %{id: position, start: {__MODULE__.Restarter, :start_link, [child]}, type: :supervisor}
      end

    Supervisor.start_link(restarters, strategy: :one_for_one)
  end
end
