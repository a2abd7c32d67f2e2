package programs

import (
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv"
)

// The values exceed the cache of release 0.6, and their reads the limit on requests in flight.
func TestConcurrentReadsOfLongPermanentValues(t *testing.T) {
	brokenIn(t, "0.6")
	const keys, readers, length = 64, 256, 1 << 20
	limits := paxoskv.Limits{Key: 1 << 10, Value: 2 * length, UnderWay: 4 * length}
	kv, ctx := startAlone(t, paxoskv.DataDir(t.TempDir()), limits), testContext(t)
	for key := range keys {
		_, err := kv.Put(ctx, key, make([]byte, length))
		require.NoError(t, err)
	}
	var reads errgroup.Group
	for i := range readers {
		reads.Go(func() error {
			_, err := kv.Get(ctx, i%keys)
			return err
		})
	}
	require.NoError(t, reads.Wait())
}
