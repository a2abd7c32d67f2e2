package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The check of reclaims needs schedules in which names return, change their holder, and have their
// tombstones collected.
func TestNamesAreReclaimedAndCollected(t *testing.T) {
	const schedules = 30
	reclaimed, changed, collected := 0, 0, 0
	for seed := range uint64(schedules) {
		w := newWorld(Draw(Names, seed+1), nil)
		w.run()
		require.Nil(t, w.violation, "seed %d", seed+1)
		at := chainOf{w.hosts[0].running.config.Cluster, nameKey}
		if c := w.witness.chains[at]; c != nil {
			for _, l := range c.links {
				switch e := l.entry; {
				case isReclaim(e):
					reclaimed++
				case e.Live() && !e.Prev.IsZero():
					changed++
				case e.IsRetained() && w.witness.collected[at][e.Rev]:
					collected++
				}
			}
		}
	}
	require.Greater(t, reclaimed, schedules)
	require.Greater(t, changed, schedules/4)
	require.Greater(t, collected, schedules/4)
}
