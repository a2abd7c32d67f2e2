package bucket_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func fill(t *testing.T, b *bucket.Bucket, from, to int) {
	t.Helper()
	var wait sync.WaitGroup
	for i := range 16 {
		wait.Go(func() {
			for n := from + i; n < to; n += 16 {
				if _, err := put(b, bucket.Query{Key: n, Value: -n}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wait.Wait()
}

// tally counts how often each key was listed, and checks its value.
func tally(t *testing.T, counts map[any]int, entries []watch.Event) {
	t.Helper()
	for _, c := range entries {
		key, err := term.Decode(bucket.TermOf(c.Key))
		require.NoError(t, err)
		if _, text := key.(string); !text {
			n := integer(key)
			key = n
			value, err := term.Decode([]byte(c.Entry.Value))
			require.NoError(t, err)
			require.Equal(t, -n, integer(value))
		}
		counts[key]++
	}
}

// Pages are read from different nodes while a member stops. A key that exists throughout is listed
// exactly once, and one that is created or erased meanwhile at most once.
func TestPagesListEachKeyOnceDuringChanges(t *testing.T) {
	t.Parallel()
	net, bs := buckettest.NewNet(t, 3, 4, nil)
	const steady = 2000
	fill(t, bs[0], 0, steady)
	soon := time.Now().Add(200 * time.Millisecond)
	for n := range 50 {
		_, err := put(bs[1], bucket.Query{Key: fmt.Sprint("goes", n), Value: 1, Ties: buckettest.Until(soon)})
		require.NoError(t, err)
	}
	var member *bucket.Bucket // a member that serves no page, to be stopped
	for _, b := range bs[1:] {
		if _, _, voting := b.Store().Driver.Membership(); voting {
			member = b
		}
	}
	random := rand.New(rand.NewPCG(1, 0))
	counts, pages := make(map[any]int), 0
	for next := []byte{}; next != nil; pages++ {
		b := bs[pages%len(bs)]
		for b == member && pages >= 10 {
			b = bs[0]
		}
		var entries []watch.Event
		var err error
		entries, next, err = bucket.Page(apptest.Context(t), b, nil, next, 1+random.IntN(60))
		require.NoError(t, err)
		tally(t, counts, entries)
		_, err = put(bs[0], bucket.Query{Key: fmt.Sprint("comes", pages), Value: 1})
		require.NoError(t, err)
		if pages == 10 {
			for _, b := range bs {
				if b != member {
					net.Cut(member, b, true)
				}
			}
		}
	}
	require.Greater(t, pages, 30)
	for n := range steady {
		require.Equal(t, 1, counts[n], n)
	}
	for key, count := range counts {
		require.Equal(t, 1, count, key)
	}
}

// Entries are sorted on every node, whatever the length of their keys. A key that exists throughout
// is listed exactly once, one that changes meanwhile at most once, and an erased key never.
func TestEntriesAreSortedAndListedOnce(t *testing.T) {
	_, bs := buckettest.NewNet(t, 3, 4, nil)
	_, err := put(bs[0], bucket.Query{Key: "gone", Value: 1, Ties: buckettest.Until(time.Now().Add(50 * time.Millisecond))})
	require.NoError(t, err)
	const steady, long = 1000, 50
	fill(t, bs[0], 0, steady)
	for n := range long {
		_, err := put(bs[0], bucket.Query{Key: fmt.Sprint(n, strings.Repeat("x", 40<<10)), Value: 1})
		require.NoError(t, err)
	}
	require.Eventually(t, func() bool { _, err := get(bs[1], "gone"); return err == status.ErrNotFound }, time.Minute, time.Millisecond)
	for i, b := range bs {
		var keys []string
		counts := make(map[any]int)
		for c, err := range bucket.Entries(t.Context(), b, nil) {
			require.NoError(t, err)
			keys = append(keys, string(c.Key))
			tally(t, counts, []watch.Event{c})
			if len(keys)%50 == 0 {
				soon := buckettest.Until(time.Now().Add(time.Duration(len(keys)) * time.Millisecond / 10))
				_, err := put(b, bucket.Query{Key: fmt.Sprint("comes", i, len(keys)), Value: 1, Ties: soon})
				require.NoError(t, err)
			}
		}
		require.True(t, slices.IsSorted(keys))
		require.Len(t, slices.Compact(keys), len(counts))
		for n := range steady {
			require.Equal(t, 1, counts[n], n)
		}
		require.NotContains(t, counts, "gone")
		found := 0
		for _, err := range bucket.Entries(t.Context(), b, bucket.Where(func(key string) bool { return strings.Contains(key, "xxx") })) {
			require.NoError(t, err)
			found++
		}
		require.Equal(t, long, found)
	}
}

func TestPagesOfLargeValuesAreShort(t *testing.T) {
	t.Parallel()
	b := buckettest.Alone(t, driver.Options{}).Bucket
	long := strings.Repeat("x", bucket.PageBytes/4)
	for n := range 20 {
		_, err := put(b, bucket.Query{Key: n, Value: long})
		require.NoError(t, err)
	}
	all := 0
	for next := []byte{}; next != nil; {
		var entries []watch.Event
		var err error
		entries, next, err = bucket.Page(t.Context(), b, nil, next, 0)
		require.NoError(t, err)
		require.LessOrEqual(t, len(entries), 12)
		all += len(entries)
	}
	require.Equal(t, 20, all)
}

// A listing adds nothing to the cache, and its work stops when the caller stops iterating.
func TestScanDoesNotFillCache(t *testing.T) {
	t.Parallel()
	_, bs := buckettest.NewNet(t, 3, 4, nil)
	for n := range 100 {
		_, err := put(bs[0], bucket.Query{Key: n, Value: -n, Ties: buckettest.Until(time.Now().Add(time.Hour))})
		require.NoError(t, err)
	}
	for _, b := range bs {
		known := func() (n int) {
			for key := range 100 {
				k, err := b.Key(key)
				require.NoError(t, err)
				if e, _ := b.Known(k); e != nil {
					n++
				}
			}
			return n
		}
		if _, _, voting := b.Store().Driver.Membership(); voting { // the notifications of the last puts may be in flight
			require.Eventually(t, func() bool { return known() == 100 }, expect.Timeout, time.Millisecond)
		}
		before, seen := known(), 0
		for _, err := range bucket.Scan(t.Context(), b, nil) {
			require.NoError(t, err)
			seen++
			if seen == 50 {
				break
			}
		}
		require.Equal(t, before, known())
	}
}

func TestInvalidCursorIsRejected(t *testing.T) {
	b := buckettest.Alone(t, driver.Options{}).Bucket
	for _, cursor := range []string{"x", "\xff\xff", "\x04\x00", "\x00\x00no key of the slot"} {
		_, _, err := bucket.Page(t.Context(), b, nil, []byte(cursor), 0)
		require.ErrorIs(t, err, bucket.ErrBadRequest, "%q", cursor)
	}
	p, ok := b.Place(b.Cursor(paxos.Place{Slot: 7}))
	require.True(t, ok)
	require.Equal(t, paxos.Place{Slot: 7}, p)
}
