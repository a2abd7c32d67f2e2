package dist_test

import (
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// stalledDial is a call of Dial whose handshake is complete, and whose connection ergo does not
// register until resume is called. It delays all connections, so its test must not be parallel.
type stalledDial struct {
	wire   *dist.Wire
	node   node.Node
	peer   string
	resume func()
	result chan error
}

func startStalledDial(t *testing.T) stalledDial {
	peer := startChild(t, childConfig{Name: "b@127.0.0.1"})
	w, n := startDialerOf(t, peer)

	ergoext.GlobalMu.Lock()
	d := stalledDial{wire: w, node: n, peer: peer.name, resume: sync.OnceFunc(ergoext.GlobalMu.Unlock), result: make(chan error, 1)}
	t.Cleanup(d.resume)
	go func() { d.result <- w.Dial(t.Context(), peer.name) }()
	expect.Eventually(t, "the handshake is complete", func() bool {
		_, serial := w.Link(peer.name)
		return serial != 0
	})
	return d
}

func TestDialFailsIfConnectionClosesBeforeErgoRegistersIt(t *testing.T) {
	d := startStalledDial(t)
	d.wire.Forget(d.peer)
	d.resume()
	require.ErrorIs(t, <-d.result, dist.ErrNoLink)
}

func TestHandoffSurvivesStallShorterThanHandshakeTimeout(t *testing.T) {
	d := startStalledDial(t)
	time.Sleep(2500 * time.Millisecond) // the stall
	d.resume()
	require.NoError(t, <-d.result)
	require.Equal(t, []string{d.peer}, d.node.Nodes())
}
