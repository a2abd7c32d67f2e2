// Package machinetest runs state machines of package machine as an in-memory cluster: one
// goroutine, a virtual clock, and one FIFO queue of messages. A test decides which messages arrive
// and when time advances, so every run is deterministic. For randomized schedules, see package sim.
//
// The package does not import machine, so that the internal tests of machine can use it.
package machinetest

import (
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Node is a test's node type: a struct that embeds *machine.Node and adds Name.
type Node interface {
	comparable
	Name() string
	Start(now int64, id paxos.OpID, r paxos.Request, out *paxos.Output)
	Step(now int64, e paxos.Envelope, out *paxos.Output)
	Tick(now int64, out *paxos.Output)
	PeerUp(now int64, name string, creation uint32, out *paxos.Output)
	PeerDown(now int64, name string, out *paxos.Output)
}

// Cluster is a set of nodes and the messages in flight between them. Times are in milliseconds.
type Cluster[N Node] struct {
	// Now is the virtual time.
	Now int64
	// ClockOffset is how far the clock of a node is ahead of Now, by node name.
	ClockOffset map[string]int64
	// TickInterval is the step by which Run advances Now.
	TickInterval int64
	// Nodes has the running nodes by name. Change it only through Add, Join, Remove and Stop.
	Nodes map[string]N
	// Queue has the messages in flight, oldest first. A test may remove or reorder them.
	Queue []paxos.Envelope
	// Results has the result of each finished operation. Set it to nil to discard results.
	Results map[paxos.OpID]paxos.Result
	// LastOp is the ID of the operation that Begin started last.
	LastOp paxos.OpID

	// OnOutput, if set, receives each output after its messages were queued. It may call Input, and
	// must not retain out.
	OnOutput func(n N, out *paxos.Output)
	// Creation, if set, returns the creation that the handshake reports for a node. The default is
	// 0, unknown.
	Creation func(n N) uint32
	// Route, if set, reports whether a message arrives. It replaces the check of Reachable in
	// Deliver.
	Route func(e paxos.Envelope) bool

	sorted             []N
	partitioned, muted map[link]bool
	// outputs are reused, so that a test can count the allocations of the nodes.
	outputs []*paxos.Output
}

// New returns a cluster without nodes.
func New[N Node](now, tickInterval int64) *Cluster[N] {
	return &Cluster[N]{Now: now, TickInterval: tickInterval, ClockOffset: make(map[string]int64), Nodes: make(map[string]N),
		Results: make(map[paxos.OpID]paxos.Result), partitioned: make(map[link]bool), muted: make(map[link]bool)}
}

// All returns the running nodes, sorted by name. The caller must not modify the slice.
func (c *Cluster[N]) All() []N { return c.sorted }

// Time returns the time on the clock of a node.
func (c *Cluster[N]) Time(n N) int64 { return c.Now + c.ClockOffset[n.Name()] }

// Add adds a node without connecting it. It replaces a running node of the same name.
func (c *Cluster[N]) Add(n N) {
	c.Remove(n.Name())
	c.Nodes[n.Name()] = n
	c.sorted = append(c.sorted, n)
	slices.SortFunc(c.sorted, func(a, b N) int { return strings.Compare(a.Name(), b.Name()) })
}

// Join adds a node and connects it to every node from which it is not partitioned.
func (c *Cluster[N]) Join(n N) {
	c.Add(n)
	for _, peer := range c.sorted {
		if peer != n && !c.Partitioned(n.Name(), peer.Name()) {
			c.Connect(n, peer)
		}
	}
}

// Remove removes a node without notifying its peers.
func (c *Cluster[N]) Remove(name string) {
	delete(c.Nodes, name)
	c.sorted = slices.DeleteFunc(slices.Clone(c.sorted), func(n N) bool { return n.Name() == name })
}

// Stop removes a node and reports the lost connection to all others.
func (c *Cluster[N]) Stop(name string) {
	c.Remove(name)
	for _, peer := range c.sorted {
		c.peerDown(peer, name)
	}
}

// Input runs f, which gives an input to n, and handles the output as a driver would: it queues the
// messages and records the results.
func (c *Cluster[N]) Input(n N, f func(out *paxos.Output)) {
	if len(c.outputs) == 0 {
		c.outputs = append(c.outputs, new(paxos.Output))
	}
	out := c.outputs[len(c.outputs)-1]
	c.outputs = c.outputs[:len(c.outputs)-1]
	f(out)
	c.Queue = append(c.Queue, out.Messages...)
	if c.Results != nil {
		for _, r := range out.Results {
			c.Results[r.Op] = r
		}
	}
	if c.OnOutput != nil {
		c.OnOutput(n, out)
	}
	out.Reset()
	c.outputs = append(c.outputs, out)
}

// Begin starts an operation on a node and returns its ID. It delivers no message.
func (c *Cluster[N]) Begin(n N, r paxos.Request) paxos.OpID {
	c.LastOp++
	id := c.LastOp
	c.Input(n, func(out *paxos.Output) { n.Start(c.Time(n), id, r, out) })
	return id
}

// Tick runs the due timers of a node.
func (c *Cluster[N]) Tick(n N) { c.Input(n, func(out *paxos.Output) { n.Tick(c.Time(n), out) }) }

// TickAll runs the due timers of all nodes.
func (c *Cluster[N]) TickAll() {
	for _, n := range c.sorted {
		c.Tick(n)
	}
}

// Run advances the time by ms. In each step it delivers all messages and then ticks all nodes, so
// the messages of the last tick remain queued.
func (c *Cluster[N]) Run(ms int64) { c.RunDropping(ms, func(paxos.Envelope) bool { return false }) }

// RunDropping is Run, but drops the messages for which drop returns true.
func (c *Cluster[N]) RunDropping(ms int64, drop func(paxos.Envelope) bool) {
	for end := c.Now + ms; c.Now < end; c.Now += c.TickInterval {
		for e := range c.Pending {
			if !drop(e) {
				c.Deliver(e)
			}
		}
		c.TickAll()
	}
}
