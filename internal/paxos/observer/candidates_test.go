package observer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// voteToErase has a member accept the tombstone of an entry from a proposer that reaches no other
// member.
func (n *testNode) voteToErase(prev paxos.Rev) {
	ballot := paxos.Ballot{Counter: n.Counter() + 1000, Proposer: paxos.NodeID{Name: "other", Incarnation: 1}}
	cfg := n.Member.Config()
	n.c.Deliver(paxos.Envelope{From: ballot.Proposer, To: n.Member.Self(), Cluster: cfg.Cluster, Epoch: cfg.Epoch,
		Body: paxos.Accept{Key: k, Ballot: ballot, Entry: &paxos.Entry{Rev: ballot, Prev: prev, Tombstone: true}}})
}

// A turn in advance starts as soon as the local member votes to erase the entry. A vote to erase an
// earlier entry does not count.
func TestCandidateNotifiedAtFirstErasureVote(t *testing.T) {
	c := newLockCluster(t)
	holder, next := c.lock(coordinator), c.lock(third)
	require.True(t, next.n.w.HasCandidate(k))
	next.n.voteToErase(paxos.Rev{Counter: 1})
	require.True(t, next.n.w.HasCandidate(k))
	require.False(t, next.hasTurn)
	next.n.voteToErase(holder.acquired)
	require.True(t, next.hasTurn)
	require.False(t, next.n.w.HasCandidate(k))
}

func TestTurnInAdvanceStartsAtOnceAfterErasureVote(t *testing.T) {
	c := newLockCluster(t)
	holder := c.lock(coordinator)
	c.stalled = func(e paxos.Envelope) bool { _, is := e.Body.(paxos.Proceed); return is }
	next := c.lock(third)
	next.n.voteToErase(holder.acquired)
	require.False(t, next.hasTurn)
	c.stalled = nil
	c.pass(1)
	require.True(t, next.hasTurn)
	require.False(t, next.n.w.HasCandidate(k))
}

// The marks of a key expire while it is held for long. They return when the holder leaves, so that
// it cannot lock again ahead of the waiters.
func TestKeyIsContendedWhenItsHolderLeaves(t *testing.T) {
	c := newLockCluster(t)
	holder := c.lock(third)
	x := holder.n.own(confirm.Target{Key: k, Rev: holder.acquired})
	c.lock(successor)
	c.run(2 * validity)
	require.False(t, holder.n.in.IsContended(k))
	x.remove()
	require.True(t, holder.n.in.IsContended(k))
}
