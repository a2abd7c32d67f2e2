defmodule Auction.MixProject do
  use Mix.Project

  def project do
    [
      app: :auction,
      version: "0.1.0",
      elixir: "~> 1.14",
      deps: [{:paxos_kv_client, path: "../../../clients/elixir"}],
      # The tests need no cluster.
      aliases: [test: "test --no-start"]
    ]
  end

  def application, do: [mod: {Auction.Application, []}, extra_applications: [:logger]]
end
