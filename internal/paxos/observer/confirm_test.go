package observer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// exchangeCapabilities has all nodes learn that the others have these capabilities. With
// paxos.CapConfirm they also probe, and get the reply in the next millisecond.
func (c *testCluster) exchangeCapabilities(names ...paxos.Capability) {
	for _, n := range c.All() {
		for _, o := range c.All() {
			if incarnation, needs := n.Member.NeedsCapabilities(o.name); needs {
				n.step(func(out *paxos.Output) { n.SetCapabilities(n.time(), o.name, incarnation, names, out) })
			}
		}
		n.w.responder.CanProbe = len(names) > 0
	}
}

// serve adds a holder that runs on another node.
func (n *testNode) serve(holder *testNode, key paxos.Key, rev paxos.Rev) *told {
	return n.own(confirm.Target{Key: key, Rev: rev, Node: holder.name})
}

// The members' connections to the holder's node stop responding, and have not timed out yet.
func TestRemoteHolderNeedsProbedMembers(t *testing.T) {
	c := newCluster(t)
	c.exchangeCapabilities(paxos.CapConfirm)
	members, holder := c.seated()
	rev := members[0].put(k, holder.tie())
	x := members[0].serve(holder, k, rev)
	require.False(t, x.confirmed)
	c.pass(5)
	require.True(t, x.confirmed)
	c.Mute(holder, members[1])
	c.stays(x)
	c.Mute(holder, members[2])
	c.within(validity*2/3, false, x)

	late := members[0].serve(holder, k, rev)
	c.within(validity*2/5, false, late)
	require.False(t, late.confirmed)
}

// Members that cannot probe confirm a node until their connections to it close.
func TestRemoteHolderWithMembersOfReleasedVersion(t *testing.T) {
	c := newCluster(t)
	c.exchangeCapabilities()
	members, holder := c.seated()
	x := members[0].serve(holder, k, members[0].put(k, holder.tie()))
	c.Partition(holder, members[1])
	c.stays(x)
	require.True(t, x.confirmed)
	c.stalled = func(e paxos.Envelope) bool { _, erases := e.Body.(paxos.Prepare); return erases }
	c.Partition(holder, members[2])
	c.within(validity/5+5, false, x)
}

// A member has suspected the holder's node in a round, and is connected to it again. The node that
// serves the holder has not seen that, and the round may still count it.
func TestRecentSuspicionWithholdsConfirmation(t *testing.T) {
	c := newCluster(t)
	c.exchangeCapabilities(paxos.CapConfirm)
	members, holder := c.seated()
	rev, suspecting := members[0].put(k, holder.tie()), members[1]
	suspecting.Acceptor.Ties.NodeDown(holder.name)
	ballot := paxos.Ballot{Counter: rev.Counter + 1, Proposer: rev.Proposer}
	promise := suspecting.Acceptor.Promise(suspecting.time(), suspecting.Member.Config(), k, ballot, &paxos.Output{})
	require.Equal(t, paxos.Suspect, promise.Vote.Tie)
	suspecting.Acceptor.Ties.NodeUp(holder.name, holder.tie().Creation)
	c.Mute(holder, members[2])

	early := members[0].serve(holder, k, rev)
	c.within(validity*2/5, false, early)
	require.False(t, early.confirmed)
	c.pass(paxos.MaxSuspicion)
	later := members[0].serve(holder, k, rev)
	c.stays(later)
	require.True(t, later.confirmed)
}

func TestHolderWithDeadlineNotifiedInPartition(t *testing.T) {
	c := newCluster(t)
	members, _ := c.seated()
	n := members[0]
	x := n.own(confirm.Target{Key: k, Rev: n.put(k, n.tie(), paxos.Tie{Kind: paxos.TieTime, Deadline: c.Now + 1e6})})
	c.stays(x)
	c.Mute(n, members[1])
	c.Mute(n, members[2])
	c.within(validity, false, x)
}

// After a resize a member suspects a node at once only if it has received data from it since.
// Holders keep their entries.
func TestHandoverWithholdsSuspicionOfUnheardNodes(t *testing.T) {
	c := newClusterOf(t, 3, "a", "b", "c", "d", "e")
	c.exchangeCapabilities(paxos.CapConfirm)
	members, spare := c.seated()
	n := members[0]
	unheard := paxos.Tie{Kind: paxos.TieNode, Node: "unheard", Creation: 1}
	c.pass(paxos.DefaultTiming.StartupGrace)
	x := n.serve(spare, k, n.put(k, spare.tie()))
	require.Equal(t, paxos.Suspect, n.Acceptor.Ties.State(n.time(), unheard))
	n.step(func(out *paxos.Output) { n.Resize(n.time(), 4, out) })
	c.pass(1000)
	require.Equal(t, 4, n.Member.Config().Size)
	c.Partition(n, members[1])
	require.Equal(t, paxos.Suspect, n.Acceptor.Ties.State(n.time(), members[1].tie()))
	require.Equal(t, paxos.Holds, n.Acceptor.Ties.State(n.time(), unheard))
	c.stays(x)
	require.Equal(t, paxos.Suspect, n.Acceptor.Ties.State(n.time(), unheard))
}

// After a shrink from five members to four, the former member and two that lag are a quorum of the
// old epoch. So the confirmations of two members do not suffice at first.
func TestLargerSizeCountsAfterShrink(t *testing.T) {
	c := newClusterOf(t, 5, "a", "b", "c", "d", "e", "f")
	members, spare := c.seated()
	x := spare.own(confirm.Target{Key: k, Rev: spare.put(k, spare.tie())})
	c.pass(1000)
	for _, n := range members[:4] {
		c.Partition(n, members[4])
	}
	members[0].step(func(out *paxos.Output) { members[0].Resize(members[0].time(), 4, out) })
	c.pass(1000)
	require.Equal(t, 4, spare.Member.Config().Size)
	c.Partition(spare, members[0])
	c.pass(1)
	require.Zero(t, x.at)
	c.Partition(spare, members[1])
	c.within(1, false, x)
}
