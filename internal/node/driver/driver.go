package driver

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"go.opentelemetry.io/otel/trace"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/status/logqueue"
	"github.com/paxoskv/paxoskv/internal/node/clocks"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
	"github.com/paxoskv/paxoskv/internal/paxos/observer"
)

// A Driver runs the state machine of one node. It exists as long as the node, whatever happens to
// the node's actors.
type Driver struct {
	name     string
	node     Core
	listener Listener
	// id changes when the node reads its identity from the disk, and when it rejoins after a
	// rollback.
	id  atomic.Pointer[identity]
	log atomic.Pointer[slog.Logger]
	// limits are those of the options, or the defaults before Attach.
	limits atomic.Pointer[Limits]
	// loading is the storage from the beginning of its load on, for callers that do not hold mu.
	loading atomic.Pointer[disk.Store]

	// mu protects core, observer, probing, calls, opts, disk, knownPeers, unconnected and onStop.
	// core is the state machine; it is nil before the first Attach and after shutdown.
	mu   sync.Mutex
	core *machine.Node
	// observer has the state machine's inputs for watches, holders and lock waiters.
	observer    observer.Inputs
	probing     map[string]bool // the nodes with a probe in flight
	cut         sharedCut
	calls       calls
	opts        Options
	startedAt   atomic.Int64                // when the state machine was created, by monotonic
	disk        *committer                  // nil on an in-memory node
	knownPeers  map[string]peers.Connection // the connections last reported to the state machine
	unconnected membership.Unconnected      // the unconnected peers last reported to it
	knownSeeds  []string                    // the seeds last reported to it
	stopped     atomic.Pointer[stopReason]
	// ctx is canceled when the driver has stopped, with the reason as its cause.
	ctx    context.Context
	cancel context.CancelCauseFunc
	onStop []func() // see OnStop

	// capabilityRequests holds the incarnation of each peer whose capabilities are being requested;
	// mu protects it.
	capabilityRequests map[string]uint64

	peers *peers.Set
	// relays is the state machine's relay table, for senders that do not hold mu.
	relays atomic.Pointer[membership.Relays]
	// service is the latest cluster service; see clusterService.
	service atomic.Pointer[gen.Process]

	// state protects the fields below.
	state         sync.RWMutex
	monitor       Monitor
	resizes       resizes
	onChange      func()
	changed       chan struct{} // closed and replaced on every change
	quorum        bool
	serving       bool // a quorum is reachable, directly or through relays
	nodes         int
	missing       []string // the missing members at the last Tick
	loggedMissing []string // the missing members that were last logged
	// loggedBlockers are the subjects of the waits that have been logged.
	loggedBlockers []string

	refreshing sync.Mutex // serializes refresh

	// Clocks estimates the offsets of the members' clocks.
	Clocks *clocks.Estimator

	measuring measuring

	// scrubber is nil unless a storage that supports scrubs is loaded.
	scrubber atomic.Pointer[scrubber]
	// repairing serializes repairNewDamage.
	repairing sync.Mutex
	lostKeys  lostKeys
	damageLog damageLog

	dials   dials
	redials redials

	replies replyRouter
	// tracer is nil if tracing is off.
	tracer atomic.Pointer[tracing.Tracer]

	// Every request writes to the following fields, so they share no cache line with those that it
	// only reads.
	_        [64]byte
	combiner combiner
	// inFlight is charged for the admitted requests.
	inFlight Budget
	// unadmitted is the number of releases and surveys in flight. A release needs no admission, so
	// that an overload cannot keep a lock held, and a survey is a step of a listing or a watch.
	unadmitted atomic.Int64
	Stats      status.Stats
}

// Core is the part of an ergo node that the driver uses.
type Core interface {
	Name() string
	IsAlive() bool
	Nodes() []string
	ProcessByPid(etf.Pid) gen.Process
	ProcessByName(string) gen.Process
}

// Options configures a node's driver.
type Options struct {
	// Size is the requested number of members; 0 means DefaultSize.
	Size int
	// Timing has the delays of the membership protocol; zero means paxos.DefaultTiming.
	Timing paxos.Timing
	// Limits bounds the size of entries and the memory of the node.
	Limits Limits
	// Storage persists the node's state; see OpenStorage. The driver closes it when the node stops.
	// If it is nil, the node is in-memory, and merges its state from the other members after a
	// restart.
	Storage disk.Store
	// DataDir is an alternative to Storage: a directory that the driver opens when it starts.
	DataDir string
	// ScrubInterval is the time within which a scrub of the storage completes after the last one;
	// zero or less means DefaultScrubInterval.
	ScrubInterval time.Duration
	// IgnoreRefusals allows the bootstrap of an empty cluster although the handshake with a
	// running, configured peer is rejected, or a quorum of the seeds is unaccounted for.
	IgnoreRefusals bool
	// NoBootstrap restricts the node to joining a cluster: see membership.Member.DisableBootstrap.
	NoBootstrap bool
	// Standby and NoSeat select the role paxos.Standby or paxos.Seatless. Check rejects both
	// together.
	Standby, NoSeat bool
	// Join lists nodes to which the driver stays connected, in addition to the members.
	Join []string
	// Seeds returns the nodes that the program was told to join or has discovered, other than those
	// of Join. It must not block, and may be nil. The nodes to which the program has asked the
	// transport to stay connected are seeds too.
	Seeds func() []string
	// Guesses lists nodes that are dialed only in case they exist. They are no seeds.
	Guesses []string
	// HandoverTimeout is how long Leave waits at most; 0 means DefaultHandoverTimeout. If it is
	// negative, Leave does nothing.
	HandoverTimeout time.Duration
	// PeersKnown is closed once the node's configured peers are known; nil means that they already
	// are. The node does not bootstrap a cluster before it has tried to connect to them.
	PeersKnown <-chan struct{}
	// Logger receives the log; nil discards it.
	Logger *slog.Logger
	// Traces receives the spans of writes; nil turns tracing off.
	Traces trace.TracerProvider
	// OnStart, if set, is called once for each driver, with its first cluster service. It may
	// change Seeds and PeersKnown. Its result, unless it is nil, is called once the data is loaded,
	// and stops the driver by returning an error.
	OnStart func(service gen.Process, o *Options) (onLoaded func() error)
}

