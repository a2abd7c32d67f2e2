package machine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// vacancyLab is a diskLab whose nodes have all capabilities.
type vacancyLab struct{ *diskLab }

// smallMemory is the room of which the tombstones of one churn take more than their share.
const (
	smallMemory = 1 << 20
	churnKeys   = 20
	keyBytes    = 10_000
)

func newVacancyLab(t *testing.T, members string) vacancyLab {
	l := vacancyLab{&diskLab{lab: newLab(t, len(members)), size: len(members), dirs: make(map[string]directory),
		capabilities: make(map[string][]paxos.Capability)}}
	for name := range strings.SplitSeq("abcde", "") {
		l.capabilities[name] = paxos.Supported()
	}
	l.up(members)
	l.Run(checkTime)
	require.Equal(t, members, l.voters())
	return l
}

// limitMemory sets the memory of a. The other nodes have no limit, so only a proposes a vacancy.
func (l vacancyLab) limitMemory(bytes int64) {
	a := l.Nodes["a"]
	l.Input(a, func(out *paxos.Output) { a.SetLimits(l.Now, capacity.Limits{Memory: bytes}, out) })
}

// do runs a request on a, and returns its result.
func (l vacancyLab) do(r paxos.Request) paxos.Result {
	op := l.Begin(l.Nodes["a"], r)
	l.Run(checkTime)
	require.Contains(l.t, l.Results, op)
	return l.Results[op]
}

func (l vacancyLab) create(key paxos.Key) paxos.Rev {
	return l.do(paxos.Request{Kind: paxos.Put, Key: key, Value: "v", Ties: paxos.MutableTies}).Entry.Rev
}

// churn creates and deletes new keys.
func (l vacancyLab) churn() {
	puts := make(map[paxos.OpID]paxos.Key)
	first := l.LastOp + 1
	for i := range churnKeys {
		key := paxos.Key(fmt.Sprint(l.Now, "/", i, strings.Repeat("x", keyBytes)))
		puts[l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Put, Key: key, Value: "v", Ties: paxos.MutableTies})] = key
	}
	l.Run(checkTime)
	for op := first; op < first+churnKeys; op++ {
		require.True(l.t, l.Results[op].Mine, "the put has ended as %v", l.Results[op].Kind)
		l.Begin(l.Nodes["a"], paxos.Request{Kind: paxos.Delete, Key: puts[op], Rev: l.Results[op].Entry.Rev})
	}
	l.Run(2 * checkTime)
}

// sweep runs the sweeps after which all old tombstones are collected, if they can be.
func (l vacancyLab) sweep() {
	for range 3 {
		for _, n := range l.All() {
			l.Input(n, func(out *paxos.Output) { n.CollectHeld(l.Now, 8*churnKeys, out) })
		}
		l.Run(2 * checkTime)
	}
}

func (l vacancyLab) config() *paxos.Config { return l.Nodes["a"].Member.Config() }

func (l vacancyLab) vacated() string { return strings.Join(paxos.Names(l.config().Vacated()), "") }

// vacate stops members, and creates tombstones until their seats are vacated.
func (l vacancyLab) vacate(names string) {
	l.limitMemory(smallMemory)
	l.down(names)
	l.churn()
	l.sweep()
	require.Equal(l.t, names, l.vacated())
}

func (l vacancyLab) resize(size int) {
	a := l.Nodes["a"]
	l.Input(a, func(out *paxos.Output) {
		a.Resize(l.Now, size, out)
		require.Empty(l.t, out.Resized, "the resize is refused")
	})
}

func TestTombstonesAreCollectedWhileMinorityIsDown(t *testing.T) {
	for members, absent := range map[string]string{"abc": "c", "abcd": "d", "abcde": "de"} {
		t.Run(members, func(t *testing.T) {
			l := newVacancyLab(t, members)
			l.vacate(absent)
			l.churn()
			_, tombstones := l.held()
			require.Zero(t, tombstones)
			require.Equal(t, len(members), l.config().Size)
		})
	}
}

func TestFormerMemberReturnsWithoutDeletedKeys(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.create("kept")
	deleted := l.create("deleted")
	id := l.Nodes["c"].Member.Self()
	l.vacate("c")
	l.create("new")
	require.True(t, l.do(paxos.Request{Kind: paxos.Delete, Key: "deleted", Rev: deleted}).Mine)
	require.Nil(t, l.Nodes["a"].Acceptor.Entry("deleted"), "the tombstone is collected")

	l.up("c")
	c := l.Nodes["c"]
	require.True(t, c.Acceptor.Entry("deleted").Live())
	l.Run(2 * checkTime)
	require.Equal(t, "abc", l.voters())
	require.True(t, l.config().Has(id))
	require.Nil(t, c.Acceptor.Entry("deleted"))
	require.True(t, c.Acceptor.Entry("kept").Live())
	require.True(t, c.Acceptor.Entry("new").Live())
	copied, _ := c.View().Copied()
	require.EqualValues(t, 1, copied)
}

