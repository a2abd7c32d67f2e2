package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A member that has joined another cluster must neither count for the quorum nor keep its seat
// because it is connected.
func TestMemberOfOtherClusterDoesNotCount(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	a := l.Nodes["a"]
	x := a.r.Member.Config()
	// c got a seat in the bootstrap without having replied (see membership.initialMembers),
	// and joined another cluster instead.
	y := paxos.NewConfig(77, 3, []paxos.NodeID{{Name: "c", Incarnation: 1}, {Name: "d", Incarnation: 1}, {Name: "e", Incarnation: 1}})
	l.Stop("b")
	var out paxos.Output
	a.r.Step(l.Now, paxos.Envelope{From: paxos.NodeID{Name: "c", Incarnation: 1}, To: a.id, Body: paxos.Hello{Size: 3, Incarnation: 1, Creation: 1, Config: y}}, &out)
	require.True(t, x.Has(paxos.NodeID{Name: "c", Incarnation: 1}))
	require.False(t, a.r.Member.Quorum(), "a alone is left of its cluster, and says that it has a quorum")
}

// A spare must not leave a healthy cluster for one that a survivor has re-bootstrapped.
func TestSpareStaysInHealthyCluster(t *testing.T) {
	l := newLab(t, 3, "a", "b", "c", "d")
	l.Run(3000)
	var d *labNode
	for _, n := range l.All() {
		if !n.r.Member.Config().Has(n.id) {
			d = n
		}
	}
	require.NotNil(t, d)
	x := d.r.Member.Config()
	require.True(t, d.r.Member.Quorum())
	y := x.Rebootstrap(77, []paxos.NodeID{{Name: "q", Incarnation: 1}}, []paxos.NodeID{{Name: "r", Incarnation: 1}, {Name: "s", Incarnation: 1}})
	var out paxos.Output
	d.r.Step(l.Now, paxos.Envelope{From: paxos.NodeID{Name: "q", Incarnation: 1}, To: paxos.NodeID{Name: d.id.Name}, Body: paxos.Hello{Size: 3, Incarnation: 1, Creation: 1, Config: y}}, &out)
	require.Equal(t, x.Cluster, d.r.Member.Config().Cluster, "it was connected to a quorum of its cluster")
}
