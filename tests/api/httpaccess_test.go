package api_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/serve/access"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// httpNode is a cluster of one node with an HTTP server on loopback, and a client of it.
type httpNode struct {
	t       *testing.T
	store   *paxoskv.Store
	address string
	scheme  string
	client  *http.Client
}

func tryStartHTTP(t *testing.T, opts ...paxoskv.StartOption) (httpNode, error) {
	n := httpNode{t: t, address: fmt.Sprint("127.0.0.1:", ports.One(t)), scheme: "http",
		client: &http.Client{Timeout: expect.Timeout, Transport: &http.Transport{DisableKeepAlives: true}}}
	opts = append(opts, paxoskv.Size(1), paxoskv.InMemory(), paxoskv.Cookie("secret"), paxoskv.NoEPMD(), storetest.ListenOnFreePort(t), paxoskv.HTTP(n.address))
	var err error
	n.store, err = paxoskv.Start(apptest.Context(t), "web@127.0.0.1", opts...)
	if err == nil {
		t.Cleanup(func() { _ = n.store.Close() })
	}
	return n, err
}

func startHTTP(t *testing.T, opts ...paxoskv.StartOption) httpNode {
	n, err := tryStartHTTP(t, opts...)
	require.NoError(t, err)
	return n
}

// trusting returns n with an HTTPS client.
func (n httpNode) trusting(authority certs.CA) httpNode {
	n.scheme = "https"
	n.client = &http.Client{Timeout: expect.Timeout,
		Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: authority.Pool()}}}
	return n
}

// send sends a request such as "GET /livez", with the bearer token unless that is empty. A PUT has
// the token as its value.
func (n httpNode) send(request, token string) (status int, err error) {
	method, path, _ := strings.Cut(request, " ")
	var body io.Reader
	if method == http.MethodPut {
		body = strings.NewReader(token)
	}
	r, err := http.NewRequest(method, n.scheme+"://"+n.address+path, body)
	require.NoError(n.t, err)
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := n.client.Do(r)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, response.Body.Close()
}

func (n httpNode) require(want int, request, token string) {
	n.t.Helper()
	status, err := n.send(request, token)
	require.NoError(n.t, err)
	require.Equal(n.t, want, status, "%s with the token %q", request, token)
}

func (n httpNode) await(want int, request, token string) {
	n.t.Helper()
	expect.Eventually(n.t, fmt.Sprint(want, " for ", request), func() (bool, any) {
		status, err := n.send(request, token)
		return status == want, fmt.Sprint(status, err)
	})
}

// requireValue reads a key without HTTP.
func (n httpNode) requireValue(key, want string) {
	n.t.Helper()
	e, err := n.store.Get(apptest.Context(n.t), []byte(key))
	require.NoError(n.t, err)
	require.Equal(n.t, []byte(want), e.Value)
}

