//go:build linux

package chaos

import (
	"regexp"
	"slices"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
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

// lostStateLine matches what a node logs if its directory may have lost promises or votes.
var lostStateLine = regexp.MustCompile(`.*may have lost promises.*`)

// forbidLostState fails the run at its end if any process of a node has found lost records. No
// fault may cause that, and the node would hide it by rejoining.
func (w *world) forbidLostState(n *cluster.Node) {
	w.t.Cleanup(func() { assert.Empty(w.t, lostStateLine.FindString(n.Log()), "the directory of %s is damaged", n.Name) })
}

// requireNoDamage requires that no node has found damage, which it would have repaired.
func (w *world) requireNoDamage() {
	if !w.o.disk {
		return
	}
	for _, h := range w.hosts {
		require.Zero(w.t, w.metric(h, "paxoskv_damage_incidents"), "the directory of %s was damaged", h.node.Name)
	}
}

// metric returns the value of a metric on the node of a host.
func (w *world) metric(h *host, name string) (value int) {
	expect.Eventually(w.t, h.node.Name+" reports "+name, func() (bool, any) {
		err := w.dataNodes[h.index].ReadMetrics(map[string]*int{name: &value})
		return err == nil, err
	})
	return value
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
