package capacity_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

func TestTombstonesBurdenANodeFromAnEighthOfItsRoomOrItsFreeMargin(t *testing.T) {
	for name, c := range map[string]struct {
		limits            capacity.Limits
		keyBytes          int
		tolerated, burden int
	}{
		"no limits":       {capacity.Limits{}, 20, 100_000, 100_001},
		"only a quota":    {capacity.Limits{Quota: 1000}, 20, 100_000, 100_001},
		"large disk":      {capacity.Limits{Disk: 100_000 * mb}, 20, 100_000, 100_001},
		"small disk":      {capacity.Limits{Disk: 8 * mb}, 1500, 390, 410},
		"half a disk":     {capacity.Limits{Disk: 8 * mb, DiskUsed: 3 * mb}, 1500, 310, 330},
		"full disk":       {capacity.Limits{Disk: 8 * mb, DiskUsed: 7*mb + mb/8}, 1500, 70, 90},
		"small memory":    {capacity.Limits{Memory: 8 * mb}, 20, 1600, 1650},
		"disk and memory": {capacity.Limits{Disk: 100_000 * mb, Memory: 8 * mb}, 20, 1600, 1650},
	} {
		t.Run(name, func(t *testing.T) {
			var meter capacity.Meter
			var usage capacity.Usage
			meter.SetLimits(c.limits)
			key, tombstone := paxos.Key(strings.Repeat("k", c.keyBytes)), &paxos.Entry{Tombstone: true}
			change := func(count int, before, after *paxos.Entry) bool {
				for range count {
					usage.Replace(key, before, after)
				}
				meter.SetUsage(&usage)
				return meter.IsBurdenedByTombstones()
			}
			require.False(t, change(c.tolerated, nil, tombstone))
			require.True(t, change(c.burden-c.tolerated, nil, tombstone))
			require.False(t, meter.TombstonesThreatenRoom())
			change(5*c.burden, nil, tombstone)
			require.Equal(t, c.burden < 100_000, meter.TombstonesThreatenRoom())
			require.False(t, change(6*c.burden, tombstone, nil))
		})
	}
}

// Tombstones are added to a node at each level of its use, until they take all of its margin.
func TestTombstonesCauseNoRefusal(t *testing.T) {
	const size, limit, eighth = 8 * mb, 7 * mb, mb / 8
	levels := []int64{limit / 2, limit - eighth, limit - 20_000}
	for eighths := range int64(6) {
		levels = append(levels, limit+eighths*eighth+eighth/2)
	}
	for _, limits := range []capacity.Limits{{Disk: size}, {Memory: size}} {
		for _, used := range levels {
			var meter capacity.Meter
			meter.SetLimits(limits)
			usage := capacity.Usage{Footprint: used, Heap: used}
			measure := func() {
				meter.SetUsage(&usage)
				meter.SetLimits(capacity.Limits{Disk: limits.Disk, Memory: limits.Memory, DiskUsed: usage.Footprint, Durable: usage.Footprint})
			}
			measure()
			classes, waits := admitted(&meter), 0
			require.NotEmpty(t, classes)
			for usage.Footprint < size+mb {
				usage.Replace(paxos.Key(make([]byte, 10_000)), nil, &paxos.Entry{Tombstone: true})
				measure()
				for _, class := range classes {
					outlook := meter.Outlook()
					verdict := outlook.Check(capacity.Demand{Class: class, Bytes: 200}, new(capacity.InFlight))
					require.NotEqual(t, capacity.Refuse, verdict, "a refusal of class %d at %d bytes", class, used)
					if verdict == capacity.Await {
						require.True(t, meter.TombstonesThreatenRoom(), "a write of class %d waits in vain at %d bytes", class, used)
						waits++
					} else {
						require.Less(t, usage.Footprint, int64(size), "a write of class %d beyond the margin", class)
					}
				}
			}
			require.Positive(t, waits)
		}
	}
}

