package driver

import (
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Concurrent operations share frames, but only as many help as the members can decide in one round
// trip. The messages of further ones would queue until they are retransmitted, which worsens an
// overload. So calls beyond the bandwidth-delay product wait in calls.queue.
const (
	// minConcurrency is the lower bound of the concurrency limit.
	minConcurrency = 256
	// opsPerSecond approximates the throughput of a node.
	opsPerSecond = 50_000
)

// concurrencyLimit returns how many operations may run at once, given the round-trip time to a
// quorum.
func concurrencyLimit(rtt time.Duration) int64 {
	return max(minConcurrency, int64(rtt*opsPerSecond/time.Second))
}

// canStart reports whether another operation may start. Operations that wait for another one on the
// same key do not count. While an outbox is congested, as with large values, the limit is
// minConcurrency.
func (d *Driver) canStart(n *machine.Node) bool {
	active := n.Active()
	if d.calls.rttProbe.running {
		return active < machine.MaxIdleOps
	}
	if active < minConcurrency {
		return true
	}
	return int64(active) < concurrencyLimit(microseconds(n.BaseRoundTrip())) && !d.peers.Congested()
}

const (
	// rttProbeDelay is how long the RTT must be inflated, with calls queued, before a probe starts.
	rttProbeDelay = 3 * time.Second
	// A probe ends after rttProbeRoundTrips, but at most maxRTTProbe, even if other operations keep
	// the node loaded.
	rttProbeRoundTrips = 12
	maxRTTProbe        = 3 * time.Second
	// rttProbeBackoff is the pause after such a probe, as a multiple of its duration.
	rttProbeBackoff = 20
)

// rttProbe lets the base RTT rise under sustained load. The samples of a loaded node do not show
// whether the network has become slower or its own messages queue. So if they stay far above the
// base RTT, the node briefly runs almost no operations, like BBR in its ProbeRTT state. Either the
// samples then fall, usually at once, or they raise the base RTT. Driver.mu protects it.
type rttProbe struct {
	running bool
	// start is when the running or the next probe starts, by status.Monotonic; 0 means that none is
	// scheduled.
	start time.Duration
}

// update schedules, starts or ends a probe while calls are queued.
func (p *rttProbe) update(now, base, latest time.Duration) {
	switch elapsed := now - p.start; {
	case concurrencyLimit(latest) <= 2*concurrencyLimit(base):
		*p = rttProbe{}
	case p.start == 0:
		p.start = now + rttProbeDelay
	case !p.running && elapsed >= 0:
		*p = rttProbe{running: true, start: now}
	case p.running && elapsed >= min(rttProbeRoundTrips*latest, maxRTTProbe):
		*p = rttProbe{start: now + max(rttProbeDelay, rttProbeBackoff*elapsed)}
	}
}

// updateRTTProbe passes the current load and round-trip times to the probe.
func (d *Driver) updateRTTProbe(n *machine.Node) {
	p := &d.calls.rttProbe
	if d.calls.queue.Len() == 0 || d.peers.Congested() { // a higher limit would start no further call
		*p = rttProbe{}
		return
	}
	p.update(status.Monotonic(), microseconds(n.BaseRoundTrip()), microseconds(n.LatestRoundTrip()))
}

func microseconds(n int64) time.Duration { return time.Duration(n) * time.Microsecond }
