// Package drivertest has what a store runs on, controlled by a test: a node with its
// connections, a cluster service, a distribution and a monitor. It does not import the
// store, so that the tests of the store itself can use it; package storetest is for others.
package drivertest

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/tests/expect"
)

var nodes atomic.Int64

// NodeName returns a new name, because a store outlives its test.
func NodeName(t testing.TB) string { return fmt.Sprintf("%s-%d@host", t.Name(), nodes.Add(1)) }

// Node is a node whose connections the test controls.
type Node struct {
	Called string
	// Ended says that it is not alive.
	Ended atomic.Bool
	mu    sync.Mutex
	up    []string
}

// Name is the node's name.
func (n *Node) Name() string { return n.Called }

// IsAlive says whether the node has not ended.
func (n *Node) IsAlive() bool { return !n.Ended.Load() }

// ProcessByPid finds nothing.
func (n *Node) ProcessByPid(etf.Pid) gen.Process { return nil }

// ProcessByName finds nothing.
func (n *Node) ProcessByName(string) gen.Process { return nil }

// Nodes are those to which the node is connected.
func (n *Node) Nodes() []string { n.mu.Lock(); defer n.mu.Unlock(); return n.up }

// Connect sets the connections of the node, and tells its store.
func (n *Node) Connect(s interface{ Network() }, names ...string) {
	n.mu.Lock()
	n.up = names
	n.mu.Unlock()
	s.Network()
}

// Sent is something that left through a Process.
type Sent struct {
	To      any
	Message etf.Term
}

// Process replaces the cluster service of the node On. Each of its sends waits until the
// test receives it from Out.
type Process struct {
	gen.Process
	On string
	// ID is for a second process of the node.
	ID  uint64
	Out chan Sent
}

// Self is its pid.
func (p *Process) Self() etf.Pid { return etf.Pid{Node: etf.Atom(p.On), ID: 1000 + p.ID, Creation: 7} }

// NodeName is the name of its node.
func (p *Process) NodeName() string { return p.On }

// IsAlive is true.
func (p *Process) IsAlive() bool { return true }

// Context never ends.
func (p *Process) Context() context.Context { return context.Background() }

// Send waits until the test receives the message.
func (p *Process) Send(to any, message etf.Term) error {
	p.Out <- Sent{to, message}
	return nil
}

// Discard drops everything that p sends, until the end of the test.
func (p *Process) Discard(t testing.TB) {
	done := make(chan struct{})
	t.Cleanup(func() { close(done) })
	go func() {
		for {
			select {
			case <-p.Out:
			case <-done:
				return
			}
		}
	}()
}

// NewNode returns a node with a new name and no connections, and its cluster service.
func NewNode(t testing.TB) (*Node, *Process) {
	name := NodeName(t)
	return &Node{Called: name}, &Process{On: name, Out: make(chan Sent)}
}

// AwaitQuorum ticks a driver until it has a quorum.
func AwaitQuorum(t testing.TB, d Store) {
	t.Helper()
	expect.Eventually(t, "a quorum", func() bool { d.Tick(); return d.Quorum() })
}
