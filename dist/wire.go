package dist

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/status"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
)

// Wire is the distribution of one node. Make it with New, plug it into the
// node's options with Plug, start the node and Attach it; Start does all three.
type Wire struct {
	opts    Options
	log     *slog.Logger
	limited *slog.Logger // for log lines that a peer can cause

	name     string // of the own node, from core
	started  time.Time
	node     node.Node
	attached chan struct{} // closed once node is set
	ctx      context.Context
	stop     context.CancelFunc
	listener joint
	port     uint16
	work     sync.WaitGroup

	unregistered error // why Register failed, if it did
	holdsCores   bool  // core is started by Start, which holds cores

	junction   junction
	table      table
	park       park
	stats      counters
	inbound    inbound
	refusals   refusals
	twins      twins
	endings    endings
	challenges challenges
	dials      dials
	cookies    []string                             // the one to begin with is the first
	inUse      atomic.Pointer[[]status.Certificate] // nil before it knows
	frames     atomic.Pointer[func(peer string, frame []byte, more bool)]

	monitorsMost, linksMost int // the constants of the same names; tests use smaller ones

	serial   atomic.Uint64 // of links
	monitors atomic.Uint64 // how many this package has made, see wireRef
	linking  sync.Mutex    // serialises RouteLink, which loses entries otherwise
	downs    sync.Mutex    // held from tearDown to Terminate, see there
}

// New makes a Wire. Nothing is opened before the node starts.
func New(o Options) (*Wire, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	w := &Wire{
		opts:     o,
		log:      o.Log,
		limited:  slog.New(limit(o.Log.Handler())),
		started:  time.Now(),
		attached: make(chan struct{}),

		monitorsMost: monitorsMost, linksMost: linksMost,
	}
	w.ctx, w.stop = context.WithCancel(context.Background())
	w.park.limit, w.park.stats, w.park.room, w.park.process = o.ParkBytes, &w.stats, w.room, w.process
	w.table.slots = make(map[string]*slot)
	w.cookies = append([]string{o.Cookie}, o.FormerCookies...)
	for name, address := range o.Addresses {
		w.SetAddress(name, address)
	}
	return w, nil
}

// Plug puts the Wire into the options of a node, which is then started with
// node.StartWithContext: Handshake, Proto, Registrar, Creation, Listeners, and
// itself into Env. The listener is not the one that peers see: through it core takes
// over finished connections from this program. It also switches off ergo's metrics,
// which would be sent to a server of its makers.
//
// Do not use ergo.StartNode: it adds processes that answer Erlang's net_kernel
// wrongly.
func (w *Wire) Plug(options *node.Options) {
	options.Handshake = handshaker{w}
	options.Proto = protocol{w}
	options.Registrar = registrar{w}
	options.Creation = w.opts.Creation
	options.Listeners = []node.Listener{{Hostname: junctionHost}}
	options.TLS = nil
	options.System.DisableAnonMetrics = true
	w.setEnv(options)
}

// Attach gives the started node to the Wire, which from now on accepts peers and dials
// the nodes that it was asked for.
func (w *Wire) Attach(n node.Node) error {
	if w.listener == nil || n.Name() != w.name {
		return fmt.Errorf("%w: the node was not started with this wire", ErrStopped)
	}
	if w.ctx.Err() != nil || w.node != nil {
		return fmt.Errorf("%w: a wire serves one start of one node", ErrStopped)
	}
	w.node = n
	go func() {
		n.Wait()
		n.Stop() // if only its context has ended, ergo leaves its listener open
	}()
	if err := w.spawnSystem(n); err != nil {
		return err
	}
	if w.opts.TLS != nil {
		w.work.Add(1)
		go w.watchCertificates()
	}
	close(w.attached)
	return nil
}

// Stop closes all connections and the listener. Stopping the node does the same.
func (w *Wire) Stop() {
	w.stop()
	w.work.Wait()
}

// running returns an error if the Wire cannot work now.
func (w *Wire) running() error {
	select {
	case <-w.attached:
	default:
		return ErrStopped
	}
	if w.ctx.Err() != nil {
		return ErrStopped
	}
	return nil
}

