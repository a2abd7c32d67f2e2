package erlclient

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// Source is the directory of the application paxos_kv.
var Source = repo.Path("clients/erlang/paxos_kv")

// Build returns the directory of a compiled copy of the application.
func Build(t *testing.T, o beam.OTP) string {
	t.Helper()
	return o.BuildClient(t, Source)
}

// MixLibs is the build of both clients as dependencies of a Mix project. Its output is a directory
// for ERL_LIBS. If a project has it as _build/ENV/lib, and it is newer than the project's copy of
// the clients, Mix does not compile the Erlang client again.
var MixLibs = beam.Build{
	Base:    &erlangClient,
	Sources: []string{Source, repo.Path("clients/elixir/mix.exs"), repo.Path("clients/elixir/lib")},
	Script: `mkdir erlang elixir
mv paxos_kv erlang
mv mix.exs lib elixir
mkdir _build
mv out _build/lib
echo 'defmodule Libs do
  use Mix.Project
  def project, do: [app: :libs, version: "1.0.0", deps: [{:paxos_kv_client, path: "elixir"}]]
end' >mix.exs
MIX_BUILD_PATH=$PWD/_build mix deps.compile 2>warnings || { cat warnings; exit 1; }
mv _build/lib out
mv warnings out/paxos_kv_client`,
}

var erlangClient = beam.Client(Source)
