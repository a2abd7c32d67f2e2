package bucket_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// evicting starts one persistent member that caches no value, and a spare. With a second member,
// repairs would read values too.
func evicting(t *testing.T) (member, spare *bucket.Bucket, valueReads func() uint64) {
	store := app.Options{Size: 1, DataDir: t.TempDir(), Limits: paxoskv.Limits{Cache: 1}}
	c := apptest.ClusterWith(t, 2, paxoskvtest.Options{Store: store})
	member, spare = defaultBucketOf(c, 0), defaultBucketOf(c, 1)
	if cfg, _, _ := spare.Store().Driver.Membership(); cfg.Has(spare.Store().Driver.Self()) {
		member, spare = spare, member
	}
	return member, spare, member.Store().Driver.Stats.ValueReads.Load
}

func TestListingsAndDeletesWithoutValuesReadNone(t *testing.T) {
	t.Parallel()
	const keys, length = 150, 8 << 10 // more than a survey or a page of values
	member, spare, valueReads := evicting(t)
	ctx, some, others := t.Context(), bucket.TextKeys("app/").WithoutValues(), emptiable("E", member, spare)
	for b, writer := range map[*bucket.Bucket]*bucket.Bucket{member: member, spare: member, others[1]: others[0]} {
		setText(t, writer, "app/", keys, make([]byte, length))
		before := valueReads()

		require.Equal(t, keys, countText(t, b, "app/"))
		require.Equal(t, keys, countEntries(t, bucket.Scan(ctx, b, some)))
		require.Equal(t, keys, countEntries(t, bucket.Entries(ctx, b, some)))
		page, next, err := bucket.RangePage(ctx, b, some, "", nil, 0)
		require.NoError(t, err)
		require.Len(t, page, keys)
		require.Nil(t, next)
		require.Empty(t, bucket.Absent(ctx, b, []paxos.Key{page[0].Key}))
		_, err = bucket.DeleteIf(ctx, b, bucket.Query{Key: bucket.TermOf(page[0].Key)}, bucket.Condition{})
		require.NoError(t, err)
		_, err = bucket.Delete(ctx, b, bucket.Query{Key: bucket.TermOf(page[1].Key)}, page[1].Rev)
		require.NoError(t, err)
		deletion, err := bucket.DeletePrefix(ctx, b, []byte("app/"))
		require.NoError(t, err)
		require.Equal(t, bucket.Deletion{Deleted: keys - 2}, deletion)
		require.Equal(t, before, valueReads())
	}
}

func TestListingWithoutValuesLeavesNoStubForLaterRequests(t *testing.T) {
	t.Parallel()
	const length = 8 << 10
	member, spare, valueReads := evicting(t)
	ctx, others := t.Context(), emptiable("E", member, spare)
	setText(t, member, "app/", 2, make([]byte, length))
	setText(t, others[0], "app/", 2, make([]byte, length))
	for _, b := range []*bucket.Bucket{member, spare, others[1]} {
		page, _, err := bucket.RangePage(ctx, b, bucket.TextKeys("app/").WithoutValues(), "", nil, 0)
		require.NoError(t, err)
		conflict, err := bucket.Delete(ctx, b, bucket.Query{Key: bucket.TermOf(page[0].Key)}, page[1].Rev)
		require.ErrorIs(t, err, status.ErrChanged)
		require.Greater(t, len(conflict.Value), length)
		stale, err := bucket.Read(ctx, b, bucket.Query{Key: bucket.TermOf(page[1].Key), Stale: true})
		require.NoError(t, err)
		require.Greater(t, len(stale.Value), length)
	}
	require.Positive(t, valueReads())
}

func TestListingReadsLongValuesOnceAndFewAtATime(t *testing.T) {
	t.Parallel()
	const keys, length = 6, 1500 << 10
	member, spare, valueReads := evicting(t)
	setText(t, member, "app/", keys, make([]byte, length))
	list := func(b *bucket.Bucket, some *bucket.Selection) {
		l, listed := bucket.List(b, paxos.Place{}), 0
		l.Select(some)
		for !l.Done() {
			entries, err := l.Next(t.Context())
			require.NoError(t, err)
			require.LessOrEqual(t, len(entries), 2)
			for _, e := range entries {
				require.Greater(t, len(e.Entry.Value), length)
			}
			listed += len(entries)
		}
		require.Equal(t, keys, listed)
	}
	before := valueReads()
	list(member, nil)
	require.LessOrEqual(t, valueReads()-before, uint64(keys))
	list(spare, bucket.TextKeys("app/")) // it resends a slow get, so its reads depend on the timing
}
