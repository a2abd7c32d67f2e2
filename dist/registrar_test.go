package dist

import (
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/tests/support/expect"

	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"
)

// Two concurrent node-down reports would crash the program.
func TestMonitorNodeWaitsForOtherNodeDownReport(t *testing.T) {
	w, n, err := Start(t.Context(), "a@127.0.0.1", node.Options{}, Options{Cookie: "x", EPMD: EPMD{Off: true}, Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	defer n.Stop()
	p, err := n.Spawn("", ergoext.IdleOptions, &ergoext.Idle{})
	require.NoError(t, err)
	processes := len(n.ProcessList())
	var returned atomic.Bool

	w.nodeDownMu.Lock()
	go func() {
		p.MonitorNode("absent@127.0.0.1")
		returned.Store(true)
	}()
	expect.Eventually(t, "the sentinel", func() bool { return returned.Load() || len(n.ProcessList()) > processes })
	require.False(t, returned.Load())
	w.nodeDownMu.Unlock()

	expect.Eventually(t, "the mutex is free again", func() bool { return returned.Load() && w.nodeDownMu.TryLock() })
	w.nodeDownMu.Unlock()
}
