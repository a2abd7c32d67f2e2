package driver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// silence is a transport with the given silence timeout.
type silence struct {
	peers.Bare
	timeout time.Duration
}

func (s silence) Silence() time.Duration { return s.timeout }

func TestHolderTimingFollowsSilenceTimeout(t *testing.T) {
	n := &drivertest.Node{Called: drivertest.NodeName(t)}
	p := &drivertest.Process{On: n.Called, Out: make(chan drivertest.Sent)}
	d := unattached(n)
	d.SetTransport(silence{timeout: time.Second})
	require.NoError(t, d.Attach(p, Options{Size: 1}, nil))
	require.EqualValues(t, 500, d.observerOptions().Validity)
	require.Equal(t, paxos.SuspicionFor(1000), d.opts.Timing.Suspicion)
}
