package bench

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// BenchmarkPrefix reads ten mutable keys by their prefix, among permanent ones. The three members
// run in this process.
//
//   - index-s is the time until the members have indexed the bucket. One client puts meanwhile, and
//     for as long afterwards.
//   - ns/op and wire-B/op are the time and the traffic of a listing. page-µs is the time of a Range
//     of ten keys from the middle of the bucket.
//   - watch-KiB is the heap that the first watch of the prefix adds, on all nodes together.
func BenchmarkPrefix(b *testing.B) {
	for _, keys := range []int{10_000, million} {
		b.Run(fmt.Sprintf("keys=%d", keys), func(b *testing.B) {
			c, ctx := paxoskvtest.Start(b, 3), b.Context()
			storetest.Fill(b, c.Store(0), 0, keys)
			service := storetest.PutService(b, c.Store(0))
			began := time.Now()
			during := putLatencies(b, c.Store(0), "during", func() { buildIndexes(b, c) })
			indexing := time.Since(began)
			after := putLatencies(b, c.Store(0), "after", func() { time.Sleep(indexing) })

			sent := storetest.BytesSent(b, c, 3)
			for b.Loop() {
				require.Equal(b, storetest.Instances, storetest.Count(b, service.Scan(ctx)))
			}
			b.ReportMetric(float64(storetest.BytesSent(b, c, 3)-sent)/float64(b.N), "wire-B/op")
			b.ReportMetric(indexing.Seconds(), "index-s")
			reportLatencies(b, "indexing", during)
			reportLatencies(b, "otherwise", after)
			b.ReportMetric(pageTime(b, c.Store(0), keys/2).Seconds()*1e6, "page-µs")
			b.ReportMetric(watchHeap(b, service)/1024, "watch-KiB")
		})
	}
}

// buildIndexes starts a listing on each member, and waits until all have indexed the bucket.
func buildIndexes(b *testing.B, c *paxoskvtest.Cluster) {
	for member := range 3 {
		require.Zero(b, storetest.Count(b, c.Store(member).WithPrefix("absent/").Scan(b.Context())))
	}
	for member := range 3 {
		expect.Eventually(b, "the index", func() (complete bool) {
			bucket.OfNode(c.Node(member)).Driver.View(func(v machine.View) { complete = v.Indexed() > 0 })
			return complete
		})
	}
}

// putLatencies returns the sorted latencies of the puts that one client makes while f runs.
func putLatencies(b *testing.B, kv *paxoskv.Store, name string, f func()) (all []time.Duration) {
	running, stop := context.WithCancel(b.Context())
	defer stop()
	done := make(chan error, 1)
	go func() {
		var err error
		for err == nil && (len(all) == 0 || running.Err() == nil) {
			began := time.Now()
			_, err = kv.Put(b.Context(), fmt.Sprint(name, len(all)), 0)
			all = append(all, time.Since(began))
		}
		done <- err
	}()
	f()
	stop()
	require.NoError(b, <-done)
	slices.Sort(all)
	return all
}

func reportLatencies(b *testing.B, when string, sorted []time.Duration) {
	b.ReportMetric(sorted[len(sorted)/2].Seconds()*1e3, "put-median-ms-"+when)
	b.ReportMetric(sorted[len(sorted)*99/100].Seconds()*1e3, "put-p99-ms-"+when)
	b.ReportMetric(sorted[len(sorted)-1].Seconds()*1e3, "put-max-ms-"+when)
}

// pageTime returns the mean time of a page of ten keys that follow the key with a number.
func pageTime(b *testing.B, kv *paxoskv.Store, after int) time.Duration {
	const pages, limit = 1000, 10
	began := time.Now()
	for range pages {
		page := kv.Range(b.Context(), paxoskv.StartAfter(storetest.FillerKey(after)), paxoskv.Limit(limit))
		require.Equal(b, limit, storetest.Count(b, page))
	}
	return time.Since(began) / pages
}

// watchHeap returns by how many bytes the heap has grown when a new watch is current.
func watchHeap(b *testing.B, kv *paxoskv.Store) float64 {
	heap := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // the first only ages the pools
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc)
	}
	before := heap()
	events, err := kv.WatchAll(b.Context())
	require.NoError(b, err)
	for range storetest.Instances {
		require.Equal(b, paxoskv.Chosen, (<-events).Kind)
	}
	require.Equal(b, paxoskv.Current, (<-events).Kind)
	return heap() - before
}
