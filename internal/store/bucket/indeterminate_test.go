package bucket_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// cancelOnceSent runs change on the node of bs[0], and cancels it when the first frame with a
// new entry leaves that node. Only that frame arrives; the replies and all later frames are lost.
func cancelOnceSent(t *testing.T, n buckettest.Net, bs []*bucket.Bucket, change func(context.Context) error) error {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var once sync.Once
	n.SetLeaves(func(from *drivertest.Life[buckettest.Peer], frame []byte) {
		_, _, envs, _ := new(codec.Decoder).Decode(frame)
		for _, e := range envs {
			p, fast := e.Body.(paxos.Prepare)
			if _, accept := e.Body.(paxos.Accept); from.Store == buckettest.PeerOf(bs[0].Store()) && (accept || fast && p.Entry != nil) {
				once.Do(func() {
					n.Mute(bs[0], bs[1], true)
					n.Mute(bs[0], bs[2], true)
					cancel()
				})
			}
		}
	})
	defer n.SetLeaves(nil)
	return change(ctx)
}

// One peer has accepted the entry of a cancelled put. No client touches the key again, and yet
// the outcome is decided: a quorum accepts an entry at one ballot.
func TestCancelledPutIsSettled(t *testing.T) {
	t.Parallel()
	n, bs := buckettest.NewNet(t, 3, 3, nil)
	err := cancelOnceSent(t, n, bs, func(ctx context.Context) error {
		_, err := buckettest.Put(ctx, bs[0], bucket.Query{Key: "k", Value: 1})
		return err
	})
	require.ErrorIs(t, err, status.ErrIndeterminate)
	n.Mute(bs[0], bs[1], false)
	n.Mute(bs[0], bs[2], false)
	key, err := bs[0].Key("k")
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		_, chosen := bs[0].Known(key)
		return chosen || voided(t, bs[0], "k")
	}, time.Minute, time.Millisecond)
}

// voided reports whether a member stores a tombstone for key.
func voided(t *testing.T, b *bucket.Bucket, key any) bool {
	votes, err := bucket.Inspect(t.Context(), b, key)
	require.NoError(t, err)
	return slices.ContainsFunc(votes, func(v bucket.MemberVote) bool { return v.Vote.Entry != nil && v.Vote.Entry.IsVoid() })
}

func TestCancelledReleaseIsIndeterminate(t *testing.T) {
	t.Parallel()
	n, bs := buckettest.NewNet(t, 3, 3, nil)
	held, err := buckettest.Put(t.Context(), bs[0], bucket.Query{Key: "k", Value: 1, Ties: buckettest.Until(time.Now().Add(time.Hour))})
	require.NoError(t, err)
	err = cancelOnceSent(t, n, bs, func(ctx context.Context) error { return bs[0].Release(ctx, "k", held.Rev, driver.Retry) })
	require.ErrorIs(t, err, status.ErrIndeterminate)
	require.ErrorIs(t, err, context.Canceled)
}

func TestCancelledEmptyIsIndeterminate(t *testing.T) {
	t.Parallel()
	n, others := buckettest.NewNet(t, 3, 3, nil)
	bs := emptiable("jobs", others...)
	mustPut(t, bs[0], "k", 1)
	_, err := get(bs[0], "k")
	require.NoError(t, err)
	current, err := bs[0].Generation(t.Context())
	require.NoError(t, err)
	err = cancelOnceSent(t, n, bs, func(ctx context.Context) error { return bs[0].EndGeneration(ctx, current) })
	require.ErrorIs(t, err, status.ErrIndeterminate)
}

func TestRepeatedEndGenerationKeepsLaterKeys(t *testing.T) {
	t.Parallel()
	_, others := buckettest.NewNet(t, 3, 3, nil)
	bs := emptiable("jobs", others...)
	mustPut(t, bs[0], "old", 1)
	first, err := bs[0].Generation(t.Context())
	require.NoError(t, err)
	require.NoError(t, bs[1].EndGeneration(t.Context(), first))
	mustPut(t, bs[1], "new", 2)
	require.NoError(t, bs[0].EndGeneration(t.Context(), first))
	_, err = get(bs[2], "old")
	require.ErrorIs(t, err, status.ErrNotFound)
	_, err = get(bs[2], "new")
	require.NoError(t, err)
}

// A read on the node of an indeterminate change returns only when the outcome is final.
func TestReadsAwaitOutcomeOfIndeterminateChange(t *testing.T) {
	t.Parallel()
	changes := map[string]func(context.Context, *bucket.Bucket) error{
		"put": func(ctx context.Context, b *bucket.Bucket) error {
			_, err := buckettest.Put(ctx, b, bucket.Query{Key: "k0", Value: 1})
			return err
		},
		"empty": func(ctx context.Context, b *bucket.Bucket) error { return b.Empty(ctx) },
	}
	// Each read returns the number of keys that it finds.
	reads := map[string]func(*testing.T, *bucket.Bucket) int{
		"get": func(t *testing.T, b *bucket.Bucket) (found int) {
			for _, key := range []string{"k0", "old"} {
				_, err := get(b, key)
				if !errors.Is(err, status.ErrNotFound) {
					require.NoError(t, err)
					found++
				}
			}
			return found
		},
		"listing": func(t *testing.T, b *bucket.Bucket) (found int) {
			for _, err := range bucket.Scan(t.Context(), b, nil) {
				require.NoError(t, err)
				found++
			}
			return found
		},
		"watch": func(t *testing.T, b *bucket.Bucket) int { return len(untilCurrent(t, bucket.SubscribeAll(b))) },
	}
	for changeName, change := range changes {
		for readName, read := range reads {
			t.Run(changeName+" "+readName, func(t *testing.T) {
				t.Parallel()
				n, others := buckettest.NewNet(t, 3, 3, nil)
				bs := emptiable("jobs", others...)
				mustPut(t, bs[0], "old", 1)
				untilCurrent(t, bucket.SubscribeAll(bs[0]))
				err := cancelOnceSent(t, n, bs, func(ctx context.Context) error { return change(ctx, bs[0]) })
				require.ErrorIs(t, err, status.ErrIndeterminate)
				n.Mute(bs[0], withoutVote(t, bs, "k0"), false)
				found := read(t, bs[0])
				require.Empty(t, unsettled(bs[0], bs[0].Prefix()))

				n.Mute(bs[0], bs[1], false)
				n.Mute(bs[0], bs[2], false)
				expect.Eventually(t, "the outcome", func() bool { return len(unsettled(bs[0], "")) == 0 })
				require.Equal(t, found, reads["get"](t, bs[1]))
			})
		}
	}
}

func unsettled(b *bucket.Bucket, prefix paxos.Key) (keys []paxos.Key) {
	b.Store().Driver.View(func(v machine.View) { keys = v.Unsettled(prefix) })
	return keys
}

// withoutVote returns bs[1] unless its member stores an entry for a key, and bs[2] otherwise.
func withoutVote(t *testing.T, bs []*bucket.Bucket, key any) *bucket.Bucket {
	votes, err := bucket.Inspect(t.Context(), bs[1], key)
	require.NoError(t, err)
	if slices.ContainsFunc(votes, func(v bucket.MemberVote) bool { return v.Node == bs[1].Store().Name() && v.Vote.Entry != nil }) {
		return bs[2]
	}
	return bs[1]
}
