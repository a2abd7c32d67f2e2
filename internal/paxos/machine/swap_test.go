package machine

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func swapOf(old *paxos.Entry, value paxos.Value, ties ...paxos.Tie) paxos.Request {
	return paxos.Request{Kind: paxos.Swap, Key: "k", Rev: old.Rev, Value: value, Ties: ties}
}

// create puts the key k and returns its entry.
func (l *lab) create(ties ...paxos.Tie) *paxos.Entry {
	return l.op("a", paxos.Request{Kind: paxos.Put, Key: "k", Value: "first", Ties: ties}).Entry
}

// withhold delivers all messages, except those to a node, and returns those.
func (l *lab) withhold(node string) (held []paxos.Envelope) {
	for m := range l.Pending {
		if m.To.Name == node {
			held = append(held, m)
		} else {
			l.Deliver(m)
		}
	}
	return held
}

func TestSwapTakesOneRoundTrip(t *testing.T) {
	e := newEnding(t)
	first := e.create(paxos.Mutable)
	op := e.Begin(e.b, swapOf(first, "second"))
	e.settle()
	require.True(t, e.Results[op].Mine)
	require.Equal(t, 2, e.sent["b paxos.Prepare"])
	require.Zero(t, e.sent["b paxos.Accept"])
}

func TestSwapTiesAndTenure(t *testing.T) {
	until := func(hours int64) paxos.Tie { return paxos.Tie{Kind: paxos.TieTime, Deadline: hours * 3_600_000} }
	type ties = []paxos.Tie
	for name, c := range map[string]struct {
		old, named, want ties
		continues        bool
	}{
		"none named":         {ties{process(1), until(2)}, nil, ties{process(1), until(2)}, true},
		"a later deadline":   {ties{process(1), until(2)}, ties{until(3)}, ties{process(1), until(3)}, true},
		"an earlier one":     {ties{process(1), until(2)}, ties{until(1)}, ties{process(1), until(1)}, false},
		"a first deadline":   {ties{process(1)}, ties{until(1)}, ties{process(1), until(1)}, false},
		"no deadline":        {ties{until(2)}, ties{paxos.Mutable}, ties{paxos.Mutable}, true},
		"the same, reversed": {ties{process(1), process(2)}, ties{process(2), process(1)}, ties{process(2), process(1)}, true},
		"another process":    {ties{process(1), until(2)}, ties{process(2)}, ties{process(2)}, false},
		"one process fewer":  {ties{process(1), process(2)}, ties{process(1)}, ties{process(1)}, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := running(t, 3, "a", "b", "c")
			first := l.create(c.old...)
			second := l.op("b", swapOf(first, "second", c.named...)).Entry
			require.Equal(t, c.want, second.Ties)
			require.Equal(t, c.continues, second.Covers(first.Rev))
		})
	}
}

// The replies to a swap are lost, and other nodes swap its entry away before it retries.
func TestOvertakenSwapLearnsItsOutcome(t *testing.T) {
	for others, want := range map[int]paxos.ResultKind{paxos.MaxAncestors - 1: paxos.Found, paxos.MaxAncestors: paxos.Indeterminate} {
		l := running(t, 3, "a", "b", "c")
		for i := range others {
			l.start(fmt.Sprint("spare", i), 1, 3)
		}
		l.Run(1000)
		op := l.Begin(l.Nodes["a"], swapOf(l.create(paxos.Mutable), "overtaken"))
		l.withhold("a")
		cur := l.Nodes["b"].Acceptor.Entry("k")
		for i := range 3 * others {
			l.Now++ // the ballots of a spare follow its clock
			id := l.Begin(l.Nodes[fmt.Sprint("spare", i/3)], swapOf(cur, paxos.Value(fmt.Sprint(i))))
			l.withhold("a")
			require.True(t, l.Results[id].Mine)
			cur = l.Results[id].Entry
		}
		require.Len(t, cur.Lineage.Ancestors, paxos.MaxAncestors)
		l.Run(2000)
		require.Equal(t, want, l.Results[op].Kind, "overtaken by %d nodes", others)
		if want == paxos.Found {
			require.True(t, l.Results[op].Mine)
			require.Equal(t, []paxos.Tie{paxos.Mutable}, l.Results[op].Entry.Ties)
		}
	}
}

func TestQueuedSwapsShareOneRound(t *testing.T) {
	e := newEnding(t)
	first := e.create(paxos.Mutable)
	var ops []paxos.OpID
	for i := range 10 {
		ops = append(ops, e.Begin(e.b, swapOf(first, paxos.Value(fmt.Sprint(i)))))
	}
	e.settle()
	for i, op := range ops {
		require.Equal(t, i == 0, e.Results[op].Mine)
		require.Equal(t, paxos.Value("0"), e.Results[op].Entry.Value)
	}
	require.LessOrEqual(t, e.sent["b paxos.Prepare"], 4)
}

// A round on a finds the second entry, but its replies are delayed until a swap of the third entry
// is queued behind it.
func TestSwapIsNotFailedByEarlierRound(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	first := l.create(paxos.Mutable)
	second := l.op("a", swapOf(first, "second")).Entry
	l.Begin(l.Nodes["a"], swapOf(&paxos.Entry{Rev: paxos.Rev{Counter: 1}}, "outdated"))
	promises := l.withhold("a")
	l.Now++
	op := l.Begin(l.Nodes["b"], swapOf(second, "third"))
	l.withhold("a")
	require.True(t, l.Results[op].Mine)
	op = l.Begin(l.Nodes["a"], swapOf(l.Results[op].Entry, "fourth"))
	l.Queue = append(promises, l.Queue...)
	l.Run(1000)
	require.True(t, l.Results[op].Mine)
}

func TestKeptPermitsAreGrantedInOrder(t *testing.T) {
	e := newEnding(t)
	permit := func(n *labNode, kind paxos.Kind) paxos.OpID {
		defer e.settle()
		return e.Begin(n, paxos.Request{Kind: kind, Key: "k"})
	}
	nodes := []*labNode{e.c, e.a, e.b}
	var ops []paxos.OpID
	for _, n := range nodes {
		ops = append(ops, permit(n, paxos.TakePermit))
	}
	for i, n := range nodes {
		for j, op := range ops {
			require.Equal(t, j <= i, e.Results[op].Kind == paxos.Done)
		}
		permit(n, paxos.EndPermit)
	}
}

func TestLackingNamesEarlierRelease(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	l.start("spare", 1, 3)
	l.Run(1000)
	a := l.Nodes["a"]
	reply := func(node string, names ...paxos.Capability) {
		incarnation, _ := a.Member.NeedsCapabilities(node)
		l.Input(a, func(out *paxos.Output) { a.SetCapabilities(l.Now, node, incarnation, names, out) })
	}
	requireLacking := func(node string, awaited bool) {
		t.Helper()
		name, waits := a.Member.Lacking(paxos.CapSwap)
		require.Equal(t, node, name)
		require.Equal(t, awaited, waits)
	}
	earlier := slices.DeleteFunc(slices.Clone(paxos.Supported()), func(c paxos.Capability) bool { return c == paxos.CapSwap })
	requireLacking("", true)
	reply("b", paxos.CapSwap)
	reply("c", paxos.CapSwap)
	reply("spare")
	requireLacking("spare", false)
	l.Stop("spare")
	requireLacking("", false)

	l.again("b", 2)
	l.Run(1000)
	reply("b", earlier...)
	l.Stop("b")
	requireLacking("b", false) // a member counts until it is replaced or upgraded
}