// DefaultSize is the default number of members.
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
	d.log.Store(logqueue.Wrap(slog.Default())) // until Attach, which a refused start never reaches
	d.peers = d.newPeers()
	d.Clocks = d.newClocks()
	d.combiner.notFull.L = &d.combiner.mu
	d.combiner.ticks = tickSchedule{never, time.AfterFunc(math.MaxInt64, d.tick)}
	d.combiner.ticks.timer.Stop() // a running timer would keep an unused driver in memory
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

// Running reports whether the driver has started and not stopped. Its cluster service may be
// restarting.
func (d *Driver) Running() bool { return d.clusterService() != nil && !d.IsStopped() }

// Attached reports whether the driver and its cluster service are running.
func (d *Driver) Attached() bool {
	p := d.clusterService()
	return d.Err() == nil && p != nil && p.Context().Err() == nil // unlike IsAlive, this takes no lock
}

// clusterService returns the latest cluster service, through which messages are sent, or nil before
// the first Attach.
func (d *Driver) clusterService() gen.Process {
	if p := d.service.Load(); p != nil {
		return *p
	}
	return nil
}

// Name returns the node's name.
func (d *Driver) Name() string { return d.name }

// Logger returns the node's logger, which is never nil.
func (d *Driver) Logger() *slog.Logger { return d.log.Load() }

// Tracer returns the tracer of writes, or nil if tracing is off.
func (d *Driver) Tracer() *tracing.Tracer { return d.tracer.Load() }

// Attach makes p the node's cluster service. The first call creates the state machine, and later
// calls reuse it. onChange is called when the number of connected nodes or the quorum has changed.
//
// Attach returns ErrAlreadyStarted if another process is the cluster service, and ErrLimits if the
// limits are invalid. If the disk is unreadable or belongs to another node, it returns nil and the
// driver stops: see Err.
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
	isFirst := d.service.Swap(&p) == nil
	d.onChange = onChange
	d.state.Unlock()
	if o.Size == 0 {
		o.Size = DefaultSize
	}
	if o.Timing == (paxos.Timing{}) {
		o.Timing = paxos.DefaultTiming
	}
	o.Timing.Suspicion = paxos.SuspicionFor(d.Silence().Milliseconds())
	o.Timing.ShortReplies = d.peers.Transport().Features().LimitsFrames
	o.Timing.CacheBytes = limits.Cache - limits.ReadCacheBytes()
	o.Timing.FoundBytes = limits.foundBytes()
	d.log.Store(logqueue.Wrap(cmp.Or(o.Logger, slog.New(slog.DiscardHandler))))
	if o.Traces != nil {
		d.tracer.Store(tracing.New(o.Traces))
	}
	d.limits.Store(&limits)
	if isFirst {
		d.expectData(&o)
	}
	var onLoaded func() error
	if isFirst && o.OnStart != nil {
		onLoaded = o.OnStart(p, &o)
	}
	d.startMachine(o, p.Self().Creation)
	if isFirst { // before any peer can give this node a seat
		d.measure()
	}
	if onLoaded != nil && !d.IsStopped() {
		if err := onLoaded(); err != nil {
			d.Fail(err)
		}
	}
	d.Network()
	d.NotifyChange()
	return nil
}

// View calls f with read-only access to the state machine, unless the driver has not started or has
// stopped. f runs under the lock of the state machine, so it must not block, keep v or call the
// driver.
func (d *Driver) View(f func(v machine.View)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.core != nil {
		f(d.core.View())
	}
}

// Tick repairs missed network events, dials disconnected members, logs the repairs and why there
// is no quorum, and polls the members' clocks. The cluster service calls it a few times a second.
func (d *Driver) Tick() {
	d.Network()
	d.redial()
	d.listener.Adopted()
	d.refresh()
	d.logMissingMembers()
	d.logBlockedBootstrap()
	d.logDamage()
	d.Clocks.Poll()
}

// Idle reports whether Tick only has to repair missed events until a message arrives or the network
// changes.
func (d *Driver) Idle() (idle bool) {
	d.View(func(v machine.View) { idle = v.Idle() })
	return idle
}
