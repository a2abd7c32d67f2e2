package machine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// newWideLab returns a running cluster of the members a, b and so on. Those in old lack
// paxos.CapProvisional.
func newWideLab(t *testing.T, size int, old string) *lab {
	l := newLab(t, size, strings.Split("abcdefg"[:size], "")...)
	l.OnOutput = nil
	l.Run(1000)
	l.DeliverAll()
	for _, n := range l.All() {
		for _, peer := range l.All() {
			names := []paxos.Capability{paxos.CapSwap}
			if !strings.Contains(old, peer.Name()) {
				names = append(names, paxos.CapProvisional)
			}
			l.Input(n, func(out *paxos.Output) { n.SetCapabilities(l.Now, peer.Name(), 1, names, out) })
		}
	}
	return l
}

// hop delivers the messages in flight, but not those that they cause.
func (l *lab) hop() {
	inFlight := l.Queue
	l.Queue = nil
	for _, e := range inFlight {
		l.Deliver(e)
	}
}

// roundTrips returns the number of round trips until an operation has its result, which must not
// take a timeout.
func (l *lab) roundTrips(id paxos.OpID) int {
	for hops := 0; ; hops++ {
		if _, done := l.Results[id]; done {
			return (hops + 1) / 2
		}
		require.NotEmpty(l.t, l.Queue, "the operation waits for a timer")
		l.hop()
	}
}

// cost runs an operation on the key k, and returns its entry and its round trips and messages as
// text.
func (l *lab) cost(node string, r paxos.Request) (*paxos.Entry, string) {
	messages := 0
	l.Route = func(e paxos.Envelope) bool {
		if _, runs := l.Nodes[e.To.Name]; runs {
			messages++
		}
		return l.Reachable(e.From.Name, e.To.Name)
	}
	defer func() { l.Route = nil }()
	r.Key = "k"
	id := l.Begin(l.Nodes[node], r)
	trips := l.roundTrips(id)
	l.DeliverAll()
	return l.Results[id].Entry, fmt.Sprintf("%d/%d", trips, messages)
}

var mutablePut = paxos.Request{Kind: paxos.Put, Key: "k", Value: "v", Ties: []paxos.Tie{paxos.Mutable}}

func TestWritesTakeOneRoundTripAtAnySize(t *testing.T) {
	for _, c := range []struct {
		size      int
		down, old string
		// want has the round trips and messages of a put, a swap, a release, and a put over the
		// tombstone.
		want string
	}{
		{3, "", "", "1/6 1/6 1/6 1/6"},
		{4, "", "", "1/9 1/9 1/12 1/9"},
		{5, "", "", "1/12 1/12 1/16 1/12"},
		{5, "e", "", "1/9 1/9 1/12 1/9"},
		{7, "g", "", "1/15 1/15 1/20 1/15"},
		{4, "d", "", "2/10 2/10 2/10 2/10"},
		{5, "de", "", "2/10 2/10 2/10 2/10"},
		{5, "", "e", "2/20 2/20 2/20 2/20"},
		{5, "e", "e", "2/15 2/15 2/15 2/15"},
	} {
		l := newWideLab(t, c.size, c.old)
		for _, name := range c.down {
			l.Stop(string(name))
		}
		l.DeliverAll()
		e, put := l.cost("a", mutablePut)
		e, swap := l.cost("b", paxos.Request{Kind: paxos.Swap, Rev: e.Rev, Value: "w"})
		_, release := l.cost("a", paxos.Request{Kind: paxos.Release, Rev: e.Rev})
		_, again := l.cost("c", mutablePut)
		require.Equal(t, c.want, strings.Join([]string{put, swap, release, again}, " "), "%+v", c)
	}
}

// The rival's Prepare arrives first at none, some or all of the other members.
func TestContendedPutTakesNoMoreThanOrdinaryRound(t *testing.T) {
	for _, rivalFirst := range []string{"", "b", "bc", "cd", "bcd"} {
		l := newWideLab(t, 5, "")
		l.Begin(l.Nodes["a"], mutablePut)
		l.Now++
		higher := l.Begin(l.Nodes["e"], mutablePut)
		isLate := func(e paxos.Envelope) int {
			if e.From.Name == "a" && !strings.Contains(rivalFirst, e.To.Name) {
				return 1
			}
			return 0
		}
		slices.SortStableFunc(l.Queue, func(x, y paxos.Envelope) int { return isLate(x) - isLate(y) })
		require.LessOrEqual(t, l.roundTrips(higher), 2, rivalFirst)
	}
}

