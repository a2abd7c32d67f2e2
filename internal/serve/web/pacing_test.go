package web_test

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// dial opens a connection that ends with the test, and sends text.
func dial(t *testing.T, url, text string) net.Conn {
	c, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	require.NoError(t, c.SetDeadline(time.Now().Add(expect.Timeout)))
	_, _ = io.WriteString(c, text) // the server may close the connection
	return c
}

func TestStalledReaderIsDisconnected(t *testing.T) {
	web.SetWatchTimes(t, time.Minute, 50*time.Millisecond)
	a, _ := newSingleAPI(t, driver.Limits{})
	a.expect(201, "PUT /v1/key?key=k&raw", strings.Repeat("<", 2<<20), create)
	ended := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer close(ended)
		a.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	dial(t, server.URL, "GET /v1/key?key=k HTTP/1.1\r\nHost: localhost\r\n\r\n")
	expect.Receive(t, "the end of the response", ended)
}
