package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// asker is a spare that polls a member for changes.
type asker struct {
	*lab
	cursor paxos.Cursor
	round  uint64
}

func newAsker(t *testing.T) *asker {
	r := &asker{lab: running(t, 3, "a", "b", "c")}
	r.start("d", 1, 3)
	r.Run(1000)
	require.False(t, r.Nodes["d"].Member.Voting())
	r.cursor = r.read(paxos.Cursor{Slot: paxos.Slots}) // names the log
	r.cursor.Slot = paxos.Slots
	return r
}

// read requests a cursor without a long poll.
func (r *asker) read(from paxos.Cursor) paxos.Cursor {
	got := r.ask(paxos.InventoryRequest{From: from})
	require.Len(r.t, got, 1)
	return got[0].Next
}

func (r *asker) ask(q paxos.InventoryRequest) []paxos.Inventory {
	a := r.Nodes["a"].r.Member
	env := paxos.Envelope{From: paxos.NodeID{Name: "d", Incarnation: 1}, To: r.Nodes["a"].id, Cluster: a.Config().Cluster, Epoch: a.Config().Epoch, Body: q}
	r.Input(r.Nodes["a"], func(out *paxos.Output) { r.Nodes["a"].Step(r.Now, env, out) })
	return r.answers(r.Deliver)
}

// wait starts a long poll for changes of some keys, or of all.
func (r *asker) wait(only ...paxos.Key) []paxos.Inventory {
	r.round++
	return r.ask(paxos.InventoryRequest{Round: r.round, MayWait: true, Prefix: "x/", Only: only, From: r.cursor})
}

// answers delivers all messages, returns the replies to the reader, and advances its cursor.
func (r *asker) answers(deliver func(paxos.Envelope)) (got []paxos.Inventory) {
	for e := range r.Pending {
		if inv, ok := e.Body.(paxos.Inventory); ok && e.To.Name == "d" {
			got = append(got, inv)
			r.cursor = inv.Next
			continue
		}
		deliver(e)
	}
	return got
}

func told(t *testing.T, key paxos.Key, got []paxos.Inventory) {
	t.Helper()
	require.Len(t, got, 1)
	require.Len(t, got[0].Held, 1)
	require.Equal(t, key, got[0].Held[0].Key)
	require.True(t, got[0].End)
	require.False(t, got[0].WaitDeclined)
}

// Reading an entry before it is chosen would disturb its put. If the Chosen message is lost, the
// reader learns of the entry with its next request.
func TestLongPollWaitsUntilEntryIsChosen(t *testing.T) {
	for name, only := range map[string][]paxos.Key{"a key": {"x/1"}, "all keys": nil} {
		for _, first := range []bool{true, false} { // the request arrives first
			t.Run(fmt.Sprint(name, first), func(t *testing.T) {
				r := newAsker(t)
				if first {
					require.Empty(t, r.wait(only...))
				}
				r.Begin(r.Nodes["b"], paxos.Request{Kind: paxos.Put, Key: "x/1", Value: "v"})
				require.Empty(t, r.answers(func(e paxos.Envelope) {
					if _, chosen := e.Body.(paxos.Chosen); !chosen {
						r.Deliver(e)
					}
				}))
				require.NotNil(t, r.Nodes["a"].Acceptor.Entry("x/1"))
				if !first {
					require.Empty(t, r.wait(only...))
				}
				told(t, "x/1", r.wait(only...))
			})
		}
	}
}
