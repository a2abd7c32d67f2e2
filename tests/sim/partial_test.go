package sim

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// partialPartitions are topologies of five nodes in which most nodes lack a direct quorum. joined
// reports whether two nodes are connected. cutOff is the number of nodes, at the end, that are
// isolated.
var partialPartitions = map[string]struct {
	joined func(a, b int) bool
	cutOff int
}{
	"quorum loss":          {func(a, b int) bool { return a == 2 || b == 2 }, 0},
	"constrained election": {func(a, b int) bool { return a != 4 && b != 4 && (a == 1 || b == 1) }, 1},
	"chained":              {func(a, b int) bool { return a-b == 1 || b-a == 1 }, 0},
}

// fiveNodeCluster returns a cluster that has run for a while without faults. A message takes up to
// delay milliseconds, and a write up to sync; with a sync of 0 the nodes are in-memory.
func fiveNodeCluster(t *testing.T, seed uint64, sync, delay int64) *world {
	o := Draw(Main, seed)
	o.Size, o.Spares, o.Keys, o.Loss, o.Duplicate, o.Faults = 5, 0, 1, 0, 0, [faultKinds]int{}
	o.Stall = 0
	o.Disks, o.Sync, o.Delay, o.Late, o.Delays = float64(min(sync, 1)), sync, 1, 1, paxos.DefaultTiming.Delays
	w := newWorld(o, nil)
	require.True(t, w.bootstrapCluster())
	w.runUntil(w.now + 2000)
	w.opt.Delay, w.opt.Late = delay, delay // only now, so that the members' lists of connections are not reordered
	return w
}

// Every node that is not isolated makes progress, even with high latency or slow disks: before the
// partition is detected, and after the connections have timed out.
func TestPartialPartitionKeepsProgress(t *testing.T) {
	for _, c := range []struct {
		name        string
		how         string
		sync, delay int64
		most        int64 // ms, for all puts of a round
	}{
		{"quorum loss", "quorum loss", 0, 2, 100},
		{"constrained election", "constrained election", 0, 2, 100},
		{"chained", "chained", 0, 2, 100},
		{"disks of 20 ms", "quorum loss", 20, 2, 600},
		{"links of 50 ms", "quorum loss", 0, 50, 1000},
	} {
		t.Run(c.name, func(t *testing.T) {
			var worst, total, n int64
			for seed := range uint64(30) {
				w, p := fiveNodeCluster(t, seed, c.sync, c.delay), partialPartitions[c.how]
				putAll(w, -1, 5)
				partitionSilently(w, p.joined)
				for round := range 13 {
					if round == 10 {
						w.hideDisconnects = false
						w.runUntil(w.now + 500)
					}
					took := putAll(w, round, 5-p.cutOff)
					require.Less(t, took, c.most, "seed %d, round %d", seed, round)
					worst, total, n = max(worst, took), total+took, n+1
				}
				require.Nil(t, w.violation)
				require.Positive(t, w.stats.Relayed)
			}
			t.Logf("all puts: mean %d ms, worst %d ms", total/n, worst)
		})
	}
}

// Without partitions or message loss, almost nothing is relayed, although members with slow disks
// reply late.
func TestNoRelaysWhileAllAreConnected(t *testing.T) {
	for _, c := range []struct {
		name        string
		sync, delay int64
		most        int // percent of the messages
	}{{"fast", 1, 2, 0}, {"disks of 20 ms", 20, 2, 0}, {"disks of 60 ms", 60, 2, 8}, {"links of 50 ms", 1, 50, 1}} {
		t.Run(c.name, func(t *testing.T) {
			var sum Stats
			for seed := range uint64(30) {
				o := Draw(Main, seed)
				o.Size, o.Spares, o.Keys, o.Clients, o.Calls, o.Tied = 5, 0, 6, 4, 20, 0
				o.Loss, o.Duplicate, o.Faults, o.Disks, o.Sync, o.Delay, o.Late = 0, 0, [faultKinds]int{}, 1, c.sync, c.delay, c.delay
				o.Delays, o.Stall = paxos.DefaultTiming.Delays, 0
				s, v := Run(o, nil)
				require.Nil(t, v)
				sum.Add(s)
			}
			t.Logf("%d messages, %d relayed, %d puts", sum.Messages, sum.Relayed, sum.Puts)
			require.LessOrEqual(t, sum.Relayed, sum.Messages*c.most/100)
		})
	}
}

// All nodes put continuously while a partial partition starts, so a put loses some of its messages.
// No put takes much longer than the detection of an unresponsive connection.
func TestPutsStayFastWhenPartialPartitionStarts(t *testing.T) {
	for name, p := range partialPartitions {
		t.Run(name, func(t *testing.T) {
			var worst int64
			for seed := range uint64(40) {
				w := fiveNodeCluster(t, seed, 0, 2)
				for i := range 5 - p.cutOff {
					keepPutting(w, 0, i, &worst)
				}
				w.runUntil(w.now + 300 + int64(seed))
				partitionSilently(w, p.joined)
				w.runUntil(w.now + 300)
				require.Nil(t, w.violation)
			}
			t.Logf("worst put: %d ms", worst)
			require.Less(t, worst, int64(60))
		})
	}
}

// partitionSilently blocks all connections except the joined ones, without the nodes detecting it.
func partitionSilently(w *world, joined func(a, b int) bool) {
	w.hideDisconnects = true
	for i := range w.hosts {
		for j := range w.hosts {
			w.open[i][j] = i == j || joined(i, j)
		}
	}
}

// keepPutting puts one key after the other on a node, and records the longest time that a put
// takes.
func keepPutting(w *world, round, i int, worst *int64) {
	c := putOn(w, round, i)
	var look func()
	look = func() {
		*worst = max(*worst, w.now-c.beginAt)
		if c.outcome == open {
			w.after(1, look)
		} else {
			w.after(5, func() { keepPutting(w, round+1, i, worst) })
		}
	}
	look()
}

// putOn starts a put of a new key on node i.
func putOn(w *world, round, i int) *call {
	c := &call{w: w, put: true, key: paxos.Key(fmt.Sprint(round, i)), value: paxos.Value(fmt.Sprint("v", round, i)), on: w.hosts[i].running}
	w.puts[c.value] = c
	c.start()
	return c
}

// putAll puts a key on each of the first nodes, and returns how long that takes.
func putAll(w *world, round, nodes int) (took int64) {
	began := w.now
	var calls []*call
	for i := range nodes {
		calls = append(calls, putOn(w, round, i))
	}
	w.await(20000, func() bool {
		return !slices.ContainsFunc(calls, func(c *call) bool { return c.outcome == open })
	})
	return w.now - began
}
