package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// The tests and examples of clients/elixir pass with a real cluster. Without one, those
// that need none pass, and the others are reported as skipped.
func TestElixirClientSuitePasses(t *testing.T) {
	beam.Need(t, beam.Elixir)
	t.Parallel()
	for _, o := range beam.All() {
		o.Run(t, runElixirSuite)
	}
}

func runElixirSuite(t *testing.T, o beam.OTP) {
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	dir := o.Dir(t, "../../clients/erlang", "../../clients/elixir")
	o.Install(t, erlclient.MixLibs, dir+"/elixir/_build/test/lib")
	mix := func(env []string, args ...string) string { return erlclient.Mix(t, o, dir, network, env, args...) }
	if o.Release == "25" { // each version of Elixir formats code differently
		mix(nil, "format", "--check-formatted")
	}
	with := mix([]string{"PAXOSKV_COOKIE=" + network.Cookie, "PAXOSKV_NODES=" + erlclient.NodeNames(nodes[1:])},
		"test", "--warnings-as-errors")
	require.Contains(t, with, "0 failures\n", "none may be left out")
	require.NotContains(t, with, "left out")
	// Mix would compile the other files only to skip their tests.
	without := mix([]string{"PAXOSKV_NODES="}, "test", "test/alone_test.exs", "test/entity_testing_test.exs")
	require.Contains(t, without, "left out")
}
