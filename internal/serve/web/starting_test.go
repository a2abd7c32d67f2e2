package web_test

import (
	"io"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// listenUnserved returns a server whose node has not started.
func listenUnserved(t *testing.T, shortStart time.Duration, a web.Access) *web.Server {
	web.SetShortStart(t, shortStart)
	s, err := web.Listen("127.0.0.1:0", a)
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

// statusLater sends a GET with a token. The channel receives its status, or 0 after an error.
func statusLater(url, token string) <-chan int {
	status := make(chan int, 1)
	go func() {
		defer close(status)
		r, _ := http.NewRequest(http.MethodGet, url, nil) // the URL is valid
		r.SetBasicAuth("", token)
		if response, err := http.DefaultClient.Do(r); err == nil {
			_ = response.Body.Close()
			status <- response.StatusCode
		}
	}()
	return status
}

// A request that has waited is authenticated like any other.
func TestRequestWaitsForShortStart(t *testing.T) {
	s := listenUnserved(t, time.Hour, web.Access{Token: "t0ken"})
	admitted, refused := statusLater(s.URL()+"/v1/kv/k", "t0ken"), statusLater(s.URL()+"/v1/kv/k", "wrong")
	expect.Eventually(t, "both requests wait", func() bool { return web.ServedConnections(s) == 2 })
	require.Equal(t, http.StatusOK, expect.Receive(t, "/livez", statusLater(s.URL()+"/livez", "")))

	s.Serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "v") }), slog.New(slog.DiscardHandler))
	require.Equal(t, http.StatusOK, expect.Receive(t, "the response", admitted))
	require.Equal(t, http.StatusUnauthorized, expect.Receive(t, "the response", refused))
}

func TestLongStartRefusesRequests(t *testing.T) {
	s := listenUnserved(t, 50*time.Millisecond, web.Access{})
	for path, want := range map[string]int{"livez": 200, "readyz": 503, "metrics": 503, "v1/kv/k": 503} {
		require.Equal(t, want, expect.Receive(t, path, statusLater(s.URL()+"/"+path, "")), path)
	}
}

func TestFailedStartEndsWaitingRequests(t *testing.T) {
	s := listenUnserved(t, time.Hour, web.Access{})
	status := statusLater(s.URL()+"/v1/kv/k", "")
	expect.Eventually(t, "the request waits", func() bool { return web.ServedConnections(s) == 1 })
	s.Close()
	require.Contains(t, []int{0, http.StatusServiceUnavailable}, expect.Receive(t, "the result", status))
	expect.Eventually(t, "its handler returns", func() bool { return web.ServedConnections(s) == 0 })
}
