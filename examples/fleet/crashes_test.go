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
	cluster := n.ProcessByName("PaxosKV.Cluster")
	for range 2 * strategy.Intensity {
		apptest.KillAndAwaitRestart(t, n, "connections")
	}
	require.True(t, cluster.IsAlive())
	expect.Eventually(t, "a device connects", func() bool { return connect(n, "d1", "1.0") == nil })
	expect.Eventually(t, "its entity is called", func() (bool, any) {
		list, err := firmwares(apptest.Context(t), c.Store(0), "d1", nil)
		return len(list) == 1, err
	})
}
