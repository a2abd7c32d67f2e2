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

// Very many keys are tied to entries that this node does not store. The sweeps reach all of them, with a bounded
// number of concurrent reads.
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
