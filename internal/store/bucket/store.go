package bucket

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"golang.org/x/sync/semaphore"
	"golang.org/x/sync/singleflight"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/status/logqueue"
	"github.com/paxoskv/paxoskv/internal/node/clocks"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/readcache"
	"github.com/paxoskv/paxoskv/internal/store/stopstate"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

// Store is one node's store: its driver and its buckets. It exists as long as the node, whatever
// happens to its actors.
type Store struct {
	// Driver runs the state machine.
	Driver *driver.Driver
	node   driver.Core
	// created is when the store was created, by status.Monotonic.
	created time.Duration
	// own is the bucket of the store's internal keys. It is always open, and is not in buckets.
	own *Bucket

	// mu protects buckets. The driver's Listener takes it during steps, so its holder must not call
	// the driver.
	mu      sync.RWMutex
	buckets map[string]*Bucket

	// longEntries is shared by the read caches. It is active while the values are on the disk.
	longEntries readcache.Budget
	diskReads   diskReads

	txns    *txn.Node
	history history
	pauses  clocks.PauseDetector
	// Gate admits the requests of clients until the node stops.
	Gate *stopstate.Gate
	// StopState is the progress of a clean stop.
	StopState *stopstate.State
	// polls deduplicates concurrent calls of Unconnected.
	polls singleflight.Group
	// memberQueries deduplicates concurrent calls of askAboutMember.
	memberQueries singleflight.Group
	// shared has the results of Shared, by their types.
	shared sync.Map
}

// Shared returns the store's only T, which starts as the zero value. With it, a package above this
// one keeps state that belongs to the node rather than to a bucket or an actor. T must be safe for
// concurrent use.
func Shared[T any](s *Store) *T {
	key := (*T)(nil)
	v, ok := s.shared.Load(key)
	if !ok {
		v, _ = s.shared.LoadOrStore(key, new(T))
	}
	return v.(*T)
}

// registry holds the stores of the nodes in this program; usually there is one. Its key is the node
// itself, because the nodes of parallel tests may have equal names and creations.
var registry = struct {
	sync.Mutex
	stores map[driver.Core]*Store
	made   chan struct{} // closed and replaced when a store is created
}{stores: make(map[driver.Core]*Store), made: make(chan struct{})}

// Of returns the store of p's node, and creates it if necessary. An actor that is still running
// after the store of its stopped node was removed gets a new, closed store.
func Of(n driver.Core, p gen.Process) *Store {
	registry.Lock()
	defer registry.Unlock()
	if s := registry.stores[n]; s != nil {
		return s
	}
	s := &Store{node: n, created: status.Monotonic(), buckets: make(map[string]*Bucket)}
	s.diskReads.running = semaphore.NewWeighted(maxQueuedReadBytes)
	s.Gate = stopstate.NewGate()
	s.Driver = driver.New(n, p.NodeName(), listener{s})
	s.StopState = stopstate.New(s.Driver, s.Gate)
	s.txns = txn.NewNode(s.Driver.Context(), &s.Driver.Stats.Txns)
	s.own = s.newBucket("")
	s.own.open[Proposer].Store(true)
	if !n.IsAlive() {
		s.Driver.Close()
		return s
	}
	registry.stores[n] = s
	close(registry.made)
	registry.made = make(chan struct{})
	go s.closeWith(n)
	return s
}

// OfNode returns the store of a running node, or nil if it has none.
func OfNode(n node.Node) *Store {
	own, ok := n.Env(node.EnvKeyNode).(node.Node) // n may be a wrapper
	if !ok || !own.IsAlive() {
		return nil
	}
	registry.Lock()
	defer registry.Unlock()
	return registry.stores[own]
}

type nodeKey struct{}

// WithNode returns a context with which to start a node. The contexts of the node's processes are
// derived from it, so NodeOf finds the node from any of them. get returns the started node.
func WithNode(ctx context.Context, get func() node.Node) context.Context {
	return context.WithValue(ctx, nodeKey{}, get)
}

// NodeOf returns the node that WithNode has recorded in ctx, or nil.
func NodeOf(ctx context.Context) node.Node {
	if get, ok := ctx.Value(nodeKey{}).(func() node.Node); ok {
		return get()
	}
	return nil
}