// A member whose disk is full or hangs stays connected.
func TestSeatOfStalledMemberIsVacatedUntilItsDiskWorks(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.create("kept")
	l.limitMemory(smallMemory)
	l.stalled = "c"
	l.churn()
	l.await("the seat is vacated", func() bool { return l.vacated() == "c" })
	l.sweep()
	for _, name := range []string{"a", "b"} {
		_, tombstones, _ := l.Nodes[name].Acceptor.Held()
		require.Zero(t, tombstones)
	}
	l.Run(10 * paxos.DefaultTiming.Replace)
	require.EqualValues(t, 2, l.config().Epoch)

	l.stalled = ""
	l.Run(3 * checkTime)
	require.Equal(t, "abc", l.voters())
	require.Empty(t, l.vacated())
}

func TestSeatOfMemberWithoutRoomToMergeIsVacated(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.do(paxos.Request{Kind: paxos.Put, Key: "kept", Value: paxos.Value(strings.Repeat("v", 2*smallMemory))})
	l.limitMemory(smallMemory)
	l.wipe("c")
	l.up("c")
	c := l.Nodes["c"]
	l.Input(c, func(out *paxos.Output) { c.SetLimits(l.Now, capacity.Limits{Disk: smallMemory / 8}, out) })
	l.Run(checkTime)
	require.True(t, l.config().Has(c.Member.Self()))
	require.Equal(t, "ab", l.voters())
	l.churn()
	l.Run(2 * paxos.DefaultTiming.Replace)
	require.Equal(t, "c", l.vacated())
	require.EqualValues(t, 3, l.config().Epoch)
}

func TestSpareTakesVacatedSeat(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.create("kept")
	l.vacate("c")
	l.up("d")
	l.Run(paxos.DefaultTiming.Replace + 2*checkTime)
	require.Equal(t, "abd", l.voters())
	require.True(t, l.Nodes["d"].Acceptor.Entry("kept").Live())
}

// A salvage relies on it to omit the deleted keys of the former member.
func TestDirectoryShowsTheLastPassInItsSeat(t *testing.T) {
	l := newVacancyLab(t, "abc")
	caughtUp := func(name string) paxos.Epoch { return l.Nodes[name].Member.State().CaughtUp }
	l.vacate("c")
	l.up("c")
	l.Run(5 * checkTime)
	l.down("abc")
	l.up("c")
	require.EqualValues(t, 3, caughtUp("c"), "after a restart")

	l.up("ab")
	l.Run(checkTime)
	l.vacate("c")
	l.drop = is[paxos.SummaryRequest]
	l.up("c")
	l.Run(2 * checkTime)
	require.Equal(t, []paxos.Epoch{4, 0}, []paxos.Epoch{caughtUp("a"), caughtUp("c")}, "before the passes of epoch 5")
}

func TestSeatIsKeptWhileTombstonesHaveRoom(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.limitMemory(100 * smallMemory)
	l.down("c")
	l.drop = func(e paxos.Envelope) bool {
		require.False(t, is[paxos.VacancyRequest](e))
		return false
	}
	l.churn()
	l.Run(10 * paxos.DefaultTiming.Replace)
	require.EqualValues(t, 1, l.config().Epoch)
}

func TestRestartKeepsSeatUnlessTombstonesThreatenRoom(t *testing.T) {
	for memory, vacated := range map[int64]string{smallMemory: "", smallMemory / 3: "c"} {
		l := newVacancyLab(t, "abc")
		l.drop = func(e paxos.Envelope) bool {
			key, _ := paxos.KeyOf(e.Body)
			return key != "" && e.To.Name == "c"
		}
		l.churn()
		l.down("c")
		l.limitMemory(memory)
		l.Run(paxos.DefaultTiming.Replace - checkTime)
		require.Equal(t, vacated, l.vacated())
		l.Run(2 * checkTime)
		require.Equal(t, "c", l.vacated())
	}
}

// An entry of a and c would otherwise have a single copy.
func TestSeatIsVacatedOnlyAfterPass(t *testing.T) {
	l := newVacancyLab(t, "abc")
	isBlocked := true
	l.drop = func(e paxos.Envelope) bool {
		key, _ := paxos.KeyOf(e.Body)
		_, isPass := e.Body.(paxos.SummaryRequest)
		return isBlocked && (isPass || key == "missed" && e.To.Name == "b")
	}
	l.create("missed")
	l.limitMemory(smallMemory)
	l.down("c")
	l.churn()
	l.Run(2 * paxos.DefaultTiming.Replace)
	require.Empty(t, l.vacated())

	isBlocked = false
	l.await("the seat is vacated", func() bool { return l.vacated() == "c" })
	require.True(t, l.Nodes["b"].Acceptor.Entry("missed").Live())
}

