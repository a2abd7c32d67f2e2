package web

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/access"
	"github.com/paxoskv/paxoskv/internal/web/budget"
)

const (
	// maxServedConnections is the budget for the HTTP/1 connections that have a request.
	maxServedConnections = 2 * maxWatches
	// maxConnections is the number of open connections of a Server. Further clients wait in the
	// listener's backlog. It exceeds what the budget can admit, because only a request shows
	// whether its token is under its share.
	maxConnections = 2*maxServedConnections + 512
	// connectionWait is how long a request waits for that budget. A burst of short requests passes
	// within it, and a longer wait would keep other tokens in the backlog.
	connectionWait = time.Second
	// A full server closes a connection that has been idle for minIdleTime, or has sent no request
	// at all for minSilentTime.
	minIdleTime, minSilentTime = time.Second, 5 * time.Second
	// maxHTTP2Connections is how many connections may use HTTP/2, whose buffers and streams take
	// megabytes. Further clients negotiate HTTP/1.1.
	maxHTTP2Connections = 32
	// headersBytes is the budget for the URLs and headers of requests, of which each may have
	// 1 MiB.
	headersBytes = 32 << 20
	// freeHeaderBytes is how much a connection may read before a request without a claim. A TLS
	// handshake fits.
	freeHeaderBytes = 4 << 10
	// headerFactor is the memory per byte of a header with many short fields, and fieldBytes the
	// overhead of a field.
	headerFactor, fieldBytes = 20, 128
	// urlFactor is the memory per byte of a URL: its copies, and the keys that it names.
	urlFactor = 8
)

// limitedListener bounds the number of connections, and the memory that requests take before they
// reach a handler.
type limitedListener struct {
	net.Listener
	// slots and http2Slots have one element for each open connection.
	slots, http2Slots chan struct{}
	headers, served   *budget.Budget
	// isFull is set while a client may be waiting for a slot.
	isFull atomic.Bool
	// tokens is nil without an access file.
	tokens    *access.File
	closed    context.Context
	setClosed context.CancelFunc

	mu sync.Mutex
	// unused has the connections without a request, until dismissUnused sets dismissing.
	unused     map[net.Conn]unusedState
	dismissing bool
}

// unusedState describes a connection without a request.
type unusedState struct {
	since time.Time
	// isNew is set if it has never had one.
	isNew bool
}

func (u unusedState) closableFrom() time.Time {
	if u.isNew {
		return u.since.Add(minSilentTime)
	}
	return u.since.Add(minIdleTime)
}

// limitConnections returns l with the limits, and installs their hooks in the server.
func limitConnections(l net.Listener, server *http.Server, tokens *access.File) *limitedListener {
	limited := &limitedListener{Listener: l, slots: make(chan struct{}, maxConnections),
		http2Slots: make(chan struct{}, maxHTTP2Connections), tokens: tokens,
		headers: budget.OfBytes("headers", headersBytes),
		served:  budget.OfCount("connections", maxServedConnections, "")}
	limited.closed, limited.setClosed = context.WithCancel(context.Background())
	limited.unused = make(map[net.Conn]unusedState)
	server.ConnState = func(conn net.Conn, state http.ConnState) {
		onConnState(conn, state)
		limited.track(conn, state)
	}
	server.HTTP2 = &http.HTTP2Config{MaxReadFrameSize: 16 << 10, WriteByteTimeout: stallTimeout}
	if server.TLSConfig != nil {
		server.TLSConfig = limitHTTP2(server.TLSConfig)
	}
	return limited
}

// Accept waits for a free slot and a client.
func (l *limitedListener) Accept() (net.Conn, error) {
	if err := l.takeSlot(); err != nil {
		return nil, err
	}
	c, err := l.Listener.Accept()
	if err != nil {
		<-l.slots
		return nil, err
	}
	limitUnsent(c)
	DetectVanishedClient(c)
	return &connection{Conn: c, listener: l, header: l.headers.NewClaim(anonymous(l.tokens))}, nil
}

// takeSlot makes room while it waits, so that idle connections cannot lock out a health probe.
func (l *limitedListener) takeSlot() error {
	select {
	case l.slots <- struct{}{}:
		return nil
	default:
	}
	l.isFull.Store(true)
	defer l.isFull.Store(false)
	for {
		l.closeOldestUnused()
		select {
		case l.slots <- struct{}{}:
			return nil
		case <-time.After(minIdleTime / 10):
		case <-l.closed.Done():
			return net.ErrClosed
		}
	}
}

