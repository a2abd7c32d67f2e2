package acceptor

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestViolationChangesNothing(t *testing.T) {
	cfg := &paxos.Config{Cluster: 1, Epoch: 1}
	at := func(n uint64) paxos.Ballot { return paxos.Ballot{Counter: n} }
	entry := func(value paxos.Value) *paxos.Entry { return &paxos.Entry{Rev: at(5), Value: value} }
	keys := slotMates(3)
	voted, promised, absent := keys[0], keys[1], keys[2]
	slot := paxos.SlotOf(voted)
	var a *Acceptor
	var out paxos.Output
	drop := func(key paxos.Key) {
		a.change(paxos.Write{Kind: paxos.WriteDrop, Record: paxos.KeyRecord{Key: key}}, &out)
	}
	setSlot := func(floor, collected uint64) {
		s := &paxos.SlotState{Slot: slot, Floor: at(floor), Collected: at(collected)}
		a.change(paxos.Write{Kind: paxos.WriteSlot, Slot: s}, &out)
	}
	for name, c := range map[string]struct {
		invariant string
		step      func()
	}{
		"lower promise":          {paxos.PromiseNeverFalls, func() { a.Promise(0, cfg, promised, at(8), &out) }},
		"promise below floor":    {paxos.PromiseNeverFalls, func() { a.Promise(0, cfg, absent, at(2), &out) }},
		"lower floor":            {paxos.PromiseNeverFalls, func() { setSlot(2, 3) }},
		"drop above floor":       {paxos.PromiseNeverFalls, func() { drop(promised) }},
		"vote below promise":     {paxos.VoteNotBelowPromise, func() { a.Vote(cfg, promised, at(8), entry("v"), &out) }},
		"vote below reservation": {paxos.VoteNotBelowPromise, func() { a.Vote(cfg, absent, at(3), entry("v"), &out) }},
		"second entry":           {paxos.OneEntryPerBallot, func() { a.Vote(cfg, voted, at(5), entry("other"), &out) }},
		"vote for a stub":        {paxos.StubIsNeverStored, func() { a.Vote(cfg, voted, at(6), entry("v").Stub(), &out) }},
		"dropped entry":          {paxos.LiveEntryStays, func() { drop(voted) }},
		"lower collected":        {paxos.CollectedNeverFalls, func() { setSlot(3, 2) }},
		"older copy": {paxos.VoteNeverFalls, func() {
			r := paxos.KeyRecord{Key: voted, Promised: at(5), Held: paxos.Held{Ballot: at(4), Entry: entry("v")}}
			a.change(paxos.Write{Kind: paxos.WriteRecord, Record: r}, &out)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			a = NewAcceptor(paxos.NodeID{Name: "a", Incarnation: 1})
			setSlot(3, 3)
			a.PromiseBelow(4)
			a.Vote(cfg, voted, at(5), entry("v"), &out)
			a.Promise(0, cfg, promised, at(9), &out)
			before := slices.Collect(a.Writes)
			out = paxos.Output{}
			defer func() {
				v, _ := recover().(paxos.Violation)
				require.Equal(t, c.invariant, v.Invariant)
				require.Zero(t, out)
				require.Equal(t, before, slices.Collect(a.Writes))
			}()
			c.step()
		})
	}
}

// A member of an older release drops After, the lineage and the value of a tombstone from the
// entries that it passes on.
func TestAcceptRepeatsCopyFromOlderMember(t *testing.T) {
	cfg, b := &paxos.Config{Cluster: 1, Epoch: 1}, paxos.Ballot{Counter: 5}
	a := NewAcceptor(paxos.NodeID{Name: "a", Incarnation: 1})
	var out paxos.Output
	held := paxos.Held{Ballot: b, Entry: &paxos.Entry{Rev: b, Tombstone: true, After: paxos.Unknown}}
	a.Merge(1, paxos.SlotState{Slot: paxos.SlotOf("k"), Records: []paxos.KeyRecord{{Key: "k", Promised: b, Held: held}}}, &out)
	full := &paxos.Entry{Rev: b, Tombstone: true, Value: "name", Lineage: &paxos.Lineage{}}
	a.Step(0, cfg, b.Proposer, paxos.Accept{Key: "k", Ballot: b, Entry: full}, &out)
	require.Equal(t, paxos.Accepted{Key: "k", Ballot: b}, out.Messages[0].Body)
}
