package ties

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// tied returns a tracker of keys that are each tied to another process of b, while b is connected.
func tied(keys int) *Tracker {
	tracker := MakeTracker("a")
	tracker.NodeUp("b", 7)
	for i := range keys {
		e := &paxos.Entry{Ties: []paxos.Tie{{Kind: paxos.TiePID, Subject: fmt.Sprint(i), Node: "b", Creation: 7}}}
		tracker.Watch(paxos.Key(fmt.Sprintf("%07d", i)), e, new(paxos.Output))
	}
	return &tracker
}

// However many ties there are, each sweep checks only some of them, and together they
// check all.
func TestBoundedSweepsCoverAllTies(t *testing.T) {
	const keys = 3 * maxTiesPerSweep
	tracker := tied(keys)
	require.Len(t, tracker.Monitored(), keys)
	pass := func() (pieces int, found map[paxos.Key]bool) {
		found = make(map[paxos.Key]bool)
		for more := true; more; pieces++ {
			var out paxos.Output
			more = tracker.Sweep(0, nil, &out)
			down := tracker.TakeErasures()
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
	require.True(t, tracker.Sweep(0, nil, &out))
	tracker.NodeDown("b")
	tracker.RestartSweep()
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
