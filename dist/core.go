package dist

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"
)

// handoffHost is the address of ergo's internal listener.
const junctionHost = "127.0.0.1"

// handoffTimeout bounds each step of a handoff, all of which are local.
const junctionTimeout = 2 * time.Second

// handoff passes authenticated connections to the ergo runtime. ergo runs inbound handshakes serially and
// dials in the sender's goroutine, so one unresponsive peer would block others. Handshakes therefore run
// concurrently outside ergo. For each one that succeeds, the Wire opens a placeholder connection to ergo's
// internal listener. ergo keeps the placeholder, and closes it to close the real connection.
//
// Accept identifies a placeholder by its remote address. A socket of this process is bound to that address,
// so no other client can use it.
type junction struct {
	address string // of ergo's internal listener
	mu      sync.Mutex
	waiting map[string]*link
}

// handOver passes a connection to ergo. It returns once the placeholder is connected, possibly before ergo
// accepts it.
func (w *Wire) handOver(l *link) error {
	conn, err := w.junction.dial(w.ctx, l)
	if err != nil {
		l.close(err)
		l.markGone()
		return err
	}
	go w.watchStandIn(conn, l)
	return nil
}

// dial opens a placeholder for c. It holds the mutex until the local address is recorded, because ergo's
// Accept may run before the dial returns.
func (j *junction) dial(ctx context.Context, l *link) (net.Conn, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	d := net.Dialer{Timeout: junctionTimeout}
	conn, err := d.DialContext(ctx, "tcp", j.address)
	if err != nil {
		return nil, err
	}
	if j.waiting == nil {
		j.waiting = make(map[string]*link)
	}
	j.waiting[conn.LocalAddr().String()] = l
	return conn, nil
}

// claim removes and returns the connection whose placeholder has the given address, or nil.
func (j *junction) collect(remote string) *link {
	j.mu.Lock()
	defer j.mu.Unlock()
	l := j.waiting[remote]
	delete(j.waiting, remote)
	return l
}

// abandon withdraws a connection from the handoff, and reports whether ergo had already claimed it.
func (j *junction) abandon(local string, l *link) (accepted bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.waiting[local] != l { // a later placeholder may reuse the port
		return true
	}
	delete(j.waiting, local)
	return false
}

// watchPlaceholder closes the connection when ergo closes its placeholder. It also frees the peer's name if
// ergo never claims or never serves the connection.
func (w *Wire) watchStandIn(conn net.Conn, l *link) {
	defer conn.Close()
	timer := time.AfterFunc(junctionTimeout, func() {
		if !l.serving.Load() {
			conn.Close()
		}
	})
	conn.Read(make([]byte, 1))
	timer.Stop()
	l.close(ErrDisconnected)
	if w.junction.abandon(conn.LocalAddr().String(), l) {
		select {
		case <-l.gone:
			return
		case <-time.After(junctionTimeout):
		}
		if l.serving.Load() {
			return
		}
		l.entry.end()
	}
	l.markGone()
}

var errNotOurs = errors.New("dist: connection is not from this wire")

// handshaker implements node.HandshakeInterface by claiming connections from the handoff.
type handshaker struct{ w *Wire }

func (h handshaker) Init(name string, _ uint32, _ node.Flags) error {
	h.w.name = name
	return nil
}

func (h handshaker) Version() node.HandshakeVersion { return 6 }

// Start implements node.HandshakeInterface. It always fails, because ergo never dials; see registrar.
func (h handshaker) Start(net.Addr, lib.NetReadWriter, bool, string) (node.HandshakeDetails, error) {
	return node.HandshakeDetails{}, errNotOurs
}

// Accept implements node.HandshakeInterface without I/O. It rejects unknown connections with io.EOF, which
// ergo does not log.
func (h handshaker) Accept(remote net.Addr, _ lib.NetReadWriter, _ bool, _ string) (node.HandshakeDetails, error) {
	l := h.w.junction.collect(remote.String())
	if l == nil {
		return node.HandshakeDetails{}, io.EOF
	}
	return node.HandshakeDetails{
		Name:     l.peer.Name,
		Creation: l.peer.Creation,
		Version:  6,
		Custom:   l,
	}, nil
}

