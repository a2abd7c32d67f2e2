package capacity_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

const mb = 1 << 20

// admitted returns the classes for which a node has room.
func admitted(m *capacity.Meter) (classes []paxos.Class) {
	h := capacity.HeadroomOf(m.Space())
	for _, class := range []paxos.Class{paxos.ClassData, paxos.ClassOverwrite, paxos.ClassUpkeep, paxos.ClassRecovery} {
		if h.Check(capacity.Demand{Class: class, Bytes: 200}, new(capacity.InFlight)) == capacity.Admit {
			classes = append(classes, class)
		}
	}
	return classes
}

var allButData = []paxos.Class{paxos.ClassOverwrite, paxos.ClassUpkeep, paxos.ClassRecovery}

func TestTombstonesTakeTheRoomOfLocks(t *testing.T) {
	for _, limits := range []capacity.Limits{{Disk: 8 * mb}, {Memory: 8 * mb}} {
		var m capacity.Meter
		var u capacity.Usage
		m.SetLimits(limits)
		for !m.Space().RefusesUpkeep {
			require.Less(t, u.Tombstones.Bytes, int64(8*mb), "tombstones have exhausted the node")
			u.Replace(paxos.Key(make([]byte, 1500)), nil, &paxos.Entry{Tombstone: true})
			m.SetUsage(&u)
		}
		require.True(t, m.CanSurvive(mb/16))
	}
}

func TestLocksKeepSomeRoomWhenALimitFalls(t *testing.T) {
	for name, fallen := range map[string]capacity.Limits{
		"quota":  {Quota: mb},
		"disk":   {Disk: 10 * mb, DiskUsed: 10 * mb, Durable: 10 * mb},
		"memory": {Memory: 1},
	} {
		for _, isRestart := range []bool{false, true} {
			var m capacity.Meter
			u := capacity.Usage{Stored: 10 * mb, Tied: 5 * mb, Footprint: 10 * mb, Heap: 10 * mb}
			m.SetUsage(&u)
			if !isRestart {
				m.SetLimits(capacity.Limits{Quota: 100 * mb, Disk: 100 * mb, Memory: 100 * mb, DiskUsed: 10 * mb, Durable: 10 * mb})
			}
			m.SetLimits(fallen)
			require.Equal(t, allButData, admitted(&m), name)
			for !m.Space().RefusesUpkeep && u.Stored < 11*mb {
				u.Replace("lock", nil, &paxos.Entry{Value: "node", Ties: []paxos.Tie{{Kind: paxos.TieNode}}})
				m.SetUsage(&u)
			}
			require.InDelta(t, 10*mb+256<<10, u.Stored, 20<<10, "the locks beyond the %s", name)
			require.True(t, m.CanSurvive(128<<10), name)
		}
	}
}

// The rest of the heap grows with the traffic, so the memory for the data falls below their size.
func TestMarginOfMemoryBeginsWhereNodeBecameFull(t *testing.T) {
	var m capacity.Meter
	m.SetLimits(capacity.Limits{Memory: 80 * mb})
	m.SetUsage(&capacity.Usage{Heap: 70 * mb})
	m.SetLimits(capacity.Limits{Memory: 64 * mb})
	admittedAt := func(heap int64) []paxos.Class {
		m.SetUsage(&capacity.Usage{Heap: heap})
		m.SetLimits(capacity.Limits{Memory: 64 * mb})
		return admitted(&m)
	}
	require.Equal(t, allButData, admittedAt(73*mb))
	require.Equal(t, allButData[1:], admittedAt(74*mb))
	require.Empty(t, admittedAt(76*mb))
	require.Equal(t, allButData, admittedAt(60*mb))
	require.Empty(t, admittedAt(66*mb), "the limit has followed the deletions")
	require.Contains(t, admittedAt(50*mb), paxos.ClassData)
	require.EqualValues(t, 56*mb, m.MemoryLimit())
}

func TestRestartKeepsLittleMoreOfADiskForLocks(t *testing.T) {
	var m capacity.Meter
	const used = 8*mb - 3*mb/8 // the end of upkeep
	m.SetLimits(capacity.Limits{Disk: 8 * mb, DiskUsed: used})
	m.SetLimits(capacity.Limits{Disk: 8 * mb, DiskUsed: used + mb/32})
	require.Equal(t, []paxos.Class{paxos.ClassRecovery}, admitted(&m))
}

