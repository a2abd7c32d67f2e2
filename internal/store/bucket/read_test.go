package bucket_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// An allocation costs about a tenth of such a read.
func TestReadOfPermanentKeyDoesNotAllocate(t *testing.T) {
	_, bs := buckettest.NewNet(t, 1, 1, nil)
	q := bucket.Query{Key: 1, Value: "v"}
	created, err := put(bs[0], q)
	require.NoError(t, err)
	var read bucket.Answer
	// AllocsPerRun counts the allocations of all goroutines, so the node must be idle.
	expect.Eventually(t, "reads without an allocation", func() bool {
		return testing.AllocsPerRun(10_000, func() { read, err = bucket.Read(t.Context(), bs[0], q) }) == 0
	})
	require.NoError(t, err)
	require.Equal(t, bucket.Answer{Entry: created.Entry}, read)
}
