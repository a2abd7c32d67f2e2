package explore

import (
	"fmt"
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/tests/support/machinetest"
)

// startupTiming has short delays. startupSettling outlasts any sequence of them, in milliseconds.
var startupTiming = func() paxos.Timing {
	t := paxos.DefaultTiming
	t.BootstrapDelay, t.Settle, t.Replace, t.Recover, t.Round, t.HelloInterval = 100, 50, 200, 100, 50, 200
	return t
}()

const startupSettling = 1200

// fleet is the state of a search of starts and stops.
type fleet struct {
	*machinetest.Cluster[*fleetNode]
	run   *StartupRun
	hosts []*fleetHost
	// isPersistent has every member ID so far.
	isPersistent map[paxos.NodeID]bool
	// configs has the chosen configurations in order, and clusters their clusters.
	configs  []*paxos.Config
	clusters []paxos.ClusterID
	// violation is the first one among the configurations.
	violation string
}

// fleetHost is a node name with its data directory, which is nil before its first use.
type fleetHost struct {
	name   string
	mode   mode
	volume *directory
}

// directory is the durable state of a member ID.
type directory struct {
	id     paxos.NodeID
	writes []paxos.Write
	config *paxos.Config
}

// fleetNode is a running node. directory is nil if it is in-memory.
type fleetNode struct {
	*machine.Node
	directory *directory
}

func (n *fleetNode) Name() string { return n.Member.Self().Name }

// firstKey is the key that the first cluster stores.
const firstKey paxos.Key = "first"

// newFleet returns the initial state of a run.
func newFleet(r *StartupRun) *fleet {
	f := &fleet{Cluster: machinetest.New[*fleetNode](1_000_000, 50), run: r, isPersistent: make(map[paxos.NodeID]bool)}
	f.OnOutput = f.drive
	for _, name := range slices.Sorted(maps.Keys(r.Modes)) {
		f.hosts = append(f.hosts, &fleetHost{name: name, mode: stopped})
	}
	if r.First != 0 {
		for _, h := range f.hosts[:3] {
			f.start(h, r.First, f.hosts[:3])
		}
		f.Run(startupSettling)
		f.violation = "" // the other hosts were no seeds of this bootstrap
		f.call(f.All()[0], paxos.Request{Kind: paxos.Put, Key: firstKey, Value: "v"})
	}
	return f
}

// take carries out a step, and lets the nodes settle.
func (f *fleet) take(s startupStep) {
	for _, h := range f.hosts {
		switch {
		case s.name != "" && s.name != h.name:
		case s.to == stopped:
			f.Stop(h.name)
			h.mode = stopped
		default:
			f.start(h, s.to, f.hosts)
		}
	}
	f.Run(startupSettling)
}

// start starts a node whose seeds are the other listed hosts, and connects it to all nodes.
func (f *fleet) start(h *fleetHost, in mode, listed []*fleetHost) {
	incarnation := paxos.NodeID{Name: h.name, Incarnation: uint64(f.Now)}
	d := &directory{id: incarnation, config: new(paxos.Config)}
	if in == mounted && h.volume != nil {
		d = h.volume
	} else if in == mounted {
		h.volume = d
	}
	n := &fleetNode{Node: machine.NewNode(d.id, 1, 3, incarnation.Incarnation+uint64(h.name[0]), startupTiming)}
	h.mode, f.isPersistent[d.id] = in, in != volatile
	if in != volatile {
		n.directory = d
		n.EnablePersistence()
		for _, w := range d.writes {
			n.Load(w)
		}
		f.Input(n, func(out *paxos.Output) { n.Continue(f.Now, incarnation, out) })
	}
	var names []string
	for _, seed := range listed {
		if seed != h {
			names = append(names, seed.name)
		}
	}
	f.Input(n, func(out *paxos.Output) { n.SetSeeds(f.Now, names, out) })
	f.Join(n)
}

// fleetCapabilities lacks paxos.CapMarks, because no directory is rolled back.
var fleetCapabilities = slices.DeleteFunc(paxos.Supported(), func(c paxos.Capability) bool { return c == paxos.CapMarks })

// drive does the work of the driver after an input.
func (f *fleet) drive(n *fleetNode, _ *paxos.Output) {
	f.recordConfig(n.Member.Config())
	if writes := n.Writes(); writes != nil {
		n.directory.writes, n.directory.config = append(n.directory.writes, writes...), n.Member.Config()
		f.Input(n, func(out *paxos.Output) { n.Written(f.Now, out) })
	}
	for _, h := range f.hosts {
		if incarnation, needs := n.Member.NeedsCapabilities(h.name); needs {
			f.Input(n, func(out *paxos.Output) { n.SetCapabilities(f.Now, h.name, incarnation, fleetCapabilities, out) })
		}
	}
}

// call runs a request, and returns the zero result if it does not end.
func (f *fleet) call(n *fleetNode, r paxos.Request) paxos.Result {
	op := f.Begin(n, r)
	for end := f.Now + startupSettling; f.Now < end && f.Results[op].Kind == 0; {
		f.Run(f.TickInterval)
	}
	return f.Results[op]
}

// describeSeat describes a configuration, and the part that a member ID has in it.
func (f *fleet) describeSeat(id paxos.NodeID, c *paxos.Config) string {
	if c.Epoch == 0 {
		return ""
	}
	latest := f.latest(c.Cluster)
	return fmt.Sprintf("(cluster %d, seats %d, current %t, member %t, still %t)",
		slices.Index(f.clusters, c.Cluster), len(c.Seats), c.Epoch == latest.Epoch, c.Has(id), latest.Has(id))
}

// latest returns the last configuration of a cluster, or nil.
func (f *fleet) latest(cluster paxos.ClusterID) *paxos.Config {
	for _, c := range slices.Backward(f.configs) {
		if c.Cluster == cluster {
			return c
		}
	}
	return nil
}
