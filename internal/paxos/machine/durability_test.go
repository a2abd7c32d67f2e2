package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// longAbsence is more than a spare needs to replace a disconnected member, in milliseconds.
var longAbsence = 2 * paxos.DefaultTiming.Replace

// restartAs restarts a node without its state, with or without a data directory.
func (l *deployLab) restartAs(name string, isPersistent bool) {
	l.Stop(name)
	l.persistent = ""
	if isPersistent {
		l.persistent = name
	}
	l.up(name, 99)
	l.run(promptly)
}

func (l *deployLab) hasSeat(name string) bool {
	m := l.Nodes[name].Member
	return m.Config().Has(m.Self())
}

func TestInMemorySpareNeverReplacesPersistentMember(t *testing.T) {
	l := newDeployLab(t, "abc", "x", withPersistent("abcz"))
	l.stopCleanly("a")
	l.up("y", 99)
	l.run(longAbsence)
	require.Equal(t, "abc", l.members("c"))
	l.up("z", 99)
	l.run(longAbsence)
	require.Equal(t, "bcz", l.members("c"))
}

func TestSpareOfUnknownStorageDoesNotReplacePersistentMember(t *testing.T) {
	l := newDeployLab(t, "abc", "", withPersistent("abc"))
	l.drop = func(e paxos.Envelope) bool { return is[paxos.Space](e) }
	l.restartAs("a", false)
	l.run(longAbsence)
	require.False(t, l.hasSeat("a"))
}

// The spare has never been connected to the only persistent member.
func TestLateSpareDoesNotProposeItselfForPersistentSeat(t *testing.T) {
	l := newDeployLab(t, "abc", "")
	l.restartAs("a", true)
	l.Stop("a")
	l.up("x", 99)
	l.run(longAbsence)
	require.Equal(t, "abc", l.members("c"))
}

func TestInMemoryMemberRestartsOnTheWayToDisks(t *testing.T) {
	l := newDeployLab(t, "abc", "")
	for _, name := range []string{"a", "b", "c"} {
		l.restartAs("c", false)
		require.True(t, l.hasSeat("c"))
		l.restartAs(name, true)
		require.True(t, l.hasSeat(name))
	}
	l.requireKey("a")
}

func TestInMemoryMembersHandOverToQuorumOfPersistentSpares(t *testing.T) {
	l := newDeployLab(t, "abc", "x", withPersistent("xyz"))
	l.run(longAbsence)
	require.Equal(t, "abc", l.members("x"), "one persistent spare makes no durable cluster")
	l.up("yz", 99)
	l.run(2 * longAbsence)
	require.Equal(t, "xyz", l.members("x"))
	l.requireKey("a")
}

func TestNoSeatMovesToDiskWhileAMemberMerges(t *testing.T) {
	l := newDeployLab(t, "abc", "xyz", withPersistent("xyz"))
	l.drop = is[paxos.MergeState]
	l.run(3 * longAbsence)
	require.Equal(t, "bcx", l.members("x"))
}

func TestPersistentSpareIsPreferredForTheSeatOfAnInMemoryMember(t *testing.T) {
	l := newDeployLab(t, "abc", "xy", withPersistent("y"))
	l.Stop("a")
	l.run(longAbsence)
	require.Equal(t, "bcy", l.members("c"))
}

func TestRecoveryGivesNoPersistentSeatToInMemoryNode(t *testing.T) {
	l := newDeployLab(t, "ab", "", withPersistent("ab"))
	l.restartAs("b", false)
	l.run(longAbsence)
	require.False(t, l.hasSeat("b"))
	l.restartAs("b", true)
	l.run(promptly)
	l.requireKey("b")
}

func TestInMemorySurvivorDoesNotBootstrapOverPersistentMember(t *testing.T) {
	l := newDeployLab(t, "abc", "")
	l.restartAs("a", true)
	l.Stop("b")
	l.restartAs("a", false)
	l.up("b", 99)
	l.run(longAbsence)
	require.Zero(t, l.Nodes["c"].Member.Config().Former)
	require.Equal(t, []string{"a", "b"}, l.Nodes["c"].View().WithoutState())
}

func TestInMemoryNodesDoNotCompleteQuorumOfPersistentFounders(t *testing.T) {
	l := &deployLab{lab: newLab(t, 3), persistent: "xy", drop: func(paxos.Envelope) bool { return false }}
	l.up("abx", 3)
	l.run(longAbsence)
	l.fresh(t, "a", "b", "x")
	require.Equal(t, []string{"a", "b"}, l.Nodes["x"].View().MixedFounders())

	l.up("y", 3)
	l.run(longAbsence)
	require.Equal(t, "xy", l.members("a"))
	require.Empty(t, l.Nodes["x"].View().MixedFounders())
	require.True(t, l.Nodes["a"].Member.Arrived(), "the spare waits for a seat that it cannot take")
}

func TestPersistentClusterDoesNotGrowIntoMemory(t *testing.T) {
	l := newDeployLab(t, "ab", "xyz", withPersistent("ab"))
	var refusal string
	l.OnOutput = func(_ *labNode, out *paxos.Output) {
		for _, r := range out.Resized {
			refusal = r.Refused
		}
	}
	l.Input(l.Nodes["a"], func(out *paxos.Output) { l.Nodes["a"].Resize(l.Now, 5, out) })
	l.run(longAbsence)
	require.Contains(t, refusal, "start 1 more with a data directory")
	require.Equal(t, "ab", l.members("a"))
}

// A node of release 0.7 proposes a re-bootstrap regardless of the directories.
func TestPersistentNodeDoesNotVoteForRebootstrap(t *testing.T) {
	for persistent, replies := range map[string]int{"": 1, "b": 0} {
		l := &deployLab{lab: newLab(t, 3), persistent: persistent}
		l.up("b", 3)
		b, proposer := l.Nodes["b"], paxos.NodeID{Name: "a", Incarnation: 1}
		prepare := paxos.ConfigPrepare{Ballot: paxos.Ballot{Counter: 1, Proposer: proposer}, Former: 7}
		var out paxos.Output
		b.Step(l.Now, paxos.Envelope{From: proposer, To: b.id, Body: prepare}, &out)
		require.Len(t, out.Messages, replies)
	}
}
