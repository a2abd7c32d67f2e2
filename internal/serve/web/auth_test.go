package web_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/access"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// guardedNode is a node whose server has both released tokens and an access file.
type guardedNode struct {
	t         *testing.T
	store     *bucket.Store
	server    *web.Server
	url, file string
	// secrets and lines are by the name of the token.
	secrets, lines map[string]string

	mu  sync.Mutex
	log bytes.Buffer
}

func (n *guardedNode) Write(line []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.Write(line)
}

func (n *guardedNode) logged(text string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Count(n.log.String(), text)
}

func startGuarded(t *testing.T, readToken string) *guardedNode {
	return startWithTokens(t, readToken, driver.Limits{}, map[string]string{"all-read": "read:*/*", "all-write": "write:*/*",
		"bucket-read": "read:PaxosKV/*", "bucket-write": "write:PaxosKV/*", "a-read": "read:PaxosKV/a/*", "a-write": "write:PaxosKV/a/*",
		"b-write": "write:PaxosKV/b/*", "elsewhere": "write:Other/*"})
}

// startWithTokens starts a node whose access file has the right of each name.
func startWithTokens(t *testing.T, readToken string, limits driver.Limits, rights map[string]string) *guardedNode {
	parts.Long(t)
	n := &guardedNode{t: t, file: filepath.Join(t.TempDir(), "access"), lines: make(map[string]string),
		secrets: map[string]string{"none": "", "wrong": "wr0ng", "read": readToken, "write": writeToken}}
	for name, right := range rights {
		secret, grant, err := access.NewToken(name, []string{right})
		require.NoError(t, err)
		n.secrets[name], n.lines[name] = secret, grant.String()
	}
	n.save()
	logger := slog.New(slog.NewTextHandler(n, nil))
	n.store = buckettest.Alone(t, driver.Options{Logger: logger, Limits: limits}).Store
	buckettest.Open(n.store, bucket.DefaultBucket)
	s, err := web.Listen("localhost:0", web.Access{Token: readToken, WriteToken: writeToken, File: n.file})
	require.NoError(t, err)
	t.Cleanup(s.Close)
	s.ServeStore(n.store, web.Options{WriteToken: writeToken, Profiles: http.DefaultServeMux})
	n.server, n.url = s, s.URL()
	return n
}

func (n *guardedNode) save() {
	require.NoError(n.t, os.WriteFile(n.file+".new", []byte(strings.Join(slices.Collect(maps.Values(n.lines)), "\n")), 0o600))
	require.NoError(n.t, os.Rename(n.file+".new", n.file))
}

// send returns the response to a request with the named token, before its body is read.
func (n *guardedNode) send(name, line string, changes ...func(*http.Request)) *http.Response {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), expect.Timeout)
	n.t.Cleanup(cancel)
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequestWithContext(ctx, method, n.url+path, nil)
	require.NoError(n.t, err)
	r.Header.Set("Authorization", "Bearer "+n.secrets[name])
	for _, change := range changes {
		change(r)
	}
	got, err := http.DefaultClient.Do(r)
	require.NoError(n.t, err)
	return got
}

func (n *guardedNode) code(name, line string, changes ...func(*http.Request)) int {
	n.t.Helper()
	got := n.send(name, line, changes...)
	require.NoError(n.t, got.Body.Close())
	return got.StatusCode
}

// body returns that of a response with the status 200.
func (n *guardedNode) body(name, line string) string {
	n.t.Helper()
	got := n.send(name, line)
	defer got.Body.Close()
	body, err := io.ReadAll(got.Body)
	require.NoError(n.t, err)
	require.Equal(n.t, http.StatusOK, got.StatusCode, "%s", body)
	return string(body)
}

func (n *guardedNode) openSession(name string) string {
	got := n.send(name, "POST /v1/sessions?ttl=1h")
	defer got.Body.Close()
	var session struct{ ID string }
	require.NoError(n.t, json.NewDecoder(got.Body).Decode(&session))
	return session.ID
}

