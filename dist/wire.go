package dist

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/mtls"
	"github.com/paxoskv/paxoskv/internal/base/status"

	"github.com/ergo-services/ergo"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"golang.org/x/sync/singleflight"
)

// The files of this package:
//
//   - public API: wire.go, startnode.go, options.go, events.go, errors.go, probe.go
//   - interfaces to the ergo runtime: ergo.go, registrar.go, nodeoptions.go
//   - node names and addresses: names.go, routes.go
//   - connection setup: listen.go (inbound), dial.go (outbound), handshake.go, auth.go,
//     allowlist.go, tls.go
//   - one connection per node name: table.go, duplicates.go
//   - connection errors: reach.go (classification), rejections.go (inbound handshakes), log.go
//   - lifecycle and failure detection: connection.go, heartbeat.go
//   - receiving: serve.go, mailbox.go, shed.go
//   - sending: send.go, queue.go, socket_*.go, syscalls_*.go
//   - messages and signals: payload.go, ergocodec.go, monitors.go, processlinks.go, spawn.go
//   - net_kernel and rex: system.go, erpc.go
//   - peers on ergo's own network stack: stock.go
//   - wire formats, without I/O: internal/

// Wire is the distribution layer of one node. Create it with New, install it in the node's options
// with Plug, start the node, and call Attach. Start does all of this.
type Wire struct {
	opts    Options
	log     *slog.Logger
	limited *slog.Logger // rate-limited, for lines that a peer can trigger

	name     string // this node's name, set by ergo
	started  time.Time
	node     node.Node
	attached chan struct{} // closed once node is set
	ctx      context.Context
	stop     context.CancelFunc
	listener multiListener // of the first endpoint
	port     uint16
	work     sync.WaitGroup
	closing  sync.Mutex // see closeListeners

	given          node.Options // as passed to Plug
	givenTLS       *tls.Config  // Options.TLS, before it was cloned
	randomCreation bool         // Options.Creation was not set
	optionsErr     error        // why given was rejected
	endpoints      []*endpoint
	outbound       policy // for dialing, unless a route has settings

	registerErr error // preserved because ergo keeps only the text
	holdsErgoMu bool  // set if Start is starting ergo, with ergoext.GlobalMu held

	handoff      handoff
	table        peerTable
	overflow     overflow
	stats        counters
	inbound      inboundHandshakes
	rejections   rejections
	duplicates   duplicates
	exitReasons  exitReasons
	challenges   challenges
	dials        selfDialDetector
	attempts     singleflight.Group // the outbound attempt for each node name
	cookies      []string           // Cookie, then FormerCookies
	certificates mtls.Monitor
	allowList    atomic.Pointer[allowList]
	// allowFileRead is a result that Files returns.
	allowFileRead status.LastRead
	frameHandler  atomic.Pointer[func(peer string, frame []byte, more bool)]

	maxMonitors, maxLinks int // per-peer limits; tests lower them

	serial     atomic.Uint64 // the last connection serial
	monitors   atomic.Uint64 // the last number issued for wireRef
	linkMu     sync.Mutex    // serializes RouteLink, which loses entries if called concurrently
	nodeDownMu sync.Mutex    // held from tearDown to Terminate; see tearDown
}

// New returns a Wire. It opens no socket until the node starts.
func New(o Options) (*Wire, error) {
	if err := checkPlatform(); err != nil {
		return nil, err
	}
	givenTLS, randomCreation := o.TLS, o.Creation == 0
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

		givenTLS: givenTLS, randomCreation: randomCreation,
		maxMonitors: maxMonitors, maxLinks: maxLinks,
	}
	err = w.loadAllowList()
	if err != nil {
		return nil, err
	}
	w.outbound.flags = w.announced(node.Flags{})
	w.ctx, w.stop = context.WithCancel(context.Background())
	w.overflow.limit, w.overflow.stats, w.overflow.room, w.overflow.process = o.ParkBytes, &w.stats, w.mailboxRoom, w.process
	w.table.entries = make(map[string]*peerState)
	w.cookies = append([]string{o.Cookie}, o.FormerCookies...)
	for name, address := range o.Addresses {
		w.SetAddress(name, address)
	}
	return w, nil
}

