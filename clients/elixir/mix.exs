defmodule PaxosKV.Client.MixProject do
  use Mix.Project

  @repository "https://github.com/paxoskv/paxoskv"

  def project do
    [
      app: :paxos_kv_client,
      description: "Singletons, names and keys of a whole cluster, by a PaxosKV store",
      version: "0.7.0",
      elixir: "~> 1.14",
      deps: [client_of_erlang()],
      source_url: @repository,
      package: [
        name: "paxoskv_elixir",
        licenses: ["Apache-2.0"],
        links: %{"GitHub" => @repository}
      ]
    ]
  end

  def application, do: [extra_applications: [:logger]]

  # In the repository it is a directory beside this one, and needs no network. A package of hex
  # depends on another package.
  defp client_of_erlang do
    packaging = List.first(System.argv()) in ["hex.build", "hex.publish"]

    if File.dir?(Path.expand("../erlang/paxos_kv", __DIR__)) and not packaging,
      do: {:paxos_kv, path: "../erlang/paxos_kv"},
      else: {:paxos_kv, "~> 0.7.0", hex: :paxoskv_erlang}
  end
end
