package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestCrashesBeyondIntensityLeaveStoreRunning(t *testing.T) {
	t.Parallel()
	c := start(t)
	n := c.Node(0)
	cluster, host := n.ProcessByName("PaxosKV.Cluster"), n.ProcessByName(histories.Name)
	spec, err := new(supervisor).Init()
	require.NoError(t, err)
	for range spec.Strategy.Intensity + 1 {
		apptest.KillAndAwaitRestart(t, n, "connections")
	}
	require.True(t, cluster.IsAlive())
	require.True(t, host.IsAlive(), "the crashes have stopped a sibling")
	expect.Eventually(t, "a device connects", func() bool { return connect(n, "d1", "1.0") == nil })
	expect.Eventually(t, "its entity is called", func() (bool, any) {
		list, err := firmwares(apptest.Context(t), c.Store(0), "d1", nil)
		return len(list) == 1, err
	})
}
