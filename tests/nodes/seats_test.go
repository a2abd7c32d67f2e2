package nodes

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// Two of three nodes restart without their state. Until both are back, the running ones say who is
// missing, and only what is final is read, or what may be over by those who take that. Then the
// cluster goes on with the survivor's data.
func TestClusterRecoversAfterMajorityLosesState(t *testing.T) {
	t.Parallel()
	c, nodes := cluster.Start(t, 3, cluster.Setup{})
	// Every put is held by a quorum, so by the survivor or by both of the others. While
	// one of these is stopped, the survivor holds it.
	for i, stopped := range []*cluster.Node{nodes[1], nodes[2]} {
		stopped.Pause()
		for key := 10 * i; key < 10*(i+1); key++ {
			cluster.Put(t, nodes[key%2*(2-i)], key, key)
		}
		stopped.Continue()
		c.WaitReady(nodes...)
	}
	pid := nodes[0].Spawn()
	tied := cluster.Put(t, nodes[0], "tied", 1, cluster.Options{PIDs: cluster.PIDs(pid)})
	nodes[1].Kill()
	nodes[2].Kill()
	cluster.WaitQuorum(t, nodes[0], false)
	expect.Logged(t, nodes[0], "missing members: "+nodes[1].Name+", "+nodes[2].Name)

	now := cluster.Options{FailFast: true}
	_, err := nodes[0].Get(0, now)
	require.NoError(t, err)
	nodes[0].KillPID(pid)
	_, err = nodes[0].Get("tied", now)
	require.ErrorIs(t, err, paxoskv.ErrNoQuorum)
	r, err := nodes[0].Get("tied", cluster.Options{Stale: true})
	require.NoError(t, err)
	require.True(t, r.Stale, "it is marked, since its process may have ended")
	require.Equal(t, tied.Rev, r.Rev)
	waiting := make(chan error, 1)
	go func() {
		_, err := nodes[0].Put("patient", 1, cluster.Options{Timeout: expect.Timeout})
		waiting <- err
	}()

	nodes[1] = nodes[1].Restart()
	expect.Logged(t, nodes[0], "missing members: "+nodes[2].Name+`"`)
	q := nodes[0].Cluster()
	require.False(t, q.Quorum)
	require.Equal(t, []string{nodes[2].Name}, q.Missing)
	_, err = nodes[1].Get(3, now)
	require.ErrorIs(t, err, paxoskv.ErrNoQuorum)
	nodes[2] = nodes[2].Restart()
	require.NoError(t, <-waiting)
	c.WaitReady(nodes...)
	cluster.Gone(t, nodes, "tied")
	for _, n := range nodes {
		for key := range 20 {
			r, err := n.Get(key)
			require.NoError(t, err, "%d on %s", key, n.Name)
			require.Equal(t, key, r.Value)
		}
	}
}