// Plug installs the Wire in options, which the caller then passes to node.StartWithContext. The
// Wire takes over the network settings in options; if it cannot apply one, the start fails with
// ErrOptions. Plug then replaces Handshake, Proto, Registrar, Creation, Listeners and TLS, and adds
// the Wire to Env. The new listener is internal: ergo receives established connections through it,
// and peers never use it. Plug also disables ergo's anonymous metrics, which ergo would send to its
// authors' server.
//
// Do not use ergo.StartNode: its system processes reply incorrectly to Erlang's net_kernel.
func (w *Wire) Plug(options *node.Options) {
	if earlier, ok := options.Handshake.(handshaker); ok { // options that are reused for a restart
		g := earlier.w.given
		options.Handshake, options.Proto, options.Registrar = g.Handshake, g.Proto, g.Registrar
		options.Creation, options.Listeners, options.TLS = g.Creation, g.Listeners, cmp.Or(options.TLS, g.TLS)
	}
	w.optionsErr = w.adopt(*options)
	options.Handshake = handshaker{w}
	options.Proto = protocol{w}
	options.Registrar = registrar{w}
	options.Creation = w.opts.Creation
	options.Listeners = []node.Listener{handoffListener()}
	options.TLS = nil
	options.System.DisableAnonMetrics = true
	w.setEnv(options)
}

// Files returns the result of the last read of the files that the Wire reloads: Options.AllowFile,
// and those of LoadTLS.
func (w *Wire) Files() []status.File {
	return append(w.allowFileRead.Report(status.AllowFile), w.certificates.Files(status.TLSFiles)...)
}

// Attach binds the Wire to the started node. The Wire then accepts peers and dials the requested
// nodes.
func (w *Wire) Attach(n node.Node) error {
	if w.listener == nil || n.Name() != w.name {
		return fmt.Errorf("%w: cannot attach a node that was started without this Wire; call Plug first", ErrStopped)
	}
	if w.ctx.Err() != nil || w.node != nil {
		return fmt.Errorf("%w: the Wire is stopped or already attached; create a new Wire for each start of a node", ErrStopped)
	}
	w.node = n
	go func() {
		n.Wait()
		n.Stop() // ergo leaves its listener open if only the context was canceled
	}()
	if err := w.spawnSystem(n); err != nil {
		return err
	}
	if w.opts.TLS != nil {
		w.work.Add(1)
		go w.watchCertificates()
	}
	if w.opts.AllowFile != "" {
		w.work.Add(1)
		go w.watchAllowFile()
	}
	close(w.attached)
	return nil
}

// Stop closes the listener and all connections. Stopping the node does the same.
func (w *Wire) Stop() {
	w.stop()
	w.work.Wait()
}

// running returns ErrStopped before Attach and after Stop.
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

