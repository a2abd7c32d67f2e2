package bucket_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/term"
)

var errGone = errors.New("gone")

// The first put of a key gets its value chosen; later ones get that value.
func TestFirstPutWins(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	first, err := bucket.Propose(t.Context(), host.Bucket, bucket.Query{Key: "k", Value: 1})
	require.NoError(t, err)
	require.True(t, first.Created)
	again, err := bucket.Propose(t.Context(), host.Bucket, bucket.Query{Key: "k", Value: 2})
	require.NoError(t, err)
	require.False(t, again.Created)
	require.Equal(t, first.Value, again.Value)
	for _, bad := range []bucket.Query{{Key: func() {}}, {Key: 1, Value: func() {}}} {
		_, err = bucket.Propose(t.Context(), host.Bucket, bad)
		require.ErrorIs(t, err, term.ErrBadTerm)
	}
}

// Requests that query the members are timed; those served from memory are not.
func TestOnlyUncachedRequestsAreTimed(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	for _, request := range []struct {
		do         func(context.Context, *bucket.Bucket, bucket.Query) (bucket.Answer, error)
		key        string
		puts, gets uint64
	}{{bucket.Propose, "k", 1, 0}, {bucket.Read, "k", 1, 0}, {bucket.Propose, "k", 1, 0}, {bucket.Read, "other", 1, 1}} {
		_, err := request.do(context.Background(), host.Bucket, bucket.Query{Key: request.key, Value: 1})
		require.True(t, err == nil || errors.Is(err, status.ErrNotFound))
		require.Equal(t, request.puts, host.Driver.Stats.PutTime.Read().Total())
		require.Equal(t, request.gets, host.Driver.Stats.GetTime.Read().Total())
	}
}

func TestRequestsOverLimitGetErrBusy(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	all, err := host.Driver.Admit(&host.Driver.Stats.PutTime, driver.DefaultLimits.UnderWay-4<<10)
	require.NoError(t, err)
	_, err = bucket.Propose(t.Context(), host.Bucket, bucket.Query{Key: "k", Value: 1})
	require.ErrorIs(t, err, status.ErrBusy)
	_, err = bucket.Read(t.Context(), host.Bucket, bucket.Query{Key: "k"})
	require.ErrorIs(t, err, status.ErrBusy)
	require.EqualValues(t, 2, host.Driver.Stats.Busy.Load())
	all.End()
	_, err = bucket.Propose(t.Context(), host.Bucket, bucket.Query{Key: "k", Value: 1})
	require.NoError(t, err)
	again, err := host.Driver.Admit(&host.Driver.Stats.PutTime, driver.DefaultLimits.UnderWay-4<<10)
	require.NoError(t, err, "every request has ended")
	again.End()
}

// A put of a key with a final entry returns immediately, even while hundreds of other puts wait for
// a quorum.
func TestPutOfPermanentKeyNeedsNoQuorum(t *testing.T) {
	t.Parallel()
	n, bs := buckettest.NewNet(t, 3, 3, nil)
	first, err := bucket.Propose(context.Background(), bs[0], bucket.Query{Key: "known", Value: 1})
	require.NoError(t, err)
	n.Mute(bs[0], bs[1], true)
	n.Mute(bs[0], bs[2], true)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for i := range 300 {
		go bucket.BeginPut(ctx, bs[0], bucket.Query{Key: i, Value: i}, bucket.Sender{}).Wait(ctx)
	}
	again, err := bucket.Propose(t.Context(), bs[0], bucket.Query{Key: "known", Value: 2})
	require.NoError(t, err)
	require.Equal(t, first.Rev, again.Rev)
	_, err = bucket.Propose(t.Context(), bs[0], bucket.Query{Key: "known", Value: 3})
	require.NoError(t, err)
	require.NotZero(t, bs[0].Store().Driver.Stats.PutsKnown.Load())
	require.Zero(t, bs[0].Store().Driver.Stats.GetsKnown.Load(), "it counts as a put")
}

// The overhead of a binary, as a key and as a value.
const (
	keyHead   = 6
	valueHead = 6
)

