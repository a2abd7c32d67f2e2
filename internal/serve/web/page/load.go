package page

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

const (
	// columnInterval is the time that one column of a latency heat map covers.
	columnInterval = 10 * time.Second
	// columns is the number of columns in a heat map: ten minutes in total.
	columns = 60
	// rateWindow is the period over which the current rate and percentiles are computed.
	rateWindow = 5 * time.Second
	// minRatePeriod keeps the rate between two nearly simultaneous samples finite.
	minRatePeriod = 100 * time.Millisecond
)

// load is the request count and latency history of the last ten minutes.
type load struct {
	mu     sync.Mutex
	series [3]series
}

// series is the latency history of one operation: puts, gets or disk syncs.
type series struct {
	name string
	read func(at time.Time) sample
	// samples covers the last rateWindow, oldest first. column is the histogram at the start of the
	// current column, and past has the completed columns.
	samples []sample
	column  status.HistogramCounts
	past    [][]uint64
}

type sample struct {
	at time.Time
	// counts has the latencies, including those of failed requests.
	counts            status.HistogramCounts
	succeeded, failed uint64
}

func newLoad(s *status.Stats) *load {
	now := time.Now()
	with := func(timed *status.Histogram, known *atomic.Uint64, results *status.Results) func(time.Time) sample {
		return func(at time.Time) sample {
			c, fromMemory := timed.Read(), known.Load()
			c.Buckets[0] += fromMemory // not timed: below the first bound
			return sample{at, c, fromMemory + results.Succeeded.Load(), results.Failed.Load()}
		}
	}
	syncs := func(at time.Time) sample {
		c := s.SyncTime.Read()
		return sample{at: at, counts: c, succeeded: c.Total()}
	}
	l := &load{series: [3]series{
		{name: "puts", read: with(&s.PutTime, &s.PutsKnown, &s.PutResults)},
		{name: "gets", read: with(&s.GetTime, &s.GetsKnown, &s.GetResults)},
		{name: "syncs", read: syncs},
	}}
	for i := range l.series {
		f := &l.series[i]
		f.samples = []sample{f.read(now)}
		f.column = f.samples[0].counts
		f.past = make([][]uint64, columns-1)
	}
	return l
}

// nextColumn completes the current column of each series and starts a new one.
func (l *load) nextColumn() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.series {
		f := &l.series[i]
		now := f.read(time.Now())
		f.past = append(f.past[1:], column(now.counts.Since(f.column)))
		f.column = now.counts
		f.addSample(now)
	}
}

// addSample appends a sample and drops those that are not needed to cover rateWindow.
func (f *series) addSample(r sample) {
	f.samples = append(f.samples, r)
	for len(f.samples) > 2 && r.at.Sub(f.samples[1].at) >= rateWindow {
		f.samples = f.samples[1:]
	}
}

// column returns the histogram buckets of c without trailing zeros.
func column(c status.HistogramCounts) []uint64 {
	n := len(c.Buckets)
	for n > 0 && c.Buckets[n-1] == 0 {
		n--
	}
	return c.Buckets[:n:n]
}

// rate is the successful and the failed requests per second over rateWindow, with the p50 and p99
// latency of both in microseconds.
type rate struct {
	Rate   float64 `json:"rate"`
	Failed float64 `json:"failed"`
	P50    int64   `json:"p50"`
	P99    int64   `json:"p99"`
}

// seriesView is a series as sent to the browser: the current rate, the current column and the
// completed columns.
type seriesView struct {
	name string
	rate
	Column []uint64 `json:"column"`
	past   [][]uint64
}

// view samples every series at now and returns its view.
func (l *load) view(now time.Time) []seriesView {
	l.mu.Lock()
	defer l.mu.Unlock()
	vs := make([]seriesView, len(l.series))
	for i := range l.series {
		f := &l.series[i]
		latest := f.read(now)
		f.addSample(latest)
		vs[i] = seriesView{name: f.name, rate: rateBetween(f.samples[0], latest), Column: column(latest.counts.Since(f.column)), past: f.past}
	}
	return vs
}

func rateBetween(a, b sample) rate {
	c, seconds := b.counts.Since(a.counts), max(b.at.Sub(a.at), minRatePeriod).Seconds()
	return rate{Rate: float64(b.succeeded-a.succeeded) / seconds, Failed: float64(b.failed-a.failed) / seconds,
		P50: c.Quantile(0.5).Microseconds(), P99: c.Quantile(0.99).Microseconds()}
}

// bounds returns the upper bounds of the histogram buckets, in microseconds.
func bounds() []int64 {
	us := make([]int64, len(status.LatencyBounds))
	for i, b := range status.LatencyBounds {
		us[i] = b.Microseconds()
	}
	return us
}
