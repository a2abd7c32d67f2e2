//go:build linux

package chaos

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

const (
	// httpPort is the port of the nodes, each of which has its own network namespace.
	httpPort = 8080
	// dialTimeout is short, because a dial occupies the thread that also starts the commands.
	dialTimeout = 200 * time.Millisecond
	// responseMargin is how much longer than the timeout of a request a client waits, so that the
	// response says what happened.
	responseMargin = time.Second
)

// httpAddress returns the address at which the node of a machine serves HTTP.
func (w *world) httpAddress(machine int) string {
	return netip.AddrPortFrom(w.Machine(machine).Addr, httpPort).String()
}

// newHTTPClient returns a client on a machine, so its connections have that machine's faults.
func (w *world) newHTTPClient(machine int) *http.Client {
	transport := &http.Transport{DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
		return spawn.On(w.Machine(machine).In, func() (net.Conn, error) { return net.DialTimeout("tcp4", address, dialTimeout) })
	}, MaxIdleConnsPerHost: 2 * sessionClients}
	w.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// anyMachine returns the machine of a node, which usually runs.
func (w *world) anyMachine(r *rand.Rand) int {
	if n, at := w.anyNode(r); n != nil {
		return at
	}
	return w.availableFirst(r)[0].index
}

// A response has the status 0 and an error if none has arrived.
type response struct {
	status int
	etag   string
	body   []byte
	err    error
}

func (r response) isIndeterminate() bool {
	return r.status == 0 || r.status == http.StatusGatewayTimeout
}

// failure describes the response as an error.
func (r response) failure() error {
	return cmp.Or(r.err, fmt.Errorf("status %d: %s", r.status, strings.TrimSpace(string(r.body))))
}

// request sends "METHOD TARGET" to the node of a machine. A PUT only creates. The run fails on a
// status that is neither expected nor the result of a fault.
func (w *world) request(machine int, timeout time.Duration, line, body string, expected ...int) response {
	ctx, cancel := context.WithTimeout(context.Background(), timeout+responseMargin)
	defer cancel()
	method, target, _ := strings.Cut(line, " ")
	request, err := http.NewRequestWithContext(ctx, method, "http://"+w.httpAddress(machine)+target, strings.NewReader(body))
	if !assert.NoError(w.t, err) {
		return response{err: err}
	}
	request.Header.Set("Authorization", "Bearer "+writeToken)
	if method == http.MethodPut {
		request.Header.Set("If-None-Match", "*")
	}
	if method != http.MethodGet {
		request.URL.RawQuery = strings.TrimPrefix(request.URL.RawQuery+"&timeout="+timeout.String(), "&")
	}
	got, err := w.httpClient.Do(request)
	if err != nil {
		return response{err: err}
	}
	defer got.Body.Close()
	content, err := io.ReadAll(got.Body)
	if err != nil {
		return response{err: err}
	}
	expected = append(expected, http.StatusServiceUnavailable, http.StatusGatewayTimeout)
	if w.o.mayBeFull() && method != http.MethodGet && method != http.MethodDelete {
		expected = append(expected, http.StatusInsufficientStorage)
	}
	if strings.Contains(string(content), "knows whether its version") { // after an outage, while a member is still down
		expected = append(expected, http.StatusConflict)
	}
	assert.Contains(w.t, expected, got.StatusCode, "%s: %s", line, content)
	return response{status: got.StatusCode, etag: got.Header.Get("ETag"), body: content}
}
