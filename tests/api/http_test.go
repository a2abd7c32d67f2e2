package api_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/serve/web/page"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

func TestHTTPReportsMissingQuorumDuringStart(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	addr := fmt.Sprintf("localhost:%d", ports.One(t))
	go func() {
		_, err := paxoskv.Start(ctx, "http@127.0.0.1", paxoskv.InMemory(), paxoskv.Cookie("secret"), paxoskv.HTTP(addr), paxoskv.HTTPToken("t0ken"))
		ended <- err
	}()
	ask := func(token string) (status int, text string) {
		r, err := http.NewRequest(http.MethodGet, "http://"+addr+"/readyz?verbose", nil)
		require.NoError(t, err)
		r.SetBasicAuth("", token)
		a, err := http.DefaultClient.Do(r)
		if err != nil {
			return 0, ""
		}
		defer a.Body.Close()
		body, err := io.ReadAll(a.Body)
		require.NoError(t, err)
		return a.StatusCode, string(body)
	}
	expect.Eventually(t, "it answers", func() bool { status, _ := ask(""); return status == http.StatusUnauthorized })
	status, text := ask("t0ken")
	require.Equal(t, http.StatusServiceUnavailable, status)
	require.Contains(t, text, "1 of 3 nodes")
	cancel()
	require.ErrorIs(t, <-ended, paxoskv.ErrNoQuorum)
	status, _ = ask("t0ken")
	require.Zero(t, status, "the address is free again")

	_, err := paxoskv.Start(context.Background(), "http@127.0.0.1", paxoskv.InMemory(), paxoskv.Cookie("secret"), paxoskv.HTTP(":0"))
	require.ErrorContains(t, err, "paxoskv.Plaintext")
}

func TestRegistryAndHandlerSurviveNodeRestart(t *testing.T) {
	r := prometheus.NewPedanticRegistry()
	h := paxoskv.Default().Handler()
	get := func() int {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/readyz", nil))
		return w.Code
	}
	require.Equal(t, http.StatusServiceUnavailable, get())
	for range 2 {
		kv, err := paxoskv.Start(apptest.Context(t), "registry@127.0.0.1", paxoskv.InMemory(), paxoskv.Cookie("secret"), paxoskv.Size(1), paxoskv.Registry(r))
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, get())
		n, err := testutil.GatherAndCount(r, "paxoskv_has_quorum")
		require.NoError(t, err)
		require.Equal(t, 1, n)
		require.NoError(t, kv.Close())
	}
}

// next reads an event of a stream.
func next(t *testing.T, from *bufio.Scanner) (name string, data string) {
	t.Helper()
	for from.Scan() {
		field, value, _ := strings.Cut(from.Text(), ": ")
		switch field {
		case "event":
			name = value
		case "data":
			return name, value
		}
	}
	require.NoError(t, from.Err())
	require.Fail(t, "the stream has ended")
	return "", ""
}

// A browser gets the page with its assets, the cluster state, key changes, and the state of a
// single key.
func TestStatusPageServesAssetsStateAndKeys(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	site := httptest.NewServer(page.Handler(bucket.Any(n.Name())))
	defer site.Close()
	for _, path := range []string{"/", "/page.css", "/main.js"} {
		r, err := http.Get(site.URL + path)
		require.NoError(t, err)
		require.NoError(t, r.Body.Close())
		require.Equal(t, http.StatusOK, r.StatusCode, path)
		require.Contains(t, r.Header.Get("Content-Security-Policy"), "default-src 'none'; script-src 'self';")
	}

	ctx := apptest.Context(t)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, site.URL+"/live", nil)
	require.NoError(t, err)
	r, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer r.Body.Close()
	live := bufio.NewScanner(r.Body)
	live.Buffer(nil, 1<<20)
	name, data := next(t, live)
	require.Equal(t, "state", name)
	require.Contains(t, data, `"quorum":true`)
	require.Contains(t, data, fmt.Sprintf(`"nodes":[{"name":%q,"seat":true,"state":"votes"`, n.Name()))

	name, data = next(t, live)
	require.Equal(t, "keys", name)
	require.Equal(t, "[]", data)

	kv, err := paxoskv.Of(n)
	require.NoError(t, err)
	_, err = kv.Put(ctx, "k", 7)
	require.NoError(t, err)
	for name, data = next(t, live); name != "keys" || !strings.Contains(data, "chosen"); name, data = next(t, live) {
	}
	require.Regexp(t, `^\[{"kind":"chosen","at":\d+,"bucket":"PaxosKV","key":"\\"k\\"","whole":true,"value":"7","why":\[{"text":"permanent"}\],"by":"test`, data)

	held := lookUp(t, site.URL, `"k"`)
	require.Contains(t, held, `"answers":[{"bucket":"PaxosKV","value":"7"`)
	require.Contains(t, held, `"holds":"the value"`)
	require.Regexp(t, `"error":"No bucket.*none`, lookUp(t, site.URL, `"none"`))
	require.Contains(t, lookUp(t, site.URL, `{1,`), "not an Erlang term")
}

func lookUp(t *testing.T, site, key string) string {
	t.Helper()
	r, err := http.Get(site + "/key?term=" + url.QueryEscape(key))
	require.NoError(t, err)
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	require.NoError(t, err)
	return string(body)
}
