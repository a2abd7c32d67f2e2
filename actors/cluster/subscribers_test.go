package cluster

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/bucket/buckettest"
	"github.com/paxoskv/paxoskv/internal/driver"
)

// The quorum is lost, and a process subscribes before the service has handled that event.
func TestSubscribeDoesNotHideQuorumChangeFromOthers(t *testing.T) {
	old, pid := etf.Pid{Node: "x", ID: 1}, etf.Pid{Node: "x", ID: 2}
	// The store has no quorum, and drops every message to the unknown node x. pid needs no new monitor.
	h := buckettest.Start(t, driver.Options{Size: 3})
	s := subscribers{store: h.Store, quorum: true, monitors: map[etf.Pid]etf.Ref{old: {}, pid: {}}}
	before := h.Stats.Dropped.Load()
	s.add(nil, pid)
	s.refresh()
	require.EqualValues(t, 3, h.Stats.Dropped.Load()-before, "quorum_lost to both, and the current state to pid")
}
