package web_test

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/tests/support/certs"
)

// listen serves a fixed text at an address and returns its loopback URL.
func listen(t *testing.T, addr string, a web.Access) string {
	s, err := web.Listen(addr, a)
	require.NoError(t, err)
	t.Cleanup(s.Close)
	s.Serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "secret") }), slog.New(slog.DiscardHandler))
	return strings.Replace(s.URL(), "[::]", "127.0.0.1", 1)
}

// read sends a request modified by change and returns the response status.
func read(t *testing.T, c *http.Client, url string, change func(*http.Request)) int {
	r, err := http.NewRequest(http.MethodGet, url, nil)
	require.NoError(t, err)
	change(r)
	a, err := c.Do(r)
	require.NoError(t, err)
	defer a.Body.Close()
	body, err := io.ReadAll(a.Body)
	require.NoError(t, err)
	require.Equal(t, a.StatusCode == http.StatusOK, string(body) == "secret")
	return a.StatusCode
}

func plainly(*http.Request) {}

func TestPublicAddressRequiresTLSOrPlaintext(t *testing.T) {
	for _, a := range []web.Access{{}, {Token: "t0ken"}} {
		_, err := web.Listen(":0", a)
		require.ErrorIs(t, err, web.ErrUnencrypted)
		require.Regexp(t, "--http-tls-cert.*--plaintext", err.Error())
	}
	require.Equal(t, http.StatusOK, read(t, http.DefaultClient, listen(t, ":0", web.Access{Plaintext: true}), plainly))
}

func TestTokenIsRequiredWhenSet(t *testing.T) {
	_, err := web.Listen("localhost:0", web.Access{Token: "\n"})
	require.ErrorContains(t, err, "the token is blank")
	for addr, token := range map[string]string{":0": "t0ken", "localhost:0": "t0ken\r\n"} {
		url := listen(t, addr, web.Access{Token: token, Plaintext: true})
		for _, c := range []struct {
			change func(*http.Request)
			status int
		}{
			{plainly, http.StatusUnauthorized},
			{func(r *http.Request) { r.Header.Set("Authorization", "Bearer ") }, http.StatusUnauthorized},
			{func(r *http.Request) { r.Header.Set("Authorization", "Bearer t0ke") }, http.StatusUnauthorized},
			{func(r *http.Request) { r.Header.Set("Authorization", "Bearer t0ken") }, http.StatusOK},
			{func(r *http.Request) { r.Header.Set("Authorization", "bearer  t0ken") }, http.StatusOK},
			{func(r *http.Request) { r.SetBasicAuth("anybody", "t0ken") }, http.StatusOK},
		} {
			require.Equal(t, c.status, read(t, http.DefaultClient, url, c.change))
		}
	}
}

// Without the token, a client gets the result of a probe but no details.
func TestHealthProbesNeedNoToken(t *testing.T) {
	url := listen(t, "localhost:0", web.Access{Token: "t0ken"})
	for path, status := range map[string]int{
		"/livez": http.StatusOK, "/readyz": http.StatusOK, "/readyz?_=1": http.StatusOK,
		"/readyz?verbose": http.StatusUnauthorized, "/livez/": http.StatusUnauthorized, "/metrics": http.StatusUnauthorized,
	} {
		require.Equal(t, status, read(t, http.DefaultClient, url+path, plainly), path)
	}
}

// Load balancers check the port constantly. Real handshake failures are still logged.
func TestPortChecksAreNotLogged(t *testing.T) {
	authority := certs.New(t)
	dir := authority.Issue(t.TempDir(), authority)
	config, err := dist.LoadTLS(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), filepath.Join(dir, "ca.pem"))
	require.NoError(t, err)
	url := listen(t, ":0", web.Access{TLS: config})
	said, err := os.Create(filepath.Join(dir, "log"))
	require.NoError(t, err)
	defer said.Close()
	log.SetOutput(said)
	defer log.SetOutput(os.Stderr)
	for _, c := range []struct{ sent, log string }{{"", "^$"}, {"what is this", "TLS handshake error"}} {
		conn, err := net.Dial("tcp", strings.TrimPrefix(url, "https://"))
		require.NoError(t, err)
		_, err = io.WriteString(conn, c.sent)
		require.NoError(t, errors.Join(err, conn.(*net.TCPConn).CloseWrite()))
		_, _ = io.ReadAll(conn) // until the server has ended the connection, which may be a reset
		require.NoError(t, conn.Close())
		text, err := os.ReadFile(said.Name())
		require.NoError(t, err)
		require.Regexp(t, c.log, string(text))
	}
}