// The node starts so far beyond its limit that a few tombstones take all of its room for locks.
func TestTombstonesThatBlockLocksNeedAVacating(t *testing.T) {
	const size, margin = 64 * mb, 8 * mb
	for _, percent := range []int64{78, 85, 90} {
		var meter capacity.Meter
		usage := capacity.Usage{Footprint: size - margin + margin*percent/100}
		measure := func() {
			meter.SetUsage(&usage)
			meter.SetLimits(capacity.Limits{Disk: size, DiskUsed: usage.Footprint, Durable: usage.Footprint})
		}
		for measure(); !meter.Space().RefusesUpkeep; measure() {
			usage.Replace(paxos.Key(make([]byte, 1000)), nil, &paxos.Entry{Tombstone: true})
		}
		require.True(t, meter.Outlook().AwaitsCollection)
		require.True(t, meter.IsBurdenedByTombstones() && meter.TombstonesThreatenRoom(), "locks wait in vain at %d %%", percent)
	}
}

// The node has merged nearly to the end of its margin, and refuses locks in any case. The quorum
// needs its vote for the intent of a transaction that frees room.
func TestTombstonesThatBlockVotesNeedAVacating(t *testing.T) {
	const size = 64 * mb
	intent := capacity.Change{Key: "key", After: &paxos.Entry{Value: paxos.Value(make([]byte, 10_000))}}
	for _, limits := range []capacity.Limits{{Disk: size}, {Memory: size}} {
		var meter capacity.Meter
		meter.SetLimits(limits)
		usage := capacity.Usage{Footprint: size - mb/2, Heap: size - mb/2}
		measure := func() {
			meter.SetUsage(&usage)
			meter.SetLimits(capacity.Limits{Disk: limits.Disk, Memory: limits.Memory, DiskUsed: usage.Footprint, Durable: usage.Footprint})
		}
		measure()
		require.True(t, meter.Space().RefusesUpkeep && meter.Stores(intent, true))
		for ; meter.Stores(intent, true); measure() {
			usage.Replace(paxos.Key(make([]byte, 1000)), nil, &paxos.Entry{Tombstone: true})
		}
		require.True(t, meter.IsBurdenedByTombstones() && meter.TombstonesThreatenRoom(), "the intent times out with %+v", limits)
	}
}

// A vacating costs fault tolerance, so a restart must not cause one that gives no write room.
func TestTombstoneBesideTooManyLocksNeedsNoVacating(t *testing.T) {
	const size = 64 * mb
	var meter capacity.Meter
	var usage capacity.Usage
	meter.SetLimits(capacity.Limits{Disk: size})
	usage.Replace("key", nil, &paxos.Entry{Tombstone: true})
	meter.SetUsage(&usage)
	meter.SetLimits(capacity.Limits{Disk: size, DiskUsed: size - mb/2, Durable: usage.Footprint})
	require.True(t, meter.Space().RefusesUpkeep)
	require.False(t, meter.IsBurdenedByTombstones())
	require.False(t, meter.TombstonesThreatenRoom())
	require.False(t, meter.Outlook().AwaitsCollection)
}

func TestWriteAwaitsTheMeasurementOfTheDisk(t *testing.T) {
	var m capacity.Meter
	verdictAt := func(footprint int64) capacity.Verdict {
		m.SetUsage(&capacity.Usage{Footprint: footprint})
		outlook := m.Outlook()
		return outlook.Check(capacity.Demand{Class: paxos.ClassData, Bytes: 200}, new(capacity.InFlight))
	}
	m.SetLimits(capacity.Limits{Disk: 32 * mb})
	require.Equal(t, []capacity.Verdict{capacity.Admit, capacity.Await, capacity.Refuse},
		[]capacity.Verdict{verdictAt(5 * mb), verdictAt(10 * mb), verdictAt(28 * mb)})
	m.SetLimits(capacity.Limits{Disk: 32 * mb, DiskUsed: 28 * mb, Durable: 28 * mb})
	require.Equal(t, capacity.Await, verdictAt(20*mb), "after deletions")
}