func TestEveryRouteWithEveryKindOfToken(t *testing.T) {
	t.Parallel()
	const (
		bucketWriters = "write all-write bucket-write"
		aWriters      = bucketWriters + " a-write"
		sessionOwners = aWriters + " b-write"
		allReaders    = "read write all-read all-write"
		bucketReaders = allReaders + " bucket-read bucket-write"
		aReaders      = bucketReaders + " a-read a-write"
		anyToken      = aReaders + " b-write elsewhere"
		anyClient     = anyToken + " none wrong"
		termKey       = "key=%3C%3C%22a/k%22%3E%3E"
	)
	// For each pattern, requests and the tokens that may send them.
	routes := map[string]map[string]string{
		"GET /livez":                   {"/livez": anyClient, "/livez?verbose": anyToken},
		"GET /readyz":                  {"/readyz": anyClient, "/readyz?verbose": anyToken},
		"GET /metrics":                 {"/metrics": anyToken},
		"GET /v1/openapi.json":         {"/v1/openapi.json": anyToken},
		"GET /v1/cluster":              {"/v1/cluster": anyToken},
		"GET /v1/status":               {"/v1/status": allReaders},
		"GET /":                        {"/": anyToken},
		"GET /rights":                  {"/rights": anyToken},
		"GET /list":                    {"/list?prefix=a/": aReaders, "/list?prefix=a": bucketReaders, "/list": bucketReaders, "/list?term=%3C%3C%22a/%22%3E%3E": bucketReaders},
		"GET /live":                    {"/live": allReaders},
		"GET /key":                     {"/key?term=a": allReaders},
		"GET /debug/pprof/":            {"/debug/pprof/": allReaders, "/debug/pprof/cmdline": allReaders},
		"GET /v1/key":                  {"/v1/key?" + termKey: bucketReaders},
		"GET /v1/keys":                 {"/v1/keys": bucketReaders},
		"GET /v1/watch":                {"/v1/watch": bucketWriters + " all-read bucket-read"},
		"PUT /v1/key":                  {"/v1/key?" + termKey: bucketWriters},
		"DELETE /v1/key":               {"/v1/key?" + termKey: bucketWriters},
		"POST /v1/renew":               {"/v1/renew?until=1h&" + termKey: bucketWriters},
		"GET /v1/kv/{key...}":          {"/v1/kv/a/k": aReaders, "/v1/kv/a/k?watch": aReaders, "/v1/kv/a/../b/k": aReaders, "/v1/kv/a": bucketReaders},
		"GET /v1/kv":                   {"/v1/kv?prefix=a/": aReaders, "/v1/kv?prefix=a/&watch": aReaders, "/v1/kv?prefix=a": bucketReaders, "/v1/kv?watch": bucketReaders},
		"GET /v1/events":               {"/v1/events?key=a/k": aReaders, "/v1/events?prefix=a/": aReaders, "/v1/events?prefix=a": bucketReaders, "/v1/events": bucketReaders},
		"PUT /v1/kv/{key...}":          {"/v1/kv/a/k": aWriters, "/v1/kv/a/k?bucket=Other": "write all-write elsewhere"},
		"DELETE /v1/kv/{key...}":       {"/v1/kv/a/k": aWriters},
		"DELETE /v1/kv":                {"/v1/kv?prefix=a/": aWriters, "/v1/kv?prefix=a": bucketWriters},
		"POST /v1/commit":              {"/v1/commit": sessionOwners, "/v1/commit?terms": bucketWriters},
		"GET /v1/sessions":             {"/v1/sessions": bucketReaders},
		"POST /v1/sessions":            {"/v1/sessions?ttl=1h": sessionOwners},
		"POST /v1/sessions/{id}/renew": {"/v1/sessions/x/renew": sessionOwners},
		"DELETE /v1/sessions/{id}":     {"/v1/sessions/x": sessionOwners, "/v1/sessions/x?force": bucketWriters},
		"POST /v1/locks/{key...}":      {"/v1/locks/a/k?session=x": aWriters},
		"DELETE /v1/locks/{key...}":    {"/v1/locks/a/k?session=x": aWriters},
	}
	n := startGuarded(t, "r3ad")
	require.ElementsMatch(t, web.Patterns(n.store), slices.Collect(maps.Keys(routes)), "each route needs a row")
	// Neither of these servers has a read token or an access file.
	handler := web.Handler(n.store, web.Options{WriteToken: writeToken, Profiles: http.DefaultServeMux})
	mounted := httptest.NewServer(handler)
	t.Cleanup(mounted.Close)
	own, err := web.Listen("localhost:0", web.Access{WriteToken: writeToken})
	require.NoError(t, err)
	t.Cleanup(own.Close)
	own.Serve(handler, slog.New(slog.DiscardHandler))
	withoutToken := []string{"GET /livez", "GET /readyz", "GET /metrics", "GET /v1/openapi.json", "GET /v1/cluster",
		"GET /v1/status", "GET /", "GET /rights", "GET /live"}
	for pattern, requests := range routes {
		method, _, _ := strings.Cut(pattern, " ")
		for target, allowed := range requests {
			for _, url := range []string{own.URL(), mounted.URL} {
				stranger := &guardedNode{t: t, url: url, secrets: n.secrets}
				for _, name := range []string{"none", "wrong"} {
					code := stranger.code(name, method+" "+target)
					require.Equal(t, slices.Contains(withoutToken, pattern), code != 401, "%s %s without a token: %d", method, target, code)
				}
			}
			for name := range n.secrets {
				code := n.code(name, method+" "+target)
				require.Equal(t, slices.Contains(strings.Fields(allowed), name), code != 401 && code != 403, "%s %s with %s: %d", method, target, name, code)
			}
		}
	}
}

