package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A flood of messages leaves no room behind that nothing needs.
func TestOutboxAfterAFlood(t *testing.T) {
	h, _, _ := fakeHost(t, 3)
	frames := 0
	o := &outbox{store: h, peer: "b@host"}
	o.open(transport{write: func([]byte) error { frames++; return nil }})
	for _, n := range []int{10 * spareMost, 10, 10} {
		for range n {
			require.True(t, o.add(paxos.Envelope{From: h.Self(), To: paxos.NodeID{Name: "b@host", Incarnation: 1},
				Body: paxos.Query{Key: "k", Round: 1}}))
		}
		o.write()
	}
	require.GreaterOrEqual(t, frames, 3)
	require.Zero(t, o.waiting())
	require.LessOrEqual(t, cap(o.queue)+cap(o.spare), 2*spareMost)
}
