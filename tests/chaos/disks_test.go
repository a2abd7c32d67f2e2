//go:build linux

package chaos

import (
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/hooks"
	"github.com/paxoskv/paxoskv/tests/support/hooks/unsynced"
)

// cutPower undoes some of the changes that the dead node of a host has not synced.
func (w *world) cutPower(h *host) {
	lost, err := unsynced.PowerCut(h.disk, h.journals, w.random)
	require.NoError(w.t, err)
	w.count["lost sectors"] += lost.Sectors
	w.count["lost lengths"] += lost.Lengths
	w.count["lost entries"] += lost.Entries
}

// requireCleaning requires that the cleaner has been busy in a run with disks. A spare has little
// to clean, and a wipe resets the count of a member.
func (w *world) requireCleaning() {
	if !w.o.disk {
		return
	}
	var cleaned []int
	for _, h := range w.hosts {
		cleaned = append(cleaned, hooks.CleanedSegments(w.t, h.disk))
	}
	w.t.Logf("cleaned segments: %v", cleaned)
	require.GreaterOrEqual(w.t, slices.Max(cleaned), hooks.MinCleanedSegments, "too few segments were cleaned")
}
