# The tests with a cluster use a private store if its executable can be found or built, or the
# nodes in PAXOSKV_NODES:
#
#     PAXOSKV_NODES=node1@127.0.0.1,node2@127.0.0.1 mix test
#
# PAXOSKV_COOKIE is the cluster's cookie, where it is not that of this user.

# No test has a partition, and a long lease keeps the locks of a VM on a loaded machine.
Application.put_env(:paxos_kv, :silence, 60_000)

# The tests run in a fixed order, unless `mix test --seed` selects another.
ExUnit.configure(seed: 0)

case System.get_env("PAXOSKV_NODES", "") do
  "" ->
    try do
      {:ok, _} = PaxosKV.Client.Store.start_link(private: true)
      ExUnit.start()
    rescue
      error in RuntimeError ->
        IO.puts("left out: all tests with a cluster: " <> error.message)
        ExUnit.start(exclude: [:cluster])
    end

  names ->
    name = "mix#{System.pid()}@127.0.0.1"
    {:ok, _} = Node.start(String.to_atom(name), :longnames)

    with cookie when is_binary(cookie) <- System.get_env("PAXOSKV_COOKIE"),
         do: Node.set_cookie(String.to_atom(cookie))

    nodes = names |> String.split(",") |> Enum.map(&String.to_atom/1)
    :ignore = PaxosKV.Client.start_link(nodes: nodes, wait: 20_000)
    ExUnit.start()
end
