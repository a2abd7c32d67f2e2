package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Every quorum has a lost entry, but b and c are a quorum with the value of the chosen one.
func TestUnchosenLostEntryDoesNotReplaceOneThatIsDamagedElsewhere(t *testing.T) {
	l := newValueLab(t, noCache, 3, "a", "b", "c")
	l.store("k", paxos.Mutable)
	heal := l.isolate("c")
	l.damage("k", "b")
	l.voteAlone("k")
	require.Equal(t, paxos.Damaged, l.op("b", getRequest("k")).Kind)
	l.Run(30_000)

	l.Route = func(e paxos.Envelope) bool { _, isFetch := e.Body.(paxos.ValueRequest); return !isFetch }
	heal()
	require.Equal(t, longValue("k"), l.op("b", getRequest("k")).Entry.Value)
	l.Run(30_000)
	l.requireIntact("k", "a", "b", "c")
}

func TestRoundDecidesIfEachMemberHasLostAnotherEntry(t *testing.T) {
	l := newValueLab(t, noCache, 2, "a", "b")
	l.store("k", paxos.Mutable)
	l.damage("k", "b")
	l.voteAlone("k")
	settle := paxos.Request{Kind: paxos.Settle, Key: "k", Rev: paxos.Rev{Counter: l.Nodes["a"].Counter()}}
	require.Equal(t, paxos.Done, l.op("a", settle).Kind)
}