func TestClassesBeyondTheQuotaTakeNoRoomFromLocks(t *testing.T) {
	var m capacity.Meter
	m.SetLimits(capacity.Limits{Quota: 100 * mb})
	m.SetUsage(&capacity.Usage{Stored: 130 * mb})
	require.Equal(t, allButData, admitted(&m))
	m.SetUsage(&capacity.Usage{Stored: 132 * mb, Tied: 2 * mb})
	require.Equal(t, []paxos.Class{paxos.ClassOverwrite, paxos.ClassRecovery}, admitted(&m))
}

func TestHeldLocksLeaveRoomForOverwrites(t *testing.T) {
	const size, limit = 64 * mb, 56 * mb
	for _, limits := range []capacity.Limits{{Disk: size}, {Memory: size}} {
		var m capacity.Meter
		u := capacity.Usage{Stored: limit, Footprint: limit, Heap: limit}
		for !m.Space().RefusesUpkeep {
			u.Replace(paxos.Key(make([]byte, 1500)), nil, &paxos.Entry{Value: "node", Ties: []paxos.Tie{{Kind: paxos.TieNode}}})
			m.SetUsage(&u)
			limits.DiskUsed, limits.Durable = u.Footprint, u.Footprint
			m.SetLimits(limits)
		}
		require.Greater(t, u.Tied, int64(2*mb))
		require.Equal(t, []paxos.Class{paxos.ClassOverwrite, paxos.ClassRecovery}, admitted(&m))
	}
}

func TestLocksWaitOnlyForOtherLocks(t *testing.T) {
	var m capacity.Meter
	m.SetLimits(capacity.Limits{Quota: 1})
	h, lock := capacity.HeadroomOf(m.Space()), capacity.Demand{Class: paxos.ClassUpkeep, Bytes: 200}
	require.Equal(t, capacity.Admit, h.Check(lock, &capacity.InFlight{paxos.ClassRelease: mb}))
	require.Equal(t, capacity.Delay, h.Check(lock, &capacity.InFlight{paxos.ClassUpkeep: mb}))
}

func TestDiskUseIsExtrapolatedUntilItIsMeasured(t *testing.T) {
	var m capacity.Meter
	m.SetLimits(capacity.Limits{Disk: 32 * mb})
	m.SetUsage(&capacity.Usage{Footprint: 10 * mb})
	require.True(t, m.Space().Full)
	m.SetLimits(capacity.Limits{Disk: 32 * mb, DiskUsed: 15 * mb, Durable: 10 * mb})
	require.False(t, capacity.IsNearlyFull(m.Space()))
}

func TestCopiesTakeTheirOwnSizeOfTheDisk(t *testing.T) {
	var m capacity.Meter
	m.SetLimits(capacity.Limits{Disk: 32 * mb, DiskUsed: 25 * mb, Durable: 25 * mb})
	m.SetUsage(&capacity.Usage{Footprint: 27 * mb})
	require.Equal(t, []bool{true, false}, []bool{m.CanCopy(3 * mb), m.CanCopy(3*mb + 1)}, "up to half of the margin")
	require.Equal(t, []bool{true, false}, []bool{m.CanSurvive(5 * mb), m.CanSurvive(5*mb + 1)}, "up to its end")
}

func TestFullNodeNeedsSomeRoomToResume(t *testing.T) {
	var m capacity.Meter
	m.SetLimits(capacity.Limits{Quota: mb})
	isFull := func(stored int64) bool {
		m.SetUsage(&capacity.Usage{Stored: stored})
		return m.Space().Full
	}
	require.Equal(t, []bool{false, true, true, false}, []bool{isFull(mb - 500), isFull(mb), isFull(mb - 500), isFull(mb - 10_000)})
}

func TestOnlyInMemorySpareNeedsMemoryForValues(t *testing.T) {
	var member, spare capacity.Meter
	member.EnablePersistence()
	member.SetLimits(capacity.Limits{Memory: 100 * mb})
	member.SetUsage(&capacity.Usage{Stored: 1000 * mb, Keys: 1000, Heap: mb})
	for _, persistent := range []bool{false, true} {
		if persistent {
			spare.EnablePersistence()
		}
		spare.SetLimits(capacity.Limits{Memory: 100 * mb})
		_, lacks := capacity.Lacks(spare.Space(), member.Space())
		require.Equal(t, !persistent, lacks)
	}
}

