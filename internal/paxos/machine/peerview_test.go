package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
)

func TestMemberReportsMergeProgressAndPeers(t *testing.T) {
	l := running(t, 5, "a", "b", "c", "d", "e")
	l.Stop("e")
	l.Run(300)
	l.start("e", 2, 5)
	stopped := false
	l.RunDropping(1000, func(e paxos.Envelope) bool {
		_, piece := e.Body.(paxos.MergeState)
		read, _ := l.Nodes["e"].r.Member.Merging()
		stopped = stopped || piece && read > paxos.Slots
		return piece && stopped
	})
	m := l.Nodes["e"].r.Member
	read, slots := m.Merging()
	require.Equal(t, 3*paxos.Slots, slots, "it owes the state of three of the four others")
	require.Greater(t, read, paxos.Slots)
	require.Less(t, read, slots)
	require.False(t, m.Voting())
	l.Run(5000)
	read, slots = m.Merging()
	require.Zero(t, read+slots)
	require.True(t, m.Voting())

	l.Stop("a")
	l.do(l.Nodes["e"], func(out *paxos.Output) { m.PeerUp("stranger", out) })
	m.Resize(6, &paxos.Output{})
	require.Equal(t, 6, m.Target())
	views := m.Peers()
	require.Len(t, views, 5)
	require.Equal(t, membership.PeerView{Name: "a", ID: paxos.NodeID{Name: "a", Incarnation: 1}}, views[0])
	require.Equal(t, membership.PeerView{Name: "b", ID: paxos.NodeID{Name: "b", Incarnation: 1}, Connected: true}, views[1])
	require.Equal(t, membership.PeerView{Name: "stranger", Connected: true}, views[4])
	m.PeerDown("stranger", &paxos.Output{})
	require.Equal(t, views[:4], m.Peers(), "it only came to ask")
}
