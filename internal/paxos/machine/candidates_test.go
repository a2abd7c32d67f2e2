package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// candidate is the observer of a node with a client that waits to put the key "k", until it is
// notified.
type candidate struct {
	heard
	told func()
}

func (c *candidate) HasCandidate(key paxos.Key) bool { return key == "k" && c.told != nil }

func (c *candidate) HasLocalCandidate(key paxos.Key) bool { return c.HasCandidate(key) }

func (*candidate) HasTurn(paxos.Key) bool { return false }

func (c *candidate) OnErasureVote(_ paxos.Key, _ paxos.Rev, out *paxos.Output) {
	out.Notices = append(out.Notices, paxos.Notice{Kind: paxos.TurnStarted, Client: c.told})
	c.told = nil
}

// notifyCandidates delivers the notices of candidates.
func notifyCandidates(_ *labNode, out *paxos.Output) {
	for _, n := range out.Notices {
		n.Client.(func())()
	}
}

// The round trip starts as soon as the candidate's node can know that the entry is erasable.
func TestCandidateWinsKeyInOneRoundTrip(t *testing.T) {
	primary := func(e *ending, key paxos.Key) (first, other *labNode) {
		if paxos.Coordinator(key, []paxos.NodeID{e.b.id, e.c.id}) == e.b.id {
			return e.b, e.c
		}
		return e.c, e.b
	}
	for name, c := range map[string]struct {
		killed bool
		who    func(first, other *labNode) []*labNode
		halves int
	}{
		"process":                   {false, func(_, b *labNode) []*labNode { return []*labNode{b} }, 3},
		"process, two candidates":   {false, func(a, b *labNode) []*labNode { return []*labNode{a, b} }, 3},
		"node":                      {true, func(a, _ *labNode) []*labNode { return []*labNode{a} }, 2},
		"node, two candidates":      {true, func(a, b *labNode) []*labNode { return []*labNode{a, b} }, 2},
		"node, the other erases it": {true, func(_, b *labNode) []*labNode { return []*labNode{b} }, 3},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEnding(t)
			e.put(e.a, "k", process(1))
			who := c.who(primary(e, "k"))
			var puts []paxos.OpID
			e.OnOutput = notifyCandidates
			for _, n := range who {
				n.SetObserver(&candidate{told: func() {
					puts = append(puts, e.Begin(n, paxos.Request{Kind: paxos.Put, Key: "k", Value: paxos.Value(n.id.Name)}))
				}})
			}
			if c.killed {
				e.Remove("a")
				for _, n := range []*labNode{e.b, e.c} {
					e.Input(n, func(out *paxos.Output) { n.PeerDown(e.Now, "a", out) })
				}
			} else {
				e.gone(e.a, process(1))
			}
			halves := 0
			mine := func() (n int) {
				for _, id := range puts {
					if e.Results[id].Mine {
						n++
					}
				}
				return n
			}
			for ; mine() == 0; halves++ {
				now := e.Queue
				require.NotEmpty(t, now)
				e.Queue = nil
				for _, m := range now {
					e.Deliver(m)
				}
			}
			require.Equal(t, c.halves, halves)
			e.pass(2000)
			require.Equal(t, 1, mine())
			require.Len(t, e.Results, 1+len(puts))
		})
	}
}

// A candidate may leave just as it is notified. The recheck then erases the entry.
func TestEntryErasedAfterCandidateLeaves(t *testing.T) {
	e := newEnding(t)
	e.OnOutput = notifyCandidates
	e.put(e.a, "k", process(1))
	told := 0
	e.a.SetObserver(&candidate{told: func() { told++ }})
	e.gone(e.a, process(1))
	e.settle()
	require.Equal(t, 1, told)
	e.pass(2 * paxos.DefaultTiming.Delays.Erase)
	live, _ := e.held()
	require.Zero(t, live)
}
