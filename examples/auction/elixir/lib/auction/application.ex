defmodule Auction.Application do
  @moduledoc "Hosts a share of the lots and the accounts. The Go nodes are the store."

  use Application
  alias PaxosKV.Client.Entity

  @impl true
  def start(_type, _arguments) do
    # Version 0 kept lists to recognize repeated requests, which keyed calls make unnecessary.
    migrations = %{0 => &Map.drop(&1, [:lots, :requests])}
    options = [repeatable: true, idle: 10_000, version: 1, migrations: migrations]

    children = [
      {PaxosKV.Client, nodes: [:"a@127.0.0.1", :"b@127.0.0.1", :"c@127.0.0.1"]},
      {Entity, [name: :accounts, module: Auction.Account] ++ options},
      {Entity, [name: :lots, module: Auction.Lot, alarms: true] ++ options}
    ]

    Supervisor.start_link(children, strategy: :one_for_one)
  end
end
