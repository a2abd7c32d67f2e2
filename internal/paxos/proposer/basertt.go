package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// initialSamples is the number of samples whose minimum becomes the first base RTT. A single
	// one may be late by chance.
	initialSamples = 2
	// raisingSamples is the number of consecutive slower samples, all taken without load, that
	// raise a base RTT.
	raisingSamples = 4
	// MaxIdleOps is the number of running operations up to which the proposer counts as not loaded.
	MaxIdleOps = 4
)

// baseRTT is the round-trip time to a member without queuing delay: a minimum filter over timed
// requests. The driver derives its concurrency limit from it. The smoothed RTT cannot serve there,
// because it includes the delay that the proposer's own messages cause, so each flood would raise
// the limit for the next one.
type baseRTT struct {
	// value and latest, the latest sample, are in microseconds; 0 means unknown.
	value, latest int64
	// pending counts the consecutive samples that may replace value, and pendingMin is their
	// minimum.
	pending    int
	pendingMin int64
	// round is the round number of the request being timed, or 0. It was first sent at sentAt, in
	// monotonic milliseconds.
	round    uint64
	sentAt   int64
	isAccept bool
}

// onRequest starts timing a request, unless another one is being timed. A minimum filter tolerates
// samples that are too long, but keeps one that is too short. So unlike the smoothed RTT it also
// times a request that is resent, from its first transmission.
func (b *baseRTT) onRequest(now int64, round uint64, isAccept bool) {
	if b.round == 0 || now-b.sentAt > maxRTT {
		b.round, b.sentAt, b.isAccept = round, now, isAccept
	}
}

// onReply takes a sample from a reply in the round of the timed request. Both phases have the same
// round number, so an Accept is timed only by an Accepted: a Promise or a Nack may be a late reply
// to the Prepare.
func (b *baseRTT) onReply(now int64, m paxos.Body, loaded bool) {
	if _, promise := m.(paxos.Promise); promise && b.isAccept {
		return
	}
	b.round = 0
	if _, accepted := m.(paxos.Accepted); (accepted || !b.isAccept) && now-b.sentAt <= maxRTT {
		b.add((now-b.sentAt)*paxos.Micro, loaded)
	}
}

// add applies a sample in microseconds. A faster sample lowers the value at once. A sample taken
// under load never raises it; such a sample may set the first value, because until then the driver
// uses its lowest limit.
func (b *baseRTT) add(sample int64, loaded bool) {
	sample = max(sample, 1)
	b.latest = sample
	needed := initialSamples
	if b.value != 0 {
		if sample <= b.value || loaded {
			b.value, b.pending = min(b.value, sample), 0
			return
		}
		needed = raisingSamples
	}
	if b.pending == 0 || sample < b.pendingMin {
		b.pendingMin = sample
	}
	b.pending++
	if b.pending == needed {
		b.value, b.pending = b.pendingMin, 0
	}
}

// quorumBaseRTT returns the base RTT of the slowest member of the fastest connected quorum, or 0 if
// it is unknown.
func (x *rttEstimator) quorumBaseRTT() int64 {
	return x.ofQuorum(func(b *baseRTT) int64 { return b.value })
}

// ofQuorum returns the lowest time that a connected quorum does not exceed, or 0 if too few members
// have a time.
func (x *rttEstimator) ofQuorum(timeOf func(*baseRTT) int64) int64 {
	known := make([]int64, 0, 8)
	for i := range x.members {
		if m := &x.members[i]; m.up && timeOf(&m.base) != 0 {
			known = append(known, timeOf(&m.base))
		}
	}
	if x.need < 1 || len(known) < x.need {
		return 0
	}
	slices.Sort(known)
	return known[x.need-1]
}

// BaseRoundTrip returns the round-trip time to the nearest quorum without queuing delay, in
// microseconds. It returns 0 if that is unknown, or if this node alone is a quorum.
func (p *Proposer) BaseRoundTrip() int64 { return p.rtt.quorumBaseRTT() }

// LatestRoundTrip is like BaseRoundTrip, but uses the latest sample of each member, which includes
// queuing delay.
func (p *Proposer) LatestRoundTrip() int64 {
	return p.rtt.ofQuorum(func(b *baseRTT) int64 { return b.latest })
}
