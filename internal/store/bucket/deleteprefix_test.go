package bucket_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
)

// nearDeadline is a context that always has no time left, but does not expire.
type nearDeadline struct{ context.Context }

func (nearDeadline) Deadline() (time.Time, bool) { return time.Now().Add(-time.Hour), true }

func TestPagesOfDeletionVisitEachKeyOnce(t *testing.T) {
	b := buckettest.Alone(t, driver.Options{}).Bucket
	setText(t, b, "app/", 200, 1)
	for i := range 100 {
		_, err := put(b, bucket.Query{Key: fmt.Append(nil, "app/permanent/", i), Value: 1})
		require.NoError(t, err)
	}
	total, pages := bucket.Deletion{}, 0
	for cursor := []byte{}; cursor != nil; pages++ {
		page, err := bucket.DeletePrefixPage(nearDeadline{t.Context()}, b, []byte("app/"), cursor)
		require.NoError(t, err)
		total.Add(page.Deletion)
		cursor = page.Next
	}
	require.Equal(t, bucket.Deletion{Deleted: 200, Kept: 100}, total)
	require.Equal(t, 300/bucket.MaxConcurrentDeletes+1, pages)

	_, err := bucket.DeletePrefixPage(t.Context(), b, []byte("app/"), []byte{1})
	require.ErrorIs(t, err, bucket.ErrBadRequest)
}
