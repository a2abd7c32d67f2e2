package main

import (
	"math/bits"
	"time"
)

// A histogram counts durations with 2% precision, in 64 buckets per power of two of nanoseconds.
// Histograms can be merged, also across processes.
type histogram map[int]int

const steps = 64

func (h histogram) add(d time.Duration, times int) {
	n := uint64(max(d, 0))
	power := max(bits.Len64(n)-bits.Len64(steps), 0)
	h[power*steps+int(n>>power)] += times
}

func (h histogram) merge(other histogram) {
	for step, times := range other {
		h[step] += times
	}
}

func (h histogram) count() (all int) {
	for _, times := range h {
		all += times
	}
	return all
}

// quantile returns the duration that the given fraction of the samples does not exceed.
func (h histogram) quantile(part float64) time.Duration {
	left := min(int(part*float64(h.count())), h.count()-1)
	for step := range steps * 64 {
		left -= h[step]
		if left < 0 {
			power := max(step/steps-1, 0)
			return time.Duration(step-power*steps) << power
		}
	}
	return 0
}
