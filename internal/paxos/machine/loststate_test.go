package machine

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// newRepairLab starts three members that have all capabilities, and the key owner.
func newRepairLab(t *testing.T) *diskLab {
	l := &diskLab{lab: newLab(t, 3), size: 3, dirs: make(map[string]directory),
		capabilities: map[string][]paxos.Capability{"a": paxos.Supported(), "b": paxos.Supported(), "c": paxos.Supported(), "d": paxos.Supported()}}
	l.up("abc")
	l.Run(checkTime)
	require.EqualValues(t, "alice", l.put("a", "owner", "alice"))
	return l
}

// loseWrites stops a node, removes some writes from its directory, and returns what remains.
func (l *diskLab) loseWrites(name string, isLost func(paxos.Write) bool) directory {
	l.down(name)
	d := l.dirs[name]
	d.writes, d.hasLostState = slices.DeleteFunc(slices.Clone(d.writes), isLost), true
	l.dirs[name] = d
	return d
}

func isOfOwner(w paxos.Write) bool { return w.Record.Key == "owner" }

func isMemberState(w paxos.Write) bool { return w.Kind == paxos.WriteMember }

func TestMemberWithLostRecordsFetchesOnlyTheDifference(t *testing.T) {
	for _, isLost := range []func(paxos.Write) bool{isOfOwner, func(w paxos.Write) bool { return isOfOwner(w) || isMemberState(w) }} {
		l := newRepairLab(t)
		for i := range 20 {
			l.put("a", paxos.Key(fmt.Sprint(i)), "v")
		}
		before := l.loseWrites("b", isLost)
		l.up("b")
		l.Run(3 * checkTime)
		l.requireRejoined(before)
		copied, _ := l.Nodes["b"].View().Copied()
		require.EqualValues(t, 1, copied)
	}
}

func TestRevivedRecordIsDiscarded(t *testing.T) {
	l := newRepairLab(t)
	put := l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Put, Key: "k", Value: "v", Ties: paxos.MutableTies})
	l.Run(checkTime)
	l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Delete, Key: "k", Rev: l.Results[put].Entry.Rev})
	l.Run(2 * checkTime)
	require.Nil(t, l.Nodes["a"].Acceptor.Entry("k"), "the tombstone is collected")
	before := l.loseWrites("b", func(w paxos.Write) bool { return w.Record.Key == "k" && !w.Record.Held.Entry.Live() })
	l.up("b")
	require.True(t, l.Nodes["b"].Acceptor.Entry("k").Live())
	l.Run(3 * checkTime)
	l.requireRejoined(before)
	require.Nil(t, l.Nodes["b"].Acceptor.Entry("k"))
}

func TestMemberWithLostRecordsWaitsForIntactMembers(t *testing.T) {
	l := newRepairLab(t)
	l.down("c")
	before := l.loseWrites("b", isOfOwner)
	l.up("b")
	l.Run(10 * checkTime)
	require.Equal(t, "a", l.voters())
	require.Equal(t, before.writes, l.dirs["b"].writes)

	l.up("c")
	l.Run(3 * checkTime)
	l.requireRejoined(before)
}

func TestTooFewIntactMembersDiscardNothing(t *testing.T) {
	for _, isLost := range []func(paxos.Write) bool{isOfOwner, isMemberState} {
		l := newRepairLab(t)
		cluster := l.Nodes["a"].Member.Config().Cluster
		b, c := l.loseWrites("b", isLost), l.loseWrites("c", isLost)
		l.up("bc")
		l.Run(10 * checkTime)
		require.Equal(t, "a", l.voters())
		require.Equal(t, cluster, l.Nodes["a"].Member.Config().Cluster)
		require.Equal(t, b.writes, l.dirs["b"].writes)
		require.Equal(t, c.writes, l.dirs["c"].writes)
	}
}

// Its records and those of the one intact member are then all that is left.
func TestMemberWithLostRecordsDoesNotCountOnUnmergedMember(t *testing.T) {
	l := newRepairLab(t)
	l.down("c")
	delete(l.dirs, "c")
	l.drop = func(e paxos.Envelope) bool { _, isMerge := e.Body.(paxos.SummaryRequest); return isMerge }
	l.up("c")
	l.Run(checkTime)
	require.True(t, l.Nodes["a"].Member.Config().Has(l.dirs["c"].self))
	before := l.loseWrites("b", isOfOwner)
	l.drop = nil
	l.up("b")
	l.Run(10 * checkTime)
	require.Equal(t, before.self, l.Nodes["b"].Member.Self())
	require.Equal(t, before.writes, l.dirs["b"].writes)
}

func TestSpareWithLostRecordsTakesNewID(t *testing.T) {
	l := newRepairLab(t)
	l.up("d")
	l.Run(checkTime)
	before := l.loseWrites("d", isMemberState)
	l.up("d")
	l.Run(checkTime)
	require.True(t, l.dirs["d"].self.Follows(before.self))
	require.False(t, l.Nodes["d"].View().HasLostState())
}
