package watch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A candidate is notified as soon as the local member votes to erase the entry, and immediately if it has already
// voted. A vote to erase an earlier entry does not count.
func TestCandidateNotifiedAtFirstErasureVote(t *testing.T) {
	c := newCluster(t)
	members, _ := c.seated()
	n := members[0]
	rev := n.put(k, n.tie())
	ballot := paxos.Ballot{Counter: rev.Counter + 1000, Proposer: paxos.NodeID{Name: "other", Incarnation: 1}}
	voteToErase := func(prev paxos.Rev) { // the proposer reaches no other member
		ballot.Counter++
		cfg := n.Member.Config()
		c.Deliver(paxos.Envelope{From: ballot.Proposer, To: n.Member.Self(), Cluster: cfg.Cluster, Epoch: cfg.Epoch,
			Body: paxos.Accept{Key: k, Ballot: ballot, Entry: &paxos.Entry{Rev: ballot, Prev: prev, Tombstone: true}}})
	}
	first := n.own(Holder{Key: k, Rev: rev, Next: true})
	require.True(t, n.w.HasCandidate(k))
	voteToErase(paxos.Rev{Counter: 1})
	require.True(t, n.w.HasCandidate(k))
	require.Zero(t, first.at)
	voteToErase(rev)
	require.True(t, first.erased)
	require.True(t, n.own(Holder{Key: k, Rev: rev, Next: true}).erased)
	require.False(t, n.w.HasCandidate(k))
}
