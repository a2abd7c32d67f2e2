package transfer_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// replacedEarly returns a cluster in which only a and c have the keys, and d has replaced c but
// cannot merge. c is connected again.
func replacedEarly(t *testing.T, keys int) (c *cluster, former *node) {
	c = newCluster(t, "a", "b", "c")
	c.filter = drop[paxos.Difference]
	late := c.suspend("b")
	c.put(0, keys, 10)
	c.Join(late)
	former = c.suspend("c")
	c.await("d has a seat", c.start("d", paxos.Ordinary).hasSeat)
	c.Join(former)
	c.pass(5000)
	require.False(t, former.hasSeat())
	require.Zero(t, late.live())
	return c, former
}

func TestFormerMemberRetainsRecordsUntilItsSuccessorHasMerged(t *testing.T) {
	c, former := replacedEarly(t, 20)
	require.Equal(t, 20, former.live(), "the copy was discarded early")
	require.True(t, former.View().Retains())
	c.filter = nil
	c.awaitMembers("a", "b", "d")
	c.pass(2000)
	require.Zero(t, former.live(), "the copy was never discarded")
	require.False(t, former.View().Retains())
}

func TestSuccessorMergesFormerMemberAfterADiskIsLost(t *testing.T) {
	c, _ := replacedEarly(t, 20)
	c.Stop("a")
	c.start("a", paxos.Ordinary)
	c.pass(20_000) // far longer than a recovery would wait
	c.filter = nil
	c.awaitMembers("a", "b", "d")
	for _, name := range []string{"a", "b", "d"} {
		require.Equal(t, 20, c.Nodes[name].live(), "keys are lost")
		require.Empty(t, c.Nodes[name].View().Config().DataLoss())
	}
}

// c has only filled the vacant seat, so after the loss of a, no member has merged since the growth.
func TestSuccessorMergesFormerMemberAfterAGrowthFromTwo(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.Stop("c")
	c.resize(2)
	c.awaitMembers("a", "b")
	c.put(0, 20, 10)
	c.filter = drop[paxos.Difference]
	c.resize(3)
	added := c.start("c", paxos.Ordinary)
	c.await("c has a seat", added.hasSeat)
	c.pass(5000)
	former := c.suspend("b")
	c.await("d has a seat", c.start("d", paxos.Ordinary).hasSeat)
	c.Join(former)
	c.pass(5000)
	require.Zero(t, added.live())

	c.Stop("a")
	c.start("a", paxos.Ordinary)
	c.pass(20_000) // far longer than a recovery would wait
	c.filter = nil
	c.awaitMembers("a", "c", "d")
	require.Equal(t, 20, added.live(), "keys are lost")
	require.Empty(t, added.View().Config().DataLoss())
}

// After a second replacement, c could not be a source any more.
func TestSecondReplacementWaitsUntilAQuorumHasCaughtUp(t *testing.T) {
	c, former := replacedEarly(t, 20)
	c.Stop("d")
	c.pass(30_000)
	require.False(t, former.hasSeat(), "the replacement has not waited")
	c.filter = nil
	c.awaitMembers("a", "b", "c")
}

// withStandby returns a cluster with data, the ordinary spare d, and a standby that has the data.
func withStandby(t *testing.T, keys int) (c *cluster, standby *node) {
	c = newCluster(t, "a", "b", "c")
	c.put(0, keys, 9000)
	spare, standby := c.start("d", paxos.Ordinary), c.start("s", paxos.Standby)
	c.await("the standby has the data", standby.View().HasData)
	require.Equal(t, keys, standby.live(), "the standby is ready early")
	require.Zero(t, spare.live())
	c.pass(100)
	return c, standby
}

func TestStandbyIsPreferredAndMergesOnlyTheDifference(t *testing.T) {
	for name, change := range map[string]func(*cluster){
		"replacement": func(c *cluster) { c.Stop("c") },
		"vacant seat": func(c *cluster) { c.resize(4) },
	} {
		t.Run(name, func(t *testing.T) {
			c, standby := withStandby(t, 500)
			c.put(500, 505, 9000)
			sent := c.bytesOf(func() {
				change(c)
				c.await("the standby votes", standby.Member.Voting)
			})
			require.Equal(t, 505, standby.live(), "the standby has lost its copy")
			require.Less(t, sent, 500*9000/10)
		})
	}
}

func TestStandbyFollowsDeletes(t *testing.T) {
	c, standby := withStandby(t, 10)
	c.change(paxos.Delete, 0, 5)
	c.pass(15_000)
	require.Equal(t, 5, standby.Acceptor.Len(), "the standby keeps deleted keys")
}

// The first pass takes seconds, so its copy lacks many writes.
func TestStandbyIsReadyOnlyWithARecentCopy(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.put(0, 500, 9000)
	c.rate = 1000
	standby, keys := c.start("s", paxos.Standby), 500
	for ; !standby.View().HasData(); keys++ {
		c.put(keys, keys+1, 10)
	}
	require.Less(t, keys-standby.live(), (keys-500)/10, "the standby is ready early")
}

