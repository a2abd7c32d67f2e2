package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// newDurableWorld bootstraps persistent members with clients, on a network that loses messages. The
// spares are in-memory, and not started.
func newDurableWorld(t *testing.T, seed uint64) *world {
	o := Draw(Main, seed)
	o.Size, o.Spares, o.Faults, o.Backwards = 3+int(seed%3), 3, faultCounts{}, false
	o.Disks, o.Sync, o.Room, o.Marks, o.Repairs, o.Leaves = 1, 4, ampleRoom, true, true, true
	w := newWorld(o, nil)
	for _, h := range w.hosts[o.Size:] {
		h.disk, h.joinsOnly = nil, true
	}
	require.True(t, w.bootstrapCluster(), "seed %d", seed)
	isFull := func() bool { return len(w.witness.latest.Seats) == o.Size && w.awaitSettled() }
	require.True(t, w.await(progressTimeout, isFull), "seed %d", seed)
	w.startClients()
	return w
}

// finish heals the faults, and returns the first violation of the schedule.
func (w *world) finish() *Violation {
	if w.violation == nil {
		w.heal()
		w.requireProgress()
	}
	if w.violation == nil {
		w.checkHistories()
	}
	return w.violation
}

// Each member in turn stops or crashes, and stays down for longer than a replacement takes.
func TestInMemorySparesLeavePersistentSeatsAlone(t *testing.T) {
	for seed := range uint64(40) {
		w := newDurableWorld(t, seed)
		members := w.hosts[:w.opt.Size]
		for _, h := range w.hosts[w.opt.Size:] {
			h.start(w.opt.Size)
		}
		for _, h := range members {
			if w.flt.IntN(2) == 0 {
				w.stopAndDeliver(h.running)
			} else {
				h.running.crash()
			}
			w.runUntil(w.now + 4*timing.Replace)
			h.start(w.opt.Size)
			w.runUntil(w.now + 2*timing.Replace)
		}
		require.Nil(t, w.finish(), "seed %d", seed)
	}
}

// A majority, or all members beside a spare, start without their volumes, which return later.
func TestClusterWaitsForItsDirectories(t *testing.T) {
	for seed := range uint64(60) {
		w := newDurableWorld(t, seed)
		size := w.opt.Size
		spare := w.hosts[size].start(size)
		require.True(t, w.await(progressTimeout, func() bool { return spare.n.Member.Quorum() }), "seed %d", seed)
		w.runUntil(w.now + between(w.flt, 0, 300))

		unmounted := w.hosts[:paxos.Quorum(size)+w.flt.IntN(size-paxos.Quorum(size)+1)]
		volumes := make(map[*host]*disk)
		for _, h := range unmounted {
			h.running.crash()
			volumes[h], h.disk = h.disk, &disk{}
			w.restart(h, between(w.flt, 3, 150))
		}
		w.runUntil(w.now + 2000)
		require.Nil(t, w.violation, "seed %d", seed)
		require.Equal(t, 1, w.clusters(), "seed %d", seed)
		require.Len(t, unmounted[0].running.n.View().WithoutState(), len(unmounted), "seed %d", seed)

		for _, h := range unmounted {
			h.running.crash()
		}
		for _, h := range unmounted {
			h.disk = volumes[h]
			w.restart(h, between(w.flt, 3, 150))
		}
		w.runUntil(w.now + 200)
		require.Nil(t, w.finish(), "seed %d", seed)
	}
}

// setSeeds makes all other hosts the seeds of a node.
func (l *incarnation) setSeeds() {
	var names []string
	for _, h := range l.w.hosts {
		if h != l.host {
			names = append(names, h.name)
		}
	}
	l.do(func(out *paxos.Output) { l.n.SetSeeds(l.clockNow(), names, out) })
}

// New nodes that list all nodes start while the members are down.
func TestNodesThatAreAddedDuringAnOutageWait(t *testing.T) {
	for seed := range uint64(40) {
		w := newDurableWorld(t, seed)
		w.powerOff()
		for _, h := range w.hosts[w.opt.Size:] {
			h.disk, h.joinsOnly = &disk{}, false
			w.after(between(w.flt, 0, 200), func() { h.start(w.opt.Size).setSeeds() })
		}
		w.runUntil(w.now + 2000)
		require.Equal(t, 1, w.clusters(), "seed %d: a second cluster", seed)
		require.Nil(t, w.finish(), "seed %d", seed)
	}
}

func (w *world) powerOff() {
	for _, l := range w.runningNodes() {
		l.crash()
	}
}

// Only one node of each cluster is connected to the other cluster.
func TestAllNodesOfTheYoungerClusterRefuseWrites(t *testing.T) {
	for seed := range uint64(60) {
		w := startSparesApart(seed, false)
		a, b := w.hosts[w.flt.IntN(w.opt.Size)], w.hosts[w.opt.Size+w.flt.IntN(w.opt.Spares)]
		if w.clusters() != 2 {
			continue
		}
		w.faulty = false
		refusing := func() (clusters []paxos.ClusterID) {
			w.runUntil(w.now + 20*timing.HelloInterval)
			for _, l := range w.runningNodes() {
				if len(l.n.View().InOlderCluster()) > 0 {
					clusters = append(clusters, l.cluster)
				}
			}
			return clusters
		}
		w.setLink(a, b, true)
		w.setLink(b, a, true)
		clusters := refusing()
		require.NotEmpty(t, clusters, "seed %d", seed)
		younger := slices.DeleteFunc(w.runningNodes(), func(l *incarnation) bool { return l.cluster != clusters[0] })
		require.Equal(t, slices.Repeat(clusters[:1], len(younger)), clusters, "seed %d", seed)

		w.setLink(a, b, false)
		w.setLink(b, a, false)
		require.Empty(t, refusing(), "seed %d: a report outlasts its cause", seed)
	}
}
