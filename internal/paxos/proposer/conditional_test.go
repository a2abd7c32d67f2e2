package proposer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The tombstone of another key in the slot is collected between two rounds of a conditional put.
func TestOvertakenRetryIsIndeterminate(t *testing.T) {
	r := &paxos.Request{Kind: paxos.Put, Key: "k", Value: "v", Follows: &paxos.Ballot{Counter: 1}}
	round, found := paxos.Ballot{Counter: 4}, view{collected: paxos.Ballot{Counter: 2}}
	require.Equal(t, decision{result: paxos.Result{Kind: paxos.NotFound, Floor: round}}, decide(r, round, found))
	r.Sent = []paxos.Rev{{Counter: 3}}
	require.Equal(t, decision{result: paxos.Result{Kind: paxos.Indeterminate}}, decide(r, round, found))
}
