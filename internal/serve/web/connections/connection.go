package connections

import (
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"sync"

	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
)

// connection counts the header of an HTTP/1 request while the server reads it. Its token is not
// known yet.
type connection struct {
	net.Conn
	listener *Listener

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
