package web_test

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// vanish makes a client's socket drop all segments, as if its machine had lost the network.
func vanish(t *testing.T, c net.Conn) {
	socket, err := c.(*net.TCPConn).SyscallConn()
	require.NoError(t, err)
	dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	require.NoError(t, socket.Control(func(fd uintptr) {
		require.NoError(t, unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll))
	}))
}

// A serverStarter serves h, and returns its URL and a transport that trusts it.
type serverStarter func(t *testing.T, h http.Handler) (string, *http.Transport)

func startOwnServer(t *testing.T, h http.Handler) (string, *http.Transport) {
	s, err := web.Listen("localhost:0", web.Access{WriteToken: writeToken})
	require.NoError(t, err)
	t.Cleanup(s.Close)
	s.Serve(h, slog.New(slog.DiscardHandler))
	return s.URL(), new(http.Transport)
}

func startUsersHTTP2Server(t *testing.T, h http.Handler) (string, *http.Transport) {
	s := httptest.NewUnstartedServer(h)
	s.EnableHTTP2, s.Config.ConnContext = true, paxoskv.HTTPConnContext
	s.StartTLS()
	t.Cleanup(s.Close)
	t.Cleanup(s.CloseClientConnections)
	return s.URL, s.Client().Transport.(*http.Transport)
}

func TestRequestOfVanishedClientEnds(t *testing.T) {
	web.SetWatchTimes(t, 50*time.Millisecond, time.Second)
	watches, _ := newSingleAPI(t, driver.Limits{})
	// Like a request that waits for a lock, it has no data in flight.
	waits := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	ends := make(map[string]<-chan struct{})
	for server, start := range map[string]serverStarter{"own": startOwnServer, "user's": startUsersHTTP2Server} {
		ends["a watch on the "+server+" server"] = requestAndVanish(t, start, watches)
		ends["a wait on the "+server+" server"] = requestAndVanish(t, start, waits)
	}
	for request, ended := range ends {
		expect.Receive(t, "the end of "+request, ended)
	}
}

// requestAndVanish returns a channel that receives a value when h has returned.
func requestAndVanish(t *testing.T, start serverStarter, h http.Handler) <-chan struct{} {
	began, ended, dialed := make(chan struct{}, 1), make(chan struct{}, 1), make(chan net.Conn, 1)
	url, transport := start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		began <- struct{}{}
		h.ServeHTTP(w, r)
		ended <- struct{}{}
	}))
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := (&net.Dialer{KeepAlive: -1}).DialContext(ctx, network, address)
		dialed <- c
		return c, err
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url+"/v1/watch", nil)
	require.NoError(t, err)
	r.Header.Set("Authorization", "Bearer "+writeToken)
	go func() { _, _ = transport.RoundTrip(r) }() // the end of the test cancels the request
	expect.Receive(t, "the request", began)
	vanish(t, <-dialed)
	return ended
}
