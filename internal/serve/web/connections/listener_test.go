package connections

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/mtls"
	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

var anonymous = budget.Client{Name: "anonymous", Clients: 2}

func withMaxOpen(n int) Options {
	return Options{MaxOpen: n, MaxServed: n, StallTimeout: expect.Timeout, BodyTimeout: expect.Timeout,
		Anonymous: func() budget.Client { return anonymous },
		IsProbe:   func(*http.Request) bool { return false }}
}

// serve returns the address of a server that responds with 200. config is nil for plain HTTP.
func serve(t *testing.T, maxOpen int, config *tls.Config) string {
	l, err := Listen("127.0.0.1:0", withMaxOpen(maxOpen))
	require.NoError(t, err)
	server := &http.Server{TLSConfig: config, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		release, err := l.Admit(w, r, anonymous)
		defer release()
		if err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})}
	l.Attach(server)
	t.Cleanup(func() { server.Close() })
	if config == nil {
		go server.Serve(l)
	} else {
		go server.ServeTLS(l, "", "")
	}
	return l.Addr().String()
}

// dial opens a connection that ends with the test, and sends text.
func dial(t *testing.T, addr, text string) net.Conn {
	c, err := net.Dial("tcp", addr)
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	require.NoError(t, c.SetDeadline(time.Now().Add(expect.Timeout)))
	_, _ = io.WriteString(c, text) // the server may close the connection
	return c
}

// requireServed sends a request on a new connection, and returns that.
func requireServed(t *testing.T, addr string) net.Conn {
	c := dial(t, addr, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	got, err := http.ReadResponse(bufio.NewReader(c), nil)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, got.StatusCode)
	return c
}

func TestIdleConnectionsMakeRoomForNewOnes(t *testing.T) {
	t.Parallel()
	addr := serve(t, 2, nil)
	first := requireServed(t, addr)
	// The missing body keeps the second connection in use.
	dial(t, addr, "PUT / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n")
	requireServed(t, addr)
	_, err := io.ReadAll(first)
	require.NoError(t, err, "the server has closed the idle connection")
}

func TestUnfinishedHeadersAreBoundedTogether(t *testing.T) {
	t.Parallel()
	addr := serve(t, 1000, nil)
	unfinished := "GET / HTTP/1.1\r\nHost: localhost\r\nX: " + strings.Repeat("x", 1000<<10)
	conns := []net.Conn{dial(t, addr, unfinished), dial(t, addr, unfinished)}
	expect.Eventually(t, "the end of a connection", func() bool {
		for _, c := range conns {
			_ = c.SetReadDeadline(time.Now().Add(time.Millisecond)) // it fails only if the connection has ended
			if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
				return true
			}
		}
		return false
	})
	requireServed(t, addr)
	for _, c := range conns {
		require.NoError(t, c.Close())
	}
	expect.Eventually(t, "room for a long header", func() bool {
		got, err := http.ReadResponse(bufio.NewReader(dial(t, addr, unfinished+"\r\n\r\n")), nil)
		return err == nil && got.StatusCode == http.StatusOK
	})
}

func TestFurtherClientsNegotiateHTTP1(t *testing.T) {
	t.Parallel()
	authority := certs.New(t)
	dir := authority.Issue(t.TempDir(), authority)
	config, err := mtls.LoadKeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
	require.NoError(t, err)
	config.NextProtos = []string{"h2", "http/1.1"}
	url := "https://" + serve(t, 1000, mtls.Server(config, tls.VersionTLS12, tls.NoClientCert))
	var last *http.Transport
	version := func() int {
		last = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: authority.Pool()}, ForceAttemptHTTP2: true}
		t.Cleanup(last.CloseIdleConnections)
		got, err := (&http.Client{Transport: last}).Get(url)
		require.NoError(t, err)
		require.NoError(t, got.Body.Close())
		return got.ProtoMajor
	}
	for range maxHTTP2Connections {
		require.Equal(t, 2, version())
	}
	withHTTP2 := last
	require.Equal(t, 1, version())
	expect.Eventually(t, "a free slot", func() bool {
		withHTTP2.CloseIdleConnections()
		return version() == 2
	})
}