// protocol implements node.ProtoInterface, through which ergo starts, serves and terminates a connection.
type protocol struct{ w *Wire }

func (protocol) Init(_ context.Context, _ lib.NetReadWriter, _ string, d node.HandshakeDetails) (node.ConnectionInterface, error) {
	l, ok := d.Custom.(*link)
	if !ok {
		return nil, errNotOurs
	}
	l.entry.begin()
	return l, nil
}

func (protocol) Serve(c node.ConnectionInterface, router node.CoreRouter) {
	c.(*link).serve(router)
}

// Terminate implements node.ProtoInterface. ergo has reported the node down by now, so it releases the
// locks that tearDown took.
func (p protocol) Terminate(c node.ConnectionInterface) {
	cores.RUnlock()
	p.w.downs.Unlock()
	c.(*link).markGone()
}

// ergoMu guards a global variable that all ergo nodes in a process share. ergo writes it when a node
// starts, and reads it when a connection opens or closes.
var cores sync.RWMutex

func (w *Wire) startCore(ctx context.Context, name string, options node.Options) (node.Node, error) {
	cores.Lock()
	defer cores.Unlock()
	w.holdsCores = true
	return node.StartWithContext(ctx, name, w.opts.Cookie, options)
}

// setupLock holds ergoMu for reading while ergo registers a connection: from Init until Serve, or until it
// is clear that ergo will not serve the connection.
type entry struct{ open atomic.Bool }

func (e *entry) begin() {
	cores.RLock()
	e.open.Store(true)
}

func (e *entry) end() {
	if e.open.CompareAndSwap(true, false) {
		cores.RUnlock()
	}
}

// registrar implements node.Registrar, which ergo uses to resolve node names.
//
// ergo dials in the sender's goroutine, sometimes while it holds its global monitor mutex. The registrar
// therefore never returns an address: it fails immediately with "no route", and the Wire's own goroutines
// dial instead (dial.go).
type registrar struct{ w *Wire }

// Register implements node.Registrar. ergo calls it during startup, after opening its listener and before
// accepting. An error aborts the startup.
func (r registrar) Register(ctx context.Context, name string, o node.RegisterOptions) error {
	if r.w.holdsCores { // registration can be slow, and must not block other nodes in this process
		cores.Unlock()
		defer cores.Lock()
	}
	r.w.unregistered = r.w.register(ctx, name, o.Port)
	return r.w.unregistered
}

// Resolve implements node.Registrar. It fails immediately, and triggers a dial if Allow was called for the
// node.
func (r registrar) Resolve(name string) (node.Route, error) {
	r.w.demand(name)
	return node.Route{}, lib.ErrNoRoute
}

func (registrar) ResolveProxy(string) (node.ProxyRoute, error) {
	return node.ProxyRoute{}, lib.ErrProxyNoRoute
}

func (registrar) RegisterProxy(string, int, node.ProxyFlags) error { return lib.ErrUnsupported }
func (registrar) UnregisterProxy(string) error                     { return lib.ErrUnsupported }

func (registrar) Config() (node.RegistrarConfig, error) {
	return node.RegistrarConfig{}, lib.ErrUnsupported
}

func (registrar) ConfigItem(string) (etf.Term, error) { return nil, lib.ErrUnsupported }

func (registrar) SetConfigUpdateCallback(func(string, etf.Term) error) error {
	return lib.ErrUnsupported
}

// The embedded node.Connection rejects the remaining methods of node.ConnectionInterface. Remote spawn is
// unsupported because it would let any node with the cookie start behaviors here. Proxies are specific to
// ergo, and no other node supports them.

func (l *link) SpawnRequest(string, string, gen.RemoteSpawnRequest, ...etf.Term) error {
	return lib.ErrPeerUnsupported
}

func (l *link) ProxyConnectCancel(node.ProxyConnectCancel) error { return lib.ErrUnsupported }
func (l *link) Creation() uint32                                 { return l.peer.Creation }

func (l *link) Stats() node.NetworkStats {
	return node.NetworkStats{
		NodeName:    l.peer.Name,
		BytesIn:     l.bytesIn.Load(),
		BytesOut:    l.bytesOut.Load(),
		MessagesIn:  l.messagesIn.Load(),
		MessagesOut: l.messagesOut.Load(),
	}
}
