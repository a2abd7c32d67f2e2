package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The tied node was killed, and two members suspect the same entry.
func TestSuspectedEntryIsErasedInOneRoundTrip(t *testing.T) {
	node := paxos.Tie{Kind: paxos.TieNode, Node: "a", Creation: 1}
	lost := func(t *testing.T) *ending {
		e := newEnding(t)
		e.put(e.a, "k", node)
		e.Remove("a")
		for _, n := range []*labNode{e.b, e.c} {
			e.Input(n, func(out *paxos.Output) {
				n.Replica.PeerDown(e.Now, "a", out)
				n.refreshVoters()
				n.Acceptor.Ties.TakeErasures()
			})
		}
		return e
	}
	put := paxos.Request{Kind: paxos.Put, Key: "k", Value: "next"}
	t.Run("a member that holds an earlier entry", func(t *testing.T) {
		e := lost(t)
		now, before := e.b.Acceptor.State(paxos.SlotOf("k")).Records[0].Held, &paxos.Entry{Rev: paxos.Ballot{Counter: 1, Proposer: e.a.id}, Ties: []paxos.Tie{node}}
		e.c.Acceptor.Wipe(&paxos.Output{})
		e.c.Acceptor.Vote(e.c.Member.Config(), "k", before.Rev, before, &paxos.Output{})
		next := &paxos.Entry{Rev: paxos.Ballot{Counter: now.Ballot.Counter + 1, Proposer: e.b.id}, Prev: now.Entry.Rev}
		var out paxos.Output
		e.c.Acceptor.Step(e.Now, e.c.Member.Config(), e.b.id, paxos.Prepare{Key: "k", Ballot: next.Rev, Entry: next, Over: now.Ballot, Suspects: true}, &out)
		require.IsType(t, paxos.Promise{}, out.Messages[0].Body, "it knows only the ties of an earlier entry")
	})
	t.Run("a member of an earlier release", func(t *testing.T) {
		e := lost(t)
		e.Begin(e.b, put)
		for m := range e.Pending {
			if p, ok := m.Body.(paxos.Prepare); ok && p.Suspects {
				m.From, m.To, m.Body = e.c.id, m.From, paxos.Nack{Key: "k", Unsupported: true, Promised: e.c.Acceptor.Promised("k")}
			}
			e.Deliver(m)
		}
		require.True(t, e.Results[e.LastOp].Mine)
	})
}

// Exactly a quorum suspects the tie. The member b lacks the entry, so the round inspects it before
// the promise of c arrives.
func TestErasureCountsSuspicionOfLatePromise(t *testing.T) {
	l := newWideLab(t, 5, "abcde")
	for _, n := range l.All() {
		l.Input(n, func(out *paxos.Output) { n.PeerUp(l.Now, "x", 1, out) })
	}
	tie := paxos.Tie{Kind: paxos.TieNode, Node: "x", Creation: 1}
	entry := l.opWithout("b", "a", paxos.Request{Kind: paxos.Put, Key: "k", Value: "v", Ties: []paxos.Tie{tie}}).Entry
	for _, name := range []string{"a", "c", "d"} {
		n := l.Nodes[name]
		l.Input(n, func(out *paxos.Output) {
			n.Replica.PeerDown(l.Now, "x", out)
			n.Acceptor.Ties.TakeErasures()
		})
	}

	erasure := l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Erase, Key: "k", Rev: entry.Rev})
	for len(l.Queue) > 0 {
		for _, m := range l.withhold("c") {
			l.Deliver(m)
		}
	}
	require.Contains(t, l.Results, erasure)
	require.False(t, l.Nodes["a"].Acceptor.State(paxos.SlotOf("k")).Records[0].Held.Entry.Live())
}
