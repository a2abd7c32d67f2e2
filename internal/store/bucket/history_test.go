package bucket_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestHistoryRecordsChanges(t *testing.T) {
	t.Parallel()
	host := buckettest.Alone(t, driver.Options{})
	b := host.Bucket
	long := make([]byte, bucket.MaxHistoryValueBytes)
	until := time.Now().Add(50 * time.Millisecond)
	for _, q := range []bucket.Query{{Key: "a", Value: 1}, {Key: "a", Value: 2}, {Key: "b", Value: long, Ties: []paxos.Tie{{Kind: paxos.TieTime, Deadline: until.UnixMilli()}}}} {
		_, err := put(b, q)
		require.NoError(t, err)
	}
	_, err := get(b, "a")
	require.NoError(t, err)

	require.Eventually(t, func() bool {
		past, _ := host.History(0)
		return past[len(past)-1].Kind == watch.Erased
	}, expect.Timeout, 10*time.Millisecond)
	past, total := host.History(0)
	require.Len(t, past, 3, "neither a put nor a get that finds a value changes a key")
	require.EqualValues(t, 3, total)
	require.Equal(t, "B", past[0].Bucket)
	key, err := term.Decode(bucket.TermOf(past[0].Key))
	require.NoError(t, err)
	require.Equal(t, "a", key)
	require.Greater(t, past[1].Size, bucket.MaxHistoryValueBytes)
	require.Empty(t, past[1].Entry.Value)

	past, _ = host.History(2)
	require.Len(t, past, 1)
	require.Equal(t, watch.Erased, past[0].Kind)
	require.Equal(t, paxos.TieTime, past[0].Ended.Kind)
	past, _ = host.History(3)
	require.Empty(t, past)
}

// A flood of changes is recorded as a few changes and one Missed event.
func TestHistoryIsRateLimited(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	b := host.Bucket
	for i := range 3 * bucket.MaxHistoryPerSecond {
		bucket.ListenerOf(host.Store).Learned([]paxos.Learned{{Key: b.Prefix() + paxos.Key([]byte{131, 97, byte(i)}), Entry: &paxos.Entry{Rev: paxos.Rev{Counter: uint64(i + 1)}}}})
	}
	past, _ := host.History(0)
	require.Len(t, past, bucket.MaxHistoryPerSecond+1)
	require.Equal(t, watch.Missed, past[bucket.MaxHistoryPerSecond].Kind)
}

func TestErasureCauseIsInferredFromTies(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	pid := paxos.Tie{Kind: paxos.TiePID, Subject: "p", Node: host.Name(), Creation: host.Driver.Creation(host.Name())}
	away := paxos.Tie{Kind: paxos.TieNode, Node: "away@h", Creation: 1}
	late, over := paxos.Tie{Kind: paxos.TieTime, Deadline: 1 << 60}, paxos.Tie{Kind: paxos.TieTime, Deadline: 1}
	for what, c := range map[string]struct {
		ties []paxos.Tie
		want paxos.Tie
		lost bool
	}{
		"a process": {[]paxos.Tie{late, pid}, pid, false}, "a node": {[]paxos.Tie{pid, away}, away, true},
		"a deadline": {[]paxos.Tie{pid, over}, over, false}, "one of two": {[]paxos.Tie{pid, {Kind: paxos.TieKey}}, paxos.Tie{}, false},
		"nothing known": {},
	} {
		got, lost := bucket.ErasureCause(host.Store, c.ties)
		require.Equal(t, c.want, got, what)
		require.Equal(t, c.lost, lost, what)
	}
}
