package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// promptly is a time within which a replacement without the usual delay ends, in milliseconds.
const promptly = 3000

// stopCleanly stops members that need no handover.
func (l *deployLab) stopCleanly(names string) {
	l.t.Helper()
	l.leave(names)
	require.Equal(l.t, names, l.stopLeft(200))
}

func withPersistent(names string) func(*deployLab) {
	return func(l *deployLab) { l.persistent = names }
}

// requireUsualDelay requires that the members change only after the usual delay.
func (l *deployLab) requireUsualDelay(before, after string) {
	l.t.Helper()
	l.run(paxos.DefaultTiming.Replace - 1000)
	require.Equal(l.t, before, l.members("c"), "the delay was skipped")
	l.run(promptly)
	require.Equal(l.t, after, l.members("c"))
}

func TestSuccessorOfCleanlyStoppedMemberGetsItsSeatPromptly(t *testing.T) {
	for _, persistent := range []string{"", "x", "abcx"} {
		l := newDeployLab(t, "abc", "", withPersistent(persistent))
		l.stopCleanly("a")
		l.up("x", 99)
		l.run(promptly)
		require.Equal(t, "bcx", l.members("c"), "the successor waits")
		l.requireKey("x")
	}
}

func TestSuccessorOfCrashedMemberWaits(t *testing.T) {
	l := newDeployLab(t, "abc", "")
	l.Stop("a")
	l.up("x", 99)
	l.requireUsualDelay("abc", "bcx")
}

func TestPersistentSuccessorPrecedesInMemorySpare(t *testing.T) {
	l := newDeployLab(t, "abc", "x", withPersistent("abcy"))
	l.stopCleanly("a")
	l.up("y", 99)
	l.run(promptly)
	require.Equal(t, "bcy", l.members("c"))
}

// The new node may be meant for either seat, and the other member may be restarting.
func TestSuccessorWaitsWhileSeveralMembersAreAbsent(t *testing.T) {
	l := newDeployLab(t, "abcde", "")
	l.stopCleanly("ab")
	l.up("x", 99)
	l.requireUsualDelay("abcde", "bcdex")
}

// In a rolling restart, every name is new to the member that has just started.
func TestLateConnectionAfterAStartIsNoSuccessor(t *testing.T) {
	l := newDeployLab(t, "abc", "x")
	l.Stop("c")
	l.up("c", 3)
	l.Partition(l.Nodes["c"], l.Nodes["x"])
	l.run(promptly)
	l.stopCleanly("a")
	l.Connect(l.Nodes["c"], l.Nodes["x"])
	l.requireUsualDelay("abc", "bcx")
}

func TestLateConnectionOfAMemberIsNoSuccessor(t *testing.T) {
	l := newDeployLab(t, "abcde", "")
	l.Stop("e")
	l.up("x", 99)
	l.run(1000)
	l.stopCleanly("a")
	l.up("e", 5)
	l.requireUsualDelay("abcde", "bcdex")
}

// The node exits without waiting for its disk.
func TestLeaveDoesNotWaitForTheDisk(t *testing.T) {
	l := newValueLab(t, 0, 3, "a", "b", "c")
	a := l.Nodes["a"]
	l.OnOutput = nil // no write completes any more
	l.Begin(l.Nodes["b"], paxos.Request{Kind: paxos.Put, Key: "k", Value: "v"})
	l.DeliverAll()
	require.Positive(t, a.Backlog())
	l.Input(a, func(out *paxos.Output) { a.Leave(l.Now, out) })
	l.DeliverAll()
	require.Equal(t, []string{"a"}, l.Nodes["b"].Member.Unavailable(), "the Leave has not arrived")
}

// The spare x has replaced c and is still merging when b loses its state. Then c returns.
func TestRebootstrapWaitsForMergeFromFormerMember(t *testing.T) {
	l := newDeployLab(t, "abc", "x", func(l *deployLab) { l.further = []paxos.Capability{paxos.CapRepair} })
	l.drop = func(e paxos.Envelope) bool { return is[paxos.Summary](e) && e.To.Name == "x" }
	former := l.Nodes["c"]
	l.Stop("c")
	l.run(longAbsence)
	require.Equal(t, "abx", l.members("a"))

	l.Stop("b")
	l.Join(former)
	l.up("b", 99)
	l.run(3 * paxos.DefaultTiming.Recover)
	require.Zero(t, l.Nodes["a"].Member.Config().Former, "the cluster has bootstrapped again")
	l.drop = func(paxos.Envelope) bool { return false }
	l.run(longAbsence)
	l.requireKey("a")
}
