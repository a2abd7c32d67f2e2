package status

import (
	"sync/atomic"
	"time"
)

const (
	us = time.Microsecond
	ms = time.Millisecond
)

// LatencyBounds are the upper bounds of the buckets. One more bucket is for longer durations.
var LatencyBounds = [...]time.Duration{
	10 * us, 15 * us, 20 * us, 30 * us, 50 * us, 70 * us,
	100 * us, 150 * us, 200 * us, 300 * us, 500 * us, 700 * us,
	1 * ms, 2 * ms, 5 * ms, 10 * ms, 20 * ms, 50 * ms, 100 * ms, 200 * ms, 500 * ms,
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second,
}

// Histogram counts durations by bucket. The zero Histogram is ready to use, and safe for
// concurrent use. An observation takes a few nanoseconds, no lock and no allocation, so every
// request can be measured.
type Histogram struct {
	counts [len(LatencyBounds) + 1]atomic.Uint64
	sum    atomic.Int64
}

var epoch = time.Now()

// Monotonic returns a monotonic timestamp for Histogram.Since. It costs half as much as time.Now,
// because it does not read the wall clock.
func Monotonic() time.Duration { return time.Since(epoch) }

// Since records the time elapsed since began, a result of Now.
func (h *Histogram) Since(began time.Duration) { h.Observe(Monotonic() - began) }

// Observe records one duration.
func (h *Histogram) Observe(d time.Duration) {
	i := 0
	for i < len(LatencyBounds) && d > LatencyBounds[i] { // linear search: most requests fall in the first buckets
		i++
	}
	h.counts[i].Add(1)
	h.sum.Add(int64(d))
}

// Read returns the current counts.
func (h *Histogram) Read() HistogramCounts {
	var c HistogramCounts
	for i := range h.counts {
		c.Buckets[i] = h.counts[i].Load()
	}
	c.Sum = time.Duration(h.sum.Load())
	return c
}

// HistogramCounts is a snapshot of a Histogram.
type HistogramCounts struct {
	// Buckets has the count of each bucket. The counts are not cumulative.
	Buckets [len(LatencyBounds) + 1]uint64
	Sum     time.Duration
}

// Since returns the observations made after an earlier snapshot of the same Histogram.
func (c HistogramCounts) Since(earlier HistogramCounts) HistogramCounts {
	for i := range c.Buckets {
		c.Buckets[i] -= earlier.Buckets[i]
	}
	c.Sum -= earlier.Sum
	return c
}

// Total returns the number of observations.
func (c HistogramCounts) Total() (n uint64) {
	for _, count := range c.Buckets {
		n += count
	}
	return n
}

// UpTo returns the number of observations of at most d, which must be one of Bounds.
func (c HistogramCounts) UpTo(d time.Duration) (n uint64) {
	for i, bound := range LatencyBounds {
		if bound <= d {
			n += c.Buckets[i]
		}
	}
	return n
}

// Quantile estimates the q-quantile, such as 0.99 for p99. Like Prometheus, it interpolates
// linearly within a bucket. It returns 0 if there are no observations.
func (c HistogramCounts) Quantile(q float64) time.Duration {
	rank := q * float64(c.Total())
	var below time.Duration
	for i, bound := range LatencyBounds {
		n := float64(c.Buckets[i])
		if n > 0 && rank <= n {
			return below + time.Duration(float64(bound-below)*rank/n)
		}
		rank -= n
		below = bound
	}
	if c.Total() == 0 {
		return 0
	}
	return below // the last bucket is unbounded
}
