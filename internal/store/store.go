package store

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/sync/singleflight"

	"github.com/paxoskv/paxoskv/internal/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/peers"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/status/logqueue"
)

// Store is one node's store. It exists as long as the node, whatever happens to its
// actors.
type Store struct {
	name string
	node Core
	made time.Duration // when, by latency.Now
	// id changes once, when the node has read its identity from the disk.
	id    atomic.Pointer[identity]
	Stats status.Stats
	log   atomic.Pointer[slog.Logger]
	// limits are those of the options; before these are known, the defaults.
	limits atomic.Pointer[Limits]
	// underWay is the size of the running requests, in bytes.
	underWay atomic.Int64

	// mu protects the node of the protocol, which is nil before the cluster service first
	// starts.
	mu   sync.Mutex
	core *machine.Node
	// watches are its inputs for watches and holders.
	watches watch.Inputs
	cuts    cuts
	calls   calls
	opts    Options
	begun   atomic.Int64                // when the replica was made, by monotonic
	disk    *committer                  // nil if the node has no disk
	told    map[string]peers.Connection // the connections that the replica knows about
	apart   membership.Unconnected      // what it knows about the nodes that are not connected
	ended   atomic.Pointer[ended]
	// over ends when the store has ended, with the reason as its cause; endOver ends it.
	over    context.Context
	endOver context.CancelCauseFunc
	atEnd   []func() // see AtEnd

	// capabilityRequests holds the incarnation of each peer whose capabilities are being requested; mu protects it.
	capabilityRequests map[string]uint64

	peers *peers.Set
	// relays are those of the node of the protocol, for senders.
	relays atomic.Pointer[membership.Relays]
	driver driver
	// service is the latest cluster service, if there is one: see server.
	service atomic.Pointer[gen.Process]

	// state protects the fields below.
	state   sync.RWMutex
	buckets map[string]*Bucket
	own     *Bucket // the keys of the store's own; it is always open, and in no list
	monitor Monitor
	resizes resizes
	events  func()
	changed chan struct{} // closed and replaced on every change
	quorum  bool
	serving bool // there is one, if necessary through relays
	nodes   int
	missing []string // at the last tick
	named   []string // the missing members that were logged last
	// withheldFor are the nodes beside which no cluster was founded, as it was logged last.
	withheldFor []string

	refreshing sync.Mutex // held while somebody looks at the network: see refresh

	clocks  clocks
	history history

	dials dials
	// polls deduplicates concurrent calls of Unconnected.
	polls singleflight.Group

	inspections inspections
	// tracer is nil if nobody wants spans.
	tracer atomic.Pointer[tracer]
}

// Core is what the store needs of an ergo node.
type Core interface {
	Name() string
	IsAlive() bool
	Nodes() []string
	ProcessByPid(etf.Pid) gen.Process
	ProcessByName(string) gen.Process
}

// Options of a node's store.
type Options struct {
	// Size is how many members the cluster should have; 0 means 3.
	Size int
	// Timing is for the choice of members; zero means the default.
	Timing paxos.Timing
	// Limits of keys and values, and of the work of one node.
	Limits Limits
	// Storage keeps on disk what the node must not forget: see OpenStorage. It is closed
	// when the node ends. If it is nil, the node keeps everything in memory, and after a
	// restart gets it from the others.
	Storage disk.Store
	// DataDir is an alternative to Storage: the directory in which to open one when the
	// store starts.
	DataDir string
	// IgnoreRefusals lets this node found a new, empty cluster with others while a node that
	// it was told of runs, and one of them refuses the other.
	IgnoreRefusals bool
	// Told is closed when the node has been told of the others; nil if it has been already.
	// It founds no cluster before it has tried to reach them.
	Told <-chan struct{}
	// Logger is for log lines; nil means none.
	Logger *slog.Logger
	// Traces gets spans of puts; nil means none.
	Traces trace.TracerProvider
}

// DefaultSize is the size of the cluster if none is given.
const DefaultSize = 3

// registry holds the stores of the nodes in this program; usually there is one.
var registry = struct {
	sync.Mutex
	stores map[storeKey]*Store
	made   chan struct{} // closed and replaced when a store is made
}{stores: make(map[storeKey]*Store), made: make(chan struct{})}

type storeKey struct {
	name     string
	creation uint32
}

// Of returns the store of p's node, and makes it if there is none yet. An actor that is still
// running after the store of its stopped node was removed gets a new, closed store.
func Of(n Core, p gen.Process) *Store {
	key := storeKey{p.NodeName(), p.Self().Creation}
	registry.Lock()
	defer registry.Unlock()
	if s := registry.stores[key]; s != nil {
		return s
	}
	s := &Store{
		name: key.name, node: n, made: status.Monotonic(),
		buckets: make(map[string]*Bucket), told: make(map[string]peers.Connection), capabilityRequests: make(map[string]uint64),
		changed: make(chan struct{}),
		clocks:  clocks{of: make(map[string]*clock), off: make(map[string]bool)},
	}
	s.over, s.endOver = context.WithCancelCause(context.Background())
	s.own = s.newBucket("")
	s.own.open[Proposer].Store(true)
	life := paxos.NodeID{Name: key.name, Incarnation: drawIncarnation()}
	s.id.Store(&identity{life, life})
	s.log.Store(slog.New(slog.DiscardHandler))
	s.peers = s.newPeers()
	s.driver.room.L = &s.driver.mu
	s.driver.clock = timetable{never, time.AfterFunc(math.MaxInt64, s.tick)}
	s.driver.clock.timer.Stop() // until it is set; a timer that runs keeps the store in memory
	s.limits.Store(&DefaultLimits)
	if !n.IsAlive() {
		s.Close()
		return s
	}
	registry.stores[key] = s
	close(registry.made)
	registry.made = make(chan struct{})
	go s.closeWith(n)
	return s
}

