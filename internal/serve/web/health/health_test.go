package health

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// A probe needs no token, so only ?verbose may show the explanations.
func TestHandlerExplainsChecksOnlyIfVerbose(t *testing.T) {
	passed, failed := check{"store", true, "running"}, check{"disk", false, "/data"}
	for _, c := range []struct {
		target string
		checks []check
		code   int
		body   string
	}{
		{"/", []check{passed}, 200, "ok\n"},
		{"/?verbose", []check{passed}, 200, "[+] store: running\n"},
		{"/", []check{passed, failed}, 503, "failed: disk; add ?verbose for details\n"},
		{"/?verbose", []check{passed, failed}, 503, "[+] store: running\n[-] disk: /data\n"},
	} {
		w := httptest.NewRecorder()
		h := handler(nil, func(context.Context, *bucket.Store) []check { return c.checks }, func(*http.Request) bool { return false })
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, c.target, nil))
		require.Equal(t, c.code, w.Code)
		require.Equal(t, c.body, w.Body.String())
		require.Equal(t, "no-store", w.Header().Get("Cache-Control"))
	}
}
