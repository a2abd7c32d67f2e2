package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// startSparesApart bootstraps a cluster, and then starts a quorum of new nodes that reach only each
// other, for many times the bootstrap delay.
func startSparesApart(seed uint64, joinOnly bool) *world {
	o := Draw(Main, seed)
	o.Spares, o.Faults = o.Size/2+1+int(seed%2), [faultKinds]int{}
	w := newWorld(o, nil)
	if !w.bootstrapCluster() {
		return w
	}
	if joinOnly { // the checks of clients assume one cluster
		w.startClients()
	}
	for _, h := range w.hosts[o.Size:] {
		for _, member := range w.hosts[:o.Size] {
			w.setLink(h, member, false)
			w.setLink(member, h, false)
		}
		h.joinsOnly = joinOnly
		w.after(between(w.flt, 0, 200), func() { h.start(o.Size) })
	}
	w.runUntil(w.now + 2000)
	return w
}

func TestJoinersBootstrapNoSecondCluster(t *testing.T) {
	for seed := range uint64(200) {
		w := startSparesApart(seed, true)
		w.heal()
		if w.violation == nil {
			w.requireProgress()
		}
		require.Nil(t, w.violation, "seed %d", seed)
		require.Equal(t, 1, w.clusters(), "seed %d", seed)
	}
}

// The schedule of TestJoinersBootstrapNoSecondCluster does split a cluster without the option. Once
// the sides meet, the nodes of exactly one cluster find no older one.
func TestOnlyOldestClusterFindsNoOlderOne(t *testing.T) {
	for seed := range uint64(100) {
		w := startSparesApart(seed, false)
		require.Greater(t, w.clusters(), 1, "seed %d", seed)
		w.heal()
		w.runUntil(w.now + 1000)
		require.Nil(t, w.violation, "seed %d", seed)
		oldest := make(map[paxos.ClusterID]bool)
		for _, h := range w.hosts {
			if len(h.running.n.View().InOlderCluster()) == 0 {
				oldest[h.running.cluster] = true
			}
		}
		require.Len(t, oldest, 1, "seed %d", seed)
	}
}

// The nodes that are added may only join, under every fault that the cluster tolerates.
func TestJoinersTakeSeatsUnderFaults(t *testing.T) {
	for seed := range uint64(200) {
		o := Draw([...]Profile{Main, Seats, Disk, Merges}[seed%4], seed)
		w := newWorld(o, nil)
		for _, h := range w.hosts[o.Size:] {
			h.joinsOnly = true
		}
		w.run()
		require.Nil(t, w.violation, "seed %d", seed)
	}
}
