package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A put that has sent its entry learns which entry was chosen. It returns a permanent entry at
// once. If its own round is lost, it first reads a tied entry, which may have been erased.
func TestPutUsesLearnedEntry(t *testing.T) {
	tied := []paxos.Tie{{Kind: paxos.TieNode, Node: "b", Creation: 1}}
	for name, x := range map[string]struct {
		later int // than what the put sent
		ties  []paxos.Tie
		want  paxos.Result
		looks bool
	}{
		"another's":        {later: 1, want: paxos.Result{Kind: paxos.Found}},
		"its own":          {want: paxos.Result{Kind: paxos.Found, Mine: true}},
		"a tied one":       {later: 1, ties: tied, looks: true},
		"an old, tied one": {later: -1, ties: tied},
	} {
		t.Run(name, func(t *testing.T) {
			l := running(t, 5, "a", "b", "c", "d", "e")
			a := l.Nodes["a"]
			l.do(a, func(out *paxos.Output) {
				a.p.Start(1, paxos.Request{Kind: paxos.Put, Key: "k", Value: "v"}, out)
			})
			for e := range l.Pending {
				l.Deliver(e)
				if a.Sent(1) {
					break
				}
			}
			rev := l.Queue[len(l.Queue)-1].Body.(paxos.Accept).Entry.Rev
			l.Queue = nil
			rev.Counter += uint64(x.later)
			e := &paxos.Entry{Rev: rev, Ties: x.ties}
			l.do(a, func(out *paxos.Output) {
				a.p.Learn(paxos.Learned{Cluster: a.r.Member.Config().Cluster, Key: "k", Entry: e}, out)
			})
			if x.want.Kind != 0 {
				x.want.Op, x.want.Entry = 1, e
			}
			require.Equal(t, x.want, l.Results[1])
			require.Equal(t, x.looks, len(l.Queue) > 0)
		})
	}
}

// The counter of an entry is above those of all earlier entries of its key.
func TestNewEntryHasHigherFencingToken(t *testing.T) {
	l := running(t, 1, "a")
	a := l.Nodes["a"]
	before := paxos.Ballot{Counter: 1 << 60, Proposer: paxos.NodeID{Name: "0", Incarnation: 1}} // of the same counter, it would be below a's ballot
	l.do(a, func(out *paxos.Output) {
		a.r.Acceptor.Merge(1, paxos.SlotState{Slot: paxos.SlotOf("k"), Floor: before, Collected: before}, out)
	})
	require.Greater(t, l.op("a", paxos.Request{Kind: paxos.Put, Key: "k"}).Entry.Rev.Counter, before.Counter)

	g := paxos.Tie{Kind: paxos.TieTime, Deadline: l.Now}
	old := &paxos.Entry{Rev: paxos.Ballot{Counter: 1 << 61, Proposer: paxos.NodeID{Name: "0", Incarnation: 1}}, Ties: []paxos.Tie{g}}
	l.do(a, func(out *paxos.Output) {
		a.r.Acceptor.Step(l.Now, a.r.Member.Config(), a.id, paxos.Accept{Key: "j", Ballot: old.Rev, Entry: old}, out)
	})
	a.counter = paxos.Counter{}
	a.counter.Observe(paxos.Ballot{Counter: 1<<61 - 1}) // the next counter that it draws is that of old
	res := l.op("a", paxos.Request{Kind: paxos.Put, Key: "j"})
	require.Equal(t, old.Rev, res.Entry.Prev)
	require.Greater(t, res.Entry.Rev.Counter, old.Rev.Counter)
}

// The put may have taken effect in the former cluster, and no node of the new one can know.
func TestPutIsIndeterminateAfterClusterChange(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	a := l.Nodes["a"]
	l.do(a, func(out *paxos.Output) {
		a.p.Start(1, paxos.Request{Kind: paxos.Put, Key: "k", Value: "v"}, out)
	})
	l.do(a, func(out *paxos.Output) { a.p.Start(2, paxos.Request{Kind: paxos.Get, Key: "k"}, out) })
	for !a.Sent(1) {
		e := l.Queue[0]
		l.Queue = l.Queue[1:]
		l.Deliver(e)
	}
	next := a.r.Member.Config().Rebootstrap(77, a.r.Member.Config().Members(), nil)
	l.do(a, func(out *paxos.Output) { a.p.Adopt(&next, out) })
	require.Equal(t, paxos.Indeterminate, l.Results[1].Kind)
	require.Equal(t, 1, a.Active(), "the get goes on")
}
