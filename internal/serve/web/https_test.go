package web_test

import (
	"crypto/tls"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func keyPairIn(dir string) web.KeyPair {
	return web.KeyPair{Cert: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem")}
}

// trusting returns a client that opens a connection for each request.
func trusting(ca certs.CA, own ...tls.Certificate) *http.Client {
	return &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool(), Certificates: own},
		DisableKeepAlives: true, ForceAttemptHTTP2: true}}
}

func TestOwnCertificateEncryptsEveryAddressAndIsReloaded(t *testing.T) {
	first, second := certs.New(t), certs.New(t)
	dir := first.Issue(t.TempDir(), first)
	_, err := web.Listen("localhost:0", web.Access{Certificate: keyPairIn(t.TempDir())})
	require.ErrorIs(t, err, os.ErrNotExist)

	public := listen(t, ":0", web.Access{Certificate: keyPairIn(dir), Token: "t0ken"})
	require.Equal(t, http.StatusUnauthorized, read(t, trusting(first), public, plainly))
	require.Equal(t, http.StatusOK, read(t, trusting(first), public, func(r *http.Request) { r.SetBasicAuth("", "t0ken") }))

	local := listen(t, "127.0.0.1:0", web.Access{Certificate: keyPairIn(dir)})
	require.Regexp(t, "^https://", local)
	require.Equal(t, http.StatusOK, read(t, trusting(first), local, plainly))
	second.Issue(dir, second)
	// A handshake uses the previous content while the monitor is reading the files.
	expect.Eventually(t, "the new certificate", func() (bool, any) {
		response, err := trusting(second).Get(local)
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK, err
	})
	require.NoError(t, os.WriteFile(keyPairIn(dir).Key, []byte("mistyped"), 0o600))
	require.Equal(t, http.StatusOK, read(t, trusting(second), local, plainly), "the last valid files stay in use")
}

func TestOwnCertificateLeavesClientCertificatesToTheClustersCA(t *testing.T) {
	public, private := certs.New(t), certs.New(t)
	own, dir := keyPairIn(public.Issue(t.TempDir(), public)), private.Issue(t.TempDir(), private)
	cluster, err := dist.LoadTLS(keyPairIn(dir).Cert, keyPairIn(dir).Key, filepath.Join(dir, "ca.pem"))
	require.NoError(t, err)
	foreign, err := tls.LoadX509KeyPair(own.Cert, own.Key)
	require.NoError(t, err)

	url := listen(t, ":0", web.Access{TLS: cluster, Certificate: own})
	require.Equal(t, http.StatusOK, read(t, trusting(public, cluster.Certificates...), url, plainly))
	for _, stranger := range []*http.Client{trusting(public), trusting(public, foreign)} {
		_, err = stranger.Get(url)
		require.Error(t, err)
	}
	url = listen(t, "127.0.0.1:0", web.Access{TLS: cluster, Certificate: own})
	require.Equal(t, http.StatusOK, read(t, trusting(public), url, plainly), "on loopback, only keys need credentials")
}
