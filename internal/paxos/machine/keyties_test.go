package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// tieTo is a tie to an entry.
func tieTo(key paxos.Key, rev paxos.Rev) []paxos.Tie {
	return []paxos.Tie{{Kind: paxos.TieKey, Subject: string(key), Rev: rev}}
}

// Very many keys are tied to entries that this node does not store. The sweeps reach all of them,
// with a bounded number of concurrent reads.
func TestSweepsReadAllTiedKeysInBatches(t *testing.T) {
	const most = 500 // wait to be read at once
	const ties = 3*most + 1
	l := newLab(t, 1, "a")
	l.Run(1000)
	n := l.Nodes["a"]
	asked := make(map[paxos.Key]int)
	n.Trace = func(out *paxos.Output) {
		for _, e := range out.Messages {
			if q, ok := e.Body.(paxos.Query); ok {
				asked[q.Key]++
			}
		}
	}
	var out paxos.Output
	for i := range ties {
		at := paxos.Ballot{Counter: uint64(i + 1), Proposer: n.id}
		n.Acceptor.Vote(n.Member.Config(), paxos.Key(fmt.Sprint(i)), at, &paxos.Entry{Rev: at, Ties: tieTo(paxos.Key(fmt.Sprint("other", i)), at)}, &out)
	}
	sweeps := 0
	for ; len(asked) < ties; sweeps++ {
		require.Less(t, sweeps, 10)
		before := len(asked)
		l.Input(n, func(out *paxos.Output) { n.Sweep(l.Now, out) })
		l.Run(100)
		require.LessOrEqual(t, len(asked)-before, 2*most)
	}
	require.Greater(t, sweeps, 1)
	_, _, watched := n.Acceptor.Held()
	require.Zero(t, watched)
}

// After a rebootstrap, a key may have an earlier entry than the one that a tie names. That entry is
// lost, so the tie is gone. Otherwise every sweep would read the key again.
func TestTieToLostEntryIsGone(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	earlier := l.op("a", paxos.Request{Kind: paxos.Put, Key: "target", Value: "v"}).Entry
	lost := earlier.Rev
	lost.Counter++
	l.op("a", paxos.Request{Kind: paxos.Put, Key: "tied to lost", Value: "v", Ties: tieTo("target", lost)})
	l.op("a", paxos.Request{Kind: paxos.Put, Key: "tied to earlier", Value: "v", Ties: tieTo("target", earlier.Rev)})
	l.Run(1000)

	require.Equal(t, paxos.NotFound, l.op("b", paxos.Request{Kind: paxos.Get, Key: "tied to lost"}).Kind, "a tie to a lost entry holds")
	require.Equal(t, paxos.Found, l.op("b", paxos.Request{Kind: paxos.Get, Key: "tied to earlier"}).Kind)
}
