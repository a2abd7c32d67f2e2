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
	// inFlightBytes is the size of the running requests, in bytes.
	inFlightBytes atomic.Int64

	// mu protects the node of the protocol, which is nil before the cluster service first
	// starts.
	mu   sync.Mutex
	core *machine.Node
	// watches are its inputs for watches and holders.
	watches     watch.Inputs
	cut         sharedCut
	calls       calls
	opts        Options
	startedAt   atomic.Int64                // when the replica was made, by monotonic
	disk        *committer                  // nil if the node has no disk
	knownPeers  map[string]peers.Connection // the connections that the replica knows about
	unconnected membership.Unconnected      // what it knows about the nodes that are not connected
	stopped     atomic.Pointer[stopReason]
	// ctx ends when the store has ended, with the reason as its cause; endOver ends it.
	ctx    context.Context
	cancel context.CancelCauseFunc
	onStop []func() // see AtEnd

	// capabilityRequests holds the incarnation of each peer whose capabilities are being requested; mu protects it.
	capabilityRequests map[string]uint64

	peers *peers.Set
	// relays are those of the node of the protocol, for senders.
	relays   atomic.Pointer[membership.Relays]
	combiner combiner
	// service is the latest cluster service, if there is one: see server.
	service atomic.Pointer[gen.Process]

	// state protects the fields below.
	state         sync.RWMutex
	monitor       Monitor
	resizes       resizes
	onChange      func()
	changed       chan struct{} // closed and replaced on every change
	quorum        bool
	serving       bool // there is one, if necessary through relays
	nodes         int
	missing       []string // at the last tick
	loggedMissing []string // the missing members that were logged last
	// loggedBlockers are the nodes beside which no cluster was founded, as it was logged last.
	loggedBlockers []string

	refreshing sync.Mutex // held while somebody looks at the network: see refresh

	// Clocks estimates the offsets of the members' clocks.
	Clocks *clocks.Estimator

	dials dials

	replies replyRouter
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
	d := &Driver{
		name: name, node: n, listener: l,
		knownPeers: make(map[string]peers.Connection), capabilityRequests: make(map[string]uint64),
		changed: make(chan struct{}),
	}
	d.ctx, d.cancel = context.WithCancelCause(context.Background())
	proposerID := paxos.NodeID{Name: name, Incarnation: drawIncarnation()}
	d.id.Store(&identity{proposerID, proposerID})
	d.log.Store(slog.New(slog.DiscardHandler))
	d.peers = d.newPeers()
	d.Clocks = d.newClocks()
	d.combiner.notFull.L = &d.combiner.mu
	d.combiner.ticks = tickSchedule{never, time.AfterFunc(math.MaxInt64, d.tick)}
	d.combiner.ticks.timer.Stop() // until it is set; a timer that runs keeps the store in memory
	d.limits.Store(&DefaultLimits)
	return d
}

func (d *Driver) newClocks() *clocks.Estimator {
	return clocks.New(clocks.Config{
		Name: d.name, Connections: d.peers.Connections, OnFirstSample: d.NotifyChange, Logger: d.Logger,
		Membership: func() *paxos.Config {
			cfg, _, _ := d.Membership()
			return cfg
		},
		Call: func(ctx context.Context, member string, request etf.Term) (ergoext.Reply, error) {
			return d.Ask(ctx, member, ClusterName, request)
		},
	})
}

// Running says that the store has begun, and has not ended. Its cluster service may be starting again.
func (d *Driver) Running() bool { return d.clusterService() != nil && !d.Over() }

// Attached says whether the cluster service is running.
func (d *Driver) Attached() bool {
	p := d.clusterService()
	return d.Err() == nil && p != nil && p.IsAlive()
}

// clusterService is the latest cluster service, through which messages leave; nil if there was
// none.
func (d *Driver) clusterService() gen.Process {
	if p := d.service.Load(); p != nil {
		return *p
	}
	return nil
}

// Name is the node's name.
func (d *Driver) Name() string { return d.name }

// Logger is where the store logs to.
func (d *Driver) Logger() *slog.Logger { return d.log.Load() }

// Tracer returns the tracer of puts, or nil if tracing is off.
func (d *Driver) Tracer() *tracing.Tracer { return d.tracer.Load() }

// Attach makes p the cluster service of the node: the store becomes active. It returns
// ErrAlreadyStarted if another process is the cluster service, and ErrLimits if the
// limits cannot work. The first service makes the replica, and later ones use the same.
// If the disk cannot be read, or belongs to another node, the store has ended on this
// node: see Err. events is called when the network or the quorum has changed.
func (d *Driver) Attach(p gen.Process, o Options, onChange func()) error {
	limits, err := o.Limits.withDefaults()
	if err != nil {
		return err
	}
	d.state.Lock()
	if old := d.clusterService(); old != nil && old.Self() != p.Self() && old.IsAlive() {
		d.state.Unlock()
		return status.ErrAlreadyStarted
	}
	d.service.Store(&p)
	d.onChange = onChange
	d.state.Unlock()
	if o.Size == 0 {
		o.Size = DefaultSize
	}
	if o.Timing == (paxos.Timing{}) {
		o.Timing = paxos.DefaultTiming
	}
	o.Timing.Suspicion = paxos.SuspicionFor(d.Silence().Milliseconds())
	if o.Logger != nil {
		d.log.Store(logqueue.Wrap(o.Logger))
	}
	if o.Traces != nil {
		d.tracer.Store(tracing.New(o.Traces))
	}
	d.limits.Store(&limits)
	d.startMachine(o, p.Self().Creation)
	d.Network()
	d.NotifyChange()
	return nil
}

// View calls f with read-only access to the state machine, unless the store has not started or has ended. f runs under
// the lock of the state machine, so it must not block, keep v or call the store.
func (d *Driver) View(f func(v machine.View)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.core != nil {
		f(d.core.View())
	}
}

// Tick repairs missed events of the network. It is called a few times a second.
func (d *Driver) Tick() {
	d.Network()
	d.listener.Adopted()
	d.refresh()
	d.logMissingMembers()
	d.logBlockedBootstrap()
	d.Clocks.Poll()
}

// Idle says that until a message comes or the network changes, Tick only has to repair
// missed events.
func (d *Driver) Idle() (idle bool) {
	d.View(func(v machine.View) { idle = v.Idle() })
	return idle
}
