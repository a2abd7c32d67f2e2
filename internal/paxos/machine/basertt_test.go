package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// runClients lets clients on the first node put new keys for ten round trips. A message to or from
// the i-th node takes rtt/2+i milliseconds. The clients start in groups, one group in each
// millisecond.
func runClients(l *lab, clients int, rtt int64) {
	const group = 3
	nodes, arrivals := l.All(), make(map[int64][]paxos.Envelope)
	extra := make(map[string]int64)
	for i, n := range nodes {
		extra[n.Name()] = int64(i)
	}
	clear(l.Results)
	for started, end := 0, l.Now+10*rtt; l.Now < end; l.Now++ {
		l.TickAll()
		for _, e := range arrivals[l.Now] {
			l.Deliver(e)
		}
		for range min(group, clients-started+len(l.Results)) {
			started++
			l.Begin(nodes[0], paxos.Request{Kind: paxos.Put, Key: benchKey(int(l.LastOp)), Value: "v"})
		}
		for e := range l.Pending {
			at := l.Now + rtt/2 + extra[e.From.Name] + extra[e.To.Name]
			arrivals[at] = append(arrivals[at], e)
		}
	}
}

// Both phases of a round have one ballot, so a late Promise looks like an early reply to the
// Accept. Three members run both phases after a fast put has timed out, and larger clusters always
// do. At 200 ms the first requests are also resent.
func TestBaseRoundTripIsMeasuredUnderLoad(t *testing.T) {
	for _, size := range []int{3, 5, 7} {
		for _, rtt := range []int64{50, 200} {
			t.Run(fmt.Sprintf("%d members, %d ms", size, rtt), func(t *testing.T) {
				l := running(t, size, []string{"a", "b", "c", "d", "e", "f", "g"}[:size]...)
				runClients(l, 30, rtt)
				slowestOfQuorum := rtt + 2*int64(size/2)
				require.Equal(t, slowestOfQuorum*paxos.Micro, l.All()[0].BaseRoundTrip())
			})
		}
	}
}
