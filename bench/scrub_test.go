package bench

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

var (
	scrubMegabytes = flag.Int("scrub.mb", 300, "the size of the values of BenchmarkScrub")
	scrubRounds    = flag.Int("scrub.rounds", 9, "its rounds")
)

const (
	scrubClients    = 16
	scrubValueBytes = 4 << 10
	// scrubWarmUp exceeds the longest pause of a scrub, so the pace has changed after it.
	scrubWarmUp, scrubPeriod = 700 * time.Millisecond, 2 * time.Second
)

// A pace is how the scrubs of all members run during a measurement.
type pace struct {
	name string
	// age is that of the last scrub, from which a node derives the speed of a periodic one.
	age                   time.Duration
	isPaused, isRequested bool
}

// paces begins with the reference. The control equals it, and so shows the resolution.
var paces = []pace{
	{name: "none", age: driver.DefaultScrubInterval / 5 * 4, isPaused: true},
	{name: "control", age: driver.DefaultScrubInterval / 5 * 4, isPaused: true},
	{name: "periodic", age: driver.DefaultScrubInterval / 5 * 4},
	{name: "overdue", age: driver.DefaultScrubInterval},
	{name: "requested", age: driver.DefaultScrubInterval / 5 * 4, isRequested: true},
}

// BenchmarkScrub measures what scrubs cost the clients. Three persistent members run in this
// program, and all of them scrub at once. Closed-loop clients get and set random keys, four gets
// for each set. Each round measures every pace, in a rotating order. A figure is the median of the
// rounds, and a ratio compares with the pace "none" of the same round.
func BenchmarkScrub(b *testing.B) {
	x := startScrubLab(b)
	x.fill()
	samples := make([][]scrubSample, len(paces))
	for round := range *scrubRounds {
		for i := range paces {
			i = (i + round) % len(paces)
			samples[i] = append(samples[i], x.measure(paces[i]))
		}
	}
	b.Log("| scrub | MiB/s per member | ops/s | ratio | range of the ratio | median, µs | p99, µs |")
	for i, all := range samples {
		of := func(figure func(scrubSample) float64) float64 {
			figures := make([]float64, len(all))
			for round, s := range all {
				figures[round] = figure(s)
			}
			return quantile(figures, 0.5)
		}
		ratios := make([]float64, len(all))
		for round, s := range all {
			ratios[round] = s.rate / samples[0][round].rate
		}
		b.Logf("| %s | %.1f | %.0f | %.3f | %.2f to %.2f | %.0f | %.0f |", paces[i].name,
			of(func(s scrubSample) float64 { return s.scrubbed }), of(func(s scrubSample) float64 { return s.rate }),
			quantile(ratios, 0.5), slices.Min(ratios), slices.Max(ratios),
			of(func(s scrubSample) float64 { return s.median }), of(func(s scrubSample) float64 { return s.p99 }))
	}
	b.ReportMetric(0, "ns/op")
}

// quantile sorts some figures, and returns the one that the given part of them does not exceed.
func quantile(figures []float64, part float64) float64 {
	slices.Sort(figures)
	return figures[int(part*float64(len(figures)))]
}

// scrubSample is one measurement: MiB and operations per second, and latencies in microseconds.
type scrubSample struct{ scrubbed, rate, median, p99 float64 }

// directory has the interfaces of a store that a running driver uses.
type directory interface {
	disk.Store
	disk.Repairer
	disk.SpaceKeeper
	disk.Replacer
	disk.Prober
}

// pacedDirectory always has a scrub that is due, so that its pace can change at any time.
type pacedDirectory struct {
	directory
	pace atomic.Pointer[pace]
	// isAbandoned hides the running scrub until another one begins.
	isAbandoned atomic.Bool
	verified    atomic.Int64
}

func (d *pacedDirectory) Condition() disk.Condition {
	c := disk.Condition{Since: time.Now().Add(-d.pace.Load().age)}
	if !d.isAbandoned.Load() {
		c.Running = d.directory.Condition().Running
	}
	return c
}

func (d *pacedDirectory) BeginScrub() {
	d.isAbandoned.Store(false)
	d.directory.BeginScrub()
}

// Scrub repeats a complete scrub at once, at the same pace.
func (d *pacedDirectory) Scrub() error {
	if d.pace.Load().isPaused {
		return nil
	}
	before := d.directory.Condition().Running.Verified
	err := d.directory.Scrub()
	if running := d.directory.Condition().Running; running.Began.IsZero() {
		d.directory.BeginScrub()
	} else {
		d.verified.Add(running.Verified - before)
	}
	return err
}

