package connections

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

// http.Server.Shutdown closes the listener and the idle connections at once. A request that is in
// flight then gets no response, and its client cannot know that the request was not executed. So
// this file ensures that each client either fails to connect or receives a 503.

const (
	// shutdownPollInterval is the delay between two checks for open connections.
	shutdownPollInterval = 2 * time.Millisecond
	// dismissTimeout is how long the client of a dismissed connection has to close it.
	dismissTimeout = 250 * time.Millisecond
	// firstRequestTime is how long a new connection is not dismissed. Its request is about to
	// follow, and Go's client reports an error if a response precedes that.
	firstRequestTime = 500 * time.Millisecond
)

// Drain closes the listener, and waits until the HTTP/1 clients have disconnected or ctx is done.
// The handler must refuse requests by then.
func (l *Listener) Drain(ctx context.Context) {
	stopNewClients(ctx, l.Listener)
	_ = l.Close() // fails only if it is closed
	l.dismissUnused()
	for len(l.slots) > len(l.http2Slots) && sleep.For(ctx, shutdownPollInterval) {
	}
}

// track records the state of a connection. It dismisses one without a request during a shutdown.
func (l *Listener) track(conn net.Conn, state http.ConnState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	unused := unusedState{since: time.Now(), isNew: state == http.StateNew}
	switch {
	case state != http.StateNew && state != http.StateIdle:
		delete(l.unused, conn)
	case l.dismissing:
		unused.scheduleDismissal(conn)
	default:
		l.unused[conn] = unused
	}
}

// dismissUnused dismisses each connection as soon as it has no request.
func (l *Listener) dismissUnused() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dismissing = true
	for conn, unused := range l.unused {
		unused.scheduleDismissal(conn)
	}
}

func (u unusedState) scheduleDismissal(conn net.Conn) {
	var delay time.Duration
	if u.isNew {
		delay = firstRequestTime - time.Since(u.since)
	}
	time.AfterFunc(delay, func() { dismiss(conn) })
}

// dismiss sends the response to the next request of an HTTP/1 connection in advance, and closes its
// own direction. A client that has not sent a request discards the connection.
func dismiss(conn net.Conn) {
	if encrypted, ok := conn.(*tls.Conn); ok && encrypted.Handshake() != nil {
		return
	}
	c := underlying(conn)
	c.mu.Lock() // the server cannot start a handler meanwhile
	defer c.mu.Unlock()
	if c.serving || c.isHTTP2 || c.closed {
		return
	}
	_ = conn.SetWriteDeadline(time.Now().Add(dismissTimeout))
	_, _ = conn.Write(c.listener.options.StoppingResponse) // the client may have disconnected
	_ = conn.(interface{ CloseWrite() error }).CloseWrite()
	time.AfterFunc(dismissTimeout, func() { _ = conn.Close() })
}
