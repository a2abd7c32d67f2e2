package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// cost is how many writes to the disk an operation waits for, one after the other, and how many
// each member makes in all.
type cost struct {
	waits int
	each  [3]int
}

// count has operations run until there are so many results, or erasures, and nothing is left to
// write. All members write at the same time, and that takes longer than all messages that are under
// way.
func (x *trio) count(results int, start func()) (c cost) {
	x.OnOutput = func(_ *labNode, out *paxos.Output) { results -= ended(out) }
	start()
	for range 50 {
		for wrote := true; wrote; {
			x.DeliverAll()
			wrote = false
			waiting := results > 0
			for i, n := range x.All() {
				if n.Writes() != nil {
					x.Input(n, func(out *paxos.Output) { n.Written(x.Now, out) })
					c.each[i]++
					wrote = true
				}
			}
			if wrote && waiting {
				c.waits++
			}
		}
		x.advance(1)
	}
	return c
}

func ended(out *paxos.Output) (n int) {
	for _, l := range out.Learned {
		if l.Entry.Tombstone {
			n++
		}
	}
	return n + len(out.Results)
}

// All members sync concurrently, and each writes once. Only a node whose ballot reservation has
// expired writes its promise first.
func TestUncontendedOperationWaitsForOneSync(t *testing.T) {
	x := newTrio()
	for _, n := range x.Nodes {
		n.EnablePersistence()
	}
	x.Now = 1_700_000_000_000
	x.count(0, func() {})
	put := func(key paxos.Key, ties []paxos.Tie, at ...string) cost {
		return x.count(len(at), func() {
			for _, name := range at {
				x.Begin(x.Nodes[name], paxos.Request{Kind: paxos.Put, Key: key, Value: "v", Ties: ties})
			}
		})
	}
	a, one := trioNames[0], cost{1, [3]int{1, 1, 1}}
	process := paxos.Tie{Kind: paxos.TiePID, Subject: "p", Node: a, Creation: 1}
	put("first", nil, a)
	require.Equal(t, one, put("key", nil, a))
	require.Equal(t, one, put("tied", []paxos.Tie{process}, a))
	exit := func() { x.gone(process) }
	require.Equal(t, one, x.count(1, exit), "an erasure")
	require.Equal(t, one, put("tied", nil, a), "over a tombstone")
	require.Equal(t, cost{2, [3]int{2, 1, 1}}, put("contended", nil, trioNames[:]...))
	x.Now += paxos.DefaultTiming.Reserve
	require.Equal(t, cost{2, [3]int{2, 1, 1}}, put("late", nil, a))
}
