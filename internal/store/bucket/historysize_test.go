package bucket_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
)

func TestHistoryOfLargeKeysIsBoundedInSize(t *testing.T) {
	t.Parallel()
	host := buckettest.Alone(t, driver.Options{})
	const puts = 12
	for i := range puts {
		_, err := put(host.Bucket, bucket.Query{Key: []byte(strings.Repeat("k", 1<<20+i)), Value: 1})
		require.NoError(t, err)
	}
	past, _ := host.History(0)
	require.NotEmpty(t, past)
	require.LessOrEqual(t, len(past), 8)
}
