package page

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/latency"
	"github.com/paxoskv/paxoskv/internal/store"
)

const (
	// columnTime is what a column of the pictures stands for, and columns how many there
	// are: ten minutes.
	columnInterval = 10 * time.Second
	columns        = 60
	// lately is what the figures beside them are about.
	rateWindow = 5 * time.Second
)

// load is how many requests there were in the last ten minutes, and how long they took.
type load struct {
	mu     sync.Mutex
	series [3]series
}

// flow is one kind of requests.
type series struct {
	name string
	read func() latency.Counts
	// readings are those of lately, the oldest first, and column that at which the latest
	// column began.
	samples []sample
	column  latency.Counts
	past    [][]uint64
}

type sample struct {
	at     time.Time
	counts latency.Counts
}

func newLoad(s *store.Stats) *load {
	now := time.Now()
	with := func(timed *latency.Histogram, known *atomic.Uint64) func() latency.Counts {
		return func() latency.Counts {
			c := timed.Read()
			c.Buckets[0] += known.Load() // nobody timed those: they took less than the first bound
			return c
		}
	}
	l := &load{series: [3]series{
		{name: "puts", read: with(&s.PutTime, &s.PutsKnown)},
		{name: "gets", read: with(&s.GetTime, &s.GetsKnown)},
		{name: "syncs", read: s.SyncTime.Read},
	}}
	for i := range l.series {
		f := &l.series[i]
		f.column = f.read()
		f.samples = []sample{{now, f.column}}
		f.past = make([][]uint64, columns-1)
	}
	return l
}

// nextColumn begins a new column.
func (l *load) nextColumn() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.series {
		f := &l.series[i]
		now := f.read()
		f.past = append(f.past[1:], column(now.Since(f.column)))
		f.column = now
		f.addSample(sample{time.Now(), now})
	}
}

// keep adds a reading, and forgets those that are too old to tell of lately.
func (f *series) addSample(r sample) {
	f.samples = append(f.samples, r)
	for len(f.samples) > 2 && r.at.Sub(f.samples[1].at) >= rateWindow {
		f.samples = f.samples[1:]
	}
}

// column is what is drawn of counts: without the buckets at the end that are empty.
func column(c latency.Counts) []uint64 {
	n := len(c.Buckets)
	for n > 0 && c.Buckets[n-1] == 0 {
		n--
	}
	return c.Buckets[:n:n]
}

// rate is how many requests there were lately in a second, and how long half and 99 % of
// them took at most, in microseconds.
type rate struct {
	Rate float64 `json:"rate"`
	P50  int64   `json:"p50"`
	P99  int64   `json:"p99"`
}

// flowView is a flow as the page gets it: the figures, the columns that are full, and the
// one that fills.
type seriesView struct {
	name string
	rate
	Column []uint64 `json:"column"`
	past   [][]uint64
}

// view reads the flows, now.
func (l *load) view(now time.Time) []seriesView {
	l.mu.Lock()
	defer l.mu.Unlock()
	vs := make([]seriesView, len(l.series))
	for i := range l.series {
		f := &l.series[i]
		latest := sample{now, f.read()}
		f.addSample(latest)
		vs[i] = seriesView{name: f.name, rate: rateBetween(f.samples[0], latest), Column: column(latest.counts.Since(f.column)), past: f.past}
	}
	return vs
}

func rateBetween(a, b sample) rate {
	c := b.counts.Since(a.counts)
	return rate{Rate: float64(c.Total()) / max(b.at.Sub(a.at).Seconds(), 0.1),
		P50: c.Quantile(0.5).Microseconds(), P99: c.Quantile(0.99).Microseconds()}
}

// bounds are those of the buckets, in microseconds.
func bounds() []int64 {
	us := make([]int64, len(latency.Bounds))
	for i, b := range latency.Bounds {
		us[i] = b.Microseconds()
	}
	return us
}
