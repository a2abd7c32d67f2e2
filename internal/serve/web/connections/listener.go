// Package connections manages the connections of an HTTP server. It bounds their number and the
// memory of their headers, detects vanished clients, and shuts down without losing a request.
package connections

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
)

const (
	// connectionWait is how long a request waits for MaxServed. A burst of short requests passes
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

// Options configures a Listener. All fields are required.
type Options struct {
	// MaxOpen is the number of open connections. Further clients wait in the backlog.
	MaxOpen int
	// MaxServed is the budget for the HTTP/1 connections that have a request.
	MaxServed int
	// StallTimeout is how long a client may be unresponsive, and BodyTimeout how long it may take
	// to send a body.
	StallTimeout, BodyTimeout time.Duration
	// Anonymous returns the client that a header counts against while it is read.
	Anonymous func() budget.Client
	// IsProbe reports whether a request is a health probe, which MaxServed does not limit.
	IsProbe func(*http.Request) bool
	// StoppingResponse is what Drain sends on an unused connection, in the format of HTTP/1.1.
	StoppingResponse []byte
}

// A Listener bounds the number of connections, and the memory that requests take before they
// reach a handler.
type Listener struct {
	net.Listener
	options Options
	// slots and http2Slots have one element for each open connection.
	slots, http2Slots chan struct{}
	headers, served   *budget.Budget
	// isFull is set while a client may be waiting for a slot.
	isFull    atomic.Bool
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

// Listen binds a TCP address. Attach must precede the first Accept.
func Listen(addr string, o Options) (*Listener, error) {
	var config net.ListenConfig
	config.SetMultipathTCP(false) // such a socket takes no filter: see stopNewClients
	socket, err := config.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return nil, err
	}
	return newListener(socket, o), nil
}

func newListener(socket net.Listener, o Options) *Listener {
	l := &Listener{
		Listener:   socket,
		options:    o,
		slots:      make(chan struct{}, o.MaxOpen),
		http2Slots: make(chan struct{}, maxHTTP2Connections),
		headers:    budget.OfBytes("headers", headersBytes),
		served:     budget.OfCount("connections", o.MaxServed, ""),
		unused:     make(map[net.Conn]unusedState),
	}
	l.closed, l.setClosed = context.WithCancel(context.Background())
	return l
}

// AddBudgetsTo adds the budgets for headers and connections to a set.
func (l *Listener) AddBudgetsTo(all *budget.Set) {
	all.Add(l.headers)
	all.Add(l.served)
}

// Context returns a context that is canceled when the listener is closed.
func (l *Listener) Context() context.Context { return l.closed }

// Attach installs the listener's hooks in its server. The server's TLSConfig must be nil, or have a
// GetConfigForClient that returns a new configuration for each client.
func (l *Listener) Attach(server *http.Server) {
	server.ConnState = func(conn net.Conn, state http.ConnState) {
		onConnState(conn, state)
		l.track(conn, state)
	}
	server.HTTP2 = &http.HTTP2Config{MaxReadFrameSize: 16 << 10, WriteByteTimeout: l.options.StallTimeout}
	if server.TLSConfig != nil {
		server.TLSConfig = limitHTTP2(server.TLSConfig)
	}
}

// Accept waits for a free slot and a client.
func (l *Listener) Accept() (net.Conn, error) {
	if err := l.takeSlot(); err != nil {
		return nil, err
	}
	c, err := l.Listener.Accept()
	if err != nil {
		<-l.slots
		return nil, err
	}
	limitUnsent(c)
	DetectVanishedClient(c, l.options.StallTimeout)
	return &connection{Conn: c, listener: l, header: l.headers.NewClaim(l.options.Anonymous())}, nil
}

// takeSlot makes room while it waits, so that idle connections cannot lock out a health probe.
func (l *Listener) takeSlot() error {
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
func (l *Listener) closeOldestUnused() {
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
func (l *Listener) Close() error {
	l.setClosed()
	return l.Listener.Close()
}

// Admit claims the memory of a request's URL and header, and its connection, and bounds the time
// for its body. The caller must call release, also after an error.
func (l *Listener) Admit(w http.ResponseWriter, r *http.Request, by budget.Client) (release func(), err error) {
	header, err := l.headers.Try(by, headerBytes(r))
	if err != nil {
		panic(http.ErrAbortHandler) // a response could block, and would keep the header in memory
	}
	control := http.NewResponseController(w)
	if r.ContentLength != 0 { // the server reads a body that the handler has ignored
		_ = control.SetReadDeadline(time.Now().Add(l.options.BodyTimeout))
	}
	if r.ProtoMajor == 1 && l.isFull.Load() {
		w.Header().Set("Connection", "close")
	}
	if r.ProtoMajor > 1 || l.options.IsProbe(r) { // an orchestrator restarts a node that fails a probe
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