// A key, a value or ties at a limit are accepted. Anything beyond it is refused by a put
// and, for the key, by a get.
func TestSizeLimitsAreEnforced(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{Limits: driver.Limits{Key: 1000, Value: 2000, Ties: 3}})
	key, value := make([]byte, 1000-keyHead), make([]byte, 2000-valueHead)
	later := time.Now().Add(time.Hour)
	toKeys := func(keys ...any) bucket.Query {
		q := bucket.Query{Key: 1, Value: 1}
		for _, k := range keys {
			q.Tie(bucket.TieToKey(k))
		}
		return q
	}
	for name, c := range map[string]struct {
		q    bucket.Query
		want string
	}{
		"key":          {bucket.Query{Key: make([]byte, len(key)+1), Value: 1}, "a key of 1001 bytes, and at most 1000"},
		"value":        {bucket.Query{Key: 1, Value: make([]byte, len(value)+1)}, "a value of 2001 bytes, and at most 2000"},
		"ties":         {bucket.Query{Key: 1, Value: 1, Ties: make([]paxos.Tie, 4)}, "4 ties, and at most 3"},
		"key of a tie": {toKeys(make([]byte, 2000)), "a key of"},
		"keys of ties": {toKeys(make([]byte, 600), make([]byte, 600)), "in total"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := bucket.Propose(t.Context(), host.Bucket, c.q)
			require.ErrorIs(t, err, status.ErrTooLarge)
			require.ErrorContains(t, err, c.want)
		})
	}
	_, err := bucket.Read(t.Context(), host.Bucket, bucket.Query{Key: make([]byte, 2000)})
	require.ErrorIs(t, err, status.ErrTooLarge)
	a, err := bucket.Propose(t.Context(), host.Bucket, bucket.Query{Key: key, Value: value, Ties: append(buckettest.Nodes(host.Name(), host.Name()), buckettest.Until(later)...)})
	require.NoError(t, err)
	require.True(t, a.Created)
	_, err = bucket.Read(t.Context(), host.Bucket, bucket.Query{Key: 1})
	require.ErrorIs(t, err, status.ErrNotFound, "nothing of what was refused was put")
}

// Release erases a tied entry by its rev. It affects neither a later entry nor a permanent one.
func TestReleaseErasesOnlyTiedEntryWithRev(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	release := func(key any, rev paxos.Rev) error {
		return bucket.Release(t.Context(), host.Bucket, bucket.Query{Key: key}, rev)
	}
	tied := bucket.Query{Key: "k", Value: 1, Ties: buckettest.Until(time.Now().Add(time.Hour))}
	first, err := bucket.Propose(t.Context(), host.Bucket, tied)
	require.NoError(t, err)
	require.NoError(t, release("k", first.Rev))
	_, err = bucket.Read(t.Context(), host.Bucket, bucket.Query{Key: "k"})
	require.ErrorIs(t, err, status.ErrNotFound)
	require.NoError(t, release("k", first.Rev), "once more")

	later, err := bucket.Propose(t.Context(), host.Bucket, tied)
	require.NoError(t, err)
	require.NoError(t, release("k", first.Rev))
	still, err := bucket.Read(t.Context(), host.Bucket, bucket.Query{Key: "k"})
	require.NoError(t, err)
	require.Equal(t, later.Rev, still.Rev)

	stays, err := bucket.Propose(t.Context(), host.Bucket, bucket.Query{Key: "stays", Value: 1})
	require.NoError(t, err)
	require.ErrorIs(t, release("stays", stays.Rev), status.ErrRefused)
	require.ErrorIs(t, release(func() {}, stays.Rev), term.ErrBadTerm)
}

// The first attempt's entry was chosen and erased, and the key now has a permanent value. The retry
// must not report that its put had no effect.
func TestRetryOfErasedPutIsIndeterminateAfterPermanentPut(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	tied := bucket.Query{Key: "k", Value: 1, Ties: buckettest.Until(time.Now().Add(time.Hour))}
	first, err := bucket.Propose(t.Context(), host.Bucket, tied)
	require.NoError(t, err)
	require.NoError(t, bucket.Release(t.Context(), host.Bucket, tied, first.Rev))
	_, err = bucket.Propose(t.Context(), host.Bucket, bucket.Query{Key: "k", Value: 2})
	require.NoError(t, err)

	tied.Earlier = paxos.Window{From: first.Rev.Counter - 1, To: first.Rev.Counter}
	_, err = bucket.Propose(t.Context(), host.Bucket, tied)
	require.ErrorIs(t, err, status.ErrIndeterminate)
}
