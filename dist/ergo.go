package dist

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// handoffHost is the address of ergo's internal listener.
const handoffHost = "127.0.0.1"

// handoffListener returns ergo's internal listener. ergo cannot pick an ephemeral port, and its
// default range has the ports that the node's own listeners are likely to use.
func handoffListener() node.Listener {
	return node.Listener{Hostname: handoffHost, ListenBegin: 61000 + rand.N[uint16](3000), ListenEnd: 65534}
}

// handoffTimeout bounds a wait for a local step of ergo.
const handoffTimeout = 2 * time.Second

// registrationTimeout bounds each step of a handoff until ergo serves the connection. A stall of
// this process that a handshake would survive must not close the connection right after it.
func (w *Wire) registrationTimeout() time.Duration {
	return max(handoffTimeout, w.opts.HandshakeTimeout)
}

// handoff passes authenticated connections to the ergo runtime. ergo runs inbound handshakes
// serially and dials in the sender's goroutine, so one unresponsive peer would block others.
// Handshakes therefore run concurrently outside ergo. For each one that succeeds, the Wire opens a
// placeholder connection to ergo's internal listener. ergo keeps the placeholder, and closes it to
// close the real connection.
//
// Accept identifies a placeholder by its remote address. A socket of this process is bound to that
// address, so no other client can use it.
type handoff struct {
	address string // of ergo's internal listener
	mu      sync.Mutex
	waiting map[string]*connection
}

// handOver passes a connection to ergo. It returns once the placeholder is connected, possibly
// before ergo accepts it.
func (w *Wire) handOver(c *connection) error {
	conn, err := w.handoff.dial(w.ctx, c, w.registrationTimeout())
	if err != nil {
		c.close(err)
		c.markGone()
		return err
	}
	go w.watchPlaceholder(conn, c)
	return nil
}

// dial opens a placeholder for c. It holds the mutex until the local address is recorded, because
// ergo's Accept may run before the dial returns.
func (h *handoff) dial(ctx context.Context, c *connection, timeout time.Duration) (net.Conn, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	d := net.Dialer{Timeout: timeout}
	conn, err := d.DialContext(ctx, "tcp", h.address)
	if err != nil {
		return nil, err
	}
	if h.waiting == nil {
		h.waiting = make(map[string]*connection)
	}
	h.waiting[conn.LocalAddr().String()] = c
	return conn, nil
}

// claim removes and returns the connection whose placeholder has the given address, or nil.
func (h *handoff) claim(remote string) *connection {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.waiting[remote]
	delete(h.waiting, remote)
	return c
}

// abandon withdraws a connection from the handoff, and reports whether ergo had already claimed it.
func (h *handoff) abandon(local string, c *connection) (accepted bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.waiting[local] != c { // a later placeholder may reuse the port
		return true
	}
	delete(h.waiting, local)
	return false
}

// watchPlaceholder closes the connection when ergo closes its placeholder. It also frees the peer's
// name if ergo never claims or never serves the connection.
func (w *Wire) watchPlaceholder(conn net.Conn, c *connection) {
	defer conn.Close()
	timer := time.AfterFunc(w.registrationTimeout(), func() {
		if !c.serving.Load() {
			conn.Close()
		}
	})
	conn.Read(make([]byte, 1))
	timer.Stop()
	c.close(ErrDisconnected)
	if w.handoff.abandon(conn.LocalAddr().String(), c) {
		select {
		case <-c.gone:
			return
		case <-time.After(handoffTimeout):
		}
		if c.serving.Load() {
			return
		}
		c.setup.end()
	}
	c.markGone()
}

var errNotOurs = errors.New("dist: connection was not established by this Wire")

// handshaker implements node.HandshakeInterface by claiming connections from the handoff.
type handshaker struct{ w *Wire }

// Init implements node.HandshakeInterface. An error aborts the startup.
func (h handshaker) Init(name string, _ uint32, _ node.Flags) error {
	h.w.name = name
	return h.w.optionsErr
}

func (h handshaker) Version() node.HandshakeVersion { return 6 }

// Start implements node.HandshakeInterface. It always fails, because ergo never dials; see
// registrar.
func (h handshaker) Start(net.Addr, lib.NetReadWriter, bool, string) (node.HandshakeDetails, error) {
	return node.HandshakeDetails{}, errNotOurs
}

// Accept implements node.HandshakeInterface without I/O. It rejects unknown connections with
// io.EOF, which ergo does not log.
func (h handshaker) Accept(remote net.Addr, _ lib.NetReadWriter, _ bool, _ string) (node.HandshakeDetails, error) {
	c := h.w.handoff.claim(remote.String())
	if c == nil {
		return node.HandshakeDetails{}, io.EOF
	}
	return node.HandshakeDetails{
		Name:     c.peer.Name,
		Creation: c.peer.Creation,
		Version:  6,
		Custom:   c,
	}, nil
}

// protocol implements node.ProtoInterface, through which ergo starts, serves and terminates a
// connection.
type protocol struct{ w *Wire }

func (protocol) Init(_ context.Context, _ lib.NetReadWriter, _ string, d node.HandshakeDetails) (node.ConnectionInterface, error) {
	c, ok := d.Custom.(*connection)
	if !ok {
		return nil, errNotOurs
	}
	c.setup.begin()
	return c, nil
}

func (protocol) Serve(c node.ConnectionInterface, router node.CoreRouter) {
	c.(*connection).serve(router)
}

// Terminate implements node.ProtoInterface. ergo has reported the node down by now, so it releases
// the locks that tearDown took.
func (p protocol) Terminate(c node.ConnectionInterface) {
	ergoext.GlobalMu.RUnlock()
	p.w.nodeDownMu.Unlock()
	c.(*connection).markGone()
}

func (w *Wire) startErgo(ctx context.Context, name string, options node.Options) (node.Node, error) {
	ergoext.GlobalMu.Lock()
	defer ergoext.GlobalMu.Unlock()
	w.holdsErgoMu = true
	return node.StartWithContext(ctx, name, w.opts.Cookie, options)
}

// setupLock holds ergoext.GlobalMu for reading while ergo registers a connection: from Init until
// Serve, or until it is clear that ergo will not serve the connection.
type setupLock struct{ open atomic.Bool }

func (e *setupLock) begin() {
	ergoext.GlobalMu.RLock()
	e.open.Store(true)
}

func (e *setupLock) end() {
	if e.open.CompareAndSwap(true, false) {
		ergoext.GlobalMu.RUnlock()
	}
}

// The embedded node.Connection rejects the remaining methods of node.ConnectionInterface, which
// serve proxy connections.

// ProxyConnectRequest implements node.ConnectionInterface. ergo calls it if this connection came up
// while it was looking for one. With this error, it then uses the connection directly.
func (c *connection) ProxyConnectRequest(node.ProxyConnectRequest) error { return lib.ErrProxyNoRoute }

func (c *connection) ProxyConnectCancel(node.ProxyConnectCancel) error { return lib.ErrUnsupported }
func (c *connection) Creation() uint32                                 { return c.peer.Creation }

func (c *connection) Stats() node.NetworkStats {
	return node.NetworkStats{
		NodeName:    c.peer.Name,
		BytesIn:     c.bytesIn.Load(),
		BytesOut:    c.bytesOut.Load(),
		MessagesIn:  c.messagesIn.Load(),
		MessagesOut: c.messagesOut.Load(),
	}
}
