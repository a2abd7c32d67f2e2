package capacity_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

func TestTombstonesBurdenANodeFromAnEighthOfItsRoom(t *testing.T) {
	for name, c := range map[string]struct {
		limits            capacity.Limits
		keyBytes          int
		tolerated, burden int
	}{
		"no limits":       {capacity.Limits{}, 20, 100_000, 100_001},
		"only a quota":    {capacity.Limits{Quota: 1000}, 20, 100_000, 100_001},
		"large disk":      {capacity.Limits{Disk: 100_000 * mb}, 20, 100_000, 100_001},
		"small disk":      {capacity.Limits{Disk: 8 * mb}, 1500, 500, 600},
		"full disk":       {capacity.Limits{Disk: 8 * mb, DiskUsed: 7*mb + mb/8}, 1500, 70, 90},
		"small memory":    {capacity.Limits{Memory: 8 * mb}, 20, 2000, 2500},
		"disk and memory": {capacity.Limits{Disk: 100_000 * mb, Memory: 8 * mb}, 20, 2000, 2500},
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
			change(3*c.burden, nil, tombstone)
			require.Equal(t, c.burden < 100_000, meter.TombstonesThreatenRoom())
			require.False(t, change(4*c.burden, tombstone, nil))
		})
	}
}

func TestTombstonesAreAThreatBeforeFullNodeRefusesOverwrites(t *testing.T) {
	const disk = 64 * mb
	for eighths := range int64(4) {
		var meter capacity.Meter
		usage := capacity.Usage{Footprint: disk - disk/8 + eighths*(disk/64-1000)}
		for !meter.TombstonesThreatenRoom() {
			meter.SetLimits(capacity.Limits{Disk: disk, DiskUsed: usage.Footprint, Durable: usage.Footprint})
			require.Equal(t, allButData, admitted(&meter), "from %d eighths of the margin", eighths)
			usage.Replace("lock", nil, &paxos.Entry{Tombstone: true})
			meter.SetUsage(&usage)
		}
	}
}
