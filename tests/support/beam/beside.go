package beam

import (
	"fmt"
	"testing"

	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// StartBeside starts an Erlang node without EPMD, and connects nodes of package paxoskvtest to it.
// A client on it has the silence timeout expect.Silence. flags are passed to erl.
func StartBeside(t testing.TB, o OTP, name, cookie string, nodes []node.Node, flags ...string) *Node {
	t.Helper()
	free := ports.Free(t, 2) // the second takes the place of EPMD's port, and nothing listens there
	e := StartErlang(t, o, name, Network{Cookie: cookie, EPMDPort: uint16(free[1]), Silence: expect.Silence},
		append([]string{"-erl_epmd_port", fmt.Sprint(free[0])}, flags...)...)
	for _, n := range nodes {
		require.NoError(t, n.AddStaticRoute(name, "127.0.0.1", uint16(free[0]), node.RouteOptions{}))
		require.NoError(t, n.Connect(name))
	}
	return e
}
