package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// ending is a cluster with keys that are tied to processes of a.
type ending struct {
	*lab
	a, b, c *labNode
	// sent are the messages about keys to other nodes, as words, since the last call of heard.
	sent map[string]int
	lose func(paxos.Envelope) bool
}

func newEnding(t *testing.T) *ending {
	e := &ending{lab: running(t, 3, "a", "b", "c"), sent: make(map[string]int)}
	e.a, e.b, e.c = e.Nodes["a"], e.Nodes["b"], e.Nodes["c"]
	return e
}

func process(i int) paxos.Tie {
	return paxos.Tie{Kind: paxos.TiePID, Subject: fmt.Sprint("p", i), Node: "a", Creation: 1}
}

// settle delivers all messages in no time.
func (e *ending) settle() {
	for m := range e.Pending {
		if _, keyed := paxos.KeyOf(m.Body); keyed && m.From.Name != m.To.Name && e.Nodes[m.To.Name] != nil {
			e.sent[fmt.Sprintf("%s %T", m.From.Name, m.Body)]++
		}
		if e.lose == nil || !e.lose(m) {
			e.Deliver(m)
		}
	}
}

// pass lets time pass, in small steps.
func (e *ending) pass(ms int64) {
	for end := e.Now + ms; e.Now < end; {
		e.Now += 10
		for _, n := range []*labNode{e.a, e.b, e.c} {
			if e.Nodes[n.id.Name] != nil {
				e.Tick(n)
				e.settle()
			}
		}
	}
}

func (e *ending) put(n *labNode, key paxos.Key, ties ...paxos.Tie) {
	id := e.Begin(n, paxos.Request{Kind: paxos.Put, Key: key, Value: "v", Ties: ties})
	e.settle()
	require.True(e.t, e.Results[id].Mine)
}

func (e *ending) gone(n *labNode, gs ...paxos.Tie) {
	clear(e.sent)
	e.Input(n, func(out *paxos.Output) { n.Gone(e.Now, gs, out) })
}

func TestErasuresAreThrottledDuringPuts(t *testing.T) {
	const keys = 4 * maxErasures
	e := newEnding(t)
	for i := range keys {
		e.put(e.a, paxos.Key(fmt.Sprint("k", i)), process(i%3))
	}
	e.gone(e.a, process(0), process(1), process(2))
	require.Equal(t, maxErasuresDuringPuts, e.a.Erasing())
	e.Now += recentPutWindow
	e.Tick(e.a)
	require.Equal(t, maxErasures, e.a.Erasing())
	e.settle()
	live, stones := e.held()
	require.Zero(t, live)
	require.Equal(t, keys, stones)
	require.Equal(t, 2*keys, e.sent["a paxos.Prepare"], "each is erased once")
	require.Zero(t, e.a.Erasing())
}

// Very many keys are tied to the stopped node. The two other members finish long before either
// rechecks the keys that it delegated.
func TestSurvivorsShareErasuresOfStoppedNode(t *testing.T) {
	const keys = 10_000
	e := newEnding(t)
	for i := range keys {
		e.put(e.a, paxos.Key(fmt.Sprint("k", i)), process(i%100))
	}
	clear(e.sent)
	e.Stop("a")
	e.settle()
	for range 20 {
		if live, _ := e.held(); live == 0 {
			break
		}
		for _, n := range []*labNode{e.b, e.c} {
			e.Input(n, func(out *paxos.Output) { n.Sweep(e.Now, out) })
		}
		e.settle()
	}
	live, _ := e.held()
	require.Zero(t, live)
	require.Equal(t, keys, e.sent["b paxos.Prepare"]+e.sent["c paxos.Prepare"])
	require.InDelta(t, keys/2, e.sent["b paxos.Prepare"], keys/10)
	require.Zero(t, e.sent["b paxos.Query"]+e.sent["c paxos.Query"])
}

// Like the previous test, with concurrent puts and all keys tied to one process.
func TestSurvivorsShareErasuresDuringPuts(t *testing.T) {
	for name, processes := range map[string]int{"one process": 1, "a process each": 5000} {
		t.Run(name, func(t *testing.T) {
			const keys = 5000
			e := newEnding(t)
			for i := range keys {
				e.put(e.a, paxos.Key(fmt.Sprint("k", i)), process(i%processes))
			}
			e.Stop("a")
			e.settle()
			for i := range 3000 {
				if i%1000 == 999 {
					for _, n := range []*labNode{e.b, e.c} {
						e.Input(n, func(out *paxos.Output) { n.Sweep(e.Now, out) })
					}
				}
				e.Now++
				for _, n := range []*labNode{e.b, e.c} {
					e.Tick(n)
					e.put(n, paxos.Key(fmt.Sprint(n.id, i)))
				}
				_, _, b := e.b.Acceptor.Held()
				if _, _, c := e.c.Acceptor.Held(); b+c == 0 {
					t.Log("after", i, "ms")
					return
				}
			}
			require.Fail(t, "some are left", "%d erasures run", e.b.Erasing())
		})
	}
}
