package ties

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A node restarts, and a key is tied to its new incarnation while an acceptor is still connected to
// the old one. That must not count as the exit of a process of the new incarnation.
func TestConnectionToEarlierIncarnationOnlySuspectsTie(t *testing.T) {
	tracker := MakeTracker("a")
	tracker.nodes["a"], tracker.nodes["b"] = 5, 1
	later := paxos.Tie{Kind: paxos.TiePID, Subject: "p", Node: "b", Creation: 2}
	require.Equal(t, paxos.Suspect, tracker.State(0, later))
	tracker.nodes["b"] = 2
	require.Equal(t, paxos.Holds, tracker.State(0, later))
	require.Equal(t, paxos.Gone, tracker.State(0, paxos.Tie{Kind: paxos.TieNode, Node: "a", Creation: 4}))
}

// The maps shrink again after a flood of keys that are tied to processes and to other keys.
func TestTieMapsShrinkAfterFlood(t *testing.T) {
	const flood = 80_000
	tracker, out := MakeTracker("a"), &paxos.Output{}
	shared := paxos.Tie{Kind: paxos.TieKey, Subject: "other"}
	entry := func(i int) *paxos.Entry {
		own := fmt.Sprint(i)
		return &paxos.Entry{Ties: []paxos.Tie{shared, {Kind: paxos.TiePID, Subject: own}, {Kind: paxos.TieKey, Subject: own}}}
	}
	for i := range flood {
		tracker.Watch(paxos.Key(fmt.Sprint(i)), entry(i), out)
		out.Reset()
	}
	for i := range flood - 1 {
		tracker.Unwatch(paxos.Key(fmt.Sprint(i)), entry(i), out)
		out.Reset()
	}
	require.LessOrEqual(t, tracker.byKey.Cap(), containers.MinCapacity)
	require.LessOrEqual(t, tracker.watched.get(shared).keys.many.Cap(), containers.MinCapacity)
	for i := range tracker.watched.parts {
		require.LessOrEqual(t, tracker.watched.parts[i].Cap(), containers.MinCapacity)
	}
}