// One member stops responding while its connections stay open. No put waits for it, with five
// members as with three.
func TestSilentMemberDelaysNoPut(t *testing.T) {
	for _, size := range []int{3, 5, 7} {
		l := newWideLab(t, size, "")
		silent := l.Nodes["c"]
		others := slices.DeleteFunc(slices.Clone(l.All()), func(n *labNode) bool { return n == silent })
		for _, n := range others {
			l.Mute(n, silent)
			l.Mute(silent, n)
		}
		for i := range 200 {
			put := paxos.Request{Kind: paxos.Put, Key: benchKey(i), Value: "v"}
			require.Equal(t, 1, l.roundTrips(l.Begin(others[i%len(others)], put)), "put %d with %d members", i, size)
			l.Run(10)
		}
	}
}

// Two members stop responding while their connections stay open. Only the first put waits for them.
func TestSilentMembersDelayOnePut(t *testing.T) {
	l := newWideLab(t, 5, "")
	a := l.Nodes["a"]
	l.Mute(a, l.Nodes["d"])
	l.Mute(a, l.Nodes["e"])
	first := l.Begin(a, paxos.Request{Kind: paxos.Put, Key: "first", Value: "v"})
	l.DeliverAll()
	require.NotContains(t, l.Results, first)
	l.Now += paxos.DefaultTiming.Delays.Rest
	l.Tick(a)
	require.Equal(t, 1, l.roundTrips(first))
	require.True(t, l.Results[first].Mine)
	l.DeliverAll()
	require.Equal(t, 2, l.roundTrips(l.Begin(a, paxos.Request{Kind: paxos.Put, Key: "second", Value: "v"})))

	l.UnmuteAll()
	l.op("a", paxos.Request{Kind: paxos.Put, Key: "third", Value: "v"})
	require.Equal(t, 1, l.roundTrips(l.Begin(a, paxos.Request{Kind: paxos.Put, Key: "fourth", Value: "v"})))
}

func TestGetWaitsForCommitInsteadOfStartingRound(t *testing.T) {
	l := newWideLab(t, 5, "")
	put := l.Begin(l.Nodes["a"], mutablePut)
	l.roundTrips(put)
	commits := l.Queue
	l.Queue = nil
	get := l.Begin(l.Nodes["b"], paxos.Request{Kind: paxos.Get, Key: "k"})
	l.hop()
	l.Queue = append(l.Queue, commits...)
	for e := range l.Pending {
		require.False(t, is[paxos.Prepare](e))
		l.Deliver(e)
	}
	require.Equal(t, l.Results[put].Entry, l.Results[get].Entry)
}

// putWithoutCommit gets an entry chosen by a, b, c and d, of which only a learns that.
func (l *lab) putWithoutCommit(ties ...paxos.Tie) *paxos.Entry {
	l.Mute(l.Nodes["a"], l.Nodes["e"])
	id := l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Put, Key: "k", Value: "v", Ties: ties})
	require.Equal(l.t, 1, l.roundTrips(id))
	l.Queue = nil
	l.UnmuteAll()
	require.Equal(l.t, 1, l.Nodes["b"].Acceptor.ProvisionalVotes())
	return l.Results[id].Entry
}

// sweepTwice runs the two sweeps after which a record is old.
func (l *lab) sweepTwice(n *labNode) {
	for range 2 {
		l.Input(n, func(out *paxos.Output) { n.CollectHeld(l.Now, 10, out) })
		l.Run(l.TickInterval)
	}
}

func TestGetFindsUncommittedEntry(t *testing.T) {
	l := newWideLab(t, 5, "")
	e := l.putWithoutCommit()
	l.Stop("a")
	l.Stop("b")
	require.Equal(t, e, l.op("e", paxos.Request{Kind: paxos.Get, Key: "k"}).Entry)
}

