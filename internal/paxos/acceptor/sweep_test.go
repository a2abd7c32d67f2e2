package acceptor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// tied is an acceptor with keys that are tied to processes of b, each keys to one
// process, while b is connected.
func tied(keys, each int) *Acceptor {
	self := paxos.NodeID{Name: "a", Incarnation: 1}
	cfg := &paxos.Config{Cluster: 1, Epoch: 1, Size: 1, Seats: []paxos.Seat{{Node: self, Since: 1}}}
	a := NewAcceptor(self)
	a.NodeUp("b", 7)
	for i := range keys {
		at := paxos.Ballot{Counter: uint64(i + 1), Proposer: self}
		var out paxos.Output
		a.Step(0, cfg, self, paxos.Accept{Key: paxos.Key(fmt.Sprintf("%07d", i)), Ballot: at, Entry: &paxos.Entry{Rev: at,
			Ties: []paxos.Tie{{Kind: paxos.TiePID, Subject: fmt.Sprint(i / each), Node: "b", Creation: 7}}}}, &out)
	}
	return a
}

// However many ties there are, each sweep checks only some of them, and together they
// check all.
func TestBoundedSweepsCoverAllTies(t *testing.T) {
	const keys = 3 * maxTiesPerSweep
	a := tied(keys, 1)
	require.Len(t, a.Watched(), keys)
	pass := func() (pieces int, found map[paxos.Key]bool) {
		found = make(map[paxos.Key]bool)
		for more := true; more; pieces++ {
			var out paxos.Output
			more = a.Sweep(0, &out)
			down := a.TakeErasures()
			require.LessOrEqual(t, len(down), maxTiesPerSweep+keys/tieParts*2)
			for _, e := range down {
				for _, k := range e.Keys {
					require.False(t, found[k], "twice")
					found[k] = true
				}
			}
		}
		return pieces, found
	}
	pieces, found := pass()
	require.Greater(t, pieces, 2)
	require.Empty(t, found, "all hold")
	var out paxos.Output
	require.True(t, a.Sweep(0, &out))
	a.NodeDown("b")
	a.ties.swept = 0 // as Replica.PeerDown does
	_, found = pass()
	require.Len(t, found, keys)
}

// Ties of every kind are spread evenly over the parts.
func TestTiesSpreadEvenlyOverParts(t *testing.T) {
	const n = 100 * tieParts
	for name, tie := range map[string]func(i int) paxos.Tie{
		"pid": func(i int) paxos.Tie {
			return paxos.Tie{Kind: paxos.TiePID, Subject: fmt.Sprint("p", i), Node: "b", Creation: 7}
		},
		"key":  func(i int) paxos.Tie { return paxos.Tie{Kind: paxos.TieKey, Subject: fmt.Sprint("k", i)} },
		"time": func(i int) paxos.Tie { return paxos.Tie{Kind: paxos.TieTime, Deadline: 1<<40 + int64(i)} },
	} {
		var parts [tieParts]int
		for i := range n {
			g := tie(i)
			part, _ := hashTie(&g)
			parts[part]++
		}
		for _, in := range parts {
			require.InDelta(t, 100, in, 60, name)
		}
	}
}
