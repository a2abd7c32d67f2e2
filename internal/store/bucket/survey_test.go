package bucket_test

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// sentBy returns the number of messages that a node sends while f runs.
func sentBy(b *bucket.Bucket, f func()) int {
	before := b.Store().Driver.Stats.MessagesOut.Load()
	f()
	return int(b.Store().Driver.Stats.MessagesOut.Load() - before)
}

// putMutable puts n mutable keys with a prefix, in groups of ten.
func putMutable(t *testing.T, b *bucket.Bucket, prefix string, n int, value any) {
	t.Helper()
	var writers sync.WaitGroup
	for first := range 16 {
		writers.Go(func() {
			for i := first; i < n; i += 16 {
				_, err := put(b, bucket.Query{Key: fmt.Sprint(prefix, i/10, "/", i%10), Value: value, Ties: []paxos.Tie{paxos.Mutable}})
				assert.NoError(t, err)
			}
		})
	}
	writers.Wait()
}

// memberAndSpare starts three members and a spare, and returns the default bucket on one of each.
func memberAndSpare(t *testing.T) (member, spare *bucket.Bucket) {
	c := apptest.ClusterWith(t, 4, paxoskvtest.Options{Store: app.Options{Size: 3}})
	for i := range 4 {
		b := defaultBucketOf(c, i)
		if cfg, _, _ := b.Store().Driver.Membership(); cfg.Has(b.Store().Driver.Self()) {
			member = b
		} else {
			spare = b
		}
	}
	require.NotNil(t, spare)
	return member, spare
}

func countEntries(t *testing.T, entries iter.Seq2[watch.Event, error]) (n int) {
	for _, err := range entries {
		require.NoError(t, err)
		n++
	}
	return n
}

// eventuallyCheap repeats a measurement, because indexes take time to build, and a slow reply
// causes further requests.
func eventuallyCheap(t *testing.T, what string, limit int, measure func() int) {
	t.Helper()
	expect.Eventually(t, fmt.Sprint(what, " is at most ", limit), func() (bool, any) {
		cost := measure()
		return cost <= limit, cost
	})
}

func TestListingOfTenKeysTakesOneRoundTrip(t *testing.T) {
	member, spare := memberAndSpare(t)
	putMutable(t, member, "service/", 300, 1)
	some, err := bucket.WithPrefix("service/7/")
	require.NoError(t, err)
	pageLength := func(entries []watch.Event, next []byte, err error) int {
		require.NoError(t, err)
		require.Nil(t, next)
		return len(entries)
	}
	ctx := t.Context()
	for name, list := range map[string]func(*bucket.Bucket) int{
		"Scan":      func(b *bucket.Bucket) int { return countEntries(t, bucket.Scan(ctx, b, some)) },
		"Entries":   func(b *bucket.Bucket) int { return countEntries(t, bucket.Entries(ctx, b, some)) },
		"Range":     func(b *bucket.Bucket) int { return countEntries(t, bucket.Range(ctx, b, some, "", 0)) },
		"Page":      func(b *bucket.Bucket) int { return pageLength(bucket.Page(ctx, b, some, nil, 0)) },
		"RangePage": func(b *bucket.Bucket) int { return pageLength(bucket.RangePage(ctx, b, some, "", nil, 0)) },
	} {
		for b, othersInQuorum := range map[*bucket.Bucket]int{member: 1, spare: 2} {
			eventuallyCheap(t, "the number of messages of "+name, othersInQuorum, func() int {
				return sentBy(b, func() { require.Equal(t, 10, list(b)) })
			})
		}
	}
}