// replaceFile changes a file at once, as the manual advises for those that a node reloads.
func replaceFile(t *testing.T, path string, lines ...string) {
	require.NoError(t, os.WriteFile(path+".new", []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	require.NoError(t, os.Rename(path+".new", path))
}

func TestHTTPWriteTokenAdmitsOnlyItsWrites(t *testing.T) {
	t.Parallel()
	n := startHTTP(t, paxoskv.HTTPToken("reader"), paxoskv.HTTPWriteToken("writer"))
	n.require(http.StatusCreated, "PUT /v1/kv/k", "writer")
	n.require(http.StatusOK, "GET /v1/kv/k", "writer")
	n.require(http.StatusOK, "GET /v1/kv/k", "reader")
	n.require(http.StatusOK, "GET /v1/watch", "writer")
	for _, token := range []string{"", "write", "reader"} {
		for _, request := range []string{"PUT /v1/kv/k", "DELETE /v1/kv/k", "POST /v1/sessions?ttl=10s", "GET /v1/watch"} {
			n.require(http.StatusUnauthorized, request, token)
		}
	}
	n.requireValue("k", "writer")
}

func TestHTTPWriteTokenAloneAlsoProtectsKeys(t *testing.T) {
	t.Parallel()
	n := startHTTP(t, paxoskv.HTTPWriteToken("writer"))
	n.require(http.StatusCreated, "PUT /v1/kv/k", "writer")
	n.require(http.StatusUnauthorized, "GET /v1/kv/k", "")
	n.require(http.StatusOK, "GET /metrics", "")
	n.require(http.StatusUnauthorized, "PUT /v1/kv/k", "")
	n.require(http.StatusUnauthorized, "PUT /v1/kv/k", "other")
	n.requireValue("k", "writer")
}

func TestNodeWithoutTokenServesNoKeys(t *testing.T) {
	t.Parallel()
	n := startHTTP(t)
	_, err := n.store.Put(apptest.Context(t), []byte("hidden/key"), []byte("hidden value"))
	require.NoError(t, err)
	n.require(http.StatusMethodNotAllowed, "PUT /v1/kv/k", "any")
	n.require(http.StatusUnauthorized, "GET /v1/kv/hidden/key", "")

	get := func(h http.Handler, path string) *httptest.ResponseRecorder {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := httptest.NewRecorder()
		h.ServeHTTP(firstEvents{w, cancel}, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
		return w
	}
	own := paxoskv.OwnAuthentication()
	for _, path := range []string{"/v1/kv/hidden/key", "/metrics", "/v1/status", "/live"} {
		for _, h := range []http.Handler{n.store.Handler(own), n.store.WritableHandler("writer", own)} {
			expect.Eventually(t, "the key in "+path, func() bool { return strings.Contains(get(h, path).Body.String(), "hidden") })
		}
	}
	for _, h := range []http.Handler{n.store.Handler(), n.store.WritableHandler("writer")} {
		refusal := get(h, "/v1/kv/hidden/key")
		require.Equal(t, http.StatusUnauthorized, refusal.Code)
		require.Regexp(t, "HTTPToken.*OwnAuthentication", refusal.Body.String())
		for _, path := range []string{"/metrics", "/v1/status", "/v1/cluster", "/readyz?verbose", "/live"} {
			got := get(h, path)
			require.Equal(t, http.StatusOK, got.Code, path)
			require.NotContains(t, got.Body.String(), "hidden", path)
		}
	}
}

// firstEvents ends a stream of events at its first flush.
type firstEvents struct {
	*httptest.ResponseRecorder
	end func()
}

func (w firstEvents) Flush() { w.end() }

func TestWritableHandlerRefusesBlankToken(t *testing.T) {
	t.Parallel()
	require.Panics(t, func() { paxoskv.Default().WritableHandler("") })
	require.Panics(t, func() { paxoskv.Default().WritableHandler("\n") })
}

// This program has imported the library, and go test has passed it flags.
func TestDefaultMuxShowsNoArguments(t *testing.T) {
	t.Parallel()
	require.Greater(t, len(os.Args), 1)
	server := httptest.NewServer(http.DefaultServeMux)
	defer server.Close()
	response, err := server.Client().Get(server.URL + "/debug/vars")
	require.NoError(t, err)
	defer response.Body.Close()
	var vars struct {
		Cmdline  []string
		Memstats map[string]any
	}
	require.NoError(t, json.NewDecoder(response.Body).Decode(&vars))
	require.Equal(t, os.Args[:1], vars.Cmdline)
	require.NotEmpty(t, vars.Memstats, "a program that uses expvar keeps its page")
}

func TestHTTPAccessFileGrantsAndRevokesRights(t *testing.T) {
	t.Parallel()
	newToken := func(name string, rights ...string) (secret, line string) {
		secret, grant, err := access.NewToken(name, rights)
		require.NoError(t, err)
		return secret, grant.String()
	}
	shop, shopLine := newToken("shop", "write:PaxosKV/shop/*", "read:PaxosKV/shared/*")
	admin, adminLine := newToken("admin", "write:*/*")
	file := filepath.Join(t.TempDir(), "access.txt")
	replaceFile(t, file, shopLine)
	n := startHTTP(t, paxoskv.HTTPAccessFile(file))

	n.require(http.StatusCreated, "PUT /v1/kv/shop/k", shop)
	n.require(http.StatusNotFound, "GET /v1/kv/shared/k", shop)
	n.require(http.StatusForbidden, "PUT /v1/kv/shared/k", shop)
	n.require(http.StatusForbidden, "GET /v1/kv/billing/k", shop)
	n.require(http.StatusForbidden, "GET /v1/kv", shop)
	n.require(http.StatusUnauthorized, "GET /v1/kv/shop/k", "")
	n.require(http.StatusUnauthorized, "PUT /v1/kv/shop/k", admin)
	n.require(http.StatusOK, "GET /livez", "")
	n.requireValue("shop/k", shop)

	replaceFile(t, file, adminLine)
	n.await(http.StatusOK, "PUT /v1/kv/shop/k", admin)
	n.require(http.StatusUnauthorized, "PUT /v1/kv/shop/k", shop)
	n.requireValue("shop/k", admin)
}

func TestHTTPCertificateEncryptsAndIsRenewed(t *testing.T) {
	t.Parallel()
	first, second := certs.New(t), certs.New(t)
	dir := first.Issue(t.TempDir(), first)
	plain := startHTTP(t, paxoskv.HTTPWriteToken("writer"),
		paxoskv.HTTPCertificate(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")))
	requireUntrusted := func(authority certs.CA) {
		t.Helper()
		_, err := plain.trusting(authority).send("GET /livez", "")
		require.ErrorAs(t, err, new(*tls.CertificateVerificationError))
	}
	plain.trusting(first).require(http.StatusCreated, "PUT /v1/kv/k", "writer")
	plain.trusting(first).require(http.StatusUnauthorized, "DELETE /v1/kv/k", "")
	requireUntrusted(second)
	status, _ := plain.send("DELETE /v1/kv/k", "writer") // the connection may be reset before the response
	require.Contains(t, []int{0, http.StatusBadRequest}, status)
	plain.requireValue("k", "writer")

	second.Issue(dir, second)
	plain.trusting(second).await(http.StatusOK, "GET /v1/kv/k", "writer")
	requireUntrusted(first)
}

// None of these may start a server that is less protected than the program has requested.
func TestStartRefusesInvalidHTTPProtection(t *testing.T) {
	t.Parallel()
	authority, dir := certs.New(t), t.TempDir()
	one, other := authority.Issue(filepath.Join(dir, "one"), authority), authority.Issue(filepath.Join(dir, "other"), authority)
	missing, malformed := filepath.Join(dir, "missing"), filepath.Join(dir, "malformed")
	replaceFile(t, malformed, "shop secret")
	for name, c := range map[string]struct {
		option paxoskv.StartOption
		cause  string
	}{
		"write token equals read token": {paxoskv.HTTPWriteToken("reader"), "equals the read token"},
		"missing access file":           {paxoskv.HTTPAccessFile(missing), missing},
		"malformed access file":         {paxoskv.HTTPAccessFile(malformed), "sha256:HASH"},
		"missing certificate":           {paxoskv.HTTPCertificate(missing, one+"/key.pem"), missing},
		"certificate without a key":     {paxoskv.HTTPCertificate(one+"/cert.pem", ""), "keyFile of HTTPCertificate is empty"},
		"key without a certificate":     {paxoskv.HTTPCertificate("", one+"/key.pem"), "certFile of HTTPCertificate is empty"},
		"empty certificate":             {paxoskv.HTTPCertificate("", ""), "HTTPCertificate is empty"},
		"empty read token":              {paxoskv.HTTPToken(""), "HTTPToken is empty"},
		"empty write token":             {paxoskv.HTTPWriteToken(""), "HTTPWriteToken is empty"},
		"empty access file path":        {paxoskv.HTTPAccessFile(""), "HTTPAccessFile is empty"},
		"key of another certificate":    {paxoskv.HTTPCertificate(one+"/cert.pem", other+"/key.pem"), "does not match"},
	} {
		t.Run(name, func(t *testing.T) {
			n, err := tryStartHTTP(t, paxoskv.HTTPToken("reader"), c.option)
			require.ErrorContains(t, err, c.cause)
			_, err = n.send("GET /livez", "")
			require.Error(t, err, "the port is closed")
		})
	}
}