func TestOutdatedCopyRevivesNoKey(t *testing.T) {
	for _, isOld := range []bool{false, true} {
		c, standby := withStandby(t, 10)
		c.Stop("d")
		c.filter = drop[paxos.Summary]
		c.change(paxos.Delete, 0, 5)
		c.await("the tombstones are collected", func() bool { return c.Nodes["b"].Acceptor.Len() == 5 })
		c.Stop("c")
		c.await("the standby has a seat", standby.hasSeat)
		require.Equal(t, 10, standby.live())
		standby.Member.Load(standby.Member.State()) // as in a restart
		c.Input(standby, func(out *paxos.Output) { standby.Member.Continue(standby.ProposerID().Incarnation, out) })
		c.setOld(isOld)
		c.filter = nil
		c.await("the standby votes", standby.Member.Voting)
		require.Equal(t, 5, standby.live(), "deleted keys have returned")
	}
}

// A former member that has become a standby may still be taken for a source.
func TestStandbyIsNoSource(t *testing.T) {
	c, standby := withStandby(t, 10)
	cfg, id := standby.View().Config(), paxos.ExchangeID{Incarnation: 99}
	var replied []string
	c.filter = func(e *paxos.Envelope) bool {
		if reply, ok := e.Body.(paxos.Fetched); ok && reply.ID == id {
			replied = append(replied, e.From.Name)
		}
		return true
	}
	for _, to := range []*node{c.Nodes["b"], standby} {
		c.Deliver(paxos.Envelope{From: c.Nodes["a"].Member.Self(), To: to.Member.Self(), Cluster: cfg.Cluster, Epoch: cfg.Epoch,
			Body: paxos.Fetch{ID: id, Keys: []paxos.Key{key(0)}, Room: 1}})
	}
	c.pass(step)
	require.Equal(t, []string{"b"}, replied, "the nodes that serve a pass")
}

// The node has missed the epoch in which it filled a vacant seat, so it votes before it merges.
func TestCopyIsDiscardedInASeatThatVotesAtOnce(t *testing.T) {
	c, standby := withStandby(t, 10)
	cfg := standby.View().Config().Grow()
	cfg = cfg.Add(standby.Member.Self())
	cfg = cfg.Online(cfg.Grow())
	c.Deliver(paxos.Envelope{From: cfg.Seats[0].Node, To: standby.Member.Self(), Body: paxos.ConfigChosen{Config: &cfg}})
	require.True(t, standby.Member.Voting())
	require.Zero(t, standby.live(), "it votes with an unconfirmed copy")
}

func TestStandbyOfOlderMembersIsReadyWithoutData(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.setOld(true)
	c.put(0, 10, 10)
	standby := c.start("s", paxos.Standby)
	c.await("the standby is ready", standby.View().HasData)
	require.Zero(t, standby.View().Behind())
}

func TestSeatlessNodeGetsNoSeat(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.filter = drop[paxos.Holdings]
	seatless := c.start("app", paxos.Seatless)
	c.pass(5000)
	c.filter = nil
	c.pass(5000)
	require.False(t, seatless.hasSeat(), "it has filled a vacant seat")
	require.True(t, seatless.View().Arrived())
	c.start("c", paxos.Ordinary)
	c.awaitMembers("a", "b", "c")
	c.Stop("c")
	leaver := c.Nodes["b"]
	c.Input(leaver, func(out *paxos.Output) { leaver.Leave(c.Now, out) })
	c.pass(30_000)
	require.False(t, seatless.hasSeat(), "it has replaced a member")
	require.Equal(t, paxos.Left, leaver.View().Departure(), "a clean stop waits for it")
}

// A copy takes far longer than the old members may wait.
func TestSurgeDeployOfStandbysHandsOverQuickly(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.put(0, 1500, 9000)
	c.rate = 500
	x, y, z := c.start("x", paxos.Standby), c.start("y", paxos.Standby), c.start("z", paxos.Standby)
	copying := c.await("all are ready", func() bool { return x.View().HasData() && y.View().HasData() && z.View().HasData() })
	require.Greater(t, copying, int64(20_000))
	for _, n := range c.All()[:3] {
		c.Input(n, func(out *paxos.Output) { n.Leave(c.Now, out) })
	}
	handover := c.await("the old members have stopped", func() bool {
		for _, n := range c.All() {
			if n.View().Departure() == paxos.Left {
				c.Stop(n.name)
			}
		}
		return len(c.Nodes) == 3
	})
	require.Less(t, handover, int64(5000))
	c.awaitMembers("x", "y", "z")
	c.rate = 0
	c.pass(1000)
	c.requireCheapReads(1500)
}

func TestHandoverWaitsForHoldersForALimitedTime(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	x, y := c.start("x", paxos.Standby), c.start("y", paxos.Standby)
	c.pass(1000)
	for _, n := range c.All()[:3] {
		n.SetDispensable(n.View().Config().Epoch)
		c.Input(n, func(out *paxos.Output) { n.Leave(c.Now, out) })
	}
	require.Less(t, c.await("the first handover", x.hasSeat), int64(1000))
	require.InDelta(t, 5500, c.await("the second handover", y.hasSeat), 1000, "the wait for holders")
}
