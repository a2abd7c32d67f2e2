package machine

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// newLabFullOfTombstones returns a cluster in which c is down, and tombstones have filled a. The
// key "kept" exists. No pass completes, so the seat of c is not vacated while drop is set. The
// members named in older cannot vacate it at all.
func newLabFullOfTombstones(t *testing.T, older ...string) (l vacancyLab, kept paxos.Rev) {
	l = newVacancyLab(t, "abc")
	for _, name := range older {
		l.down(name)
		l.capabilities[name] = withoutVacating()
		l.up(name)
		l.Run(checkTime)
	}
	kept = l.create("kept")
	l.drop = is[paxos.SummaryRequest]
	l.down("c")
	l.churn()
	l.limitMemory(churnKeys * keyBytes * 21 / 20) // less would delay new tombstones
	l.Run(checkTime)
	for _, name := range []string{"a", "b"} {
		require.True(t, l.Nodes[name].View().RefusesGrowth(), name)
	}
	return l, kept
}

func withoutVacating() []paxos.Capability {
	return slices.DeleteFunc(paxos.Supported(), func(c paxos.Capability) bool { return c == paxos.CapVacate })
}

var newKey = paxos.Request{Kind: paxos.Put, Key: "new", Value: "v"}

func TestWriteWaitsUntilTombstonesAreCollected(t *testing.T) {
	for _, name := range []string{"a", "b"} {
		l, _ := newLabFullOfTombstones(t)
		put := l.Begin(l.Nodes[name], newKey)
		l.Run(time.Minute.Milliseconds())
		require.NotContains(t, l.Results, put, "the put has not waited")
		require.Equal(t, capacity.WaitForCollection, l.Nodes[name].RoomWait(put))
		require.Nil(t, l.Nodes["a"].Acceptor.Entry(newKey.Key))

		l.drop = nil
		l.await("the put ends", func() bool {
			a := l.Nodes["a"]
			l.Input(a, func(out *paxos.Output) { a.CollectHeld(l.Now, churnKeys, out) })
			return l.Results[put].Kind != 0
		})
		require.True(t, l.Results[put].Mine, "the put has ended as %v", l.Results[put].Kind)
	}
}

func TestWaitForRoomEndsWithRefusalIfNoSeatCanBeVacated(t *testing.T) {
	l, _ := newLabFullOfTombstones(t, "b")
	records, _ := l.held()
	put := l.Begin(l.Nodes["a"], newKey)
	l.Run(paxos.DefaultTiming.Replace - checkTime)
	require.Equal(t, capacity.WaitUncertain, l.Nodes["a"].RoomWait(put), "it has not outlasted a restart")
	l.Run(2 * checkTime)
	require.Equal(t, paxos.Full, l.Results[put].Kind, "the result after the wait")
	after, _ := l.held()
	require.Equal(t, records, after, "the put has left a promise")
}

func TestWriteThatWaitsForRoomDelaysNoDelete(t *testing.T) {
	l, kept := newLabFullOfTombstones(t)
	swap := l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Swap, Key: "kept", Rev: kept, Value: "longer"})
	l.Run(paxos.DefaultTiming.Round)
	require.NotContains(t, l.Results, swap)
	require.True(t, l.do(paxos.Request{Kind: paxos.Delete, Key: "kept", Rev: kept}).Mine)
	l.Run(checkTime)
	require.Equal(t, paxos.NotFound, l.Results[swap].Kind)
}

func TestOlderNodeReceivesTheSpaceWithoutForecast(t *testing.T) {
	l, _ := newLabFullOfTombstones(t)
	l.capabilities["d"] = withoutVacating()
	l.up("d")
	l.Run(checkTime)
	require.True(t, l.Nodes["d"].View().Space("a").Full)
}

// The member a lacks a key that b has copied, and tombstones alone have taken it beyond the end of
// overwrites.
func TestTombstonesDoNotPreventThePassThatFreesThem(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.drop = is[paxos.SummaryRequest]
	b := l.Nodes["b"]
	missed := &paxos.Entry{Rev: paxos.Rev{Counter: 1, Proposer: b.Member.Self()}, Value: "v", Ties: paxos.MutableTies}
	l.Input(b, func(out *paxos.Output) { b.Acceptor.StoreProven(newKey.Key, missed.Rev, missed, out) })
	l.down("c")
	l.churn()
	a := l.Nodes["a"]
	used := a.View().Footprint()
	l.Input(a, func(out *paxos.Output) {
		a.SetLimits(l.Now, capacity.Limits{Disk: used * 100 / 99, DiskUsed: used, Durable: used}, out)
	})
	l.Run(checkTime)
	gauge := a.View().Space("a").Gauges[paxos.Disk]
	require.Greater(t, gauge.Used, gauge.Limit+gauge.Margin/2)
	require.Nil(t, a.Acceptor.Entry(newKey.Key))

	l.drop = nil
	l.await("the seat is vacated", func() bool { return len(a.View().Config().Vacated()) == 1 })
	require.True(t, a.Acceptor.Entry(newKey.Key).Live())
}
