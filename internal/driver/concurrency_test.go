package driver

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/peers"
)

// distantNode returns a member of a cluster of three whose messages are lost, and which has measured the given
// round-trip time to the others.
func distantNode(t *testing.T, rtt time.Duration) *Driver {
	net, stores := newCluster(t, 3, 3)
	d := stores[0]
	for _, other := range stores[1:] {
		net.SetMute(d, other, true)
	}
	stopTicks(d)
	measure(d, rtt, 0)
	return d
}

// measure runs reads on the state machine, and passes it the replies of the other members after a simulated delay. load
// is the number of further operations that run meanwhile.
func measure(d *Driver, rtt time.Duration, load int) {
	d.stepAndWait(func(n *machine.Node, _ *paxos.Output) {
		const firstID = paxos.OpID(1) << 40 // above those of callers
		at := now()
		read := func(id paxos.OpID) (out paxos.Output) {
			n.Start(at, id, paxos.Request{Kind: paxos.Get, Key: keyOf(id)}, &out)
			return out
		}
		for range 40 {
			at++
			queries := read(firstID).Messages
			for i := range paxos.OpID(load) {
				read(firstID + 1 + i)
			}
			at += rtt.Milliseconds()
			for _, env := range queries {
				if q, ok := env.Body.(paxos.Query); ok {
					n.Step(at, paxos.Envelope{From: env.To, To: env.From, Cluster: env.Cluster, Epoch: env.Epoch,
						Body: paxos.Answer{Key: q.Key, Round: q.Round}}, new(paxos.Output))
				}
			}
			for i := range paxos.OpID(load + 1) {
				n.Cancel(at, firstID+i, new(paxos.Output))
			}
		}
	})
}

// startPuts starts puts of the keys from first up to limit, and returns the number of running and of queued operations.
func startPuts(d *Driver, first, limit int) (counts [2]int) {
	for i := first; i < limit; i++ {
		d.submit(input{call: &call{scope: openScope, id: paxos.OpID(d.calls.last.Add(1)), complete: func(paxos.Result, error) {},
			request: paxos.Request{Kind: paxos.Put, Key: keyOf(i), Value: "\x83a\x01"}}}, false)
	}
	d.stepAndWait(func(n *machine.Node, _ *paxos.Output) { counts = [2]int{n.Active(), d.calls.queue.Len()} })
	return counts
}

func TestConcurrencyLimitFollowsRoundTrip(t *testing.T) {
	for rtt, want := range map[time.Duration]int{time.Millisecond: minConcurrency, 20 * time.Millisecond: 1000, 50 * time.Millisecond: 2500} {
		require.Equal(t, [2]int{want, 3}, startPuts(distantNode(t, rtt), 0, want+3), rtt)
	}
}

func TestOwnLoadDoesNotRaiseConcurrencyLimit(t *testing.T) {
	d := distantNode(t, 10*time.Millisecond)
	measure(d, 100*time.Millisecond, 10)
	require.Equal(t, [2]int{500, 100}, startPuts(d, 0, 600))
}

func TestCongestedOutboxStopsFurtherOperations(t *testing.T) {
	d := distantNode(t, 50*time.Millisecond)
	require.Equal(t, [2]int{minConcurrency + 10, 0}, startPuts(d, 0, minConcurrency+10))
	d.SetTransport(blockedTransport{})
	d.Network()
	for peer := range d.peers.Connections() {
		d.peers.Enqueue(peer, paxos.Envelope{Body: paxos.Accept{Entry: &paxos.Entry{Value: paxos.Value(make([]byte, 2<<20))}}})
	}
	require.Equal(t, [2]int{minConcurrency + 10, 20}, startPuts(d, minConcurrency+10, minConcurrency+30))
}

// blockedTransport has so large a backlog that no outbox writes to it.
type blockedTransport struct{ peers.Bare }

func (blockedTransport) Features() peers.Features { return peers.Features{Frames: true} }
func (blockedTransport) Queued(string) int        { return math.MaxInt }
func (blockedTransport) FrameWriter(string) func([]byte) error {
	return func([]byte) error { return nil }
}

// Link reports a new connection, so that the outboxes switch to this transport.
func (blockedTransport) Link(string) (creation uint32, serial uint64) { return 0, 1 }
