package observer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// The merge of a large store outlasts every confirmation from before the resize.
func TestLongMergeOfResizeNotifiesNoHolder(t *testing.T) {
	for _, size := range []int{4, 6} {
		c := newClusterOf(t, 5, "a", "b", "c", "d", "e", "f")
		c.exchangeCapabilities(paxos.CapConfirm)
		members, spare := c.seated()
		n := members[0]
		all := []*told{n.own(confirm.Target{Key: k, Rev: n.put(k, n.tie())}),
			spare.own(confirm.Target{Key: k + "2", Rev: spare.put(k+"2", spare.tie())}),
			n.serve(spare, k+"3", n.put(k+"3", spare.tie()))}
		if size == 4 {
			for _, other := range members[:4] {
				c.Partition(other, members[4])
			}
		}
		c.pass(1000)
		c.stalled = func(e paxos.Envelope) bool {
			_, merges := e.Body.(paxos.MergeState)
			return merges
		}
		n.resize(size)
		c.stays(all...)
		require.Equal(t, size, n.Member.Config().Size)
		require.False(t, n.Member.Quorum())
		c.stalled = nil
		c.stays(all...)
		require.True(t, n.Member.Quorum())
	}
}

// Two members have adopted a shrink from five to four. The other three are a quorum of the old
// epoch, and can still erase keys.
func TestMergingMembersConfirmOnlyAfterFormerQuorumAdopts(t *testing.T) {
	c := newClusterOf(t, 5, "a", "b", "c", "d", "e", "f")
	members, spare := c.seated()
	x := spare.own(confirm.Target{Key: k, Rev: spare.put(k, spare.tie())})
	for _, n := range members[:4] {
		c.Partition(n, members[4])
	}
	c.pass(1000)
	members[0].resize(4)
	for i := 0; members[0].Member.Config().Size != 4; i++ {
		require.Less(t, i, 2000)
		c.stalled = func(e paxos.Envelope) bool {
			_, isChosen := e.Body.(paxos.ConfigChosen)
			return isChosen
		}
		c.pass(1)
	}
	for _, lagging := range members[2:] {
		for _, n := range []*testNode{members[0], members[1], spare} {
			c.Mute(lagging, n)
		}
	}
	c.stalled = nil
	c.pass(validity / 2)
	require.Equal(t, [2]int{4, 5}, [2]int{members[1].Member.Config().Size, members[2].Member.Config().Size})
	require.False(t, members[1].Member.Confirms())
	c.within(validity, false, x)
}
