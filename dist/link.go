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

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/node"
)

// connection is an authenticated connection to a peer. It implements node.ConnectionInterface. The ergo
// runtime calls those methods from any goroutine, often with locks held, so they only encode and enqueue.
//
// Each connection has a reader (ergo's goroutine, in serve) and a writer; one heartbeat goroutine serves
// all connections. The states are: handed over to ergo; serving; closed (the socket is closed and methods
// fail); and gone (every process has been notified, and the name is free).
type link struct {
	node.Connection
	wire   *Wire
	peer   Peer
	conn   net.Conn
	queue  *queue
	router node.CoreRouter // set by serve
	intern ext.Intern      // owned by the reader
	them   shake.Name      // the peer's handshake identity
	ours   bool            // the peer runs this package, not Erlang

	bytesIn, bytesOut, messagesIn, messagesOut atomic.Uint64

	vitals         vitals      // owned by the heartbeat
	follows, loose atomic.Bool // see Ease

	up       bool // an Up event was published; guarded by the table's mutex
	entry    entry
	serving  atomic.Bool     // ergo has called Serve
	ctx      context.Context // canceled on close, with the reason as its cause
	cancel   context.CancelCauseFunc
	goneOnce sync.Once
	gone     chan struct{}

	sig signals
}

// signals holds the monitors and process links that cross one connection. The mutex is never held during a
// call into ergo, because ergo calls back with its own locks held.
type signals struct {
	mu        sync.Mutex
	closed    bool
	links     linkset.Set
	in        map[etf.Ref]*peerMonitor // the peer's monitors on local processes
	monitored map[etf.Pid]*monitored   // the local processes that the peer monitors
	out       map[uint64]monitor       // monitors set by local processes, by wireRef number
	number    map[monitor]uint64       // the inverse of out

	asked map[uint64]chan struct{} // liveness probes that await a reply, by wireRef number
}

func newLink(w *Wire, conn net.Conn, them shake.Name, dialed bool) *link {
	l := &link{
		wire: w,
		conn: conn,
		peer: Peer{
			Name:     them.Name,
			Creation: them.Creation,
			Flags:    them.Flags & shake.Announced,
			Address:  conn.RemoteAddr().String(),
			Dialed:   dialed,
			Since:    time.Now(),
			Serial:   w.serial.Add(1),
		},
		them:  them,
		ours:  them.Nonce != shake.Nonce{},
		queue: newQueue(w.opts.QueueBytes),
		gone:  make(chan struct{}),
		sig: signals{
			in:        make(map[etf.Ref]*peerMonitor),
			monitored: make(map[etf.Pid]*monitored),
			out:       make(map[uint64]monitor),
			number:    make(map[monitor]uint64),
			asked:     make(map[uint64]chan struct{}),
		},
	}
	l.ctx, l.cancel = context.WithCancelCause(context.Background())
	_, beats := rhythm(w.opts.Silence)
	l.vitals = newVitals(beats, l.ours)
	l.queue.try = tryWriter(conn, &l.bytesOut)
	l.queue.cuts = l.has(shake.Fragments)
	return l
}

// has reports whether both sides announced a distribution flag.
func (l *link) has(flag uint64) bool { return l.peer.Flags&flag != 0 }

// close closes the connection without blocking. The first reason wins.
func (l *link) close(reason error) {
	l.cancel(reason)
	l.queue.close()
	closeNow(l.conn)
}

// isClosed reports whether close has been called.
func (l *link) isClosed() bool { return l.ctx.Err() != nil }

// markGone frees the peer's name after ergo has dropped the connection or failed to accept it. Subscribers
// receive a Down event if an Up event was published.
func (l *link) markGone() {
	l.goneOnce.Do(func() {
		l.close(ErrDisconnected)
		l.wire.table.release(l)
		close(l.gone)
	})
}

// closeNow closes conn without a TLS close_notify, which could block for up to five seconds.
func closeNow(conn net.Conn) { beneath(conn).Close() }

// underlying returns the transport of a TLS connection, or else conn itself.
func beneath(conn net.Conn) net.Conn {
	if t, ok := conn.(interface{ NetConn() net.Conn }); ok {
		return t.NetConn()
	}
	return conn
}

// serve runs the connection until it closes. It implements ergo's Serve: when it returns, ergo removes the
// connection and notifies every process that monitors the node.
func (l *link) serve(router node.CoreRouter) {
	l.entry.end()
	l.serving.Store(true)
	l.router = router
	if !l.isClosed() {
		logDown := l.logUp()
		l.wire.table.change(l.peer.Name, func(*slot) {
			l.up = true
			l.wire.table.tell(Event{Up: true, Peer: l.peer})
		})
		go l.write()
		l.close(l.tiedRead())
		logDown()
	}
	l.tearDown()
}

// readRecovering calls read and converts a panic to an error, so that the panic closes only this
// connection.
func (l *link) tiedRead() (reason error) {
	defer func() {
		if r := recover(); r != nil {
			l.wire.stats.panics.Add(1)
			l.wire.log.Error("panic while serving a peer", "peer", l.peer.Name, "panic", r, "stack", string(debug.Stack()))
			reason = fmt.Errorf("dist: panic: %v", r)
		}
	}()
	return l.read()
}

// tearDown sends noconnection to every process with a monitor or link across this connection, and removes
// those from ergo, leaving ergo nothing to do. ergo would drop notifications for full mailboxes, and would
// crash if a process were linked to two processes on the peer.
//
// tearDown returns with nodeDownMu and ergoMu held, and Terminate releases them. In between, ergo reports
// the node as down; two concurrent reports would write to the same map.
func (l *link) tearDown() {
	l.sig.mu.Lock()
	l.sig.closed = true
	links := l.sig.links.Drain()
	monitored, out := l.sig.monitored, l.sig.out
	l.sig.in, l.sig.monitored, l.sig.out, l.sig.number = nil, nil, nil, nil
	l.sig.mu.Unlock()
	for _, on := range monitored {
		l.router.RouteDemonitor(l.anybody(), on.ref)
	}
	for _, pair := range links {
		l.router.RouteUnlink(pair.Local, pair.Remote)
		l.wire.signalExit(l.router, pair.Local, pair.Remote, "noconnection", false)
	}
	for _, m := range out {
		l.down(m, "noconnection")
	}
	l.wire.downs.Lock()
	cores.RLock()
}
