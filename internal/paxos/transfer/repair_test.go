package transfer_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestReturningMemberGetsMissedWrites(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.put(0, 100, 10)
	late := c.suspend("c")
	c.put(100, 300, 2000)
	c.change(paxos.Swap, 0, 10)
	c.change(paxos.Delete, 10, 20)
	c.Join(late)
	c.pass(2 * step)
	require.Positive(t, late.View().Behind(), "the member is not reported as behind")
	c.awaitMembers("a", "b", "c")
	require.Equal(t, 290, late.live())
	require.Equal(t, paxos.Value("changed"), late.View().Remembered(key(0)).Value, "a stale read")
	entries, _ := late.View().Copied()
	require.EqualValues(t, 220, entries)
}

func TestProgressFollowsTheCopiedEntries(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	late := c.suspend("c")
	c.put(0, 200, 9000)
	c.Join(late)
	c.await("half is copied", func() bool { return late.live() >= 100 })
	require.InDelta(t, 200-late.live(), late.View().Behind(), 20)
}

func TestPeriodicPassRepairsLostMessages(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.filter = func(e *paxos.Envelope) bool { return e.To.Name != "c" }
	c.put(0, 50, 10)
	c.filter = nil
	require.Zero(t, c.Nodes["c"].live())
	c.pass(7000)
	require.Equal(t, 50, c.Nodes["c"].live(), "the member stays behind")
}

func TestCopyAgeCoversWritesMissedDuringAPass(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	spare, late := c.start("d", paxos.Ordinary), c.Nodes["c"]
	c.rate = 1000
	c.filter = func(e *paxos.Envelope) bool {
		_, isRound := paxos.KeyOf(e.Body)
		return !isRound || e.To.Name != "c"
	}
	for i := range 100 {
		c.put(i, i+1, 9000)
	}
	c.await("a pass copies", func() bool { return late.live() > 0 })
	c.put(100, 120, 10)
	require.Less(t, late.live(), 100, "the pass has ended")

	written := c.Now
	c.await("the copy is newer than the writes", func() bool { return late.View().CopyAge(c.Now) <= c.Now-written })
	require.Equal(t, 120, late.live(), "the member lacks older writes")
	require.Zero(t, spare.View().CopyAge(c.Now))
}

func TestMemberInVacantSeatGetsAllEntries(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.put(0, 50, 10)
	added := c.start("c", paxos.Ordinary)
	c.awaitMembers("a", "b", "c")
	require.Equal(t, 50, added.live())
}

// Only one of the two voters is connected, so the votes prove nothing.
func TestUnprovenEntriesAreSettled(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	late := c.suspend("c")
	c.put(0, 50, 10)
	c.suspend("b")
	c.Join(late)
	c.pass(3000)
	require.Equal(t, 50, late.live(), "the member stays behind")
	require.Zero(t, late.View().Behind())
}

func TestCatchUpCostsATenthOfAMerge(t *testing.T) {
	for name, data := range map[string]struct{ keys, valueBytes int }{"small": {20_000, 16}, "large": {1000, 9000}} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "a", "b", "c")
			c.put(0, data.keys, data.valueBytes)
			late := c.suspend("c")
			c.put(data.keys, data.keys+data.keys/100, data.valueBytes)
			c.pass(step)
			catchUp := c.bytesOf(func() {
				c.Join(late)
				c.awaitMembers("a", "b", "c")
			})
			require.Equal(t, c.Nodes["a"].live(), late.live())
			merge := c.bytesOf(func() {
				c.Stop("c")
				c.start("c", paxos.Ordinary)
				c.awaitMembers("a", "b", "c")
			})
			t.Logf("%d bytes to catch up, %d to merge", catchUp, merge)
			require.Less(t, catchUp, merge/10, "bytes to catch up")
		})
	}
}

func TestIdleTrafficDoesNotGrowWithTheData(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.put(0, 3000, 10)
	c.pass(1000)
	c.writes = 0
	require.Less(t, c.bytesOf(func() { c.pass(60_000) }), 10_000, "bytes of an idle minute")
	require.Zero(t, c.writes)
}

// On a link of 8 Mbit/s, the largest reply would take a second.
func TestRepairYieldsToRequests(t *testing.T) {
	catchUp := func(withRequests bool) (took, slowest int64) {
		c := newCluster(t, "a", "b", "c")
		late := c.suspend("c")
		c.put(0, 1000, 9000)
		c.rate = 1000
		c.Join(late)
		began := c.Now
		for i := 1000; withRequests && !c.hasMembers("a", "b", "c"); i++ {
			slowest = max(slowest, c.put(i, i+1, 10))
		}
		c.awaitMembers("a", "b", "c")
		return c.Now - began, slowest
	}
	alone, _ := catchUp(false)
	shared, slowest := catchUp(true)
	require.Less(t, slowest, int64(150), "the slowest put")
	require.Greater(t, shared, alone*3/2, "the repair does not pause")
}

