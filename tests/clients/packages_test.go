package clients

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The packages of both clients are complete: built only from their own files, they pass
// the tests that need no cluster, and rebar3 builds the Erlang one as well.
func TestBuildClientsFromTheirPackages(t *testing.T) {
	beam.Need(t, beam.Elixir)
	parts.ClientBuilds.SkipIfOmitted(t)
	t.Parallel()
	o := beam.All()[0] // the other has no rebar3
	dir := o.Dir(t, "../../clients", "../testdata/package.exs")
	in := func(folder, line string) string {
		out, err := o.Command(dir, 0, "env", "--chdir="+dir+"/"+folder, "sh", "-c", line).CombinedOutput()
		require.NoError(t, err, "%s: %s\n%s", folder, line, out)
		return string(out)
	}
	require.NoError(t, os.MkdirAll(dir+"/hex/erlang", 0o755))
	require.Contains(t, in("clients/erlang/paxos_kv", "elixir ../../../package.exs "+dir+"/hex/erlang/paxos_kv"), "packed paxoskv_erlang: ")
	require.Contains(t, in("clients/elixir", "elixir ../../package.exs "+dir+"/hex/elixir"), "packed paxoskv_elixir: ")
	in("", "cp -r clients/elixir/test hex/elixir")
	// Mix compiles the Elixir package, and rebar3 the Erlang one.
	o.Install(t, beam.Client(dir+"/hex/erlang/paxos_kv"), dir+"/hex/elixir/_build/test/lib")
	require.Contains(t, in("hex/elixir", "mix test"), " 0 failures")
	in("hex/erlang/paxos_kv", "rebar3 compile")
}

// The mix task starts a cluster, runs commands on it, and ends with it.
func TestMixTaskRunsCluster(t *testing.T) {
	beam.Need(t, beam.Elixir)
	t.Parallel()
	o := beam.All()[0]
	dir := o.Dir(t)
	o.Install(t, erlclient.MixLibs, dir+"/_build/lib")
	cmd := o.Command(dir, cluster.New(t, cluster.Setup{EPMD: true}).EPMDPort(), "mix", "paxos_kv.cluster", "--nodes", "2")
	cmd.Dir = "../../clients/elixir"
	cmd.Env = append(cmd.Env, "MIX_BUILD_PATH="+dir+"/_build")
	cmd.Env = append(cmd.Env, "PAXOSKV_BINARY="+cluster.Program(t))
	c := open(t, cmd)
	c.reads("status page: http://")
	c.reads("{quorum,true}")
	c.enter("put a 1\nexit")
	c.reads("{ok,1}")
	require.NoError(t, cmd.Wait(), "%s", c.printed())
}
