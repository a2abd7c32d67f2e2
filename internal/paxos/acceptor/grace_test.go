package acceptor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A node that takes a seat wipes its acceptor, which must not end the grace period.
func TestStartupGraceOutlastsWipe(t *testing.T) {
	a := NewAcceptor(paxos.NodeID{Name: "a", Incarnation: 1})
	tie := paxos.Tie{Kind: paxos.TieNode, Node: "holder", Creation: 1}
	a.Ties.BeginStartupGrace()
	require.Equal(t, paxos.Holds, a.Ties.State(0, tie))
	a.Wipe(new(paxos.Output))
	require.Equal(t, paxos.Holds, a.Ties.State(0, tie))
	a.Ties.EndStartupGrace()
	require.Equal(t, paxos.Suspect, a.Ties.State(0, tie))
}
