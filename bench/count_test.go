package bench

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/paxoskvtest"
)

// BenchmarkMillionKeys measures the requests that concern all of a million mutable keys. The three
// members run in this process.
func BenchmarkMillionKeys(b *testing.B) {
	c, ctx := paxoskvtest.Start(b, 3), b.Context()
	var puts errgroup.Group
	puts.SetLimit(256)
	for i := range million {
		puts.Go(func() error {
			_, err := c.Store(0).Put(ctx, fmt.Append(nil, "app/", i), 0, paxoskv.Mutable())
			return err
		})
	}
	require.NoError(b, puts.Wait())
	buildIndexes(b, c)
	keys := bucket.OfNode(c.Node(0)).Bucket(bucket.DefaultBucket)

	b.Run("count", func(b *testing.B) {
		for b.Loop() {
			n, err := bucket.CountText(ctx, keys, "app/")
			require.NoError(b, err)
			require.Equal(b, million, n)
		}
	})
	b.Run("keys of sessions", func(b *testing.B) {
		for b.Loop() {
			require.NoError(b, coord.FindSessionKeys(ctx, keys, make([]coord.ListedSession, 1)))
		}
	})
	b.Run("range without values", func(b *testing.B) {
		for b.Loop() {
			for _, err := range bucket.Range(ctx, keys, bucket.TextKeys("app/").WithoutValues(), "", 0) {
				if err != nil {
					b.Fatal(err)
				}
			}
		}
	})
}
