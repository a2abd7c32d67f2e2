package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// cost is how many writes to the disk an operation waits for, one after the other, and how many each
// member makes in all.
type cost struct {
	waits int
	each  [3]int
}

// count has operations run until there are so many results, or erasures, and nothing is left to write.
// All members write at the same time, and that takes longer than all messages that are under way.
func (x *trio) count(results int) (c cost) {
	for ms := 0; ms < 50; ms++ {
		for wrote := true; wrote; {
			for len(x.out.Messages) > 0 {
				results -= ended(&x.out)
				x.out, x.next = x.next, x.out
				for _, e := range x.next.Messages {
					x.nodes[e.To.Name].Step(x.now, e, &x.out)
				}
				x.next.Reset()
			}
			results -= ended(&x.out)
			x.out.Reset()
			wrote = false
			for i, name := range trioNames {
				if n := x.nodes[name]; n.Writes() != nil {
					n.Written(x.now, &x.out)
					c.each[i]++
					wrote = true
				}
			}
			if wrote && results > 0 {
				c.waits++
			}
		}
		x.now++
		for _, name := range trioNames {
			x.nodes[name].Tick(x.now, &x.out)
		}
	}
	return c
}

var trioNames = [3]string{"a@127.0.0.1", "b@127.0.0.1", "c@127.0.0.1"}

func ended(out *paxos.Output) (n int) {
	for _, l := range out.Learned {
		if l.Entry.Tombstone {
			n++
		}
	}
	return n + len(out.Results)
}

// Where nobody competes, an operation waits for one sync, on all members at the same time, and each
// writes once. Only a node that has written nothing for a while writes its promise first.
func TestSyncsOfOperations(t *testing.T) {
	x := newTrio()
	for _, n := range x.nodes {
		n.EnablePersistence()
	}
	x.now = 1_700_000_000_000
	x.count(0)
	put := func(key paxos.Key, ties []paxos.Tie, at ...string) cost {
		for _, name := range at {
			x.last++
			x.nodes[name].Start(x.now, x.last, paxos.Request{Kind: paxos.Put, Key: key, Value: "v", Ties: ties}, &x.out)
		}
		return x.count(len(at))
	}
	a, one := trioNames[0], cost{1, [3]int{1, 1, 1}}
	process := paxos.Tie{Kind: paxos.TiePID, Subject: "p", Node: a, Creation: 1}
	put("first", nil, a)
	require.Equal(t, one, put("key", nil, a))
	require.Equal(t, one, put("tied", []paxos.Tie{process}, a))
	x.home.Gone(x.now, []paxos.Tie{process}, &x.out)
	require.Equal(t, one, x.count(1), "an erasure")
	require.Equal(t, one, put("tied", nil, a), "over a tombstone")
	require.Equal(t, cost{2, [3]int{2, 1, 1}}, put("contended", nil, trioNames[:]...))
	x.now += paxos.DefaultTiming.Reserve
	require.Equal(t, cost{2, [3]int{2, 1, 1}}, put("late", nil, a))
}
