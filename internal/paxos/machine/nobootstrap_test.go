package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// startJoiners starts nodes that may only join a cluster.
func (l *lab) startJoiners(inc uint64, size int, names ...string) {
	for _, name := range names {
		id := paxos.NodeID{Name: name, Incarnation: inc}
		n := NewNode(id, uint32(inc), size, inc*77, paxos.DefaultTiming)
		n.Member.DisableBootstrap()
		l.Join(newLabNode(id, n))
	}
}

// requireOneCluster checks that all running nodes have a quorum in the same cluster.
func (l *lab) requireOneCluster() {
	l.t.Helper()
	for _, n := range l.All() {
		require.True(l.t, n.Member.Quorum(), n.Name())
		require.False(l.t, n.Member.DeclinesBootstrap(), n.Name())
		require.Equal(l.t, l.All()[0].Member.Config().Cluster, n.Member.Config().Cluster, n.Name())
	}
}

func TestJoinersDoNotBootstrap(t *testing.T) {
	for _, size := range []int{1, 3} {
		l := newLab(t, size)
		l.startJoiners(1, size, "a", "b", "c")
		l.Run(60_000)
		l.fresh(t, "a", "b", "c")
		require.True(t, l.Nodes["a"].Member.DeclinesBootstrap())
	}
}

func TestJoinersDoNotCompleteBootstrapQuorum(t *testing.T) {
	l := newLab(t, 3, "a")
	l.startJoiners(1, 3, "b", "c")
	l.Run(60_000)
	l.fresh(t, "a", "b", "c")
}

// A round may have begun before the node was restarted with the option.
func TestJoinerIgnoresBootstrapRound(t *testing.T) {
	l := newLab(t, 3)
	l.startJoiners(1, 3, "b")
	b := l.Nodes["b"]
	ballot := paxos.Ballot{Counter: 1, Proposer: paxos.NodeID{Name: "a", Incarnation: 1}}
	first := paxos.NewConfig(7, 3, []paxos.NodeID{ballot.Proposer, b.id})
	for _, request := range []paxos.Body{
		paxos.ConfigPrepare{Ballot: ballot},
		paxos.ConfigAccept{Vote: paxos.ConfigVote{Ballot: ballot, Config: &first}},
	} {
		var out paxos.Output
		b.Step(l.Now, paxos.Envelope{From: ballot.Proposer, To: b.id, Body: request}, &out)
		require.Empty(t, out.Messages)
	}
}

// A bootstrap needs a majority of the uninitialized nodes, among which the joiners must not count.
func TestManyJoinersDoNotDelayBootstrap(t *testing.T) {
	l := newLab(t, 3, "x", "y")
	l.startJoiners(1, 3, "a", "b", "c")
	l.Run(paxos.DefaultTiming.BootstrapDelay + 1000)
	l.requireOneCluster()
	require.Len(t, l.Nodes["x"].Member.Config().Seats, 3)
}

func TestJoinerRepeatsItsRequestAfterMessageLoss(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	l.startJoiners(2, 3, "d")
	l.RunDropping(5000, func(e paxos.Envelope) bool { return e.To.Name == "d" })
	l.fresh(t, "d")
	l.RunDropping(3000, func(e paxos.Envelope) bool {
		_, hello := e.Body.(paxos.Hello)
		return hello && l.Nodes["d"].Member.Config().Epoch == 0
	})
	l.requireOneCluster()
}

func TestRestartedJoinersContinueWithSurvivors(t *testing.T) {
	for _, restarted := range [][]string{{"c"}, {"b", "c"}} {
		l := running(t, 3, "a", "b", "c")
		require.True(t, l.op("a", paxos.Request{Kind: paxos.Put, Key: "k", Value: "v"}).Mine)
		l.Run(100)
		for _, name := range restarted {
			l.Stop(name)
		}
		l.startJoiners(2, 3, restarted...)
		l.Run(10_000)
		l.requireOneCluster()
		require.Equal(t, paxos.Found, l.op("c", paxos.Request{Kind: paxos.Get, Key: "k"}).Kind)
	}
}

// The spare d outlives all members, so their successors learn the configuration from it.
func TestJoinerDeclinesEmptyRebootstrap(t *testing.T) {
	for _, joiner := range []string{"a", "c"} { // the first and the last proposer
		l := running(t, 3, "a", "b", "c")
		l.start("d", 1, 3)
		l.Run(1000)
		lost := l.Nodes["d"].Member.Config().Cluster
		members := []string{"a", "b", "c"}
		for _, name := range members {
			l.Stop(name)
		}
		for _, name := range members {
			if name == joiner {
				l.startJoiners(2, 3, name)
			} else {
				l.start(name, 2, 3)
			}
		}
		l.Run(60_000)
		for _, n := range l.All() {
			require.Equal(t, lost, n.Member.Config().Cluster, n.Name())
			require.Equal(t, n.Name() == joiner, n.Member.DeclinesBootstrap(), n.Name())
		}

		l.Stop(joiner)
		l.start(joiner, 3, 3)
		l.Run(60_000)
		l.requireOneCluster()
	}
}