// Any returns the store of the named node in this program, or of any node if name is empty. Among
// several it prefers a running store, then the oldest. It returns nil if there is none.
func Any(name string) (found *Store) {
	registry.Lock()
	defer registry.Unlock()
	for _, s := range registry.stores {
		if (name == "" || s.Name() == name) && s.node.IsAlive() && (found == nil || s.preferredTo(found)) {
			found = s
		}
	}
	return found
}

// preferredTo reports whether Any prefers s to o.
func (s *Store) preferredTo(o *Store) bool {
	if runs := s.Driver.Running(); runs != o.Driver.Running() {
		return runs
	}
	return s.created < o.created
}

// Names lists the nodes of this program whose store is running.
func Names() (names []string) {
	registry.Lock()
	defer registry.Unlock()
	for _, s := range registry.stores {
		if s.Driver.Running() {
			names = append(names, s.Name())
		}
	}
	slices.Sort(names)
	return names
}

// Made returns a channel that is closed when the next store is created.
func Made() <-chan struct{} {
	registry.Lock()
	defer registry.Unlock()
	return registry.made
}

// Await waits until condition is true for the store that find returns, which may be nil at first.
// It returns the cause if that store stops or ctx is done.
func Await(ctx context.Context, find func() *Store, condition func(*Store) bool) error {
	for {
		changed := Made()
		var ended <-chan struct{}
		if s := find(); s != nil {
			changed, ended = s.Driver.Changed(), s.Driver.Ended()
			if err := s.Driver.Err(); err != nil {
				return err
			}
			if condition(s) {
				return nil
			}
		}
		select {
		case <-changed:
		case <-ended:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// HasQuorum is Driver.Quorum as a condition of Await.
func HasQuorum(s *Store) bool { return s.Driver.Quorum() }

// Serves is Driver.Serves as a condition of Await.
func Serves(s *Store) bool { return s.Driver.Serves() }

// AwaitMachine waits until the state machine exists, because a bucket can start before the cluster
// service.
func (s *Store) AwaitMachine(ctx context.Context, policy driver.WithoutQuorum) error {
	switch {
	case s.Driver.Quorum() || s.Driver.HasMachine(): // Quorum does not wait for a running step
		return nil
	case policy != driver.Retry:
		return cmp.Or(s.Driver.Err(), status.ErrNoQuorum)
	}
	err := Await(ctx, func() *Store { return s }, func(s *Store) bool { return s.Driver.HasMachine() })
	if err != nil && ctx.Err() != nil {
		return s.Driver.CancellationError(context.Cause(ctx), true)
	}
	return err
}

// Name returns the name of the node.
func (s *Store) Name() string { return s.Driver.Name() }

// Node returns the ergo node on which the store runs.
func (s *Store) Node() node.Node {
	n, _ := s.node.(node.Node)
	return n
}

// RecentPause returns the pause from which the node has just resumed, or the zero Pause. A request
// that the node reads now may have been in its socket since then.
func (s *Store) RecentPause() clocks.Pause { return s.pauses.NoteRunning(time.Now()) }

// Store returns the store that the bucket belongs to.
func (b *Bucket) Store() *Store { return b.store }

// Stop stops the store's node, and returns when its data directory is closed.
func (s *Store) Stop() {
	s.Node().Stop()
	s.Driver.Close()
	s.Driver.Peers().Transport().Stop()
	logqueue.Flush(s.Driver.Logger())
}

// ProcessByName returns the process that is registered under a name on this node, or nil.
func (s *Store) ProcessByName(name string) gen.Process { return s.node.ProcessByName(name) }

// closeWith waits for the node to stop, and then closes the store. Meanwhile it checks once that
// the cluster service has started.
func (s *Store) closeWith(n driver.Core) {
	if n, ok := n.(interface{ Wait() }); ok {
		timer := time.AfterFunc(clusterServiceTimeout, s.logMissingClusterService)
		n.Wait()
		timer.Stop()
		s.Driver.Close()
		s.deregister()
	}
}

// deregister frees the resources of a stopped store and removes it from the registry, because the
// program may go on to start other nodes.
func (s *Store) deregister() {
	s.Driver.Peers().Close()
	for _, b := range s.Buckets() {
		b.cache.SetCluster(0)
	}
	registry.Lock()
	defer registry.Unlock()
	delete(registry.stores, s.node)
}
