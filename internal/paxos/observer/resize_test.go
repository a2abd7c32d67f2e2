package observer

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// The merge of a large store outlasts every confirmation from before the resize.
func TestLongMergeOfResizeNotifiesNoHolder(t *testing.T) {
	eachResize(t, testLongMergeNotifiesNoHolder)
}

// eachResize runs a test with the capabilities for a resize with a pause, and for an online one.
func eachResize(t *testing.T, test func(*testing.T, ...paxos.Capability)) {
	t.Run("paused", func(t *testing.T) { test(t, paxos.CapConfirm) })
	t.Run("online", func(t *testing.T) { test(t, paxos.CapConfirm, paxos.CapRepair) })
}

// isMergeReply selects the messages without which no merge advances.
func isMergeReply(e paxos.Envelope) bool {
	switch e.Body.(type) {
	case paxos.MergeState, paxos.Summary:
		return true
	}
	return false
}

func testLongMergeNotifiesNoHolder(t *testing.T, capabilities ...paxos.Capability) {
	for _, size := range []int{4, 6} {
		c := newClusterOf(t, 5, "a", "b", "c", "d", "e", "f")
		c.exchangeCapabilities(capabilities...)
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
		c.stalled = isMergeReply
		n.resize(size)
		c.stays(all...)
		require.Equal(t, size, n.Member.Config().Size)
		require.False(t, n.Member.HasMerged())
		require.Equal(t, slices.Contains(capabilities, paxos.CapRepair), n.Member.Quorum())
		c.stalled = nil
		c.stays(all...)
		require.True(t, n.Member.Quorum())
	}
}

// Two members have adopted a shrink from five to four. The other three are a quorum of the old
// epoch, and can still erase keys.
func TestMergingMembersConfirmOnlyAfterFormerQuorumAdopts(t *testing.T) {
	eachResize(t, testConfirmationsAwaitFormerQuorum)
}

func testConfirmationsAwaitFormerQuorum(t *testing.T, capabilities ...paxos.Capability) {
	c := newClusterOf(t, 5, "a", "b", "c", "d", "e", "f")
	c.exchangeCapabilities(capabilities...)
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

// beforeOnlineResize returns a member that suspects a spare, and the next configuration.
func beforeOnlineResize(t *testing.T) (n *testNode, suspects func() bool, next paxos.Envelope) {
	c := newCluster(t)
	c.exchangeCapabilities(paxos.CapConfirm, paxos.CapRepair)
	members, spare := c.seated()
	c.Stop(spare.name)
	c.stalled, n = isMergeReply, members[0]
	suspects = func() bool { return n.Acceptor.Ties.State(n.time(), spare.tie()) == paxos.Suspect }
	require.True(t, suspects())
	cfg := n.Member.Config().Online(n.Member.Config().Grow())
	return n, suspects, paxos.Envelope{From: members[1].Member.Self(), To: n.Member.Self(), Body: paxos.ConfigChosen{Config: &cfg}}
}

// The member handles requests of the new epoch while that is being written.
func TestHandoverBeginsBeforeOnlineResizeIsDurable(t *testing.T) {
	n, suspects, next := beforeOnlineResize(t)
	n.EnablePersistence()
	n.c.Deliver(next)
	require.True(t, n.Member.Voting())
	require.False(t, suspects(), "it suspects a node that may rely on the former epoch")
}

func TestHandoverEndsDuringLongOnlineMerge(t *testing.T) {
	n, suspects, next := beforeOnlineResize(t)
	n.c.Deliver(next)
	n.c.pass(2 * validity)
	require.False(t, n.Member.HasMerged())
	require.True(t, suspects(), "the keys of a lost node wait for the merge")
}