// requireCheapReads requires that each node reads the first keys in one round trip, without a
// write.
func (c *cluster) requireCheapReads(keys int) {
	c.writes = 0
	for _, n := range c.All() {
		require.EqualValues(c.t, 2*step, c.each(n, 0, keys, get), "duration of a read")
		for _, r := range c.Results {
			require.Equal(c.t, paxos.Found, r.Kind)
		}
	}
	require.Zero(c.t, c.writes, "reads have written")
}

func TestReadsAreCheapAfterAllMembersAreReplaced(t *testing.T) {
	for _, isOld := range []bool{false, true} {
		c := newCluster(t, "a", "b", "c")
		c.setOld(isOld)
		c.put(0, 200, 9000)
		sent := c.bytesOf(func() {
			for _, name := range []string{"a", "b", "c"} {
				c.Stop(name)
				c.start(name, paxos.Ordinary)
				c.awaitMembers("a", "b", "c")
			}
		})
		if !isOld {
			require.Less(t, sent, 200*9000*7/2, "bytes of three merges")
		}
		c.setOld(false)
		c.awaitMembers("a", "b", "c")
		c.requireCheapReads(200)
	}
}

// The first reply claims that all cells are equal, as after a collision of their abridged digests.
func TestCollisionOfCellsLosesNoEntry(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.put(0, 1, 10)
	c.Stop("c")
	fresh, collided := c.start("c", paxos.Ordinary), map[string]bool{}
	c.filter = func(e *paxos.Envelope) bool {
		if d, ok := e.Body.(paxos.Difference); ok && !collided[e.From.Name] {
			d.Slots[0], collided[e.From.Name] = paxos.SlotDifference{Omitted: c.Nodes["a"].Acceptor.Digest()}, true
		}
		return true
	}
	c.await("it votes", fresh.Member.Voting)
	require.Len(t, collided, 2)
	require.Equal(t, 1, fresh.live(), "the merge has lost an entry")
}

// A retried write needs them to notice that its entry may have been erased.
func TestMergeTakesOverCollectedBallots(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.put(0, 1, 10)
	c.change(paxos.Delete, 0, 1)
	source, slot := c.Nodes["b"].Acceptor, paxos.SlotOf(key(0))
	c.await("the tombstone is collected", func() bool { return !source.Collected(slot).IsZero() })
	c.Stop("c")
	fresh := c.start("c", paxos.Ordinary)
	c.await("it votes", fresh.Member.Voting)
	require.Equal(t, source.Collected(slot), fresh.Acceptor.Collected(slot), "the collected ballot")
}

// A promise changes no digest, so the merge lists no slot for it.
func TestMergeTakesOverPromises(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	proposer, cfg := c.Nodes["c"].ProposerID(), c.Nodes["c"].View().Config()
	promised := paxos.Ballot{Counter: 1 << 61, Proposer: proposer}
	c.Deliver(paxos.Envelope{From: proposer, To: cfg.Seats[0].Node, Cluster: cfg.Cluster, Epoch: cfg.Epoch,
		Body: paxos.Prepare{Key: key(0), Ballot: promised}})
	c.Stop("c")
	successor := c.start("c", paxos.Ordinary)
	c.await("the successor votes", successor.Member.Voting)
	require.False(t, successor.Acceptor.Promised(key(0)).Less(promised), "a promise was lost")
}

func TestLargeSlotIsListedInShortReplies(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	long, keys := paxos.Key(make([]byte, 20_000)), 0
	for i := 0; keys < 30; i++ {
		if k := key(i) + long; paxos.SlotOf(k)%128 == 0 {
			c.Begin(c.Nodes["a"], paxos.Request{Kind: paxos.Put, Key: k, Value: "v"})
			keys++
		}
	}
	c.pass(100)
	c.Stop("c")
	fresh, partial := c.start("c", paxos.Ordinary), 0
	c.filter = func(e *paxos.Envelope) bool {
		require.Less(t, paxos.Weight(e.Body), 600_000)
		if d, ok := e.Body.(paxos.Difference); ok && d.Slots[len(d.Slots)-1].To != "" {
			partial++
		}
		return true
	}
	c.await("it votes", fresh.Member.Voting)
	require.Positive(t, partial)
	require.Equal(t, keys, fresh.live(), "the merge has lost an entry")
}