func TestAccessFileNeedsCredentialsThatNoBrowserForges(t *testing.T) {
	t.Parallel()
	n := startGuarded(t, "")
	require.Equal(t, 401, n.code("none", "GET /v1/kv"), "also on loopback")
	asPassword := func(r *http.Request) { r.SetBasicAuth("", n.secrets["a-write"]) }
	require.Equal(t, 200, n.code("none", "GET /v1/kv?prefix=a/", asPassword))
	require.Equal(t, 403, n.code("none", "GET /v1/kv?prefix=b/", asPassword))
	require.Equal(t, 401, n.code("none", "PUT /v1/kv/a/k", asPassword))
	require.Equal(t, 403, n.code("a-write", "PUT /v1/kv/a/k", func(r *http.Request) { r.Header.Set("Origin", n.url) }))
}

func TestSessionServesOnlyItsToken(t *testing.T) {
	t.Parallel()
	n := startGuarded(t, "")
	id := n.openSession("a-write")
	const unlock = "DELETE /v1/locks/a/l?session=%s"
	for _, line := range []string{"POST /v1/sessions/%s/renew", "PUT /v1/kv/a/k?session=%s", "POST /v1/locks/a/l?session=%s",
		unlock, "DELETE /v1/sessions/%s"} {
		for _, other := range []string{"write", "all-write"} {
			require.Equal(t, 403, n.code(other, fmt.Sprintf(line, id)), line)
		}
		if code := n.code("a-write", fmt.Sprintf(line, id)); line == unlock {
			require.Equal(t, 428, code, "only the fencing token is missing")
		} else {
			require.Less(t, code, 300, line)
		}
	}
	require.Positive(t, n.logged("token=(write)"), "the log names the write token as the metrics do")
}

func TestRevocationEndsWatchesAndIsLogged(t *testing.T) {
	t.Parallel()
	n := startGuarded(t, "")
	require.Equal(t, 403, n.code("a-write", "GET /v1/kv/b/k"))
	require.Equal(t, 1, n.logged(`msg="HTTP request rejected" token=a-write`))

	watch := n.send("a-read", "GET /v1/kv?prefix=a/&watch")
	defer watch.Body.Close()
	require.Equal(t, 200, watch.StatusCode)

	n.lines["typo"] = "typo read:PaxosKV/*"
	delete(n.lines, "a-read")
	n.save()
	_, err := io.ReadAll(watch.Body)
	require.NoError(t, err, "the stream ends")
	expect.Eventually(t, "the invalid line is logged", func() bool { return n.logged("access file is invalid") == 1 })
	require.Equal(t, 401, n.code("a-read", "GET /v1/kv?prefix=a/"))
	require.Equal(t, 201, n.code("a-write", "PUT /v1/kv/a/k"))
	require.Zero(t, n.logged(n.secrets["a-read"]))
}

func TestRightToUnknownBucketIsReportedUntilTheBucketRuns(t *testing.T) {
	t.Parallel()
	n := startWithTokens(t, "", driver.Limits{}, map[string]string{"shop": "write:shop/*", "bank": "write:PaxosKV/bank/*", "all": "read:*/*"})
	awaitUnknown := func(want ...status.UnknownBucket) {
		expect.Eventually(t, "the report", func() bool { return slices.Equal(report.Of(n.store).UnknownBuckets, want) })
	}
	awaitUnknown(status.UnknownBucket{Bucket: "shop", Token: "shop"})
	buckettest.Open(n.store, "shop")
	awaitUnknown()
	require.Equal(t, 1, n.logged("names a bucket"))
	require.Equal(t, 1, n.logged("token=shop bucket=shop"))
}
