package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// The tests named TestBuild fill the cache for the other tests. CI runs them first, so that their
// compilers do not run beside failure detectors.

// The clients compile without warnings. The shipped build files tolerate warnings, so that a new
// OTP breaks no user's build.
func TestBuildErlangClient(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	beam.AllAtOnce(t, func(t *testing.T, o beam.OTP) {
		require.Empty(t, o.Read(t, erlclient.Build(t, o)+"/warnings"))
		o.Output(t, erlangUnitTests)
	})
}

func TestBuildElixirClient(t *testing.T) {
	beam.Need(t, beam.Elixir)
	t.Parallel()
	beam.AllAtOnce(t, func(t *testing.T, o beam.OTP) {
		require.Empty(t, o.Read(t, o.Output(t, erlclient.MixLibs)+"/paxos_kv_client/warnings"))
	})
	for _, o := range beam.Ends() {
		o.Output(t, integrationSupport)
	}
}

func TestBuildReleasedClients(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	r := release.Build(t)
	for _, o := range beam.Ends() {
		o.Output(t, beam.Client(r.Source+"/clients/erlang/paxos_kv"))
	}
}

func TestBuildReloadedClient(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	beam.All()[0].Output(t, reloadedClient)
}