func TestSweepsSettleUncommittedEntry(t *testing.T) {
	l := newWideLab(t, 5, "")
	e := l.putWithoutCommit()
	l.Stop("a")
	l.sweepTwice(l.Nodes["b"])
	for _, n := range l.All() {
		require.Equal(t, e, n.Acceptor.Final("k"))
		require.Zero(t, n.Acceptor.ProvisionalVotes())
	}
}

func TestProvisionalVotesOutlastSweepsWithoutQuorum(t *testing.T) {
	l := newWideLab(t, 5, "")
	e := l.putWithoutCommit()
	b := l.Nodes["b"]
	for _, name := range []string{"a", "c", "d"} {
		l.Stop(name)
	}
	l.sweepTwice(b)
	require.Equal(t, e, b.Acceptor.Answer(l.Now, b.Member.Config(), paxos.Query{Key: "k"}).Vote.Provisional.Proposed())
}

func TestInventoriesListUncommittedEntry(t *testing.T) {
	l := newWideLab(t, 5, "")
	e, b := l.putWithoutCommit(), l.Nodes["b"].Acceptor
	start := b.Inventory(paxos.InventoryRequest{}).Next
	require.Equal(t, []paxos.HeldRev{{Key: "k", Rev: e.Rev}}, b.Inventory(paxos.InventoryRequest{From: start}).Held)
	start.Ordered, start.Bytes = true, 1<<10
	require.Equal(t, []paxos.HeldRev{{Key: "k"}}, b.Inventory(paxos.InventoryRequest{From: start}).Held)
}

// Store.EndProcess waits until the members watch no tie to the process, so they must watch it from
// their first vote on.
func TestUncommittedEntryEndsWithItsTie(t *testing.T) {
	l := newWideLab(t, 5, "")
	tie := paxos.Tie{Kind: paxos.TiePID, Subject: "p", Node: "a", Creation: 1}
	l.putWithoutCommit(tie)
	require.Equal(t, []paxos.Tie{tie}, slices.Collect(l.Nodes["b"].Acceptor.Ties.All()))
	l.Stop("a")
	l.Run(1000)
	for _, n := range l.All() {
		require.Empty(t, slices.Collect(n.Acceptor.Ties.All()))
		require.True(t, n.Acceptor.HoldsTombstone("k"))
	}
}

// In the end, no member of the remaining quorum has voted for the entry.
func TestMergesKeepUncommittedEntry(t *testing.T) {
	l := newWideLab(t, 5, "")
	e := l.putWithoutCommit()
	for _, name := range []string{"a", "b"} {
		l.Stop(name)
		l.start(name, 2, 5)
		l.Run(5000)
	}
	l.Stop("c")
	l.Stop("d")
	require.Equal(t, e, l.op("e", paxos.Request{Kind: paxos.Get, Key: "k"}).Entry)
}

// In a resize, the member is one of the quorum that it merges.
func TestMergeCountsOwnProvisionalVote(t *testing.T) {
	l := newWideLab(t, 5, "")
	e, b := l.putWithoutCommit(), l.Nodes["b"].Acceptor
	source := l.Nodes["c"].Acceptor.Snapshot(paxos.SlotOf("k")).State
	require.Nil(t, b.Entry("k"))
	b.MergeProvisional(1, source, acceptor.Sightings{}, new(paxos.Output))
	require.Equal(t, e, b.Entry("k"))
}

// The votes need three of their kind, which in the end is more than a quorum.
func TestShrinkingKeepsUncommittedEntry(t *testing.T) {
	l := newWideLab(t, 7, "")
	e := l.putWithoutCommit()
	b := l.Nodes["b"]
	for i, name := range []string{"a", "e", "f", "g"} {
		l.Stop(name)
		l.Run(100)
		l.Input(b, func(out *paxos.Output) { b.Resize(l.Now, 6-i, out) })
		l.Run(1000)
		require.Equal(t, 6-i, b.Member.Config().Size)
	}
	l.Stop("d")
	require.Equal(t, e, l.op("b", paxos.Request{Kind: paxos.Get, Key: "k"}).Entry)
}
