package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// newLockScenario returns three members and a spare, without faults and without lockers.
func newLockScenario(t *testing.T, seed uint64, probes bool) *world {
	o := Draw(Locks, 3*seed)
	o.Size, o.Spares, o.Fair, o.HasHolders, o.Probes = 3, 1, false, false, probes
	w := newWorld(o, nil)
	require.True(t, w.bootstrapCluster())
	w.startSpares()
	w.faulty = false
	return w
}

func TestMostLockRequestsWait(t *testing.T) {
	parts.Long(t)
	stats := runSeeds(t, Locks, 1, 60, time.Time{})
	require.Greater(t, stats.Waits, stats.Locks/2)
}

// A node with the oldest waiter fails while the lock is held. It is the key's coordinator or
// another member. A node that crashes is detected at once. One that is paused stays connected, so
// only the timeouts of the queue pass over it.
func TestFailedNodeDelaysWaitersUntilItIsDetected(t *testing.T) {
	for seed := range uint64(12) {
		w := newLockScenario(t, seed, false)
		members := w.hosts[0].running.config.Members()
		victim := w.hostOf(paxos.Coordinator(lockKey, members).Name)
		if seed%2 == 1 {
			victim = w.hosts[(victim.index+1)%3]
		}
		others := slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h == victim })
		l := others[0].running
		held := w.putTied(l, lockKey, paxos.Tie{Kind: paxos.TieNode, Node: l.name, Creation: l.creation})
		w.runUntil(w.now + 100)
		for _, h := range slices.Concat([]*host{victim}, others) {
			w.addLocker(h, 1)
			w.runUntil(w.now + 150)
		}
		w.runUntil(w.now + 2*w.opt.Silence) // the reports are now repeated at their longest interval

		limit := w.opt.Silence
		if seed%4 < 2 {
			victim.running.paused = true
		} else {
			victim.running.crash()
			limit = w.opt.Silence / 12 // less than any timeout of the queue
		}
		l.release(lockKey, held.rev)
		w.await(limit, func() bool { return w.stats.Locks == len(others) })
		require.Nil(t, w.violation, "seed %d", seed)
		require.Equal(t, len(others), w.stats.Locks, "seed %d: acquisitions within %d ms", seed, limit)
		var order []*host
		for _, c := range w.calls {
			if c.lock != nil && c.mine {
				order = append(order, c.on.host)
			}
		}
		require.True(t, seed%2 == 0 || slices.Equal(others, order), "seed %d: the coordinator keeps the order", seed)
	}
}

// The confirmations of a client's node outlast its lock, so that its next lock needs no round trip
// for them.
func TestNextRemoteHolderIsConfirmedAtOnce(t *testing.T) {
	w := newLockScenario(t, 1, true)
	server, client := w.hosts[0].running, w.hosts[3].running
	confirmedAtOnce := func() bool {
		c := w.putTied(server, lockKey, paxos.Tie{Kind: paxos.TieNode, Node: client.name, Creation: client.creation})
		w.runUntil(w.now + 50)
		o := &holder{on: server, ties: c.ties}
		o.Holder = confirm.MakeHolder(o, confirm.Target{Prefix: "x", Key: lockKey, Rev: c.rev, Node: client.name, Ties: c.ties})
		server.do(func(out *paxos.Output) { server.watches.AddHolder(server.clockNow(), &o.Holder, out) })
		atOnce := o.relies
		w.runUntil(w.now + 50)
		require.True(t, o.relies)
		server.release(lockKey, c.rev)
		w.runUntil(w.now + 50)
		return atOnce
	}
	require.False(t, confirmedAtOnce())
	require.True(t, confirmedAtOnce())
	w.runUntil(w.now + w.opt.Silence)
	require.True(t, server.n.View().WatchesIdle(), "an idle client is not confirmed for ever")
	require.False(t, confirmedAtOnce())
	require.Nil(t, w.violation)
}

// The first locker repeats its request many times while later ones wait, also on its own node.
func TestRepeatedRequestKeepsItsPlace(t *testing.T) {
	for seed := range uint64(8) {
		w := newLockScenario(t, seed, false)
		l := w.hosts[0].running
		held := w.putTied(l, lockKey, paxos.Tie{Kind: paxos.TieNode, Node: l.name, Creation: l.creation})
		w.runUntil(w.now + 100)
		first := w.addLocker(w.hosts[seed%4], 1)
		first.maxWait = 200
		for _, h := range w.hosts {
			w.runUntil(w.now + 150)
			w.addLocker(h, 1)
		}
		w.runUntil(w.now + 500) // midway between two repetitions
		l.release(lockKey, held.rev)
		w.await(w.opt.Silence, func() bool { return w.stats.Locks == len(w.lockers) })
		require.Nil(t, w.violation, "seed %d", seed)
		var order []int
		for _, c := range w.calls {
			if c.lock != nil && c.mine {
				order = append(order, slices.Index(w.lockers, c.lock.locker))
			}
		}
		require.Len(t, order, len(w.lockers))
		require.Zero(t, order[0], "seed %d: %v", seed, order)
	}
}
