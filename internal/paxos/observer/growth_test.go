package observer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// newClusterOfOne returns a cluster of one with three spares, of which b and c are the first to get
// seats.
func newClusterOfOne(t *testing.T) (c *testCluster, a, b, d *testNode) {
	c = newClusterOf(t, 1, "a", "b", "c", "d")
	c.exchangeCapabilities(paxos.CapConfirm, paxos.CapGrow)
	require.True(t, c.Nodes["a"].Member.Voting())
	return c, c.Nodes["a"], c.Nodes["b"], c.Nodes["d"]
}

func (n *testNode) resize(size int) {
	n.step(func(out *paxos.Output) { n.Resize(n.time(), size, out) })
}

// The merge outlasts every confirmation from before the growth. The growth begins at several points
// between two polls.
func TestGrowthFromOneNotifiesNoHolder(t *testing.T) {
	for i, on := range []string{"a", "b", "d"} {
		c, a, _, d := newClusterOfOne(t)
		var all []*told
		for _, n := range c.All() {
			own, other, served := k+paxos.Key(n.name), k+"o"+paxos.Key(n.name), k+"s"+paxos.Key(n.name)
			all = append(all, n.own(confirm.Target{Key: own, Rev: n.put(own, n.tie())}),
				n.own(confirm.Target{Key: other, Rev: n.put(other, a.tie())}), n.serve(d, served, n.put(served, d.tie())))
		}
		c.pass(1000 + int64(i)*validity/15)
		c.stalled = func(e paxos.Envelope) bool {
			_, merges := e.Body.(paxos.MergeState)
			return merges
		}
		c.Nodes[on].resize(3)
		c.stays(all...)
		require.Equal(t, 3, a.Member.Config().Size)
		require.False(t, a.Member.Quorum())
		c.stalled = nil
		c.stays(all...)
		require.True(t, a.Member.Quorum())
	}
}

// The first member has voted for the growth, but has not learned that it was chosen. It still
// erases keys by itself.
func TestNewMembersConfirmOnlyAfterFirstMemberAdopts(t *testing.T) {
	for _, size := range []int{2, 3} {
		c, a, b, d := newClusterOfOne(t)
		holders := []*told{b.own(confirm.Target{Key: k, Rev: b.put(k, b.tie())}), d.own(confirm.Target{Key: k + "2", Rev: d.put(k+"2", d.tie())})}
		c.pass(1000)
		b.resize(size)
		for i := 0; a.Member.Target() == 0; i++ {
			require.Less(t, i, 2000)
			c.pass(1)
		}
		c.pass(1) // the vote arrives
		for _, n := range c.All()[1:] {
			c.Mute(a, n)
		}
		c.pass(100)
		require.Equal(t, [2]int{1, size}, [2]int{a.Member.Config().Size, d.Member.Config().Size})
		c.within(validity-100, false, holders...)
	}
}

// The growth may have been chosen, so the confirmations of the first member stop counting although
// it keeps replying.
func TestFirstMemberConfirmsAloneOnlyUntilItAcceptsGrowth(t *testing.T) {
	c, a, b, _ := newClusterOfOne(t)
	x := a.own(confirm.Target{Key: k, Rev: a.put(k, a.tie())})
	c.pass(1000)
	b.resize(3)
	for i := 0; a.Member.Target() == 0; i++ {
		require.Less(t, i, 2000)
		c.pass(1)
	}
	for _, n := range c.All()[1:] {
		c.Mute(a, n)
	}
	c.pass(validity * 3 / 5)
	require.Zero(t, x.at)
	require.Equal(t, 1, a.Member.Config().Size)
	c.within(validity*2/5, false, x)
}
