package dist

import (
	"context"
	"fmt"
	"net"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/dist/internal/linkset"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/node"
)

// connection is an authenticated connection to a peer. It implements node.ConnectionInterface. The
// ergo runtime calls those methods from any goroutine, often with locks held, so they only encode
// and enqueue.
//
// Each connection has a reader (ergo's goroutine, in serve) and a writer; one heartbeat goroutine
// serves all connections. The states are: handed over to ergo; serving; closed (the socket is
// closed and methods fail); and gone (every process has been notified, and the name is free).
type connection struct {
	node.Connection
	wire     *Wire
	peer     Peer
	conn     net.Conn
	queue    *queue
	router   node.CoreRouter // set by serve
	intern   ext.Intern      // owned by the reader
	identity shake.Name      // the peer's handshake identity
	isGoPeer bool            // the peer runs this package, not Erlang

	isErgoPeer bool // the peer runs ergo's own network stack; see stock.go

	policy policy
	pacing sync.Mutex // held by a sender that waits for room in the queue; see pace
	spawns sync.Map   // the peer's spawn requests in progress, from etf.Ref to *control.Spawn

	bytesIn, bytesOut, messagesIn, messagesOut atomic.Uint64

	liveness       liveness    // owned by the heartbeat
	follows, loose atomic.Bool // see Ease

	up       bool // an Up event was published; guarded by the table's mutex
	setup    setupLock
	serving  atomic.Bool     // ergo has called Serve
	ctx      context.Context // canceled on close, with the reason as its cause
	cancel   context.CancelCauseFunc
	goneOnce sync.Once
	gone     chan struct{}

	sig signals
}

// signals holds the monitors and process links that cross one connection. The mutex is never held
// during a call into ergo, because ergo calls back with its own locks held.
type signals struct {
	mu        sync.Mutex
	closed    bool
	links     linkset.Set
	in        map[etf.Ref]*peerMonitor    // the peer's monitors on local processes
	monitored map[monitoredKey]*monitored // ergo's monitors on behalf of the peer
	out       map[etf.Ref]monitor         // monitors set by local processes, by the reference that the peer has
	sentAs    map[monitor]etf.Ref         // the inverse of out

	probes map[uint64]chan struct{} // liveness probes that await a reply, by wireRef number
}

func newConnection(w *Wire, conn net.Conn, them shake.Name, dialed bool) *connection {
	c := &connection{
		wire: w,
		conn: conn,
		peer: Peer{
			Name:     them.Name,
			Creation: them.Creation,
			Address:  conn.RemoteAddr().String(),
			Dialed:   dialed,
			Since:    time.Now(),
			Serial:   w.serial.Add(1),
		},
		identity: them,
		isGoPeer: them.Nonce != shake.Nonce{},
		queue:    newQueue(w.opts.QueueBytes),
		gone:     make(chan struct{}),
		sig: signals{
			in:        make(map[etf.Ref]*peerMonitor),
			monitored: make(map[monitoredKey]*monitored),
			out:       make(map[etf.Ref]monitor),
			sentAs:    make(map[monitor]etf.Ref),
			probes:    make(map[uint64]chan struct{}),
		},
	}
	c.ctx, c.cancel = context.WithCancelCause(context.Background())
	_, beats := beatSchedule(w.opts.Silence)
	c.liveness = newLiveness(beats, c.isGoPeer)
	c.queue.try = tryWriter(conn, &c.bytesOut)
	c.isErgoPeer = them.IsErgo()
	return c.apply(w.outbound)
}

// apply sets the policy under which the handshake ran, and returns c. It must precede any other use
// of c.
func (c *connection) apply(p policy) *connection {
	c.policy, c.peer.Flags = p, c.identity.Flags&p.flags
	c.queue.canFragment = c.has(shake.Fragments) || c.isErgoPeer
	return c
}

func (c *connection) isErlangPeer() bool { return !c.isGoPeer && !c.isErgoPeer }

// offers reports whether the peer announced a flag. For some flags that suffices: they state only
// what a node accepts.
func (c *connection) offers(flag uint64) bool { return c.identity.Flags&flag != 0 }

// has reports whether both sides announced a distribution flag.
func (c *connection) has(flag uint64) bool { return c.peer.Flags&flag != 0 }

// close closes the connection without blocking. The first reason wins.
func (c *connection) close(reason error) {
	c.cancel(reason)
	c.queue.close()
	closeNow(c.conn)
}

// isClosed reports whether close has been called.
func (c *connection) isClosed() bool { return c.ctx.Err() != nil }

// markGone frees the peer's name after ergo has dropped the connection or failed to accept it.
// Subscribers receive a Down event if an Up event was published.
func (c *connection) markGone() {
	c.goneOnce.Do(func() {
		c.close(ErrDisconnected)
		c.wire.table.release(c)
		close(c.gone)
	})
}

// closeNow closes conn without a TLS close_notify, which could block for up to five seconds.
func closeNow(conn net.Conn) { underlying(conn).Close() }

// underlying returns the transport of a TLS connection, or else conn itself.
func underlying(conn net.Conn) net.Conn {
	if t, ok := conn.(interface{ NetConn() net.Conn }); ok {
		return t.NetConn()
	}
	return conn
}

// serve runs the connection until it closes. It implements ergo's Serve: when it returns, ergo
// removes the connection and notifies every process that monitors the node.
func (c *connection) serve(router node.CoreRouter) {
	c.setup.end()
	c.serving.Store(true)
	c.router = router
	if !c.isClosed() {
		logDown := c.logUp()
		c.wire.table.change(c.peer.Name, func(*peerState) {
			c.up = true
			c.wire.table.publish(Event{Up: true, Peer: c.peer})
		})
		go c.write()
		c.close(c.readRecovering())
		logDown()
	}
	c.tearDown()
}

// readRecovering calls read and converts a panic to an error, so that the panic closes only this
// connection.
func (c *connection) readRecovering() (reason error) {
	defer func() {
		if r := recover(); r != nil {
			c.wire.stats.panics.Add(1)
			c.wire.log.Error("panic while serving a peer", "peer", c.peer.Name, "panic", r, "stack", string(debug.Stack()))
			reason = fmt.Errorf("dist: panic: %v", r)
		}
	}()
	return c.read()
}

// tearDown sends noconnection to every process with a monitor or link across this connection, and
// removes those from ergo, leaving ergo nothing to do. ergo would drop notifications for full
// mailboxes, and would crash if a process were linked to two processes on the peer.
//
// tearDown returns with nodeDownMu and ergoext.GlobalMu held, and Terminate releases them. In
// between, ergo reports the node as down; two concurrent reports would write to the same map.
func (c *connection) tearDown() {
	c.sig.mu.Lock()
	c.sig.closed = true
	links := c.sig.links.Drain()
	monitored, out := c.sig.monitored, c.sig.out
	c.sig.in, c.sig.monitored, c.sig.out, c.sig.sentAs = nil, nil, nil, nil
	c.sig.mu.Unlock()
	for _, on := range monitored {
		c.router.RouteDemonitor(on.owner, on.ref)
	}
	for _, pair := range links {
		c.router.RouteUnlink(pair.Local, pair.Remote)
		c.wire.signalExit(c.router, pair.Local, pair.Remote, "noconnection", false)
	}
	for _, m := range out {
		c.deliverDown(m, "noconnection")
	}
	c.wire.nodeDownMu.Lock()
	ergoext.GlobalMu.RLock()
}
