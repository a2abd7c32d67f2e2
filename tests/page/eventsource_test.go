package page_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The proxy responds with 502 while the node is down, after which an EventSource stays closed.
func TestManualsBrowserWatchSurvivesRestart(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	n := startGuarded(t)
	var failures atomic.Int64
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.address})
	forward.ErrorHandler = func(w http.ResponseWriter, r *http.Request, _ error) {
		if r.URL.Path == "/v1/events" {
			failures.Add(1)
		}
		w.WriteHeader(http.StatusBadGateway)
	}
	proxy := httptest.NewServer(forward)
	t.Cleanup(proxy.Close)
	proxied := n
	proxied.address = proxy.Listener.Addr().String()
	b := openBrowser(t, "about:blank")
	proxied.logIn(b, "shop", "/")

	n.change("PUT", "shop/old", "1")
	follow := markdown.Read(t, "../../docs/guides/http-watches.md").Block("js")
	b.is("(" + follow + ")('shop/', entries => { window.shown = [...entries].join(' ') }), true")
	b.is("window.shown === 'shop/old,1'")

	require.Zero(t, n.Exit()) // it keeps no keys
	expect.Eventually(t, "a 502", func() bool { return failures.Load() > 0 })
	n.start()
	n.change("PUT", "shop/new", "2")
	b.is("window.shown === 'shop/new,2'")
	n.change("DELETE", "shop/new", "")
	b.is("window.shown === ''")
}
