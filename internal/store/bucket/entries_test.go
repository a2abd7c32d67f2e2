package bucket_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
)

// A page exceeds its size by at most one entry, even after small values have increased the step.
func TestPageOfLargeValuesIsBounded(t *testing.T) {
	t.Parallel()
	b := buckettest.Alone(t, driver.Options{}).Bucket
	const small, large = 300, 12
	fill(t, b, 0, small)
	for i := range large {
		_, err := put(b, bucket.Query{Key: small + i, Value: make([]byte, bucket.PageBytes)})
		require.NoError(t, err)
	}
	keys := make(map[string]int)
	for cursor := []byte{}; cursor != nil; {
		entries, next, err := bucket.Page(t.Context(), b, nil, cursor, 0)
		require.NoError(t, err)
		bytes := 0
		for _, e := range entries {
			keys[string(e.Key)]++
			bytes += e.Entry.Weight()
		}
		require.Less(t, bytes, 2*bucket.PageBytes)
		cursor = next
	}
	require.Len(t, keys, small+large)
	for _, times := range keys {
		require.Equal(t, 1, times)
	}
}
