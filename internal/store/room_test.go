package store

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/peers"
	"github.com/paxoskv/paxoskv/internal/store/faketest"
)

// How many operations run at once follows the round trip to the members that decide.
func TestRoomFollowsTheRoundTrip(t *testing.T) {
	const ms = time.Millisecond
	for name, x := range map[string]struct {
		size  int
		trips []time.Duration
		want  int
	}{
		"near":                          {3, []time.Duration{ms, ms}, atOnce},
		"far":                           {3, []time.Duration{50 * ms, 50 * ms}, 2500},
		"one is near":                   {3, []time.Duration{ms, 200 * ms}, atOnce},
		"not measured yet":              {5, []time.Duration{50 * ms}, atOnce},
		"five, the second one decides":  {5, []time.Duration{200 * ms, 10 * ms, 100 * ms, 20 * ms}, 1000},
		"others are far, and one is up": {3, []time.Duration{200 * ms}, 10_000},
	} {
		t.Run(name, func(t *testing.T) {
			h, _ := clocked(t, x.size, make([]time.Duration, len(x.trips))...)
			for i, trip := range x.trips {
				h.clocks.of["m"+string(rune('1'+i))].took(trip, false)
			}
			h.measureRoom()
			b := openAll(h, "B")
			for i := range x.want + 3 {
				putThen(b, t.Context(), Query{Key: i, Value: i}, func(Answer, error) {})
			}
			h.await(func(*machine.Node, *paxos.Output) {}) // all have begun, whoever drove the node
			h.mu.Lock()
			defer h.mu.Unlock()
			require.Equal(t, []int{x.want, 3}, []int{h.core.Active(), h.calls.queue.Len()})
		})
	}
}

// What a node has under way itself does not make room for more.
func TestRoomDoesNotGrowByItsOwnLoad(t *testing.T) {
	var c clock
	for _, x := range []struct {
		trip   int
		atWork bool
		want   int
	}{{50, true, 50}, {90, true, 50}, {90, true, 50}, {40, true, 40},
		{90, false, 40}, {41, false, 41}, {40, false, 40}, {90, false, 40}, {90, true, 40}, {90, false, 40}, {80, false, 80}} {
		c.took(time.Duration(x.trip), x.atWork)
		require.EqualValues(t, x.want, c.trip)
	}
}

// Where a connection does not keep up, there is only room for the least.
func TestNoRoomBehindAFullConnection(t *testing.T) {
	h, _ := clocked(t, 3, 0, 0)
	h.room.Store(2 * atOnce)
	h.SetTransport(blockedTransport{})
	t.Cleanup(h.Close)
	h.node.(*faketest.Node).Connect(h, "slow@host")
	b := openAll(h, "B")
	running := func() (active int) {
		h.await(func(n *machine.Node, _ *paxos.Output) { active = n.Active() })
		return active
	}
	for i := range 3 * atOnce {
		if i == atOnce+10 {
			require.Equal(t, i, running())
			h.peers.Enqueue("slow@host", paxos.Envelope{Body: paxos.Accept{Entry: &paxos.Entry{Value: paxos.Value(make([]byte, 2<<20))}}})
		}
		putThen(b, t.Context(), Query{Key: i, Value: i}, func(Answer, error) {})
	}
	require.Equal(t, atOnce+10, running())
}

// blockedTransport has so large a backlog that no outbox writes to it.
type blockedTransport struct{ peers.Ergo }

func (blockedTransport) Features() peers.Features { return peers.Features{Frames: true} }
func (blockedTransport) Queued(string) int        { return math.MaxInt }
func (blockedTransport) FrameWriter(string) func([]byte) error {
	return func([]byte) error { return nil }
}
