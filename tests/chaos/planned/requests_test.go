//go:build linux

package planned

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	// requestTimeout limits a request with its repetitions. Only an outage reaches it.
	requestTimeout = 30 * time.Second
	// refusalPause is the delay after all nodes have refused a request.
	refusalPause = 50 * time.Millisecond
)

// errRefused is a definite refusal: a 503, or a connection that was not established.
var errRefused = errors.New("refused")

// newHTTPClient returns a client that keeps its connections, as most do.
func newHTTPClient(t *testing.T) *http.Client {
	// The transport logs the 503 that a stopping node sends on an idle connection.
	log.SetOutput(io.Discard)
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errRefused, err)
		}
		return conn, nil
	}
	transport := &http.Transport{DialContext: dial, MaxIdleConnsPerHost: 8}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// open sends "METHOD TARGET" to one node. The caller must close the body of the response.
func (w *world) open(ctx context.Context, n *node, t *token, line, body string) (*http.Response, error) {
	method, target, _ := strings.Cut(line, " ")
	request, err := http.NewRequestWithContext(ctx, method, "http://"+n.httpAddress()+target, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+t.secret)
	r, err := w.http.Do(request)
	if err != nil {
		return nil, fmt.Errorf("no response from %s: %w", n.name, err)
	}
	return r, nil
}

// probe returns the status of a GET, or 0 without a response.
func (w *world) probe(n *node, target string, t *token) int {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	r, err := w.open(ctx, n, t, "GET "+target, "")
	if err != nil {
		return 0
	}
	defer r.Body.Close()
	_, _ = io.Copy(io.Discard, r.Body) // keeps the connection
	return r.StatusCode
}

func (w *world) passesReadyz(n *node) bool {
	return w.probe(n, "/readyz", w.token.Load()) == http.StatusOK
}

// withToken calls use with the current token, which stays valid meanwhile.
func (w *world) withToken(use func(*token) error) error {
	for {
		t := w.token.Load()
		t.inUse.RLock()
		if t == w.token.Load() {
			defer t.inUse.RUnlock()
			return use(t)
		}
		t.inUse.RUnlock()
	}
}

// response is a complete response.
type response struct {
	*http.Response
	text string
}

// complete reads a response. The error is errRefused for a 503, and another one unless the status
// is a success or among the expected ones.
func complete(n *node, r *http.Response, expected ...int) (response, error) {
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	what := fmt.Sprintf("%s %s on %s", r.Request.Method, r.Request.URL.RequestURI(), n.name)
	switch {
	case err != nil:
		err = fmt.Errorf("no response to %s: %w", what, err)
	case r.StatusCode == http.StatusServiceUnavailable:
		err = fmt.Errorf("%w: %s: %s", errRefused, what, text)
	case r.StatusCode >= http.StatusMultipleChoices && !slices.Contains(expected, r.StatusCode):
		err = fmt.Errorf("status %d for %s: %s", r.StatusCode, what, text)
	}
	return response{r, string(text)}, err
}

// sendTo sends a request to one node.
func (w *world) sendTo(n *node, line, body string, expected ...int) (got response, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	err = w.withToken(func(t *token) error {
		r, err := w.open(ctx, n, t, line, body)
		if err == nil {
			got, err = complete(n, r, expected...)
		}
		return err
	})
	if errors.Is(err, errRefused) && w.resizing.Load() && strings.Contains(got.text, `"no_quorum"`) {
		return got, fmt.Errorf("%s has no quorum for %s during a resize: %s", n.name, line, got.text)
	}
	return got, err
}

// send sends a request to any node, and after a refusal to another.
func (w *world) send(line, body string, expected ...int) (r response, err error) {
	err = errors.New("no node runs")
	deadline := time.Now().Add(requestTimeout)
	for ; time.Now().Before(deadline); time.Sleep(refusalPause) {
		for _, n := range w.targets() {
			r, err = w.sendTo(n, line, body, expected...)
			if !errors.Is(err, errRefused) {
				return r, err
			}
		}
		if w.t.Failed() {
			break
		}
	}
	return r, err
}
