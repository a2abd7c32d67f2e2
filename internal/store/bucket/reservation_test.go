package bucket_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
)

func TestRequestIsNotRefusedForItsOwnReservation(t *testing.T) {
	limits := driver.Limits{Key: 1 << 10, Ties: 8, Value: 1 << 20, UnderWay: 1200 << 10}
	b, q := buckettest.Alone(t, driver.Options{Limits: limits}).Bucket, bucket.Query{Key: "k"}
	for _, size := range []int{700 << 10, 710 << 10} {
		_, err := bucket.Update(t.Context(), b, q, func(*bucket.Answer) (any, error) { return make([]byte, size), nil })
		require.NoError(t, err)
	}
	require.NoError(t, bucket.Transact(t.Context(), b, []any{"k"}, func([]*paxos.Entry) ([]bucket.Step, error) {
		return setSteps("small", "k"), nil
	}))
}