// closeOldestUnused closes the connection that has had no request for the longest time, if that is
// long enough. http.Server.SetKeepAlivesEnabled would close all idle ones, also those of other
// tokens whose next requests are in flight.
func (l *limitedListener) closeOldestUnused() {
	l.mu.Lock()
	defer l.mu.Unlock()
	var oldest net.Conn
	earliest := time.Now()
	for conn, u := range l.unused {
		if from := u.closableFrom(); !from.After(earliest) {
			oldest, earliest = conn, from
		}
	}
	if oldest != nil {
		delete(l.unused, oldest)
		_ = underlying(oldest).Close() // a TLS alert could block
	}
}

// Close also ends a wait for a slot.
func (l *limitedListener) Close() error {
	l.setClosed()
	return l.Listener.Close()
}

// admit claims the memory of a request's URL and header, and its connection, and bounds the time
// for its body. The caller must call release, also after an error.
func (l *limitedListener) admit(w http.ResponseWriter, r *http.Request, by budget.Client) (release func(), err error) {
	header, err := l.headers.Try(by, headerBytes(r))
	if err != nil {
		panic(http.ErrAbortHandler) // a response could block, and would keep the header in memory
	}
	control := http.NewResponseController(w)
	if r.ContentLength != 0 { // the server reads a body that the handler has ignored
		_ = control.SetReadDeadline(time.Now().Add(bodyTimeout))
	}
	if r.ProtoMajor == 1 && l.isFull.Load() {
		w.Header().Set("Connection", "close")
	}
	if r.ProtoMajor > 1 || isHealthProbe(r) { // an orchestrator restarts a node that fails a probe
		return header.Release, nil
	}
	conn, err := l.served.Reserve(r.Context(), connectionWait, by, 1)
	if err != nil {
		w.Header().Set("Connection", "close")
		_ = control.SetReadDeadline(time.Now().Add(connectionWait))
	}
	return func() {
		conn.Release()
		header.Release()
	}, err
}

// headerBytes estimates the memory of a request without its body.
func headerBytes(r *http.Request) int {
	n := urlFactor*len(r.RequestURI) + len(r.Host)
	for name, values := range r.Header {
		for _, value := range values {
			n += fieldBytes + len(name) + len(value)
		}
	}
	return n
}

// connection counts the header of an HTTP/1 request while the server reads it. Its token is not
// known yet.
type connection struct {
	net.Conn
	listener *limitedListener

	mu sync.Mutex
	// serving is set from the end of a header to the end of the response. read counts the bytes
	// since that response.
	serving bool
	read    int
	header  *budget.Claim
	isHTTP2 bool
	closed  bool
}

// Read fails if the header exceeds the budget. The server then closes the connection.
func (c *connection) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.serving || c.isHTTP2 || c.closed {
		return n, err
	}
	c.read += n
	if busy := c.header.Grow(headerFactor * (c.read - freeHeaderBytes)); busy != nil {
		return 0, &net.OpError{Op: "read", Net: "tcp", Addr: c.RemoteAddr(), Err: busy}
	}
	return n, err
}

// CloseWrite lets the server deliver an error response before it closes a connection with an unread
// body.
func (c *connection) CloseWrite() error { return c.Conn.(*net.TCPConn).CloseWrite() }

// Close frees the slots and the claim of the connection.
func (c *connection) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.closed = true
		c.header.Release()
		<-c.listener.slots
		if c.isHTTP2 {
			<-c.listener.http2Slots
		}
	}
	return c.Conn.Close()
}

// onConnState ends the count of a header when it is complete, and starts the next one when the
// connection is idle.
func onConnState(conn net.Conn, state http.ConnState) {
	c := underlying(conn)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.serving, c.read = state == http.StateActive, 0
	c.header.Release()
}

// underlying returns the result of Accept for a connection of the server.
func underlying(conn net.Conn) *connection {
	if encrypted, ok := conn.(*tls.Conn); ok {
		conn = encrypted.NetConn()
	}
	return conn.(*connection)
}

// takeHTTP2Slot reports whether the connection may use HTTP/2.
func (c *connection) takeHTTP2Slot() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.isHTTP2 {
		return c.isHTTP2
	}
	select {
	case c.listener.http2Slots <- struct{}{}:
		c.isHTTP2 = true
	default:
	}
	return c.isHTTP2
}

// limitHTTP2 wraps a configuration of mtls.Server, which returns a new configuration for each
// client.
func limitHTTP2(config *tls.Config) *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		chosen, err := config.GetConfigForClient(hello)
		if err != nil || !slices.Contains(hello.SupportedProtos, "h2") {
			return chosen, err
		}
		granted := hello.Conn.(*connection).takeHTTP2Slot()
		if !granted {
			chosen.NextProtos = []string{"http/1.1"}
		}
		return chosen, nil
	}}
}
