package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A late Hello of an earlier incarnation does not replace it, and it also covers a node that never
// sends a Hello.
func TestHandshakeCreationTakesPrecedence(t *testing.T) {
	a := NewReplica(paxos.NodeID{Name: "a", Incarnation: 1}, 1, 3, 5, paxos.DefaultTiming)
	var out paxos.Output
	hello := func(creation uint32) {
		a.Step(0, paxos.Envelope{From: paxos.NodeID{Name: "b", Incarnation: uint64(creation)}, To: paxos.NodeID{Name: "a"}, Body: paxos.Hello{Size: 3, Creation: creation}}, &out)
	}
	a.Member.PeerUp("b", &out)
	a.Linked("b", 2)
	hello(1)
	require.EqualValues(t, 2, a.Acceptor.Ties.Creation("b"))
	hello(2)
	require.EqualValues(t, 2, a.Acceptor.Ties.Creation("b"))
	a.PeerDown(0, "b", &out)
	require.Zero(t, a.Acceptor.Ties.Creation("b"))

	// If the network does not report the creation, the Hello does.
	a.Member.PeerUp("b", &out)
	require.Zero(t, a.Acceptor.Ties.Creation("b"))
	hello(3)
	require.EqualValues(t, 3, a.Acceptor.Ties.Creation("b"))

	a.Member.PeerUp("erlang", &out)
	a.Linked("erlang", 7)
	require.EqualValues(t, 7, a.Acceptor.Ties.Creation("erlang"))
	require.Len(t, a.Member.Nodes(), 2, "only a and b are nodes of the store")
}

// This holds even if the node never learned of its removal, because its entries may have been
// erased and collected since.
func TestReaddedMemberStartsEmpty(t *testing.T) {
	a, out := paxos.NodeID{Name: "a", Incarnation: 1}, &paxos.Output{}
	r := NewReplica(a, 1, 1, 1, paxos.DefaultTiming)
	for _, epoch := range []paxos.Epoch{1, 3} {
		cfg := &paxos.Config{Cluster: 1, Epoch: epoch, Size: 1, Seats: []paxos.Seat{{Node: a, Since: epoch}}}
		r.Step(0, paxos.Envelope{From: a, To: a, Cluster: 1, Epoch: epoch, Body: paxos.ConfigChosen{Config: cfg}}, out)
		require.Equal(t, epoch, r.Member.Config().Epoch)
		require.Zero(t, r.Acceptor.Len())
		r.Acceptor.Step(0, cfg, a, paxos.Accept{Key: "k", Ballot: paxos.Ballot{Counter: 1, Proposer: a}, Entry: &paxos.Entry{Rev: paxos.Ballot{Counter: 1, Proposer: a}}}, out)
		require.Equal(t, 1, r.Acceptor.Len())
	}
}
