package acceptor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Reserved ballots may have been promised without a write. So the next incarnation rejects them for
// every key, as does a member that merges its state.
func TestReservedBallotsOutliveARestart(t *testing.T) {
	cfg := &paxos.Config{Cluster: 1, Epoch: 1, Size: 3}
	ask := func(a *Acceptor, m paxos.Body) (paxos.Body, []paxos.Write) {
		var out paxos.Output
		a.Step(0, cfg, paxos.NodeID{Name: "p", Incarnation: 1}, m, &out)
		return out.Messages[0].Body, out.Writes
	}
	prepare := func(key paxos.Key, counter uint64) paxos.Prepare {
		return paxos.Prepare{Key: key, Ballot: paxos.Ballot{Counter: counter, Proposer: paxos.NodeID{Name: "p", Incarnation: 1}}}
	}
	held := paxos.Held{Ballot: paxos.Ballot{Counter: 10, Proposer: paxos.NodeID{Name: "p", Incarnation: 1}}, Entry: &paxos.Entry{Rev: paxos.Ballot{Counter: 10, Proposer: paxos.NodeID{Name: "p", Incarnation: 1}}}, Own: true}
	record := paxos.KeyRecord{Key: "old", Promised: held.Ballot, Held: held}

	first := NewAcceptor(paxos.NodeID{Name: "a", Incarnation: 1})
	first.reserved = 100
	promise, writes := ask(first, prepare("k", 99))
	require.IsType(t, paxos.Promise{}, promise)
	require.Empty(t, writes)
	_, writes = ask(first, prepare("k", 100))
	require.Len(t, writes, 1)

	again, merged := NewAcceptor(paxos.NodeID{Name: "a", Incarnation: 1}), NewAcceptor(paxos.NodeID{Name: "b", Incarnation: 1})
	again.change(paxos.Write{Kind: paxos.WriteRecord, Record: record}, &paxos.Output{})
	again.PromiseBelow(100)
	states, next := again.Chunk(paxos.Place{}, paxos.Slots, unlimited)
	require.Equal(t, paxos.Place{Slot: paxos.Slots}, next)
	var out paxos.Output
	for _, st := range states {
		merged.Merge(1, st, &out)
	}
	require.Len(t, out.Writes, 1, "only the record: the rest is one number")
	for _, a := range []*Acceptor{again, merged} {
		for _, key := range []paxos.Key{"k", "old"} {
			refused, _ := ask(a, prepare(key, 99))
			require.Equal(t, paxos.Nack{Key: key, Ballot: prepare(key, 99).Ballot, Promised: paxos.Ballot{Counter: 100}}, refused)
			promise, _ := ask(a, prepare(key, 100))
			require.IsType(t, paxos.Promise{}, promise)
		}
		collected := paxos.Ballot{Counter: 200, Proposer: paxos.NodeID{Name: "p", Incarnation: 1}}
		a.changeSlot(paxos.SlotOf("new"), collected, collected, &paxos.Output{})
		answer, _ := ask(a, paxos.Query{Key: "new"})
		require.True(t, answer.(paxos.Answer).Record, "an earlier life may have promised it, and did not collect it")

		later := NewAcceptor(paxos.NodeID{Name: "c", Incarnation: 1})
		later.Merge(1, a.State(paxos.SlotOf("new")), &paxos.Output{})
		answer, _ = ask(later, paxos.Query{Key: "new"})
		require.True(t, answer.(paxos.Answer).Record)
		require.True(t, collected.Less(answer.(paxos.Answer).Promised))
	}
}

// A member that merges a reservation does not learn the floor below it. Its inventories must still
// report the ballot up to which entries may be stale.
func TestInventoryKeepsFloorAfterMergingReservation(t *testing.T) {
	source, merged := NewAcceptor(paxos.NodeID{Name: "a", Incarnation: 1}), NewAcceptor(paxos.NodeID{Name: "b", Incarnation: 1})
	collected := paxos.Ballot{Counter: 50, Proposer: paxos.NodeID{Name: "p", Incarnation: 1}}
	source.changeSlot(paxos.SlotOf("k"), collected, collected, &paxos.Output{})
	source.PromiseBelow(100)
	merged.Merge(1, source.State(paxos.SlotOf("k")), &paxos.Output{})
	for _, a := range []*Acceptor{source, merged} {
		list := a.Inventory(paxos.InventoryRequest{From: a.Inventory(paxos.InventoryRequest{From: paxos.Cursor{Log: 1}}).Next})
		require.Equal(t, collected, list.Floor)
	}
}
