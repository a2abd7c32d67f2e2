package driver

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// distantNode returns a member of a cluster of three whose messages are lost, and which has
// measured the given round-trip time to the others.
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

// measure runs reads on the state machine, and passes it the replies of the other members after a
// simulated delay. load is the number of further operations that run meanwhile.
func measure(d *Driver, rtt time.Duration, load int) {
	d.stepAndWait(func(n *machine.Node, _ *paxos.Output) { measureNode(n, rtt, load) })
}

func measureNode(n *machine.Node, rtt time.Duration, load int) {
	const firstID = paxos.OpID(1) << 40 // above those of callers
	at := now()
	for range 5 { // inputs without effect, until the samples of earlier, unanswered requests have expired
		at += 1000
		n.Cancel(at, firstID, new(paxos.Output))
	}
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
}

// startPuts starts puts of the keys from first up to limit, and returns the number of running and
// of queued operations.
func startPuts(d *Driver, first, limit int) [2]int { return startCalls(d, paxos.Put, first, limit) }

func startCalls(d *Driver, kind paxos.Kind, first, limit int) (counts [2]int) {
	for i := first; i < limit; i++ {
		d.submit(input{call: &call{scope: openScope, id: paxos.OpID(d.calls.last.Add(1)), complete: func(paxos.Result, error) {},
			request: paxos.Request{Kind: kind, Key: keyOf(i), Value: "\x83a\x01"}}}, false)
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

// runningAfterBatch returns the number of running operations once the current batch has started
// queued calls.
func runningAfterBatch(d *Driver) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Active()
}

// cancelRunning ends the operations that have started. It must run in a step.
func cancelRunning(d *Driver, n *machine.Node) {
	for id, c := range d.calls.all.Items {
		if c.queued == nil {
			n.Cancel(now(), id, new(paxos.Output))
		}
	}
}

func TestProbeSeparatesSlowerNetworkFromQueuing(t *testing.T) {
	const calls, loadedRTT = 3000, 300 * time.Millisecond
	for name, c := range map[string]struct {
		idleRTT time.Duration
		limit   int
	}{
		"the network has become slower": {40 * time.Millisecond, 2000},
		"the node is overloaded":        {time.Millisecond, minConcurrency},
	} {
		t.Run(name, func(t *testing.T) {
			d := distantNode(t, time.Millisecond)
			measure(d, loadedRTT, 10)
			require.Equal(t, [2]int{minConcurrency, calls - minConcurrency}, startCalls(d, paxos.Get, 0, calls))
			d.stepAndWait(func(n *machine.Node, _ *paxos.Output) {
				d.calls.rttProbe = rttProbe{start: status.Monotonic()} // skips rttProbeDelay
				cancelRunning(d, n)
			})
			require.Equal(t, machine.MaxIdleOps, runningAfterBatch(d), "the probe has started")
			d.stepAndWait(func(n *machine.Node, _ *paxos.Output) {
				cancelRunning(d, n)
				measureNode(n, c.idleRTT, 0)
			})
			require.Equal(t, c.limit, runningAfterBatch(d))
		})
	}
}

func TestProbeWithoutResultEndsAndBacksOff(t *testing.T) {
	const base, latest = time.Millisecond, 100 * time.Millisecond
	const duration = rttProbeRoundTrips * latest
	var p rttProbe
	now := time.Hour
	for i, step := range []struct {
		after   time.Duration
		running bool
	}{
		{0, false}, {rttProbeDelay - 1, false}, {1, true}, {duration - 1, true},
		{1, false}, {rttProbeBackoff*duration - 1, false}, {1, true},
	} {
		now += step.after
		p.update(now, base, latest)
		require.Equal(t, step.running, p.running, "step %d", i)
	}
}

func TestModerateQueuingStartsNoProbe(t *testing.T) {
	for base, latest := range map[time.Duration]time.Duration{0: 10 * time.Millisecond, 50 * time.Millisecond: 100 * time.Millisecond} {
		var p rttProbe
		p.update(time.Hour, base, latest)
		p.update(2*time.Hour, base, latest)
		require.False(t, p.running, base)
	}
}

func TestCongestedOutboxStopsFurtherOperations(t *testing.T) {
	d := distantNode(t, 50*time.Millisecond)
	require.Equal(t, [2]int{minConcurrency + 10, 0}, startPuts(d, 0, minConcurrency+10))
	d.SetTransport(blockedTransport{})
	d.Network()
	for peer := range d.peers.Connections() {
		d.peers.Enqueue(peer, &paxos.Envelope{Body: paxos.Accept{Entry: &paxos.Entry{Value: paxos.Value(make([]byte, 2<<20))}}})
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
