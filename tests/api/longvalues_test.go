package api_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The values exceed the cache, and their reads the limit on requests in flight.
func TestConcurrentReadsOfLongPermanentValues(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	const keys, readers, length = 64, 256, 1 << 20
	limits := paxoskv.Limits{Key: 1 << 10, Value: 2 * length, UnderWay: 4 * length}
	kv, ctx := startAlone(t, "longvalues@127.0.0.1", paxoskv.DataDir(t.TempDir()), limits), apptest.Context(t)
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
