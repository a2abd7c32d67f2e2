package drivertest

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// Store is what a Net needs of a driver, or of a type that embeds one.
type Store interface {
	Name() string
	Network()
	Tick()
	Sweep()
	Receive(frame []byte)
	Quorum() bool
	Membership() (cfg *paxos.Config, up []paxos.NodeID, voting bool)
}

// Net is an in-memory network that can lose messages, close connections, or drop all traffic on an
// open connection.
type Net[S Store] struct {
	t testing.TB
	// Loses makes the network lose a tenth of all frames.
	Loses atomic.Bool
	// Delay is the one-way latency, as a time.Duration. Delayed frames may be reordered.
	Delay atomic.Int64
	// Leaves, if not nil, gets each frame that leaves a node. See SetLeaves.
	Leaves func(from *Life[S], frame []byte)

	mu    sync.Mutex
	lives map[string]*Life[S]
	// started is how often each node was started.
	started map[string]uint32
	cut     map[[2]string]bool
	mute    map[[2]string]bool
}

// Life is one incarnation of a node, and acts as its cluster service. Its Send does not block.
type Life[S Store] struct {
	gen.Process
	Node     Node
	Store    S
	net      *Net[S]
	creation uint32
	stop     chan struct{}
	ticking  sync.WaitGroup
}

// Self is the pid of the cluster service.
func (p *Life[S]) Self() etf.Pid {
	return etf.Pid{Node: etf.Atom(p.Node.Called), ID: 1000, Creation: p.creation}
}

// NodeName is the name of the node.
func (p *Life[S]) NodeName() string { return p.Node.Called }

// IsAlive is true.
func (p *Life[S]) IsAlive() bool { return true }

// Context returns a context that is never canceled.
func (p *Life[S]) Context() context.Context { return context.Background() }

// Send delivers a frame to its destination, unless the network loses it.
func (p *Life[S]) Send(to any, message etf.Term) error {
	id, ok := to.(gen.ProcessID)
	frame, isFrame := message.([]byte)
	if !ok || !isFrame {
		return nil
	}
	n := p.net
	n.mu.Lock()
	alive, other := n.lives[p.Node.Called] == p, n.lives[id.Node]
	cut := n.cut[pair(p.Node.Called, id.Node)] || n.mute[pair(p.Node.Called, id.Node)]
	leaves := n.Leaves
	n.mu.Unlock()
	if !alive || cut || other == nil {
		return nil
	}
	if leaves != nil {
		leaves(p, frame)
	}
	switch delay := time.Duration(n.Delay.Load()); {
	case n.Loses.Load() && rand.IntN(10) == 0:
	case delay > 0:
		time.AfterFunc(delay, func() { other.Store.Receive(frame) })
	default:
		other.Store.Receive(frame)
	}
	return nil
}

func pair(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

// NewNet returns a network without nodes. At the end of the test it kills all that are left.
func NewNet[S Store](t testing.TB) *Net[S] {
	n := &Net[S]{t: t, lives: make(map[string]*Life[S]), started: make(map[string]uint32),
		cut: make(map[[2]string]bool), mute: make(map[[2]string]bool)}
	t.Cleanup(func() {
		for _, p := range n.All() {
			n.Kill(p)
			p.Node.Connect(p.Store)
			p.Node.Ended.Store(true) // so that no other test of the package finds its store
		}
	})
	return n
}

// NewCluster starts the given number of nodes, and waits until they have formed a cluster of size
// members. start creates the driver of each node.
func NewCluster[S Store](t testing.TB, size, nodes int, start func(*Life[S]) S) (*Net[S], []S) {
	t.Helper()
	n, all := NewNet[S](t), make([]S, nodes)
	for i := range all {
		all[i] = n.Start(NodeName(t), start).Store
	}
	n.Settled(size)
	return n, all
}

// ConnectedMembers returns how many members are connected to a node, including the node itself.
func ConnectedMembers(d Store) int {
	_, up, _ := d.Membership()
	return len(up)
}

// Start starts a node; start creates its driver.
func (n *Net[S]) Start(name string, start func(*Life[S]) S) *Life[S] {
	n.mu.Lock()
	p := &Life[S]{net: n, creation: 7 + n.started[name], stop: make(chan struct{})}
	n.started[name]++
	n.mu.Unlock()
	p.Node.Called = name
	p.Store = start(p)
	n.mu.Lock()
	n.lives[name] = p
	n.mu.Unlock()
	p.ticking.Go(p.tick)
	return p
}

func (p *Life[S]) tick() {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for i := 0; ; i++ {
		select {
		case <-p.stop:
			return
		case <-tick.C:
		}
		p.net.connect(p)
		p.Store.Tick()
		if i%5 == 0 {
			p.Store.Sweep()
		}
	}
}

// Kill crashes a node: it neither sends nor receives afterwards.
func (n *Net[S]) Kill(p *Life[S]) {
	n.mu.Lock()
	delete(n.lives, p.Node.Called)
	n.mu.Unlock()
	close(p.stop)
	p.ticking.Wait()
}

// All returns the running nodes.
func (n *Net[S]) All() (ps []*Life[S]) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.lives {
		ps = append(ps, p)
	}
	return ps
}

// Life returns the current incarnation of a node.
func (n *Net[S]) Life(name string) *Life[S] {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.lives[name]
}

// Settled waits until every node has a quorum and is connected to the given number of members.
func (n *Net[S]) Settled(members int) {
	n.t.Helper()
	for _, p := range n.All() {
		expect.Eventually(n.t, "all members to connect to "+p.Node.Called, func() bool {
			return p.Store.Quorum() && ConnectedMembers(p.Store) == members
		})
	}
}

// connect reports a node's current connections to its driver.
func (n *Net[S]) connect(p *Life[S]) {
	n.mu.Lock()
	var up []string
	for other := range n.lives {
		if other != p.Node.Called && !n.cut[pair(p.Node.Called, other)] {
			up = append(up, other)
		}
	}
	n.mu.Unlock()
	p.Node.Connect(p.Store, up...)
}

// SetLeaves sets Leaves while nodes run.
func (n *Net[S]) SetLeaves(leaves func(from *Life[S], frame []byte)) {
	n.mu.Lock()
	n.Leaves = leaves
	n.mu.Unlock()
}

// SetCut closes or restores the connection between two nodes.
func (n *Net[S]) SetCut(a, b S, cut bool) {
	n.mu.Lock()
	n.cut[pair(a.Name(), b.Name())] = cut
	n.mu.Unlock()
}

// SetMute drops all frames between two nodes, while both consider themselves connected.
func (n *Net[S]) SetMute(a, b S, mute bool) {
	n.mu.Lock()
	n.mute[pair(a.Name(), b.Name())] = mute
	n.mu.Unlock()
}
