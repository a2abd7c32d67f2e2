package driver

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"go.opentelemetry.io/otel/trace"

	"github.com/paxoskv/paxoskv/internal/clocks"
	"github.com/paxoskv/paxoskv/internal/disk"
	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/peers"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/status/logqueue"
	"github.com/paxoskv/paxoskv/internal/tracing"
)

// Driver is one node's store. It exists as long as the node, whatever happens to its
// actors.
type Driver struct {
	name     string
	node     Core
	listener Listener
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

	// Clocks estimates the offsets of the members' clocks.
	Clocks *clocks.Estimator

	dials dials

	inspections inspections
	// tracer is nil if nobody wants spans.
	tracer atomic.Pointer[tracing.Tracer]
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

// The registered names of a node's cluster service and monitor.
const (
	ClusterName = "PaxosKV.Cluster"
	MonitorName = "PaxosKV.Monitor"
)

// New returns the driver of the ergo node with the given name. It is inactive until Attach.
func New(n Core, name string, l Listener) *Driver {
	s := &Driver{
		name: name, node: n, listener: l,
		told: make(map[string]peers.Connection), capabilityRequests: make(map[string]uint64),
		changed: make(chan struct{}),
	}
	s.over, s.endOver = context.WithCancelCause(context.Background())
	life := paxos.NodeID{Name: name, Incarnation: drawIncarnation()}
	s.id.Store(&identity{life, life})
	s.log.Store(slog.New(slog.DiscardHandler))
	s.peers = s.newPeers()
	s.Clocks = s.newClocks()
	s.driver.room.L = &s.driver.mu
	s.driver.clock = timetable{never, time.AfterFunc(math.MaxInt64, s.tick)}
	s.driver.clock.timer.Stop() // until it is set; a timer that runs keeps the store in memory
	s.limits.Store(&DefaultLimits)
	return s
}

func (s *Driver) newClocks() *clocks.Estimator {
	return clocks.New(clocks.Config{
		Name: s.name, Connections: s.peers.Connections, OnFirstSample: s.NotifyChange, Logger: s.Logger,
		Membership: func() *paxos.Config {
			cfg, _, _ := s.Membership()
			return cfg
		},
		Call: func(ctx context.Context, member string, request etf.Term) (ergoext.Reply, error) {
			return s.Ask(ctx, member, ClusterName, request)
		},
	})
}

// Running says that the store has begun, and has not ended. Its cluster service may be starting again.
func (s *Driver) Running() bool { return s.server() != nil && !s.Over() }

// Attached says whether the cluster service is running.
func (s *Driver) Attached() bool {
	p := s.server()
	return s.Err() == nil && p != nil && p.IsAlive()
}

// server is the latest cluster service, through which messages leave; nil if there was
// none.
func (s *Driver) server() gen.Process {
	if p := s.service.Load(); p != nil {
		return *p
	}
	return nil
}

// Name is the node's name.
func (s *Driver) Name() string { return s.name }

// Logger is where the store logs to.
func (s *Driver) Logger() *slog.Logger { return s.log.Load() }

// Tracer returns the tracer of puts, or nil if tracing is off.
func (s *Driver) Tracer() *tracing.Tracer { return s.tracer.Load() }

// Attach makes p the cluster service of the node: the store becomes active. It returns
// ErrAlreadyStarted if another process is the cluster service, and ErrLimits if the
// limits cannot work. The first service makes the replica, and later ones use the same.
// If the disk cannot be read, or belongs to another node, the store has ended on this
// node: see Err. events is called when the network or the quorum has changed.
func (s *Driver) Attach(p gen.Process, o Options, events func()) error {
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
		s.tracer.Store(tracing.New(o.Traces))
	}
	s.limits.Store(&limits)
	s.begin(o, p.Self().Creation)
	s.Network()
	s.NotifyChange()
	return nil
}

// View calls f with read-only access to the state machine, unless the store has not started or has ended. f runs under
// the lock of the state machine, so it must not block, keep v or call the store.
func (s *Driver) View(f func(v machine.View)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.core != nil {
		f(s.core.View())
	}
}

// Tick repairs missed events of the network. It is called a few times a second.
func (s *Driver) Tick() {
	s.Network()
	s.listener.Adopted()
	s.refresh()
	s.tellMissing()
	s.tellWithheld()
	s.Clocks.Poll()
}

// Idle says that until a message comes or the network changes, Tick only has to repair
// missed events.
func (s *Driver) Idle() (idle bool) {
	s.View(func(v machine.View) { idle = v.Idle() })
	return idle
}