type scrubMember struct {
	kv     *paxoskv.Store
	driver *driver.Driver
	disk   *pacedDirectory
}

// scrubLab is the cluster of BenchmarkScrub.
type scrubLab struct {
	b       *testing.B
	members []scrubMember
	keys    int
}

func startScrubLab(b *testing.B) *scrubLab {
	x := &scrubLab{b: b, keys: *scrubMegabytes * 1e6 / scrubValueBytes}
	addresses, cookie := make(map[string]string), fmt.Sprint("c", rand.Uint64())
	for i := range 3 {
		name := fmt.Sprintf("scrub%d@127.0.0.1", i)
		store, err := disk.Open(b.TempDir(), name, uint64(i+1))
		require.NoError(b, err)
		paced := &pacedDirectory{directory: store.(directory)}
		paced.pace.Store(&paces[0])
		application := actors.Standalone(nil, nil)(driver.Options{Storage: paced})
		wire, n, err := dist.Start(context.Background(), name,
			node.Options{Applications: []gen.ApplicationBehavior{application}, System: node.System{DisableAnonMetrics: true}},
			dist.Options{Cookie: cookie, EPMD: dist.EPMD{Off: true}, Listen: "127.0.0.1:0", Addresses: maps.Clone(addresses),
				Connect: slices.Collect(maps.Keys(addresses)), Log: slog.New(slog.DiscardHandler)})
		require.NoError(b, err)
		kv, err := paxoskv.Of(n)
		require.NoError(b, err)
		require.NoError(b, kv.WaitForBucket(b.Context()))
		m := scrubMember{kv, bucket.Any(name).Driver, paced}
		b.Cleanup(func() { n.Stop(); wire.Stop(); m.driver.Close() })
		addresses[name], x.members = fmt.Sprint("127.0.0.1:", wire.Port()), append(x.members, m)
	}
	expect.Eventually(b, "three members", func() bool { return len(x.members[0].kv.Cluster().Members) == 3 })
	return x
}

// runClients runs the clients, spread over the members, until each has returned.
func (x *scrubLab) runClients(client func(number int, kv *paxoskv.Store) error) {
	var clients sync.WaitGroup
	errs := make([]error, scrubClients)
	for i := range scrubClients {
		clients.Go(func() { errs[i] = client(i, x.members[i%len(x.members)].kv) })
	}
	clients.Wait()
	for _, err := range errs {
		require.NoError(x.b, err)
	}
}

func (x *scrubLab) fill() {
	value := make([]byte, scrubValueBytes)
	x.runClients(func(number int, kv *paxoskv.Store) (err error) {
		for key := number; key < x.keys && err == nil; key += scrubClients {
			_, err = kv.Set(x.b.Context(), key, value)
		}
		return err
	})
}

func (x *scrubLab) setPace(p pace) {
	for _, m := range x.members {
		if m.disk.pace.Swap(&p).isRequested {
			m.disk.isAbandoned.Store(true)
		}
		if p.isRequested {
			require.NoError(x.b, m.driver.Scrub())
		}
	}
}

func (x *scrubLab) measure(p pace) scrubSample {
	x.setPace(p)
	x.load(scrubWarmUp)
	for _, m := range x.members {
		m.disk.verified.Store(0)
	}
	latencies := x.load(scrubPeriod)
	s := scrubSample{rate: float64(len(latencies)) / scrubPeriod.Seconds(), median: quantile(latencies, 0.5), p99: quantile(latencies, 0.99)}
	for _, m := range x.members {
		s.scrubbed += float64(m.disk.verified.Load()) / (1 << 20) / scrubPeriod.Seconds() / float64(len(x.members))
	}
	return s
}

// load runs the clients for a time, and returns the latencies in microseconds.
func (x *scrubLab) load(d time.Duration) []float64 {
	value, latencies, end := make([]byte, scrubValueBytes), make([][]float64, scrubClients), time.Now().Add(d)
	x.runClients(func(number int, kv *paxoskv.Store) (err error) {
		for began := time.Now(); began.Before(end) && err == nil; began = time.Now() {
			if key := rand.IntN(x.keys); rand.IntN(5) == 0 {
				_, err = kv.Set(x.b.Context(), key, value)
			} else {
				_, err = kv.Get(x.b.Context(), key)
			}
			latencies[number] = append(latencies[number], float64(time.Since(began).Microseconds()))
		}
		return err
	})
	return slices.Concat(latencies...)
}
