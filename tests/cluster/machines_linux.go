package cluster

import (
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/chaos/lan"
	"github.com/paxoskv/paxoskv/tests/spawn"
)

// OnMachines makes machines with a cable between each two, and a port mapper on each. The nodes of a
// cluster with the returned Setup run on the first of them. A cut cable loses all packets, and neither end
// gets an error.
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