// Start starts an ergo node with a new Wire. The node runs until it is stopped or ctx is done, so
// ctx must not carry a timeout meant only for startup.
//
// The applications in options start in order once the node is reachable, and Start returns after
// they have started. An application may therefore wait for other nodes, for example for a quorum of
// the store. Options.Connect lists the nodes to connect to.
//
// Processes receive terms from other nodes as Raw, unless Options.DropIn is set.
func Start(ctx context.Context, name string, options node.Options, o Options) (*Wire, node.Node, error) {
	w, err := New(o)
	if err == nil {
		err = w.checkOwnName(name) // before ergo rejects it with a less helpful error
	}
	if err != nil {
		return nil, nil, err
	}
	applications := options.Applications
	options.Applications = nil
	w.Plug(&options)
	if w.optionsErr != nil {
		return nil, nil, w.optionsErr
	}
	ctx, release := context.WithCancel(ctx) // ergo derives a context from ctx and never cancels it
	n, err := w.startErgo(ctx, name, options)
	if err != nil {
		release()
		w.Stop()
		if w.registerErr != nil { // ergo kept only the error's text
			err = w.registerErr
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
	return w, &startedNode{n, n.(node.CoreRouter), w}, nil
}

// startAll connects to Options.Connect and starts the applications. Left to ergo, they would start
// before Attach.
func (w *Wire) startAll(n node.Node, applications []gen.ApplicationBehavior) error {
	for _, peer := range w.opts.Connect {
		if peer == w.name {
			continue
		}
		if err := w.Connect(peer); err != nil {
			return err
		}
	}
	return startApplications(n, applications)
}

func startApplications(n node.Node, applications []gen.ApplicationBehavior) error {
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

// EnvKey is the key of the node's Wire in the environment of its processes:
//
//	wire, ok := process.Env(dist.EnvKey).(*dist.Wire)
//
// Code that should not import this package can assert an interface with the methods that it needs.
const EnvKey gen.EnvKey = "dist:Wire"

// setEnv adds the Wire and its limit to a copy of the node's environment.
func (w *Wire) setEnv(options *node.Options) {
	options.Env = maps.Clone(options.Env)
	if options.Env == nil {
		options.Env = make(map[gen.EnvKey]any)
	}
	options.Env[EnvKey], options.Env[ergoext.MaxFrameKey] = w, w.opts.MaxFrame
	if w.opts.DropIn {
		options.Env[node.EnvKeyVersion] = node.Version{Release: ergo.Version, Prefix: ergo.VersionPrefix, OTP: ergo.VersionOTP}
	}
}

// Port returns the port on which this node accepts peers.
func (w *Wire) Port() uint16 { return w.port }

// Link returns a connected node's creation and the serial of its connection, or zeros if the node
// is disconnected. A connection is visible here before ergo registers it and until ergo has removed
// it. For every node in node.Nodes(), Link therefore returns the incarnation that ergo is connected
// to, or a later one.
func (w *Wire) Link(name string) (creation uint32, serial uint64) {
	if c := w.table.connection(name); c != nil {
		return c.peer.Creation, c.peer.Serial
	}
	return 0, 0
}

// Mapper returns the EPMD port that the node uses, or 0 if EPMD is disabled.
func (w *Wire) Mapper() uint16 {
	if w.opts.EPMD.Off {
		return 0
	}
	return w.opts.EPMD.Port
}

// Silence returns the silence timeout; see Options.Silence. An unresponsive peer is disconnected
// after two thirds of the timeout at the earliest.
func (w *Wire) Silence() time.Duration { return w.opts.Silence }

// Queued returns the number of bytes in a node's send queue; see Options.QueueBytes.
func (w *Wire) Queued(name string) int {
	if c := w.table.connection(name); c != nil {
		return c.queue.waiting()
	}
	return 0
}

// Batch calls send.
//
// Deprecated: Send the messages directly. Those that follow each other closely share a write
// anyway.
func (w *Wire) Batch(name string, send func()) { send() }

// Stats holds cumulative counters of a Wire.
type Stats struct {
	Refused      uint64 // inbound handshakes that failed
	FailedDials  uint64 // outbound attempts that failed
	Garbled      uint64 // connections closed because of a malformed frame
	BadPayloads  uint64 // messages dropped because they could not be decoded
	UnknownOps   uint64 // messages skipped because their operation is unknown
	EncodeErrors uint64 // messages not sent because they could not be encoded
	Undelivered  uint64 // incoming messages that could not be delivered
	Parked       uint64 // messages buffered because a mailbox was full
	Dropped      uint64 // messages dropped because Options.ParkBytes was exceeded
	Panics       uint64 // panics recovered while serving a peer
}

type counters struct {
	refused, failedDials, garbled, badPayloads, unknownOps atomic.Uint64
	encodeErrors, undelivered, parked, dropped, panics     atomic.Uint64
}

// Stats returns a snapshot of the counters.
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
