package machine

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// growthLab is the cluster of one a, which stores a key, and its spares.
type growthLab struct {
	*deployLab
	// old are the nodes that lack paxos.CapGrow.
	old     string
	resized []paxos.Resized
}

// newGrowthLab starts a spare for each letter.
func newGrowthLab(t *testing.T, spares, old string) *growthLab {
	l := &growthLab{deployLab: newDeployLab(t, "a", ""), old: old}
	l.OnOutput = func(_ *labNode, out *paxos.Output) { l.resized = append(l.resized, out.Resized...) }
	l.up(spares, 3)
	l.run(l.TickInterval)
	return l
}

// run advances the time, and exchanges capabilities meanwhile.
func (l *growthLab) run(ms int64) {
	for end := l.Now + ms; l.Now < end; {
		l.RunDropping(l.TickInterval, l.drop)
		l.exchangeCapabilities()
	}
}

func (l *growthLab) exchangeCapabilities() {
	for _, n := range l.All() {
		for _, peer := range l.All() {
			incarnation, _ := n.Member.NeedsCapabilities(peer.Name())
			var names []paxos.Capability
			if !strings.Contains(l.old, peer.Name()) {
				names = append(names, paxos.CapGrow)
			}
			l.Input(n, func(out *paxos.Output) { n.SetCapabilities(l.Now, peer.Name(), incarnation, names, out) })
		}
	}
}

// resize requests a size on a node, and runs for a second.
func (l *growthLab) resize(on string, size int) {
	l.Input(l.Nodes[on], func(out *paxos.Output) { l.Nodes[on].Resize(l.Now, size, out) })
	l.run(1000)
}

func (l *growthLab) requireRefusal(causes ...string) {
	l.t.Helper()
	require.Len(l.t, l.resized, 1)
	for _, cause := range causes {
		require.Contains(l.t, l.resized[0].Refused, cause)
	}
	require.Equal(l.t, "a", l.members("a"))
	l.requireKey("a")
	l.resized = nil
}

func TestClusterOfOneGrowsInOneStep(t *testing.T) {
	for size, members := range map[int]string{2: "ab", 3: "abc", 5: "abcde"} {
		for _, on := range []string{"a", "b"} {
			l := newGrowthLab(t, "bcde", "")
			l.resize(on, size)
			require.Equal(t, []paxos.Resized{{Number: 1, Size: size}}, l.resized)
			require.Equal(t, members, l.members("b"))
			require.EqualValues(t, 2, l.Nodes["b"].Member.Config().Epoch)
			if size > 2 {
				l.Stop("a")
			}
			l.requireKey("b")
		}
	}
}

func TestGrowthFromOneNeedsSpareForEachSeat(t *testing.T) {
	l := newGrowthLab(t, "b", "")
	l.resize("a", 3)
	l.requireRefusal("needs 3", "only 2", "start 1 more", "size 3", "join a")

	l.drop = func(e paxos.Envelope) bool { return e.To.Name == "c" }
	l.up("c", 1)
	l.run(1000)
	l.drop = func(paxos.Envelope) bool { return false }
	l.run(2000)
	l.resize("b", 3)
	l.requireRefusal("other clusters (c)", "start 1 more", "retry on a")
}

func TestGrowthFromOneRefusesOldNodes(t *testing.T) {
	for _, old := range []string{"a", "d"} {
		l := newGrowthLab(t, "bcd", old)
		l.resize("b", 3)
		l.requireRefusal(old + " runs release 0.3")
	}
}

func TestGrowthFromOneSeatsOnlySparesThatCanMerge(t *testing.T) {
	l := newGrowthLab(t, "bcd", "")
	l.Partition(l.Nodes["a"], l.Nodes["c"])
	l.resize("b", 4)
	l.requireRefusal("directly to c")
	l.resize("b", 3)
	require.Equal(t, "abd", l.members("a"))
}

// Nodes that have not adopted the cluster yet may bootstrap another one.
func TestGrowthFromOneWaitsForUninitializedSpare(t *testing.T) {
	l := newGrowthLab(t, "b", "")
	l.drop = func(e paxos.Envelope) bool { return e.To.Name == "c" }
	l.up("c", 3)
	l.run(l.TickInterval)
	l.resize("a", 3)
	require.Equal(t, "a", l.members("a"))
	require.Empty(t, l.resized)
	l.drop = func(paxos.Envelope) bool { return false }
	l.run(3000)
	require.Equal(t, "abc", l.members("a"))
}

// The first member is the only source, so it must not be stopped yet. A spare that fails does not
// stop the cluster.
func TestGrowthFromOneWaitsForConnectedMembersToMerge(t *testing.T) {
	l := newGrowthLab(t, "bc", "")
	l.drop = func(e paxos.Envelope) bool { return e.To.Name == "c" && is[paxos.MergeState](e) }
	l.resize("a", 3)
	require.True(t, l.Nodes["a"].Member.Quorum())
	require.Empty(t, l.resized)
	l.Stop("c")
	l.run(1000)
	require.Equal(t, []paxos.Resized{{Number: 1, Size: 3}}, l.resized)
	l.requireKey("b")
}

// The other two may have chosen entries, so the survivor continues as a new cluster.
func TestFirstMemberLosesItsStateDuringGrowth(t *testing.T) {
	l := newGrowthLab(t, "bc", "")
	l.drop = func(e paxos.Envelope) bool { return e.To.Name == "c" && is[paxos.MergeState](e) }
	l.resize("a", 3)
	l.Stop("a")
	l.drop = func(paxos.Envelope) bool { return false }
	l.up("a", 1)
	l.run(8000)
	require.Contains(t, l.Nodes["a"].Member.Config().DataLoss(), "state of b")
	require.Equal(t, paxos.Found, l.op("a", paxos.Request{Kind: paxos.Get, Key: "k"}).Kind)
}

// The first member restarts with size 1, and bootstraps before the others reconnect.
func TestRestartedFirstMemberReturnsOnlyWhileEmpty(t *testing.T) {
	for _, written := range []bool{false, true} {
		l := newGrowthLab(t, "bc", "")
		l.resize("a", 3)
		l.Partition(l.Nodes["a"], l.Nodes["b"])
		l.Partition(l.Nodes["a"], l.Nodes["c"])
		l.Stop("a")
		l.up("a", 1)
		l.run(1000)
		a := l.Nodes["a"]
		require.Equal(t, "a", l.members("a"))
		if written {
			l.op("a", paxos.Request{Kind: paxos.Put, Key: "other", Value: "v"})
		}
		l.Connect(a, l.Nodes["b"])
		l.Connect(a, l.Nodes["c"])
		l.run(3000)
		if written {
			require.Equal(t, "a", l.members("a"))
			require.Len(t, a.Member.Foreign(), 1)
			continue
		}
		require.True(t, a.Member.Voting())
		l.Stop("b")
		l.requireKey("a")
	}
}
