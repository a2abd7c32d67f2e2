package bucket_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/term"
)

// setText sets n text keys, each a prefix and a number.
func setText(t *testing.T, b *bucket.Bucket, prefix string, n int, value any) {
	t.Helper()
	var writers errgroup.Group
	writers.SetLimit(32)
	for i := range n {
		writers.Go(func() error {
			_, _, err := bucket.Set(t.Context(), b, bucket.Query{Key: fmt.Append(nil, prefix, i), Value: value}, bucket.Condition{})
			return err
		})
	}
	require.NoError(t, writers.Wait())
}

func countText(t *testing.T, b *bucket.Bucket, prefix string) int {
	t.Helper()
	n, err := bucket.CountText(t.Context(), b, prefix)
	require.NoError(t, err)
	return n
}

// keysReadBy returns the number of keys that the listings of a node read while f runs.
func keysReadBy(b *bucket.Bucket, f func()) int {
	before := b.Store().Driver.Stats.ListedKeys.Load()
	f()
	return int(b.Store().Driver.Stats.ListedKeys.Load() - before)
}

func TestCountReadsNoKeyOnWhichMembersAgree(t *testing.T) {
	t.Parallel()
	member, spare := memberAndSpare(t)
	setText(t, member, "app/", 300, 1)
	setText(t, member, "app/\xff", 3, "not text")
	setText(t, member, "other/", 5, 1)
	putMutable(t, member, "app/", 7, "not a binary")
	_, err := bucket.DeleteIf(t.Context(), member, bucket.Query{Key: []byte("app/0")}, bucket.Condition{})
	require.NoError(t, err)
	for prefix, want := range map[string]int{"app/": 299, "": 304, "absent/": 0} {
		for _, b := range []*bucket.Bucket{member, spare} {
			eventuallyCheap(t, "the number of keys read", 0, func() int {
				return keysReadBy(b, func() { require.Equal(t, want, countText(t, b, prefix)) })
			})
		}
	}
}

func TestCountIsExactDuringSwaps(t *testing.T) {
	t.Parallel()
	member, spare := memberAndSpare(t)
	setText(t, member, "app/", 100, 0)
	swapped := make(chan struct{})
	go func() {
		defer close(swapped)
		for value := range 10 {
			setText(t, member, "app/", 100, value)
		}
	}()
	for {
		require.Equal(t, 100, countText(t, spare, "app/"))
		select {
		case <-swapped:
			return
		default:
		}
	}
}

// The nodes of a Net exchange no capabilities, like those of an early release.
func TestCountListsKeysOfMembersThatCannotCount(t *testing.T) {
	_, bs := buckettest.NewNet(t, 3, 3, nil)
	for i := range 50 {
		_, err := put(bs[0], bucket.Query{Key: fmt.Append(nil, "app/", i), Value: 1})
		require.NoError(t, err)
	}
	require.Equal(t, 50, keysReadBy(bs[1], func() { require.Equal(t, 50, countText(t, bs[1], "app/")) }))
}

func TestCountOmitsEmptiedKeys(t *testing.T) {
	b := emptiable("E", buckettest.Alone(t, driver.Options{}).Bucket)[0]
	setText(t, b, "before/", 200, 1)
	require.Zero(t, keysReadBy(b, func() { require.Equal(t, 200, countText(t, b, "")) }))
	require.NoError(t, b.Empty(t.Context()))
	setText(t, b, "after/", 1, 1)
	require.Equal(t, 1, countText(t, b, ""))
}

// The long keys end replies early, and the longest fits into none.
func TestVisitTiedFindsEachTiedKeyOnce(t *testing.T) {
	b := buckettest.Alone(t, driver.Options{}).Bucket
	setText(t, b, "app/", 200, 1)
	start, err := term.Key([]byte("app/7"))
	require.NoError(t, err)
	visit := func() (tied, all int) {
		require.NoError(t, bucket.VisitTied(t.Context(), b, start, func(e watch.Event) {
			all++
			if e.Entry.Ties[0].Kind == paxos.TieKey {
				tied++
			}
		}))
		return tied, all
	}
	for i, length := range []int{1, 600 << 10, 601 << 10, 602 << 10, 1100 << 10} {
		q := bucket.Query{Key: []byte(strings.Repeat("k", length)), Value: 1}
		q.Tie(bucket.TieToKey([]byte("app/7")))
		_, err := put(b, q)
		require.NoError(t, err)
		tied, all := visit()
		require.Equal(t, i+1, tied)
		if length < 1<<20 {
			require.Equal(t, tied, all)
		}
	}
}