// Start starts a node with a Wire of its own. The node runs until it is stopped or ctx
// ends, so ctx must not have a deadline that is meant for the start only.
//
// The applications in the options start when the node can be reached, in their order, and
// Start returns when they have started. So one of them may wait for other nodes, such as
// for a quorum of the store; Options.Connect names the nodes to connect to.
func Start(ctx context.Context, name string, options node.Options, o Options) (*Wire, node.Node, error) {
	w, err := New(o)
	if err == nil {
		err = w.checkOwn(name) // before core does, in its own words
	}
	if err != nil {
		return nil, nil, err
	}
	applications := options.Applications
	options.Applications = nil
	w.Plug(&options)
	ctx, release := context.WithCancel(ctx) // ergo derives a context from it and never cancels that
	n, err := w.startCore(ctx, name, options)
	if err != nil {
		release()
		w.Stop()
		if w.unregistered != nil { // core kept only the text of the error
			err = w.unregistered
		}
		return nil, nil, err
	}
	go func() {
		n.Wait()
		release()
	}()
	if err = w.Attach(n); err == nil {
		err = w.startAll(n, applications)
	}
	if err != nil {
		n.Stop()
		w.Stop()
		return nil, nil, err
	}
	return w, n, nil
}

// startAll connects the node and starts its applications, as core would have done before the
// node was attached.
func (w *Wire) startAll(n node.Node, applications []gen.ApplicationBehavior) error {
	for _, peer := range w.opts.Connect {
		if peer == w.name {
			continue
		}
		if err := w.Connect(peer); err != nil {
			return err
		}
	}
	for _, a := range applications {
		name, err := n.ApplicationLoad(a)
		if err != nil {
			return err
		}
		if _, err := n.ApplicationStart(name); err != nil {
			return err
		}
	}
	return nil
}

// EnvKey is where the processes of a node find its Wire, in their environment:
//
//	wire, ok := process.Env(dist.EnvKey).(*dist.Wire)
//
// Code that should not depend on this package can ask for an interface with the
// methods that it needs.
const EnvKey gen.EnvKey = "dist:Wire"

// setEnv puts the Wire into the environment of a node that will be started.
func (w *Wire) setEnv(options *node.Options) {
	options.Env = maps.Clone(options.Env)
	if options.Env == nil {
		options.Env = make(map[gen.EnvKey]any)
	}
	options.Env[EnvKey] = w
}

// Port returns the port on which peers reach this node.
func (w *Wire) Port() uint16 { return w.port }

// Link returns the creation that a connected node gave in its handshake, and the serial
// of the connection; zeros if there is none. A connection is visible here before core
// knows it and until core has forgotten it. So for every node in node.Nodes() this
// returns the start of the node that core is connected to, or a later one.
func (w *Wire) Link(name string) (creation uint32, serial uint64) {
	if l := w.table.link(name); l != nil {
		return l.peer.Creation, l.peer.Serial
	}
	return 0, 0
}

// Mapper is the port of the port mapper that the node uses; 0 if it uses none.
func (w *Wire) Mapper() uint16 {
	if w.opts.EPMD.Off {
		return 0
	}
	return w.opts.EPMD.Port
}

// Silence is how long a peer may be silent; see Options.Silence. It is disconnected after
// two thirds of that at the earliest.
func (w *Wire) Silence() time.Duration { return w.opts.Silence }

// Queued is how many bytes wait to be written to a node; see Options.QueueBytes.
func (w *Wire) Queued(name string) int {
	if l := w.table.link(name); l != nil {
		return l.queue.waiting()
	}
	return 0
}

// Stats are counts since the start of the Wire.
type Stats struct {
	Refused      uint64 // inbound handshakes that failed
	FailedDials  uint64 // attempts of this node that failed
	Garbled      uint64 // connections closed because of a malformed frame
	BadPayloads  uint64 // messages dropped because they could not be decoded
	UnknownOps   uint64 // messages skipped because their operation is unknown
	EncodeErrors uint64 // messages not sent because they could not be encoded
	Undelivered  uint64 // messages of peers for processes that do not exist
	Parked       uint64 // messages that had to wait for a full mailbox
	Dropped      uint64 // messages dropped because too much was parked
	Panics       uint64 // panics caught while serving a peer
}

type counters struct {
	refused, failedDials, garbled, badPayloads, unknownOps atomic.Uint64
	encodeErrors, undelivered, parked, dropped, panics     atomic.Uint64
}

// Stats returns the current counts.
func (w *Wire) Stats() Stats {
	c := &w.stats
	return Stats{
		Refused:      c.refused.Load(),
		FailedDials:  c.failedDials.Load(),
		Garbled:      c.garbled.Load(),
		BadPayloads:  c.badPayloads.Load(),
		UnknownOps:   c.unknownOps.Load(),
		EncodeErrors: c.encodeErrors.Load(),
		Undelivered:  c.undelivered.Load(),
		Parked:       c.parked.Load(),
		Dropped:      c.dropped.Load(),
		Panics:       c.panics.Load(),
	}
}
