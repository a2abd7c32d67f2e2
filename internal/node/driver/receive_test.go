package driver

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// driverWithPeer is a store with a link to one peer. The first frame, the greeting, has been
// received.
func driverWithPeer(t *testing.T) (*Driver, *drivertest.Process, paxos.NodeID) {
	t.Helper()
	d, n, p := newDriver(t, 3)
	peer := paxos.NodeID{Name: "peer@host", Incarnation: 9}
	n.Connect(d, peer.Name)
	to, envs := frame(t, expect.Receive(t, "a Hello", p.Out))
	require.Equal(t, ClusterName, to)
	require.IsType(t, paxos.Hello{}, envs[0].Body)
	return d, p, peer
}

func TestMalformedFramesAreCounted(t *testing.T) {
	d := singleNode(t)
	for i, f := range [][]byte{{}, {0}, {255, 1, 2}, []byte("nonsense that is longer than a header")} {
		d.Receive(f)
		require.EqualValues(t, i+1, d.Stats.BadFrames.Load())
	}
	require.EqualValues(t, 4, d.Stats.FramesIn.Load())
}

func TestMalformedFramesAreLoggedOncePerConnection(t *testing.T) {
	d, n, _ := newDriver(t, 3)
	var log spawn.Logs
	d.log.Store(slog.New(slog.NewTextHandler(&log, nil)))
	const peer = "peer@host"
	send := func() {
		n.Connect(d, peer)
		for range 5 {
			d.receive(peer, []byte{1, 0, 0}, false)
		}
		n.Connect(d)
	}
	requireErrors := func(want int) {
		t.Helper()
		logged := func() int { return strings.Count(log.String(), "level=ERROR") }
		expect.Eventually(t, "the log line", func() bool { return logged() >= want })
		require.Equal(t, want, logged(), log.String())
	}
	send()
	requireErrors(1)
	require.Contains(t, log.String(), "peer="+peer)
	send()
	requireErrors(2)
	require.EqualValues(t, 10, d.Stats.BadFrames.Load())
}
