package bucket_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func get(b *bucket.Bucket, key any) (bucket.Answer, error) {
	return bucket.Read(context.Background(), b, bucket.Query{Key: key})
}

// infoOf returns the result of Inspect by the names of the members.
func infoOf(t *testing.T, b *bucket.Bucket, key any) map[string]bucket.MemberVote {
	t.Helper()
	held, err := bucket.Inspect(context.Background(), b, key)
	require.NoError(t, err)
	by := make(map[string]bucket.MemberVote)
	for _, host := range held {
		by[host.Node] = host
	}
	require.Len(t, by, 3)
	return by
}

// Both a member and a spare report each member's state for a key.
func TestInspectReportsEveryMember(t *testing.T) {
	t.Parallel()
	net, bs := buckettest.NewNet(t, 3, 4, nil)
	_, err := put(bs[0], bucket.Query{Key: "k", Value: "v"})
	require.NoError(t, err)
	a, err := get(bs[0], "k")
	require.NoError(t, err)
	for _, b := range bs {
		holders := 0
		for _, host := range infoOf(t, b, "k") {
			require.True(t, host.Answered)
			if e := host.Vote.Entry; e != nil {
				require.Equal(t, a.Rev, e.Rev)
				require.Equal(t, host.Vote.Ballot, host.Promised)
				holders++
			}
		}
		require.GreaterOrEqual(t, holders, 2)
		for _, host := range infoOf(t, b, "another") {
			require.True(t, host.Answered)
			require.Nil(t, host.Vote.Entry)
		}
	}
	var member, other *bucket.Bucket // another member
	for _, b := range bs {
		for name := range infoOf(t, b, "k") {
			if name == b.Store().Name() && member == nil {
				member = b
			} else if name == b.Store().Name() {
				other = b
			}
		}
	}
	net.Mute(member, other, true) // connected, but does not reply in time
	held := infoOf(t, member, "k")
	require.False(t, held[other.Store().Name()].Answered)
	require.True(t, held[member.Store().Name()].Answered)
}

// Each JSON read over HTTP inspects the members, so a failed member must not delay it.
func TestInspectDoesNotWaitForDisconnectedMember(t *testing.T) {
	t.Parallel()
	net, bs := buckettest.NewNet(t, 3, 3, nil)
	net.Cut(bs[0], bs[2], true)
	expect.Eventually(t, "a result before the timeout", func() bool {
		began := time.Now()
		held := infoOf(t, bs[0], "k")
		require.False(t, held[bs[2].Store().Name()].Answered)
		return time.Since(began) < bucket.InspectTimeout && held[bs[0].Store().Name()].Answered && held[bs[1].Store().Name()].Answered
	})
}

func integer(v any) int {
	if n, ok := v.(int64); ok {
		return int(n)
	}
	return v.(int)
}

func TestEntriesFailsWithoutQuorum(t *testing.T) {
	b := buckettest.Start(t, driver.Options{Size: 3}).Bucket
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	for _, err := range bucket.Entries(ctx, b, nil) {
		require.ErrorIs(t, err, status.ErrNoQuorum)
		return
	}
	require.Fail(t, "no error")
}

// A sweep settles the vote after a while, so each attempt casts another.
func TestDescribeMembersShowsProvisionalVote(t *testing.T) {
	t.Parallel()
	_, bs := buckettest.NewNet(t, 5, 5, nil)
	proposer, voter, name := bs[0].Store(), bs[1].Store(), 0
	expect.Eventually(t, "the voter reports its provisional vote", func() bool {
		name++
		key, err := bs[1].Key(name)
		require.NoError(t, err)
		rev := paxos.Ballot{Counter: uint64(time.Now().Add(time.Second).UnixMilli()) * paxos.Micro, Proposer: proposer.Driver.Self()}
		prepare := paxos.Prepare{Key: key, Ballot: paxos.Ballot{Counter: rev.Counter + 1, Proposer: rev.Proposer},
			Entry: &paxos.Entry{Rev: rev, Value: "\x83j"}, Provisional: true}
		cfg, _ := voter.Reached()
		frame, err := codec.AppendFrame(nil, rev.Proposer, voter.Driver.Self(),
			[]paxos.Envelope{{From: rev.Proposer, To: voter.Driver.Self(), Cluster: cfg.Cluster, Epoch: cfg.Epoch, Body: prepare}})
		require.NoError(t, err)
		voter.Driver.Receive(frame)

		members, err := bucket.DescribeMembers(t.Context(), bs[1], name)
		require.NoError(t, err)
		return slices.ContainsFunc(members, func(m bucket.Member) bool {
			return m.Node == voter.Name() && m.Provisional && m.State == bucket.Live && m.Accepted == rev
		})
	})
}
