package observer

import (
	"maps"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

const k = paxos.Key(prefix + "k")

// This holds on a member, on a spare, and for a holder of everything tied to its node. One
// unresponsive member causes no notification.
func TestHolderNotifiedBeforeSilenceTimeout(t *testing.T) {
	c := newCluster(t)
	members, spare := c.seated()
	for _, n := range []*testNode{members[0], spare} {
		c.UnmuteAll()
		c.pass(validity)
		key := k + paxos.Key(n.name)
		x, all := n.own(confirm.Target{Key: key, Rev: n.put(key, n.tie())}), n.own(confirm.Target{})
		c.stays(x, all)
		others := members[len(members)-2:]
		c.Mute(n, others[0])
		c.stays(x, all)
		c.Mute(n, others[1])
		c.within(validity, false, x, all)
		again := n.own(confirm.Target{Key: key, Rev: x.Rev})
		c.within(validity, false, again)
		require.Equal(t, int64(math.MaxInt64), n.w.Due(), "nothing is left to do")
	}
}

func TestHolderNotifiedAtOnceWhenConnectionsClose(t *testing.T) {
	c := newCluster(t)
	members, _ := c.seated()
	n := members[0]
	x := n.own(confirm.Target{Key: k, Rev: n.put(k, n.tie())})
	c.pass(1000)
	c.Partition(n, members[1])
	c.pass(1000)
	require.Zero(t, x.at)
	c.Partition(n, members[2])
	c.within(1, false, x)
}

// The notification is immediate on a member and prompt on a spare, even if the erasure preceded the
// registration.
func TestHolderNotifiedOfErasure(t *testing.T) {
	c := newCluster(t)
	members, spare := c.seated()
	for _, late := range []int64{0, 10 * confirm.WatchDelay} { // notified before and after its key is watched
		rev := members[0].put(k, members[0].tie())
		hears, asks := members[1].own(confirm.Target{Key: k, Rev: rev}), spare.own(confirm.Target{Key: k, Rev: rev})
		c.pass(late)
		require.Zero(t, hears.at+asks.at)
		members[0].start(paxos.Request{Kind: paxos.Release, Key: k, Rev: rev})
		c.within(5, true, hears)
		c.within(500, true, asks)
		c.within(5, true, members[1].own(confirm.Target{Key: k, Rev: rev}))
		c.within(500, true, spare.own(confirm.Target{Key: k, Rev: rev}))
	}
	for _, n := range c.All() {
		require.Equal(t, int64(math.MaxInt64), n.w.Due())
		require.True(t, n.w.tracker.IsIdle())
	}
}

// The holder keeps an entry that is tied to another node while a quorum replies, whichever members
// have lost that node.
func TestHolderOfEntryTiedElsewhereNeedsOnlyQuorum(t *testing.T) {
	c := newCluster(t)
	members, spare := c.seated()
	n := members[0]
	x := n.own(confirm.Target{Key: k, Rev: n.put(k, spare.tie())})
	c.Partition(spare, n)
	c.stays(x)
	c.Partition(spare, members[1])
	c.within(1000, true, x)
}

// The members merge before they vote again, which is no loss for a holder.
func TestResizeNotifiesNoHolder(t *testing.T) {
	for _, sizes := range [][]int{{4}, {5, 3}} {
		c := newCluster(t)
		members, spare := c.seated()
		owners := append(slices.Clone(members), spare)
		if sizes[0] == 5 { // the new seats may still be vacant
			for _, n := range members {
				c.Partition(n, spare)
			}
			c.pass(2 * validity)
			owners = members
		}
		var all []*told
		for _, n := range owners {
			mine, theirs := k+paxos.Key(n.name), k+k+paxos.Key(n.name)
			all = append(all, n.own(confirm.Target{Key: mine, Rev: n.put(mine, n.tie())}), n.own(confirm.Target{Key: theirs, Rev: n.put(theirs, members[0].tie())}))
		}
		c.pass(1000)
		for _, size := range sizes {
			members[0].step(func(out *paxos.Output) { members[0].Resize(members[0].time(), size, out) })
			c.stays(all...)
			require.Equal(t, size, members[0].Member.Config().Size)
		}
	}
}

func TestHolderOfPermanentEntryIsNeverNotified(t *testing.T) {
	c := newCluster(t)
	members, _ := c.seated()
	x := members[0].own(confirm.Target{Key: k, Rev: members[0].put(k)})
	c.pass(1000)
	c.Partition(members[0], members[1])
	c.Partition(members[0], members[2])
	c.stays(x)
	x.remove()
	x.remove()
	require.True(t, members[0].w.feeds.IsIdle())
}

// The local clock alone does not count. One wrong clock and one disconnected member are no quorum.
func TestHolderNotifiedWhenQuorumPassesDeadline(t *testing.T) {
	c := newCluster(t)
	members, _ := c.seated()
	n := members[0]
	c.ClockOffset[n.name] = -3000
	until := c.Now + 2000
	time := paxos.Tie{Kind: paxos.TieTime, Deadline: until}
	x, both := n.own(confirm.Target{Key: k, Rev: n.put(k, time)}), n.own(confirm.Target{Key: k + "2", Rev: n.put(k+"2", n.tie(), time)})
	c.pass(until - c.Now - 1)
	require.Zero(t, x.at+both.at)
	c.within(2, true, x, both)

	c.ClockOffset[n.name], c.ClockOffset[members[1].name] = 0, 1e6
	time.Deadline = c.Now + 1e5
	both = n.own(confirm.Target{Key: k + "3", Rev: n.put(k+"3", n.tie(), time)})
	c.stays(both)
	c.Partition(n, members[2])
	c.stays(both)
}

// There are very many holders, and some are removed meanwhile.
func TestEachHolderNotifiedAtItsOwnDeadline(t *testing.T) {
	c := newCluster(t)
	members, _ := c.seated()
	n, first := members[0], c.Now+2000
	var all []*told
	var deadlines []int64
	for i := range int64(40) {
		key := k + paxos.Key(rune('a'+i))
		until := first + i*7%40*10
		deadlines = append(deadlines, until)
		all = append(all, n.own(confirm.Target{Key: key, Rev: n.put(key, n.tie(), paxos.Tie{Kind: paxos.TieTime, Deadline: until})}))
	}
	for i, x := range all {
		if i%3 == 0 {
			x.remove()
		}
	}
	c.pass(first + 400 - c.Now)
	for i, x := range all {
		if i%3 == 0 {
			require.Zero(t, x.at)
		} else {
			require.True(t, x.erased)
			require.InDelta(t, deadlines[i], x.at, 1)
		}
	}
}

// Confirmations expire by a clock that advances while the process is paused.
func TestHolderNotifiedAfterPause(t *testing.T) {
	c := newCluster(t)
	members, _ := c.seated()
	n := members[0]
	x := n.own(confirm.Target{})
	c.stays(x)
	c.Mute(n, members[1])
	c.Mute(n, members[2])
	c.Now += validity
	c.within(1, false, x)
}

// A spare first reads the ties of the entry. Confirmations that arrive meanwhile still expire on
// time.
func TestSlowReadDoesNotExtendConfirmations(t *testing.T) {
	c := newCluster(t)
	members, spare := c.seated()
	rev := spare.put(k, spare.tie())
	found := paxos.Result{Kind: paxos.Found, Entry: members[0].Acceptor.Holds(k, rev)}
	x := spare.own(confirm.Target{Key: k, Rev: rev})
	s := spare.subscribe(k)
	var reads []paxos.Read
	late := func(ms int) {
		for range ms {
			c.pass(1)
			reads = slices.AppendSeq(reads, maps.Values(spare.reads))
			clear(spare.reads)
		}
	}
	late(validity)
	for _, m := range members {
		c.Mute(spare, m)
	}
	late(validity * 3 / 4)
	for ; len(reads) > 0; late(1) {
		r := reads[0]
		reads = reads[1:]
		spare.step(func(out *paxos.Output) { spare.in.OnReadResult(spare.time(), r, found, true, out) })
	}
	require.Equal(t, []watch.Event{watch.EventOf(k, found.Entry), {Kind: watch.Current}}, s.take(), "the ties were read")
	require.Zero(t, x.at)
	c.within(validity/4, false, x)
}

// The holder registers long after the round that chose its entry.
func TestLateHolderCannotRelyOnVotesOfPut(t *testing.T) {
	c := newCluster(t)
	members, _ := c.seated()
	n := members[0]
	rev := n.put(k, n.tie())
	c.Mute(n, members[1])
	c.Mute(n, members[2])
	c.pass(validity * 3 / 4)
	c.within(validity/2, false, n.own(confirm.Target{Key: k, Rev: rev}))
}

// A member that was disconnected may have suspected the holder's node, and a round may still add
// that to the suspicion of another member. So its confirmation does not count for a while.
func TestHolderNotifiedWhenMembersDisconnectInTurn(t *testing.T) {
	c := newCluster(t)
	members, _ := c.seated()
	n := members[0]
	back := func(key paxos.Key) *told {
		x := n.own(confirm.Target{Key: key, Rev: n.put(key, n.tie())})
		c.pass(1000)
		c.Partition(n, members[1])
		c.pass(1000)
		c.Connect(n, members[1])
		return x
	}
	x := back(k)
	c.pass(1000)
	require.Zero(t, x.at)
	c.Partition(n, members[2])
	c.within(1, false, x)

	c.Connect(n, members[2])
	c.pass(20_000)
	x = back(k + "2")
	c.pass(paxos.MaxSuspicion + 1000)
	c.Partition(n, members[2])
	c.stays(x)
}
