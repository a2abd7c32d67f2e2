package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// Erlang nodes find the nodes of "paxoskv local" by their names. A second "paxoskv local" is
// refused, but works with an EPMD of its own.
func TestErlangFindsLocalNodes(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	mappers := ports.Free(t, 2)
	cluster.Script(t, cluster.StartAlone(t, mappers[0], "local"), "put who first", "{ok,first}")
	require.NotZero(t, cluster.StartAlone(t, mappers[0], "local").Status())
	second := cluster.StartAlone(t, mappers[1], "local")
	cluster.Script(t, second, "put who second", "{ok,second}")
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		e := beam.StartErlang(t, o, "e@127.0.0.1", beam.Network{Cookie: "numbers", EPMDPort: uint16(mappers[0])})
		for _, n := range []string{"node1@127.0.0.1", "node2@127.0.0.1", "node3@127.0.0.1"} {
			require.Equal(t, "pong", e.Eval("net_adm:ping('%s')", n))
			require.Equal(t, "{ok,first}", e.Eval("gen_server:call({'PaxosKV.Learner', '%s'}, {get, who, []})", n))
		}
		require.Equal(t, "{ok,mine}", e.Eval("gen_server:call({'PaxosKV.Proposer', 'node2@127.0.0.1'}, {put, {tied, %s}, mine, [{pid, self()}]})", o.Release))
	})
	cluster.Script(t, second, "get {tied,25}", "{error,not_found}")
}
