package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
)

// apart reports to a node which running peers reject it.
func (l *lab) apart(name string, a membership.Unconnected) {
	n := l.Nodes[name]
	l.Input(n, func(out *paxos.Output) { n.SetUnconnected(l.Now, a, out) })
}

func (l *lab) fresh(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		require.Zero(t, l.Nodes[name].r.Member.Config().Epoch, name)
	}
}

// An untried peer may be running and reject this node.
func TestBootstrapWaitsUntilAllPeersWereTried(t *testing.T) {
	l := newLab(t, 1, "a")
	l.apart("a", membership.Unconnected{Untried: true})
	l.Run(5000)
	l.fresh(t, "a")
	l.apart("a", membership.Unconnected{})
	l.Run(paxos.DefaultTiming.HelloInterval / 4)
	require.True(t, l.Nodes["a"].r.Member.Quorum(), "its patience was over long ago")
}

// All members seemed to have lost their state, and an empty cluster was proposed. Then one returns
// with its state, as after one start without its data directory.
func TestEmptyRebootstrapIsAbandonedWhenSurvivorReturns(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	require.True(t, l.op("a", paxos.Request{Kind: paxos.Put, Key: "k", Value: "v"}).Mine)
	l.Stop("b")
	l.Stop("c")
	l.start("b", 3, 3)
	l.start("c", 4, 3)
	l.Run(100)
	m := l.Nodes["b"].r.Member
	empty := m.Config().Rebootstrap(7, nil, []paxos.NodeID{{Name: "a", Incarnation: 2}, {Name: "b", Incarnation: 3}, {Name: "c", Incarnation: 4}})
	b := paxos.Ballot{Counter: 1, Proposer: paxos.NodeID{Name: "a", Incarnation: 2}}
	var out paxos.Output
	l.Nodes["b"].Step(l.Now, paxos.Envelope{From: b.Proposer, To: l.Nodes["b"].id, Body: paxos.ConfigAccept{Vote: paxos.ConfigVote{Ballot: b, Config: &empty}}}, &out)
	require.IsType(t, paxos.ConfigAccepted{}, out.Messages[0].Body)
	l.Run(9000)
	require.Equal(t, paxos.Found, l.op("b", paxos.Request{Kind: paxos.Get, Key: "k"}).Kind)
}

func (l *lab) setSeeds(name string, seeds ...string) {
	n := l.Nodes[name]
	l.Input(n, func(out *paxos.Output) { n.SetSeeds(l.Now, seeds, out) })
}

func TestTwoOfThreeListedNodesBootstrap(t *testing.T) {
	l := newLab(t, 3, "a", "b")
	l.setSeeds("a", "b", "c")
	l.setSeeds("b", "a", "c")
	l.Run(5000)
	l.requireOneCluster()
}

// The other node has no seeds, and proposes the bootstrap.
func TestNodeDoesNotVoteForBootstrapWhileSeedsAreUnaccounted(t *testing.T) {
	l := newLab(t, 3, "a", "b")
	l.setSeeds("b", "a", "x", "y")
	l.Run(5000)
	l.fresh(t, "a", "b")
	require.True(t, l.Nodes["b"].View().BootstrapBlocked())
	require.Equal(t, []string{"x", "y"}, l.Nodes["b"].View().Unaccounted())

	l.startJoiners(1, 3, "x") // it sends no Hello
	l.Run(20_000)
	l.requireOneCluster()
}

// A node that is still loading its data directory is connected, and sends nothing.
func TestSilentSeedIsUnaccounted(t *testing.T) {
	l := newLab(t, 1, "a")
	l.setSeeds("a", "b")
	l.Input(l.Nodes["a"], func(out *paxos.Output) { l.Nodes["a"].PeerUp(l.Now, "b", 1, out) })
	l.Run(2 * paxos.DefaultTiming.StartupGrace)
	l.fresh(t, "a")
}

func TestUnaccountedSeedsDoNotBlockRebootstrap(t *testing.T) {
	l := running(t, 1, "a")
	l.start("x", 1, 3)
	l.Run(1000)
	l.Stop("a")
	l.start("a", 2, 3)
	l.setSeeds("a", "x", "y", "z")
	l.Run(10_000)
	l.requireOneCluster()
}
