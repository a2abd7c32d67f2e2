package bench

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
)

// BenchmarkSlowdown measures the puts of a node that stays loaded while the RTT of its network
// rises from almost 0 to 100 ms. The RTT probe of the driver then raises the concurrency limit.
func BenchmarkSlowdown(b *testing.B) {
	const clients, rtt = 2000, 100 * time.Millisecond
	const loading, adapting, measuring = time.Second, 8 * time.Second, 5 * time.Second
	network, buckets := buckettest.NewNet(b, 3, 3, nil)
	ctx, stop := context.WithCancel(b.Context())
	var keys, puts atomic.Int64
	var running sync.WaitGroup
	for range clients {
		running.Go(func() {
			for ctx.Err() == nil {
				if _, err := buckettest.Put(ctx, buckets[0], bucket.Query{Key: keys.Add(1), Value: "v"}); err == nil {
					puts.Add(1)
				}
			}
		})
	}
	time.Sleep(loading)
	network.Delay.Store(int64(rtt / 2))
	time.Sleep(adapting)
	puts.Store(0)
	time.Sleep(measuring)
	measured := puts.Load()
	stop()
	running.Wait()
	require.Positive(b, measured)
	b.ReportMetric(float64(measured)/measuring.Seconds(), "puts/s")
	b.ReportMetric(0, "ns/op")
}
