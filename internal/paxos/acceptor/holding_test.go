package acceptor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// A Chosen may arrive before its Accept.
func TestChosenBeforeAcceptIsLearned(t *testing.T) {
	self := paxos.NodeID{Name: "a", Incarnation: 1}
	cfg := &paxos.Config{Cluster: 1, Epoch: 1, Size: 1, Seats: []paxos.Seat{{Node: self}}}
	a, b := NewAcceptor(self), paxos.Ballot{Counter: 2, Proposer: self}
	e := &paxos.Entry{Rev: b, Value: "v"}
	var out paxos.Output
	a.Step(0, cfg, self, paxos.Chosen{Key: "k", Ballot: b}, &out)
	require.Equal(t, []paxos.Chosen{{Key: "k", Ballot: b}}, out.Missed, "the entry may never come")
	a.Step(0, cfg, self, paxos.Accept{Key: "k", Ballot: paxos.Ballot{Counter: 1, Proposer: self}, Entry: &paxos.Entry{Rev: paxos.Ballot{Counter: 1, Proposer: self}}}, &out)
	require.Empty(t, out.Learned)
	a.Step(0, cfg, self, paxos.Accept{Key: "k", Ballot: b, Entry: e}, &out)
	require.Equal(t, []paxos.Learned{{Cluster: 1, Key: "k", Entry: e, Final: true}}, out.Learned)
}

// L1, then T2, were chosen at a and b. b has collected T2, and c has just taken the free
// seat, with nothing. A fast put of c claims that it comes after nothing, so b must not
// vote for it: the retried put of L1 would take that as proof that L1 was never chosen.
func TestFastPutOfNewMemberGetsNoVoteAboveCollected(t *testing.T) {
	a, b, c := paxos.NodeID{Name: "a", Incarnation: 1}, paxos.NodeID{Name: "b", Incarnation: 1}, paxos.NodeID{Name: "c", Incarnation: 1}
	cfg := &paxos.Config{Cluster: 1, Epoch: 2, Size: 3, Seats: []paxos.Seat{{Node: a}, {Node: b}, {Node: c}}}
	acceptor := NewAcceptor(b)
	var out paxos.Output
	acceptor.changeSlot(paxos.SlotOf("k"), paxos.Ballot{Counter: 2, Proposer: a}, paxos.Ballot{Counter: 2, Proposer: a}, &out)
	cast := func(after paxos.Ballot) paxos.Body {
		out.Reset()
		e := &paxos.Entry{Rev: paxos.Ballot{Counter: 3, Proposer: c}, After: after}
		acceptor.Step(0, cfg, c, paxos.Prepare{Key: "k", Ballot: e.Rev, Entry: e}, &out)
		return out.Messages[0].Body
	}
	require.Equal(t, paxos.Promise{Key: "k", Ballot: paxos.Ballot{Counter: 3, Proposer: c}, Collected: paxos.Ballot{Counter: 2, Proposer: a}}, cast(paxos.Ballot{}),
		"no vote; c takes over what was collected, and its next fast put gets the vote")
}

// The tables of a member shrink again after a flood of keys that are tied to processes.
func TestTablesShrinkAfterFlood(t *testing.T) {
	parts.Long(t)
	a, out := NewAcceptor(paxos.NodeID{Name: "a", Incarnation: 1}), &paxos.Output{}
	ties := []paxos.Tie{{Kind: paxos.TieKey, Subject: "other"}}
	change := func(key paxos.Key, e *paxos.Entry) {
		a.change(paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: key, Held: paxos.Held{Entry: e, Own: true}}}, out)
		out.Reset()
	}
	const flood = 80_000
	for i := range flood {
		change(paxos.Key(fmt.Sprint(i)), &paxos.Entry{Ties: append(ties, paxos.Tie{Kind: paxos.TiePID, Subject: fmt.Sprint(i)}, paxos.Tie{Kind: paxos.TieKey, Subject: fmt.Sprint(i)})})
	}
	for i := range flood - 1 {
		change(paxos.Key(fmt.Sprint(i)), &paxos.Entry{Tombstone: true})
	}
	require.Len(t, a.tombstones.all, flood-1)
	a.Ties.MarkGone(ties[0])
	var left []paxos.Key
	for i := range flood {
		if key := paxos.Key(fmt.Sprint(i)); i%10_000 == 9_999 {
			left = append(left, key)
		} else {
			a.drop(key, out)
			out.Reset()
		}
	}
	require.LessOrEqual(t, cap(a.tombstones.all), containers.MinCapacity)
	require.Equal(t, 3, a.Ties.Len(), "the ties of the last key")
	require.Equal(t, len(left), a.Len())
	for _, key := range left {
		require.Equal(t, key, a.read(key).key)
	}
	require.LessOrEqual(t, cap(a.open.records)+cap(a.open.free), 2*containers.MinCapacity)
	for _, g := range a.records {
		if g != nil {
			require.LessOrEqual(t, len(g.index), containers.MinCapacity)
		}
	}
}