func TestLongListingsAndNewWatchesSendFewMessages(t *testing.T) {
	const keys, limit = 2000, 2 * 50
	member, spare := memberAndSpare(t)
	putMutable(t, member, "service/", keys, 1)
	some, err := bucket.WithPrefix("service/")
	require.NoError(t, err)
	for name, list := range map[string]func(*bucket.Bucket) int{
		"a scan":             func(b *bucket.Bucket) int { return countEntries(t, bucket.Scan(t.Context(), b, nil)) },
		"a scan of a prefix": func(b *bucket.Bucket) int { return countEntries(t, bucket.Scan(t.Context(), b, some)) },
		"a range":            func(b *bucket.Bucket) int { return countEntries(t, bucket.Range(t.Context(), b, some, "", 0)) },
		"a new watch": func(b *bucket.Bucket) int {
			s := bucket.SubscribeSome(b, some)
			defer s.Close()
			return len(untilCurrent(t, s))
		},
	} {
		for _, b := range []*bucket.Bucket{member, spare} {
			eventuallyCheap(t, "the number of messages of "+name, limit, func() int {
				return sentBy(b, func() { require.Equal(t, keys, list(b)) })
			})
		}
	}
}

// It keeps keys that have a deadline, so all its messages are reads.
func TestDeletePrefixReadsNoKeyOnItsOwn(t *testing.T) {
	member, _ := memberAndSpare(t)
	for i := range 20 {
		_, err := put(member, bucket.Query{Key: fmt.Sprint("service/", i), Value: 1, Ties: buckettest.Until(time.Now().Add(time.Hour))})
		require.NoError(t, err)
	}
	eventuallyCheap(t, "the number of messages", 1, func() int {
		return sentBy(member, func() {
			deletion, err := bucket.DeletePrefix(t.Context(), member, "service/")
			require.NoError(t, err)
			require.Equal(t, bucket.Deletion{Kept: 20}, deletion)
		})
	})
}

// The keys need several surveys, and gets read the values that do not fit into a reply.
func TestListingReadsLongKeysAndValues(t *testing.T) {
	member, spare := memberAndSpare(t)
	putMutable(t, member, "keys/"+strings.Repeat("k", 30<<10), 60, 1)
	putMutable(t, member, "values/", 20, strings.Repeat("v", paxos.MaxSurveyBytes/8))
	for prefix, n := range map[string]int{"keys/": 60, "values/": 20} {
		some, err := bucket.WithPrefix(prefix)
		require.NoError(t, err)
		for _, b := range []*bucket.Bucket{member, spare} {
			require.Equal(t, n, countEntries(t, bucket.Scan(t.Context(), b, some)))
			require.Equal(t, n, countEntries(t, bucket.Range(t.Context(), b, some, "", 0)))
		}
	}
}

// A spare learns of no change, so its cache would keep the old entry.
func TestStaleReadIsNotOlderThanListing(t *testing.T) {
	member, spare := memberAndSpare(t)
	putMutable(t, member, "", 10, "old")
	for i := range 10 {
		key := fmt.Sprint("0/", i)
		old, err := get(spare, key)
		require.NoError(t, err)
		_, err = bucket.Swap(t.Context(), member, bucket.Query{Key: key, Value: "new"}, old.Rev)
		require.NoError(t, err)
	}
	for listed, err := range bucket.Scan(t.Context(), spare, nil) {
		require.NoError(t, err)
		stale, err := bucket.Read(t.Context(), spare, bucket.Query{Key: bucket.TermOf(listed.Key), Stale: true})
		require.NoError(t, err)
		require.Equal(t, listed.Entry.Rev, stale.Rev)
	}
}

// The members vote for an entry until they have learned that its generation has ended.
func TestSurveyDecidesNoEntryOfEndedGeneration(t *testing.T) {
	b := emptiable("E", buckettest.Alone(t, driver.Options{}).Bucket)[0]
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	before := mustPut(t, b, "before", 1)
	require.NoError(t, b.Empty(ctx))
	after := mustPut(t, b, "after", 1)
	results := []paxos.Result{{Kind: paxos.Found, Entry: &before.Entry}, {Kind: paxos.Found, Entry: &after.Entry}}
	bucket.DiscardEmptied(b, ctx, results)
	require.Equal(t, []paxos.Result{{}, {Kind: paxos.Found, Entry: &after.Entry}}, results)
}