func TestClientCertificateGrantsAccess(t *testing.T) {
	authority := certs.New(t)
	dir := authority.Issue(t.TempDir(), authority)
	config, err := dist.LoadTLS(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), filepath.Join(dir, "ca.pem"))
	require.NoError(t, err)
	known := &http.Client{Transport: &http.Transport{TLSClientConfig: config}}
	renewing := config.Clone() // what the callback returns does not say that a certificate is needed
	renewing.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return &tls.Config{Certificates: config.Certificates}, nil
	}
	stranger := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: config.RootCAs}}}

	for _, c := range []*tls.Config{config, renewing} {
		url := listen(t, ":0", web.Access{TLS: c})
		require.Equal(t, http.StatusOK, read(t, known, url, plainly))
		_, err = stranger.Get(url)
		require.ErrorContains(t, err, "certificate required")

		url = listen(t, ":0", web.Access{TLS: c, Token: "t0ken"})
		require.Equal(t, http.StatusOK, read(t, known, url, plainly))
		require.Equal(t, http.StatusUnauthorized, read(t, stranger, url, plainly))
		require.Equal(t, http.StatusOK, read(t, stranger, url, func(r *http.Request) { r.SetBasicAuth("", "t0ken") }))

		url = listen(t, ":0", web.Access{TLS: c, WriteToken: writeToken})
		require.Equal(t, http.StatusOK, read(t, known, url, plainly))
		require.Equal(t, http.StatusUnauthorized, read(t, stranger, url, plainly))
		require.Equal(t, http.StatusOK, read(t, stranger, url+"/readyz", plainly))
		require.Equal(t, http.StatusOK, read(t, stranger, url, func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+writeToken) }))
	}

	url := listen(t, ":0", web.Access{TLS: config})
	authority.IssueFor(dir, authority, "127.0.0.1", time.Now().Add(time.Minute))
	modern := &http.Client{Transport: &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}}
	a, err := modern.Get(url)
	require.NoError(t, err)
	require.NoError(t, a.Body.Close())
	require.Equal(t, 2, a.ProtoMajor)
	stranger.Transport.(*http.Transport).TLSClientConfig.VerifyConnection = func(s tls.ConnectionState) error {
		return fmt.Errorf("ends in %v", time.Until(s.PeerCertificates[0].NotAfter).Round(time.Minute))
	}
	_, err = stranger.Get(url)
	require.ErrorContains(t, err, "ends in 1m0s", "it shows the new certificate at once")

	unverified := config.Clone()
	unverified.ClientCAs = nil // which would be the authorities of the machine
	_, err = web.Listen(":0", web.Access{TLS: unverified})
	require.ErrorIs(t, err, dist.ErrOptions)
}

// Go's client fails a request whose new connection has a response before the request is written.
func TestShutdownWaitsForFirstRequestOfConnection(t *testing.T) {
	t.Parallel()
	s, err := web.Listen("127.0.0.1:0", web.Access{})
	require.NoError(t, err)
	defer s.Close()
	s.Serve(http.NotFoundHandler(), slog.New(slog.DiscardHandler))
	began := time.Now()
	conn, err := net.Dial("tcp", strings.Trim(strings.TrimPrefix(s.URL(), "http:"), "/"))
	require.NoError(t, err)
	defer conn.Close()
	require.Equal(t, http.StatusNotFound, read(t, http.DefaultClient, s.URL(), plainly)) // both are accepted

	go s.Shutdown(t.Context())
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	require.Equal(t, http.StatusServiceUnavailable, response.StatusCode)
	require.GreaterOrEqual(t, time.Since(began), 500*time.Millisecond)
}
