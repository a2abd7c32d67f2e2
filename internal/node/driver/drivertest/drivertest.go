// Package drivertest has fakes of what a driver runs on: an ergo node, its cluster service, a
// transport, a monitor and a network of nodes. It does not import package driver, so the driver's
// internal tests can use it. Package buckettest adds stores with buckets.
package drivertest

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/tests/support/expect"
)

var nodes atomic.Int64

// NodeName returns a unique node name, because a store outlives its test.
func NodeName(t testing.TB) string { return fmt.Sprintf("%s-%d@host", t.Name(), nodes.Add(1)) }

// Node is a node whose connections the test controls.
type Node struct {
	Called string
	// Ended makes IsAlive return false.
	Ended atomic.Bool
	mu    sync.Mutex
	up    []string
}

// Name returns the node's name.
func (n *Node) Name() string { return n.Called }

// IsAlive reports whether the node is running.
func (n *Node) IsAlive() bool { return !n.Ended.Load() }

// ProcessByPid finds nothing.
func (n *Node) ProcessByPid(etf.Pid) gen.Process { return nil }

// ProcessByName finds nothing.
func (n *Node) ProcessByName(string) gen.Process { return nil }

// Nodes returns the names of the connected nodes.
func (n *Node) Nodes() []string { n.mu.Lock(); defer n.mu.Unlock(); return n.up }

// Connect sets the node's connections, and notifies its driver.
func (n *Node) Connect(s interface{ Network() }, names ...string) {
	n.mu.Lock()
	n.up = names
	n.mu.Unlock()
	s.Network()
}

// Sent is a message that a Process has sent.
type Sent struct {
	To      any
	Message etf.Term
}

// Process replaces the cluster service of the node On. Each of its sends waits until the
// test receives it from Out.
type Process struct {
	gen.Process
	On string
	// ID distinguishes several processes of one node.
	ID  uint64
	Out chan Sent
}

// Self is its pid.
func (p *Process) Self() etf.Pid { return etf.Pid{Node: etf.Atom(p.On), ID: 1000 + p.ID, Creation: 7} }

// NodeName is the name of its node.
func (p *Process) NodeName() string { return p.On }

// IsAlive is true.
func (p *Process) IsAlive() bool { return true }

// Context returns a context that is never canceled.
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
