package driver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// The node's clock was far ahead when it started.
func TestWaitForUntriedPeersUsesMonotonicTime(t *testing.T) {
	d, _, _ := newDriver(t, 3)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.opts.PeersKnown = make(chan struct{})
	life := paxos.NodeID{Name: d.name, Incarnation: uint64(time.Now().AddDate(1, 0, 0).UnixMilli()) << 16}
	d.id.Store(&identity{life, life})
	require.True(t, d.findUnconnected(nil, d.arePeersKnown()).Untried)
	d.startedAt.Add(-paxos.DefaultTiming.StartupGrace)
	require.False(t, d.findUnconnected(nil, d.arePeersKnown()).Untried)
}

// A resent prepare is rejected because of the promise to the first one. That is a slow reply, not a
// lost round.
func TestNackOfOwnBallotIsNotCounted(t *testing.T) {
	d := singleNode(t)
	nack := func(asked, promised uint64) {
		ballot := func(n uint64) paxos.Ballot { return paxos.Ballot{Counter: n, Proposer: d.ProposerID()} }
		d.post([]paxos.Envelope{{From: d.Self(), To: d.ProposerID(),
			Body: paxos.Nack{Key: "k", Ballot: ballot(asked), Promised: ballot(promised)}}})
	}
	nack(5, 5)
	require.Zero(t, d.Stats.Nacks.Load())
	nack(5, 6)
	require.EqualValues(t, 1, d.Stats.Nacks.Load())
}

func TestMemberQueryGetsLocalReplyAndUnregisters(t *testing.T) {
	d := singleNode(t)
	cfg, _, _ := d.Membership()
	q := d.QueryMembers(cfg)
	q.Inspect("k")
	reply := expect.Receive(t, "the reply", q.Replies)
	require.Equal(t, d.Self(), reply.From)
	require.IsType(t, paxos.Answer{}, reply.Body)
	require.Len(t, d.replies.waiting, 1)
	q.Close()
	require.Empty(t, d.replies.waiting)
}

func TestDuplicateRepliesDoNotBlockMemberQuery(t *testing.T) {
	d := singleNode(t)
	stopTicks(d)
	for range 3 { // more than the channel of replies buffers
		afterNextBatch(d, func() { d.replies.route(&paxos.Envelope{Body: paxos.Answer{Round: 1, ForCaller: true}}) })
	}
	done := make(chan struct{})
	go func() {
		cfg, _, _ := d.Membership()
		q := d.QueryMembers(cfg)
		q.Inspect("k")
		q.Close()
		close(done)
	}()
	expect.Receive(t, "the end of the questions", done)
}
