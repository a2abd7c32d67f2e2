package bucket_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// backupClient fetches the pages of a backup, and keeps the first byte of each saved value.
type backupClient struct {
	t      *testing.T
	bucket *bucket.Bucket
	some   *bucket.Selection
	cursor []byte
	saved  map[string]string
	// outdated counts the keys whose earlier entries the pages have discarded.
	outdated int
}

func startBackup(t *testing.T, b *bucket.Bucket, some *bucket.Selection) *backupClient {
	c := &backupClient{t: t, bucket: b, some: some, saved: map[string]string{}}
	require.NoError(t, c.fetch())
	return c
}

func (c *backupClient) fetch() error {
	text := func(encoded []byte) (s string) {
		require.NoError(c.t, term.DecodeInto(encoded, &s))
		return s
	}
	page, err := bucket.NextBackupPage(apptest.Context(c.t), c.bucket, c.some, c.cursor)
	c.outdated += len(page.Outdated)
	for _, key := range page.Outdated {
		delete(c.saved, text(bucket.TermOf(key)))
	}
	for _, e := range page.Entries {
		key := text(bucket.TermOf(e.Key))
		require.NotContains(c.t, c.saved, key)
		c.saved[key] = text([]byte(e.Entry.Value))[:1]
	}
	c.cursor = page.Next
	return err
}

func (c *backupClient) finish() (err error) {
	for err == nil && c.cursor != nil {
		err = c.fetch()
	}
	return err
}

// startBuckets returns the default bucket on each member of a new cluster.
func startBuckets(t *testing.T, size int) (buckets []*bucket.Bucket) {
	c := apptest.Cluster(t, size)
	for node := range size {
		buckets = append(buckets, defaultBucketOf(c, node))
	}
	return buckets
}

// largeKeys are so large together that a backup waits for its client before it has listed them.
var largeKeys = strings.Split("abcdefghijklmnopqrstuvwx", "")

// largeValue is a binary. A string would be a list, which the race detector decodes in seconds.
func largeValue(digit string) []byte { return []byte(strings.Repeat(digit, 250_000)) }

func setLargeKeys(t *testing.T, b *bucket.Bucket) {
	for _, key := range largeKeys {
		_, err := put(b, bucket.Query{Key: key, Value: largeValue("0"), Ties: []paxos.Tie{paxos.Mutable}})
		require.NoError(t, err)
	}
}

func mustCommit(t *testing.T, b *bucket.Bucket, steps ...bucket.Step) {
	require.NoError(t, bucket.Commit(apptest.Context(t), b, steps, driver.Retry))
}

// Five members cast provisional votes. The client is slow, and delays no transaction.
func TestBackupHasChangesMadeDuringItsListing(t *testing.T) {
	bs := startBuckets(t, 5)
	setLargeKeys(t, bs[0])
	c := startBackup(t, bs[1], nil)
	want := map[string]string{"new": "1"}
	mustCommit(t, bs[2], setSteps("1", "new", "temporary")...)
	mustCommit(t, bs[2], bucket.Step{Kind: txn.Delete, Query: bucket.Query{Key: "temporary"}})
	for i, key := range largeKeys {
		if i%2 == 0 {
			mustCommit(t, bs[3], bucket.Step{Kind: txn.Delete, Query: bucket.Query{Key: key}})
		} else {
			mustCommit(t, bs[3], setSteps("1", key, "new")...)
			want[key] = "1"
		}
	}
	require.NoError(t, c.finish())
	require.Equal(t, want, c.saved)
}

func TestBackupOfPrefixOmitsOtherChanges(t *testing.T) {
	t.Parallel()
	bs := startBuckets(t, 3)
	mustCommit(t, bs[0], setSteps("1", "app/a", "other", "app/b")...)
	some, err := bucket.WithPrefix("app/")
	require.NoError(t, err)
	c := startBackup(t, bs[0], some)
	mustCommit(t, bs[0], setSteps("1", "other", "another")...)
	require.NoError(t, c.finish())
	require.Equal(t, map[string]string{"app/a": "1", "app/b": "1"}, c.saved)
}