func TestLagTakesTheMemoryOfAPersistentMemberInProportion(t *testing.T) {
	var m capacity.Meter
	m.EnablePersistence()
	m.SetLimits(capacity.Limits{Memory: 80 * mb})
	m.SetUsage(&capacity.Usage{Stored: 1000 * mb, Heap: 10 * mb})
	hasRoom := func(stored int64) bool { return capacity.HasRoomToReach(m.Space(), stored) }
	require.Equal(t, []bool{true, false}, []bool{hasRoom(6000 * mb), hasRoom(8000 * mb)})
}

// Each key is overwritten once by each of some proposers, until overwrites are refused.
func TestLineagesUseTheReserveOfTheMemory(t *testing.T) {
	for reserve, growth := range map[int64]float64{0: 0.07, mb / 2: 0.14, 100 * mb: 0.43} {
		var m capacity.Meter
		var u capacity.Usage
		m.SetLimits(capacity.Limits{Memory: 8 * mb, MemoryReserve: reserve})
		before, keys := &paxos.Entry{Value: "v", Ties: paxos.MutableTies}, 0
		for ; !m.Space().Full; keys++ {
			u.Replace("key", nil, before)
			m.SetUsage(&u)
		}
		full, after := u.Heap, *before
		after.Lineage = &paxos.Lineage{Ancestors: make([]paxos.Rev, 3)}
		for ; slices.Contains(admitted(&m), paxos.ClassOverwrite); keys-- {
			require.Positive(t, keys, "overwrites have exhausted the memory")
			require.True(t, m.Space().Full, "lineages have made room for data")
			u.Replace("key", before, &after)
			m.SetUsage(&u)
		}
		require.InDelta(t, growth, float64(u.Heap-full)/float64(full), 0.01, "the growth with a reserve of %d", reserve)
		require.Contains(t, admitted(&m), paxos.ClassUpkeep)

		var equal capacity.Meter
		equal.SetLimits(capacity.Limits{Memory: 8 * mb, MemoryReserve: reserve})
		equal.SetUsage(&u)
		require.True(t, equal.CanSurvive(mb/4), "the data does not fit an equal member")
	}
}

// The disk has little room, but the lineages have left the memory even less.
func TestLineagesCountInTheAnnouncementUpToTheLimit(t *testing.T) {
	var m capacity.Meter
	m.SetLimits(capacity.Limits{Memory: 8 * mb, MemoryReserve: 8 * mb, Disk: 8 * mb, DiskUsed: 6 * mb})
	m.SetUsage(&capacity.Usage{Stored: mb, Heap: 7*mb - 1000, Lineages: mb})
	require.EqualValues(t, mb/4+1000, capacity.HeadroomOf(m.Space())[paxos.ClassData], "the last write ends at 2/8 of the margin")
	require.False(t, capacity.HasRoomToReach(m.Space(), mb+mb/100))

	m.SetUsage(&capacity.Usage{Stored: mb, Heap: 7*mb + mb/2, Lineages: mb + mb/2})
	require.Equal(t, allButData, admitted(&m))
	require.Equal(t, paxos.Memory, capacity.Scarcest(m.Space()))
}

// An ignored overwrite would stay in the read cache of its proposer, which takes far more memory.
func TestMemberBeyondItsMarginStoresLineagesThatHaveTheirOwnRoom(t *testing.T) {
	before := &paxos.Entry{Value: paxos.Value(make([]byte, 200)), Ties: paxos.MutableTies}
	overwriteBy := func(proposers int) capacity.Change {
		after := *before
		after.Lineage = &paxos.Lineage{Ancestors: make([]paxos.Rev, proposers)}
		return capacity.Change{Key: "key", Before: before, After: &after}
	}
	for name, c := range map[string]struct {
		limits   capacity.Limits
		change   capacity.Change
		isStored bool
	}{
		"memory":                 {capacity.Limits{Memory: 8 * mb, MemoryReserve: mb}, overwriteBy(8), true},
		"memory without reserve": {capacity.Limits{Memory: 8 * mb}, overwriteBy(1), false},
		"new key in memory":      {capacity.Limits{Memory: 8 * mb, MemoryReserve: mb}, capacity.Change{After: before}, false},
		"disk":                   {capacity.Limits{Disk: 8 * mb}, overwriteBy(1), true},
		"long lineage on a disk": {capacity.Limits{Disk: 8 * mb}, overwriteBy(8), false},
	} {
		var m capacity.Meter
		m.SetLimits(c.limits)
		m.SetUsage(&capacity.Usage{Heap: 12 * mb, Footprint: 12 * mb})
		for _, isNeeded := range []bool{false, true} {
			require.Equal(t, c.isStored, m.Stores(c.change, isNeeded), name)
		}
	}
}
