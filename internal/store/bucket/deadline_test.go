package bucket_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
)

// setClocks makes the clocks of the other nodes appear ahead to the first one.
func setClocks(all []*bucket.Bucket, ahead time.Duration) {
	for _, other := range all[1:] {
		all[0].Store().Driver.Clocks.Record(other.Store().Name(), time.Now(), ahead, time.Microsecond)
	}
}

func withTTL(ttl time.Duration) bucket.Query {
	q := bucket.Query{Key: "lease", Value: 1}
	q.Expire(bucket.After(ttl))
	return q
}

func TestTTLCountsFromQuorumTime(t *testing.T) {
	t.Parallel()
	for _, ahead := range []time.Duration{time.Minute, -time.Minute} {
		_, all := buckettest.NewNet(t, 3, 3, nil)
		setClocks(all, ahead)
		b, ctx, began := all[0], t.Context(), time.Now()
		put, err := bucket.Propose(ctx, b, withTTL(time.Hour))
		require.NoError(t, err)
		require.WithinRange(t, time.UnixMilli(paxos.Deadline(put.Ties)), began.Add(ahead+time.Hour), time.Now().Add(ahead+time.Hour+5*time.Millisecond))
		left, expires, err := bucket.TimeLeft(ctx, b, bucket.Query{Key: "lease"}, put.Rev)
		require.NoError(t, err)
		require.True(t, expires)
		require.InDelta(t, time.Hour, left, float64(time.Since(began)+5*time.Millisecond))
	}
}

// Two estimates of the quorum's time differ slightly, which must not end the tenure of a holder
// that repeats its TTL.
func TestSwapWithSameTTLKeepsTenure(t *testing.T) {
	b := buckettest.Alone(t, driver.Options{}).Bucket
	put, err := bucket.Propose(t.Context(), b, withTTL(time.Hour+900*time.Millisecond))
	require.NoError(t, err)
	same, err := bucket.Swap(t.Context(), b, withTTL(time.Hour), put.Rev)
	require.NoError(t, err)
	require.Equal(t, put.Rev, same.Since())
	shorter, err := bucket.Swap(t.Context(), b, withTTL(time.Minute), same.Rev)
	require.NoError(t, err)
	require.Equal(t, shorter.Rev, shorter.Since())
}

func TestRenewalToThePastFails(t *testing.T) {
	t.Parallel()
	_, all := buckettest.NewNet(t, 3, 3, nil)
	setClocks(all, time.Minute)
	put, err := bucket.Propose(t.Context(), all[0], withTTL(time.Hour))
	require.NoError(t, err)
	renew := func(deadline paxos.Tie) error {
		_, err := bucket.Extend(t.Context(), all[0], bucket.Query{Key: "lease"}, put.Rev, deadline)
		return err
	}
	err = renew(bucket.At(time.Now().Add(10 * time.Second)))
	require.ErrorIs(t, err, status.ErrInvalidValue)
	require.ErrorContains(t, err, "1m0s behind")
	require.ErrorIs(t, renew(bucket.After(0)), status.ErrInvalidValue)
	require.ErrorIs(t, renew(bucket.At(time.Time{})), status.ErrInvalidValue)
	require.NoError(t, renew(bucket.At(time.Now().Add(30*time.Minute))), "it never shortens")
}

// A delayed attempt would count its TTL from when it is served.
func TestRenewalOutsideItsWindowExtendsNothing(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	put, err := bucket.Propose(t.Context(), host.Bucket, withTTL(time.Hour))
	require.NoError(t, err)
	late := bucket.Query{Key: "lease", Window: paxos.Window{From: 1, To: put.Rev.Counter}}
	_, err = bucket.Extend(t.Context(), host.Bucket, late, put.Rev, bucket.After(2*time.Hour))
	require.ErrorIs(t, err, status.ErrExpired)
	retry := bucket.Query{Key: "lease", Earlier: late.Window, Window: paxos.Window{From: put.Rev.Counter, To: paxos.MaxCounter}}
	renewed, err := bucket.Extend(t.Context(), host.Bucket, retry, put.Rev, bucket.After(2*time.Hour))
	require.NoError(t, err)
	require.Equal(t, put.Rev, renewed.Prev)
}

func TestTTLWithoutQuorum(t *testing.T) {
	host := buckettest.Start(t, driver.Options{Size: 3})
	q := withTTL(time.Hour)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	_, err := bucket.Propose(ctx, host.Bucket, q)
	require.ErrorIs(t, err, status.ErrNoQuorum)
	q.Policy = driver.Return
	_, err = bucket.Propose(t.Context(), host.Bucket, q)
	require.ErrorIs(t, err, status.ErrNoQuorum)
	for _, ttl := range []time.Duration{0, -time.Second} {
		_, err = bucket.Propose(t.Context(), host.Bucket, withTTL(ttl))
		require.ErrorIs(t, err, status.ErrInvalidValue)
	}
}