func TestBackupCursorIsValidOnceOnItsNode(t *testing.T) {
	t.Parallel()
	bs := startBuckets(t, 3)
	setLargeKeys(t, bs[0])
	c := startBackup(t, bs[0], nil)
	used := c.cursor
	_, err := bucket.NextBackupPage(t.Context(), bs[1], nil, used)
	require.ErrorIs(t, err, txn.ErrBackupInterrupted)
	require.NoError(t, c.fetch())
	_, err = bucket.NextBackupPage(t.Context(), bs[0], nil, used)
	require.ErrorIs(t, err, txn.ErrBackupInterrupted)
	require.NoError(t, c.finish())
	require.Len(t, c.saved, len(largeKeys))
}

func TestBackupIsInterruptedByNewEpoch(t *testing.T) {
	t.Parallel()
	nodes := apptest.Cluster(t, 3)
	nodes.Stop(2) // so the backup loses no member of its quorum
	b := defaultBucketOf(nodes, 0)
	setLargeKeys(t, b)
	c := startBackup(t, b, nil)
	resized := make(chan error, 1)
	b.Store().Driver.Resize(apptest.Context(t), 2, func(err error) { resized <- err })
	require.NoError(t, <-resized)
	require.ErrorIs(t, c.finish(), txn.ErrBackupInterrupted)
}

// Otherwise the transactions of the bucket would wait until the pause expires.
func TestCleanStopEndsPauseOfItsBackup(t *testing.T) {
	t.Parallel()
	nodes := apptest.Cluster(t, 3)
	stopping, staying := defaultBucketOf(nodes, 0), defaultBucketOf(nodes, 1)
	startBackupThatWaitsInPause(t, stopping)
	expect.Eventually(t, "the pause begins", func() bool { return bucket.IsPaused(t, staying) })

	require.NoError(t, nodes.Store(0).Close())
	require.False(t, bucket.IsPaused(t, staying))
}

// startBackupThatWaitsInPause changes a key while the backup catches up, so it needs a pause.
func startBackupThatWaitsInPause(t *testing.T, b *bucket.Bucket) {
	setLargeKeys(t, b)
	c := startBackup(t, b, nil)
	bucket.StallBackupsInPause(b.Store())
	for _, key := range largeKeys {
		mustCommit(t, b, bucket.Step{Kind: txn.Set, Query: bucket.Query{Key: key, Value: largeValue("1")}})
	}
	fetchUntil := func(isDone func() bool) {
		for !isDone() {
			require.NoError(t, c.fetch())
			bucket.StallBackupsInPause(b.Store()) // each page has a new idle timer
		}
	}
	fetchUntil(func() bool { return c.outdated > 0 }) // the backup is catching up
	mustCommit(t, b, setSteps("1", "late")...)
	fetchUntil(func() bool {
		return !slices.ContainsFunc(largeKeys, func(key string) bool { return c.saved[key] != "1" })
	})
}

func TestAbandonedBackupsAreLimitedAndExpire(t *testing.T) {
	t.Parallel()
	bs := startBuckets(t, 1)
	setLargeKeys(t, bs[0])
	for range bucket.MaxBackups {
		startBackup(t, bs[0], nil)
	}
	next := func() error {
		_, err := bucket.NextBackupPage(t.Context(), bs[0], nil, nil)
		return err
	}
	require.ErrorIs(t, next(), status.ErrBusy)
	bucket.ExpireBackups(bs[0].Store())
	require.Eventually(t, func() bool { return next() == nil }, time.Minute, time.Millisecond)
}

// The bucket is emptied during a backup, and a transaction then sets some of its keys again. The
// backup has all of those writes or none. None is possible because the backup may finish first:
// erased keys add no page, so it does not wait for the client.
func TestBackupKeepsTransactionWholeAfterEmpty(t *testing.T) {
	t.Parallel()
	bs := emptiable("E", startBuckets(t, 3)...)
	setLargeKeys(t, bs[0])
	c := startBackup(t, bs[1], nil)
	require.NoError(t, bs[2].Empty(apptest.Context(t)))
	written := largeKeys[:len(largeKeys)/2]
	mustCommit(t, bs[2], setSteps("1", written...)...)
	require.NoError(t, c.finish())
	for _, key := range written {
		require.Equal(t, c.saved[written[0]] == "1", c.saved[key] == "1", "%v", c.saved)
	}
}
