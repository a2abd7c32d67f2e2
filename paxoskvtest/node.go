package paxoskvtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

const (
	// redialInterval is the longest delay between two attempts to connect, and so bounds Heal.
	redialInterval = 20 * time.Millisecond
	// exitTimeout is how long a stop waits for the node's processes. ergo never removes a process
	// whose Init has failed.
	exitTimeout = time.Second
)

func nodeName(i int) string { return fmt.Sprintf("node%d@127.0.0.1", i) }

// incarnation is one run of a node.
type incarnation struct {
	node         node.Node
	wire         *dist.Wire
	events       *dist.Subscription
	creation     uint32
	applications []gen.ApplicationBehavior
	// store and handle are set once the applications have started.
	store   *bucket.Store
	handle  *paxoskv.Store
	stopped bool
}

// startNode starts node i without its applications.
func startNode(ctx context.Context, i int, cookie string, o Options) (*incarnation, error) {
	name := nodeName(i)
	o.Store.Logger = o.Store.Logger.With("node", name)
	if o.Store.DataDir == "" {
		o.Store.InMemory = true
	} else {
		o.Store.DataDir = filepath.Join(o.Store.DataDir, fmt.Sprint("node", i))
	}
	if o.Store.Registry != nil {
		o.Store.Registry = prometheus.WrapRegistererWith(prometheus.Labels{"instance": name}, o.Store.Registry)
	}
	options := node.Options{Applications: []gen.ApplicationBehavior{app.NewWith(o.Store, o.Buckets)}}
	if o.Node != nil {
		o.Node(i, &options)
	}
	n := &incarnation{applications: options.Applications, creation: rand.Uint32() | 1} // 0 is not a creation
	options.Applications, options.System.DisableAnonMetrics = nil, true
	var err error
	ctx = bucket.WithNode(ctx, func() node.Node { return n.node })
	n.wire, n.node, err = dist.Start(ctx, name, options, dist.Options{
		DropIn: true, Cookie: cookie, Creation: n.creation, Listen: "127.0.0.1:0", EPMD: dist.EPMD{Off: true},
		RedialMax: redialInterval, Silence: o.Silence, Log: o.Store.Logger})
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	n.events = n.wire.Subscribe()
	go n.forwardEvents()
	return n, nil
}

// forwardEvents passes connection events to the cluster service. ergo sends its own events only on
// the program's newest node, and the others would notice a change only at their next periodic
// check.
func (n *incarnation) forwardEvents() {
	for e := range n.events.C {
		if p := n.node.ProcessByName(driver.ClusterName); p != nil {
			ergoext.While(p, func() { _ = p.Send(p.Self(), node.MessageEventNetwork{PeerName: e.Peer.Name, Online: e.Up}) })
		}
	}
}

// startApplications starts the applications in order, and finds the store that one of them has
// started.
func (n *incarnation) startApplications() (err error) {
	for _, a := range n.applications {
		name, err := n.node.ApplicationLoad(a)
		if err == nil {
			_, err = n.node.ApplicationStart(name)
		}
		if err != nil {
			return fmt.Errorf("start application %T on %s: %w", a, n.node.Name(), err)
		}
	}
	n.store = bucket.OfNode(n.node)
	n.handle, err = paxoskv.Of(n.node)
	if err != nil {
		return err
	}
	return n.handle.Err()
}

// running reports whether the node runs. An application or Store.Close may have stopped it too.
func (n *incarnation) running() bool { return n.node.IsAlive() }

// connectedTo reports whether n has a connection to the incarnation peer.
func (n *incarnation) connectedTo(peer *incarnation) bool {
	name := peer.node.Name()
	return slices.ContainsFunc(n.wire.Peers(), func(p dist.Peer) bool { return p.Name == name && p.Creation == peer.creation })
}

// checkMembership returns an error unless the node has a quorum, is connected to the member of
// every seat that can be filled, and votes if it has a seat itself.
func (n *incarnation) checkMembership() error {
	info := n.handle.Cluster()
	config, up, voting := n.store.Driver.Membership()
	if config == nil || !info.Quorum || len(up) < min(info.Size, len(info.Nodes)) ||
		!voting && slices.Contains(paxos.Names(config.Members()), n.node.Name()) {
		return fmt.Errorf("%s is waiting for the members of its cluster: %+v", n.node.Name(), info)
	}
	return nil
}

// stop stops the node, and waits for its connections, its data directory and its processes.
func (n *incarnation) stop() {
	if n.stopped {
		return
	}
	n.stopped = true
	n.events.Close()
	if n.store != nil {
		n.store.Stop()
	} else {
		n.node.Stop()
		n.wire.Stop()
	}
	_ = poll(exitTimeout, func() error {
		if len(n.node.ProcessList()) > 0 {
			return errors.New("processes are still running")
		}
		return nil
	})
}

// testLog writes to a test's log until it is closed. A write after the end of the test would panic.
type testLog struct {
	mu sync.Mutex
	to io.Writer
}

func (l *testLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.to.Write(line)
}

func (l *testLog) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.to = io.Discard
}
