package proposer

import "slices"

const (
	// initialSamples is the number of samples whose minimum becomes the first base RTT. A single one may be late by chance.
	initialSamples = 2
	// raisingSamples is the number of consecutive slower samples, all taken without load, that raise a base RTT.
	raisingSamples = 8
	// maxIdleOps is the number of running operations up to which the proposer counts as not loaded.
	maxIdleOps = 4
)

// baseRTT is the round-trip time to a member without queuing delay: a minimum filter over the samples of rttEstimator.
// The driver derives its concurrency limit from it. The smoothed RTT cannot serve there, because it includes the delay
// that the proposer's own messages cause, so each flood would raise the limit for the next one.
type baseRTT struct {
	// value is in microseconds; 0 means unknown.
	value int64
	// pending counts the consecutive samples that may replace value, and pendingMin is their minimum.
	pending    int
	pendingMin int64
}

// add applies a sample in microseconds. A faster sample lowers the value at once. A sample taken under load never raises
// it; such a sample may set the first value, because until then the driver uses its lowest limit.
func (b *baseRTT) add(sample int64, loaded bool) {
	sample = max(sample, 1)
	needed := initialSamples
	if b.value != 0 {
		if sample <= b.value || loaded {
			*b = baseRTT{value: min(b.value, sample)}
			return
		}
		needed = raisingSamples
	}
	if b.pending == 0 || sample < b.pendingMin {
		b.pendingMin = sample
	}
	if b.pending++; b.pending == needed {
		*b = baseRTT{value: b.pendingMin}
	}
}

// quorumBaseRTT returns the base RTT of the slowest member of the fastest connected quorum, or 0 if it is unknown.
func (x *rttEstimator) quorumBaseRTT() int64 {
	known := make([]int64, 0, 8)
	for i := range x.members {
		if m := &x.members[i]; m.up && m.base.value != 0 {
			known = append(known, m.base.value)
		}
	}
	if x.need < 1 || len(known) < x.need {
		return 0
	}
	slices.Sort(known)
	return known[x.need-1]
}

// BaseRoundTrip returns the round-trip time to the nearest quorum without queuing delay, in microseconds. It returns 0
// if that is unknown, or if this node alone is a quorum.
func (p *Proposer) BaseRoundTrip() int64 { return p.rtt.quorumBaseRTT() }
