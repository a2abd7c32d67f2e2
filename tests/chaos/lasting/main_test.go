//go:build linux

// Package lasting tests conditions that last, on three real nodes without other faults: a cluster
// that random mixes of writes have filled (full_test.go), and a member that stays down for a long
// time (soak_test.go).
package lasting

import (
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/mix"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
	"github.com/paxoskv/paxoskv/tests/support/writes"
)

func TestMain(m *testing.M) { cluster.Main(m) }

const members = 3

// room is what each member can store.
type room struct {
	isPersistent bool
	// quotaBytes is the limit "stored", and volumeMegabytes the size of a volume. 0 means none.
	quotaBytes, volumeMegabytes int
}

// world is a cluster and its client, whose Nodes are those that run.
type world struct {
	*mix.Client
	t       *testing.T
	room    room
	cluster *cluster.Cluster
	// machines has the thread that sees the volume of a node, by its number.
	machines map[int]spawn.Starter
}

func newWorld(t *testing.T, seed uint64, r room) *world {
	parts.Long(t)
	if r.volumeMegabytes > 0 {
		parts.Need(t, parts.Network)
	}
	w := &world{t: t, room: r, machines: make(map[int]spawn.Starter)}
	setup := cluster.Setup{Size: members, Machine: func(number int) (string, spawn.Starter) { return "127.0.0.1", w.machines[number] }}
	if r.isPersistent {
		setup.Disk = t.TempDir()
	}
	for number := 1; number <= members; number++ {
		w.machines[number] = spawn.Main()
		if r.volumeMegabytes > 0 {
			w.machines[number] = cluster.MountVolume(t, setup.Disk, r.volumeMegabytes)
		}
	}
	w.cluster = cluster.New(t, setup)
	var nodes []*cluster.Node
	for number := 1; number <= members; number++ {
		nodes = append(nodes, w.launch(number))
	}
	w.cluster.WaitReady(nodes...)
	w.Client = mix.NewClient(t, seed, nodes)
	return w
}

func (w *world) launch(number int) *cluster.Node {
	return w.cluster.StartNode(number, func(c *agent.Config) {
		c.Limits.Stored, c.Emptiable = w.room.quotaBytes, []string{writes.EmptiableBucket}
	})
}

// start starts nodes again, and waits until all running nodes vote.
func (w *world) start(numbers ...int) {
	w.t.Helper()
	var started []*cluster.Node
	for _, number := range numbers {
		started = append(started, w.launch(number))
	}
	w.Nodes = append(w.Nodes, started...)
	w.cluster.WaitReady(w.Nodes...)
	for _, n := range started {
		require.NoError(w.t, n.Agent.Call("StartBoxes", struct{}{}, &struct{}{}, expect.Timeout))
	}
}

// kill kills a node, and waits until the others have lost their connections to it.
func (w *world) kill(victim *cluster.Node) {
	w.t.Helper()
	require.True(w.t, victim.Running(), "%s has exited by itself", victim.Name)
	victim.Kill()
	w.Nodes = slices.DeleteFunc(slices.Clone(w.Nodes), func(n *cluster.Node) bool { return n == victim })
	for _, n := range w.Nodes {
		expect.Eventually(w.t, n.Name+" is disconnected from "+victim.Name, func() bool { return !slices.Contains(n.Cluster().Nodes, victim.Name) })
	}
}

// wipe removes the data directory of a node that does not run, if it has one.
func (w *world) wipe(number int) {
	if w.room.isPersistent {
		require.NoError(w.t, w.machines[number].Do(func() error { return os.RemoveAll(w.cluster.Disk(number)) }))
	}
}

func (w *world) anyNode() *cluster.Node { return w.Nodes[w.Random.IntN(len(w.Nodes))] }
