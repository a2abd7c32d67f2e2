package epmd_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/dist/epmd"

	"github.com/stretchr/testify/require"
)

// This covers only the embedded server: OTP's EPMD obeys the kill request, "k".
func TestServerSurvivesMalformedRequests(t *testing.T) {
	t.Parallel()
	addr := server(t, plain)
	for _, rude := range []string{"", "\x00", "\x00\x00", "\xff\xff", "\x00\x01\x78", "\x00\x0d\x78\x00\x01Mx\x00\x06\x00\x06\xff\xffn", "\x00\x01k", "GET / HTTP/1.0\r\n\r\n"} {
		conn, err := net.Dial("tcp", addr)
		require.NoError(t, err)
		conn.Write([]byte(rude))
		conn.Close()
	}
	require.NoError(t, node(t, addr, "n"))
}

// patientConn records how long the server waits for it.
type patientConn struct {
	net.Conn
	waits chan time.Duration
}

func (c patientConn) SetDeadline(at time.Time) error {
	c.waits <- time.Until(at)
	return c.Conn.SetDeadline(at)
}

// It waits about as long as an Erlang node waits for a reply.
func TestServerWaitsForSlowClient(t *testing.T) {
	t.Parallel()
	waits := make(chan time.Duration, 10)
	addr := server(t, func(conn net.Conn) net.Conn { return patientConn{conn, waits} })
	conn, err := net.Dial("tcp", addr)
	require.NoError(t, err)
	defer conn.Close()
	require.Greater(t, <-waits, 5*time.Second)
}

// closingConn signals when Close is called.
type closingConn struct {
	net.Conn
	closing func()
}

func (c *closingConn) Close() error {
	c.closing()
	return c.Conn.Close()
}

func TestCloseClosesConcurrentlyAcceptedConnection(t *testing.T) {
	ours, first := net.Pipe()
	theirs, late := net.Pipe()
	closing := make(chan struct{})
	conns := []net.Conn{&closingConn{first, sync.OnceFunc(func() { close(closing) })}, late}
	s := epmd.Serve(&listener{nil, func() (net.Conn, error) {
		if len(conns) == 0 {
			return nil, net.ErrClosed
		}
		next := conns[0]
		if conns = conns[1:]; next == late {
			<-closing
		}
		return next, nil
	}})
	registered := make(chan struct{})
	go func() {
		defer close(registered)
		theirs.Write([]byte("\x00\x0e\x78\x12\x34M\x00\x00\x06\x00\x05\x00\x01n\x00\x00"))
		io.ReadAll(theirs)
	}()
	ours.Write([]byte("\x00\x0e\x78\x12\x34M\x00\x00\x06\x00\x05\x00\x01m\x00\x00"))
	ours.Read(make([]byte, 6)) // it is registered
	closed := make(chan struct{})
	go func() { s.Close(); close(closed) }()
	for what, done := range map[string]chan struct{}{"the server": closed, "the newcomer": registered} {
		select {
		case <-done:
		case <-time.After(patience):
			t.Fatal(what + " does not end")
		}
	}
}

// listener is a net.Listener with a custom Accept.
type listener struct {
	net.Listener
	accept func() (net.Conn, error)
}

func (l *listener) Accept() (net.Conn, error) { return l.accept() }

func (l *listener) Close() error {
	if l.Listener == nil {
		return nil
	}
	return l.Listener.Close()
}

// server starts an EPMD server whose connections are wrapped by wrap.
func server(t *testing.T, wrap func(net.Conn) net.Conn) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := epmd.Serve(&listener{l, func() (net.Conn, error) {
		conn, err := l.Accept()
		return wrap(conn), err
	}})
	t.Cleanup(s.Close)
	return s.Addr()
}

func plain(conn net.Conn) net.Conn { return conn }

// node opens a listener, as a real node would, and registers its port.
func node(t *testing.T, addr, name string) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	conn, err := epmd.Register(context.Background(), addr, epmd.Entry{Name: name, Port: uint16(l.Addr().(*net.TCPAddr).Port)})
	if err == nil {
		t.Cleanup(func() { conn.Close() })
	}
	return err
}

// foreignConn comes from another machine.
type foreignConn struct{ net.Conn }

func (foreignConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 5} }

func TestOnlyThisMachineRegisters(t *testing.T) {
	addr := server(t, func(conn net.Conn) net.Conn { return foreignConn{conn} })
	require.Error(t, node(t, addr, "n"))
	names, err := epmd.Names(context.Background(), addr)
	require.NoError(t, err, "but everybody may ask")
	require.Empty(t, names)
}

func TestServerRejectsInvalidNames(t *testing.T) {
	addr := server(t, plain)
	for _, name := range []string{"a\nname b at port 1", "a b", "a@b", "\u202e", "\xff", string(make([]byte, 300))} {
		require.Error(t, node(t, addr, name), "%q", name)
	}
	require.NoError(t, node(t, addr, "ключ-1_x"))
	require.NoError(t, node(t, addr, strings.Repeat("ю", 255)), "as long as an atom")
	require.Error(t, node(t, addr, strings.Repeat("ю", 256)))
	names, err := epmd.Names(context.Background(), addr)
	require.NoError(t, err)
	require.Len(t, names, 2)
}

// A real node still registers on its first attempt.
func TestRegistrationFloodDoesNotLockOutNodes(t *testing.T) {
	for what, port := range map[string]func(i int) uint16{
		"at ports where nobody listens": func(i int) uint16 { return uint16(1 + i) },
		"at the port of one listener":   func(int) uint16 { return 0 },
	} {
		t.Run(what, func(t *testing.T) {
			addr := server(t, plain)
			l, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			defer l.Close()
			require.NoError(t, node(t, addr, "first"))
			for i := range 1500 {
				e := epmd.Entry{Name: fmt.Sprint("flood", i), Port: port(i)}
				if e.Port == 0 {
					e.Port = uint16(l.Addr().(*net.TCPAddr).Port)
				}
				if conn, err := epmd.Register(context.Background(), addr, e); err == nil {
					defer conn.Close()
				}
			}
			names, err := epmd.Names(context.Background(), addr)
			require.NoError(t, err)
			require.LessOrEqual(t, len(names), 1024)
			require.NoError(t, node(t, addr, "restarted"))
			for _, name := range []string{"first", "restarted"} {
				_, err = epmd.Lookup(context.Background(), addr, name)
				require.NoError(t, err, name)
			}
		})
	}
}

func TestIdleConnectionsDoNotLockOutClients(t *testing.T) {
	addr := server(t, plain)
	for range 700 {
		conn, err := net.Dial("tcp", addr)
		require.NoError(t, err)
		defer conn.Close()
	}
	require.NoError(t, node(t, addr, "n"))
}
