package bucket_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
)

// untilCurrent returns the entries that a new subscription has at Current.
func untilCurrent(t *testing.T, s *bucket.Subscription) map[paxos.Key]*paxos.Entry {
	t.Helper()
	t.Cleanup(s.Close)
	entries := make(map[paxos.Key]*paxos.Entry)
	for {
		e, err := s.Next(t.Context())
		require.NoError(t, err)
		switch {
		case e.Kind == watch.Current:
			return entries
		case e.Kind == watch.Chosen:
			entries[e.Key] = e.Entry
		case e.Kind == watch.Missed && e.Key == "":
			clear(entries)
		default:
			delete(entries, e.Key)
		}
	}
}

// newWatches start each kind of watch that covers the key "k0".
var newWatches = map[string]func(*bucket.Bucket) (*bucket.Subscription, error){
	"all":    func(b *bucket.Bucket) (*bucket.Subscription, error) { return bucket.SubscribeAll(b), nil },
	"prefix": func(b *bucket.Bucket) (*bucket.Subscription, error) { return bucket.SubscribePrefix(b, "k") },
	"key":    func(b *bucket.Bucket) (*bucket.Subscription, error) { return bucket.Subscribe(b, "k0") },
}

// Each node already watches the bucket. The last one is a spare.
func TestWatchAfterEmptyHasNoEmptiedKey(t *testing.T) {
	t.Parallel()
	for name, subscribe := range newWatches {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, others := buckettest.NewNet(t, 3, 4, nil)
			bs := emptiable("jobs", others...)
			for _, watching := range []*bucket.Bucket{bs[0], bs[1], bs[3]} {
				for i := range 200 {
					mustPut(t, bs[0], fmt.Sprint("k", i), i)
				}
				require.Len(t, untilCurrent(t, bucket.SubscribeAll(watching)), 200)
				require.NoError(t, bs[0].Empty(t.Context()))
				s, err := subscribe(watching)
				require.NoError(t, err)
				require.Zero(t, len(untilCurrent(t, s)))
			}
		})
	}
}

func TestWatchAfterChangeHasItsResult(t *testing.T) {
	t.Parallel()
	_, bs := buckettest.NewNet(t, 3, 4, nil)
	atCurrent := func(b *bucket.Bucket, name string) (values []paxos.Value) {
		s, err := newWatches[name](b)
		require.NoError(t, err)
		for _, e := range untilCurrent(t, s) {
			values = append(values, e.Value)
		}
		return values
	}
	for name := range newWatches {
		for _, watching := range []*bucket.Bucket{bs[1], bs[3]} {
			put, err := buckettest.Put(t.Context(), bs[0], bucket.Query{Key: "k0", Value: 1, Ties: []paxos.Tie{paxos.Mutable}})
			require.NoError(t, err)
			require.Equal(t, []paxos.Value{put.Value}, atCurrent(watching, name))
			require.NoError(t, bs[0].Release(t.Context(), "k0", put.Rev, driver.Retry))
			require.Empty(t, atCurrent(watching, name))
		}
	}
}
