package releases

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// The tests in this file fill the cache. They are not parallel, so they finish before the other
// tests start their nodes.

func TestBuildNode(t *testing.T) {
	require.FileExists(t, cluster.Program(t))
}

func TestBuildReleasedNode(t *testing.T) {
	require.FileExists(t, release.Build(t).Program)
}

func TestBuildReleasedClients(t *testing.T) {
	beam.Need(t, beam.Elixir)
	libs := beam.All()[0].Output(t, clientLibs(release.Build(t)))
	require.FileExists(t, libs+"/paxos_kv/ebin/paxos_kv.beam")
	require.FileExists(t, libs+"/paxos_kv_client/ebin/Elixir.PaxosKV.Client.beam")
}

// clientLibs is the build of both clients of a release, as Mix has them in _build/test/lib. It
// starts from the Erlang client that other suites use too.
func clientLibs(r release.Release) beam.Build {
	erlang := beam.Client(r.Source + "/clients/erlang/paxos_kv")
	return beam.Build{
		Base:    &erlang,
		Sources: []string{r.Source + "/clients/erlang", r.Source + "/clients/elixir"},
		Script: `mkdir -p elixir/_build/test
mv out elixir/_build/test/lib
env --chdir=elixir MIX_ENV=test mix compile
mv elixir/_build/test/lib out`,
	}
}