func TestSeatIsKeptWhileQuorumNeedsOlderMember(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.capabilities["b"] = slices.DeleteFunc(paxos.Supported(), func(c paxos.Capability) bool { return c == paxos.CapVacate })
	l.down("b")
	l.up("b")
	l.Run(checkTime)
	l.limitMemory(smallMemory)
	l.down("c")
	l.churn()
	l.Run(2 * paxos.DefaultTiming.Replace)
	require.Empty(t, l.vacated())
}

func TestVacatedSeatKeepsCapabilitiesAcrossRestart(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.down("abc")
	l.up("ab")
	l.Run(checkTime)
	l.limitMemory(smallMemory)
	l.churn()
	l.await("the seat is vacated", func() bool { return l.vacated() == "c" })
	for range 2 {
		require.True(t, l.Nodes["a"].Member.AllSupport(paxos.CapTxn))
		l.down("ab")
		l.up("ab")
		l.Run(checkTime)
	}
}

func TestLostDiskBesideVacatedSeatKeepsCluster(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.create("kept")
	deleted := l.create("deleted")
	l.vacate("c")
	l.do(paxos.Request{Kind: paxos.Delete, Key: "deleted", Rev: deleted})
	cluster := l.config().Cluster

	l.wipe("b")
	l.up("bc")
	l.Run(5 * checkTime)
	require.Equal(t, "abc", l.voters())
	require.Equal(t, cluster, l.config().Cluster)
	for _, n := range l.All() {
		require.True(t, n.Acceptor.Entry("kept").Live())
		require.Nil(t, n.Acceptor.Entry("deleted"))
	}
}

// acceptOnlyOnA leaves the vacating of the seat of c accepted by a alone.
func (l vacancyLab) acceptOnlyOnA() {
	l.drop = func(e paxos.Envelope) bool {
		_, isAccept := e.Body.(paxos.ConfigAccept)
		return isAccept && e.To.Name == "b"
	}
	l.limitMemory(smallMemory)
	l.down("c")
	l.churn()
	l.await("a has accepted", func() bool { return l.Nodes["a"].Member.State().Next.Vote.Config != nil })
	require.EqualValues(l.t, 1, l.config().Epoch)
}

func TestAcceptedVacancyIsFinished(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.acceptOnlyOnA()
	l.limitMemory(100 * smallMemory)
	l.up("c")
	l.drop = nil
	l.Run(10 * checkTime)
	require.Nil(t, l.Nodes["a"].Member.State().Next.Vote.Config)
	require.Equal(t, "abc", l.voters())
}

func TestAcceptedVacancyDoesNotEndQuorum(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.acceptOnlyOnA()
	l.down("b")
	l.up("c")
	l.Run(5 * paxos.DefaultTiming.Replace)
	require.Equal(t, "ac", l.voters())
	l.create("k")
}

func TestShrinkRemovesMembersThatNeverMerged(t *testing.T) {
	l := newVacancyLab(t, "abcde")
	l.create("kept")
	l.wipe("de")
	l.drop = func(e paxos.Envelope) bool {
		_, isPass := e.Body.(paxos.SummaryRequest)
		return isPass && e.From.Name > "c"
	}
	l.up("de")
	l.Run(5 * checkTime)
	require.Len(t, l.Nodes["a"].Member.Unmerged(), 2)
	l.down("de")

	l.resize(3)
	l.Run(10 * checkTime)
	require.Equal(t, 3, l.config().Size)
	require.Equal(t, []string{"a", "b", "c"}, paxos.Names(l.config().Acceptors()))
	l.down("c")
	require.Equal(t, paxos.Found, l.do(paxos.Request{Kind: paxos.Get, Key: "kept"}).Kind)
}

func TestShrinkAfterRestartRemovesRetiredMember(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.up("d")
	l.Run(checkTime)
	l.resize(4)
	l.Run(5 * checkTime)
	require.Equal(t, "abcd", l.voters())
	l.resize(5)
	l.Run(5 * checkTime)
	l.down("abcd")
	l.up("abc")
	l.Run(2 * checkTime)

	l.resize(3)
	l.Run(10 * checkTime)
	require.Equal(t, 3, l.config().Size)
	require.Equal(t, "abc", l.voters())
}

func TestRecoveryCompletesAcceptedConfiguration(t *testing.T) {
	l := newVacancyLab(t, "abc")
	l.create("kept")
	cluster := l.config().Cluster
	l.drop = func(e paxos.Envelope) bool {
		accept, isAccept := e.Body.(paxos.ConfigAccept)
		return isAccept && (e.To.Name == "c" || e.From.Name == "c") && len(accept.Vote.Config.Seats) == 4
	}
	l.up("d")
	l.Run(checkTime)
	l.resize(4)
	l.Run(3 * checkTime)
	require.Len(t, l.config().Seats, 3)
	require.NotNil(t, l.Nodes["a"].Member.State().Next.Vote.Config)

	l.wipe("c")
	l.drop = nil
	l.up("c")
	l.Run(10 * checkTime)
	require.Equal(t, "abcd", l.voters())
	require.Equal(t, cluster, l.config().Cluster)
	require.True(t, l.Nodes["c"].Acceptor.Entry("kept").Live())
}
