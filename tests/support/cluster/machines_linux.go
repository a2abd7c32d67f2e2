package cluster

import (
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/support/lan"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// OnMachines creates a virtual network of machines with an EPMD server on each. The returned Setup
// places one node on each of the first machines. A cut path drops all packets, and neither end gets
// an error.
func OnMachines(t testing.TB, machines, nodes int, o Setup) (*lan.LAN, Setup) {
	t.Helper()
	l, err := lan.New(machines, 1)
	require.NoError(t, err)
	t.Cleanup(l.Close)
	o.EPMDPort = 4369
	for i := range machines {
		listener, err := spawn.On(l.Machine(i).In, func() (net.Listener, error) { return net.Listen("tcp4", fmt.Sprintf("0.0.0.0:%d", o.EPMDPort)) })
		require.NoError(t, err)
		t.Cleanup(epmd.Serve(listener).Close)
	}
	o.Machine = func(number int) (string, spawn.Starter) {
		if number > nodes {
			return "", nil
		}
		m := l.Machine(number - 1)
		return m.Addr.String(), m.In
	}
	return l, o
}