// Any returns the store of the node with a name, in this program; if name is empty, that of any node. Of
// several it is the first that runs, if one does. If there is none, it returns nil.
func Any(name string) (found *Store) {
	registry.Lock()
	defer registry.Unlock()
	for _, s := range registry.stores {
		if (name == "" || s.name == name) && s.node.IsAlive() && (found == nil || s.before(found)) {
			found = s
		}
	}
	return found
}

// before says which of two stores of this program is meant where one is: that which runs, or the older one.
func (s *Store) before(o *Store) bool {
	if runs := s.Running(); runs != o.Running() {
		return runs
	}
	return s.made < o.made
}

// Names lists the nodes of this program whose store is running.
func Names() (names []string) {
	registry.Lock()
	defer registry.Unlock()
	for _, s := range registry.stores {
		if s.Running() {
			names = append(names, s.name)
		}
	}
	slices.Sort(names)
	return names
}

// Made is closed when the next store is made.
func Made() <-chan struct{} {
	registry.Lock()
	defer registry.Unlock()
	return registry.made
}

// Running says that the store has begun, and has not ended. Its cluster service may be starting again.
func (s *Store) Running() bool { return s.server() != nil && !s.Over() }

// Attached says whether the cluster service is running.
func (s *Store) Attached() bool {
	p := s.server()
	return s.Err() == nil && p != nil && p.IsAlive()
}

// server is the latest cluster service, through which messages leave; nil if there was
// none.
func (s *Store) server() gen.Process {
	if p := s.service.Load(); p != nil {
		return *p
	}
	return nil
}

// Name is the node's name.
func (s *Store) Name() string { return s.name }

// Logger is where the store logs to.
func (s *Store) Logger() *slog.Logger { return s.log.Load() }

// Attach makes p the cluster service of the node: the store becomes active. It returns
// ErrAlreadyStarted if another process is the cluster service, and ErrLimits if the
// limits cannot work. The first service makes the replica, and later ones use the same.
// If the disk cannot be read, or belongs to another node, the store has ended on this
// node: see Err. events is called when the network or the quorum has changed.
func (s *Store) Attach(p gen.Process, o Options, events func()) error {
	limits, err := o.Limits.withDefaults()
	if err != nil {
		return err
	}
	s.state.Lock()
	if old := s.server(); old != nil && old.Self() != p.Self() && old.IsAlive() {
		s.state.Unlock()
		return status.ErrAlreadyStarted
	}
	s.service.Store(&p)
	s.events = events
	s.state.Unlock()
	if o.Size == 0 {
		o.Size = DefaultSize
	}
	if o.Timing == (paxos.Timing{}) {
		o.Timing = paxos.DefaultTiming
	}
	o.Timing.Suspicion = paxos.SuspicionFor(s.Silence().Milliseconds())
	if o.Logger != nil {
		s.log.Store(logqueue.Wrap(o.Logger))
	}
	if o.Traces != nil {
		s.tracer.Store(newTracer(o.Traces))
	}
	s.limits.Store(&limits)
	s.begin(o, p.Self().Creation)
	s.Network()
	s.noteChange()
	return nil
}

// Await waits until holds returns true for the store that find returns, which may be nil
// at first. If that store ends, or ctx does, it returns the reason.
func Await(ctx context.Context, find func() *Store, holds func(*Store) bool) error {
	for {
		changed := Made()
		var ended <-chan struct{}
		if s := find(); s != nil {
			changed, ended = s.Changed(), s.Ended()
			if err := s.Err(); err != nil {
				return err
			}
			if holds(s) {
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

// Node is the ergo node on which the store runs.
func (s *Store) Node() node.Node {
	n, _ := s.node.(node.Node)
	return n
}

// Store is the store that the bucket belongs to.
func (b *Bucket) Store() *Store { return b.store }

// Stop ends the store's node, and returns when its disk is closed.
func (s *Store) Stop() {
	s.Node().Stop()
	s.Close()
	s.peers.Transport().Stop()
	logqueue.Flush(s.Logger())
}

// View calls f with read-only access to the state machine, unless the store has not started or has ended. f runs under
// the lock of the state machine, so it must not block, keep v or call the store.
func (s *Store) View(f func(v machine.View)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.core != nil {
		f(s.core.View())
	}
}

// Tick repairs missed events of the network. It is called a few times a second.
func (s *Store) Tick() {
	s.Network()
	s.catchUp()
	s.refresh()
	s.tellMissing()
	s.tellWithheld()
	s.readClocks()
}

// Idle says that until a message comes or the network changes, Tick only has to repair
// missed events.
func (s *Store) Idle() (idle bool) {
	s.View(func(v machine.View) { idle = v.Idle() })
	return idle
}

// Held returns how many records the node's acceptor has, how many of them are tombstones,
// and how many ties it watches.
func (s *Store) Held() (records, tombstones, ties int) {
	s.View(func(v machine.View) { records, tombstones, ties = v.Held() })
	return records, tombstones, ties
}

// Remains are what a member keeps besides entries: how many records are promises only, and how
// many bytes it remembers of the last changes, for watches.
func (s *Store) Remains() (promises, changes int) {
	s.View(func(v machine.View) { promises, changes = v.Overhead() })
	return promises, changes
}

// Holds returns the entry with a rev if this node's acceptor holds it, or nil.
func (s *Store) Holds(key paxos.Key, rev paxos.Rev) (e *paxos.Entry) {
	s.View(func(v machine.View) { e = v.Holds(key, rev) })
	return e
}
