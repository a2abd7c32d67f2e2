package certmagickv_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/caddyserver/certmagic"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/adapters/certmagickv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

const domain = "www.paxoskv.test"

// pebble is an ACME server on loopback, with a DNS server that resolves every name to 127.0.0.1.
type pebble struct {
	// acme is the template of an issuer that contacts only these servers.
	acme certmagic.ACMEIssuer
	// roots verifies the certificates that it issues.
	roots *x509.CertPool
	log   string
}

func unusedAddress(t *testing.T) string {
	return fmt.Sprint("127.0.0.1:", ports.One(t))
}

// serve runs a program until the test ends, waits until it listens on the addresses, and returns
// the path of its log.
func serve(t *testing.T, addresses []string, program string, args ...string) string {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer log.Close()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0"}, log, log
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // it was killed
		if text, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("log of %s:\n%s", program, text)
		}
	})
	for _, address := range addresses {
		expect.Eventually(t, program+" listens", func() bool {
			conn, err := net.Dial("tcp", address)
			return err == nil && conn.Close() == nil
		})
	}
	return log.Name()
}

// startPebble starts a server that validates HTTP challenges on httpPort.
func startPebble(t *testing.T, httpPort int) pebble {
	dns := unusedAddress(t)
	serve(t, []string{dns}, "pebble-challtestsrv", "-dns01", dns, "-management", unusedAddress(t),
		"-defaultIPv4", "127.0.0.1", "-defaultIPv6", "", "-http01", "", "-https01", "", "-tlsalpn01", "")

	ca, api, management := certs.New(t), unusedAddress(t), unusedAddress(t)
	dir := ca.Issue(t.TempDir(), ca)
	config := filepath.Join(dir, "pebble.json")
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, `{"pebble": {"listenAddress": %q, "managementListenAddress": %q,
		"certificate": %q, "privateKey": %q, "httpPort": %[5]d, "tlsPort": %[5]d}}`,
		api, management, filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), httpPort), 0o600))
	p := pebble{roots: x509.NewCertPool(), log: serve(t, []string{api, management}, "pebble", "-config", config, "-dnsserver", dns)}

	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool()}}}
	response, err := client.Get("https://" + management + "/roots/0")
	require.NoError(t, err)
	defer response.Body.Close()
	root, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.True(t, p.roots.AppendCertsFromPEM(root))

	directory := "https://" + api + "/dir"
	p.acme = certmagic.ACMEIssuer{CA: directory, TestCA: directory, Email: "admin@paxoskv.test", Agreed: true, TrustedRoots: ca.Pool(),
		Resolver: dns, HTTPProxy: func(*http.Request) (*url.URL, error) { return nil, nil },
		ListenHost: "127.0.0.1", AltHTTPPort: httpPort, DisableTLSALPNChallenge: true}
	defaults := certmagic.DefaultACME // they name Let's Encrypt
	certmagic.DefaultACME.CA, certmagic.DefaultACME.TestCA = directory, directory
	t.Cleanup(func() { certmagic.DefaultACME = defaults })
	return p
}

func (p pebble) issued(t *testing.T) int {
	log, err := os.ReadFile(p.log)
	require.NoError(t, err)
	return strings.Count(string(log), "Issued certificate serial")
}

// newServer returns the certmagic configuration of a server that has its own cache, and no storage
// but kv.
func (p pebble) newServer(t *testing.T, kv *paxoskv.Store) *certmagic.Config {
	var config *certmagic.Config
	cache := certmagic.NewCache(certmagic.CacheOptions{GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return config, nil }})
	t.Cleanup(cache.Stop)
	config = certmagic.New(cache, certmagic.Config{Storage: certmagickv.New(kv), OCSP: certmagic.OCSPConfig{DisableStapling: true}})
	config.Issuers = []certmagic.Issuer{certmagic.NewACMEIssuer(config, p.acme)}
	return config
}

// servedSerial makes a verified TLS connection to a server, and returns the serial number of its
// certificate.
func (p pebble) servedSerial(t *testing.T, server *certmagic.Config) string {
	https := httptest.NewUnstartedServer(http.NotFoundHandler())
	https.TLS = server.TLSConfig()
	https.StartTLS()
	defer https.Close()
	conn, err := tls.Dial("tcp", https.Listener.Addr().String(), &tls.Config{ServerName: domain, RootCAs: p.roots})
	require.NoError(t, err)
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0].SerialNumber.String()
}

// Three servers that start together get one certificate. They share its renewal, which survives a
// restart of the cluster.
func TestThreeServersShareOneCertificate(t *testing.T) {
	parts.Need(t, parts.Pebble)
	c, ctx := apptest.ClusterWith(t, 3, paxoskvtest.Options{Store: app.Options{DataDir: t.TempDir()}}), apptest.Context(t)
	challenges := httptest.NewUnstartedServer(nil)
	defer challenges.Close()
	p := startPebble(t, challenges.Listener.Addr().(*net.TCPAddr).Port)
	challenges.Config.Handler = p.newServer(t, c.Store(0)).Issuers[0].(*certmagic.ACMEIssuer).HTTPChallengeHandler(http.NotFoundHandler())
	challenges.Start()

	startServers := func() (first *certmagic.Config, serial string) {
		var servers []*certmagic.Config
		var starts sync.WaitGroup
		for i := range 3 {
			server := p.newServer(t, c.Store(i))
			servers = append(servers, server)
			starts.Go(func() { assert.NoError(t, server.ManageSync(ctx, []string{domain})) })
		}
		starts.Wait()
		serial = p.servedSerial(t, servers[0])
		for _, server := range servers[1:] {
			require.Equal(t, serial, p.servedSerial(t, server))
		}
		return servers[0], serial
	}
	server, first := startServers()
	require.Equal(t, 1, p.issued(t))

	require.NoError(t, server.RenewCertSync(ctx, domain, true))
	require.NoError(t, certmagic.CleanStorage(ctx, server.Storage, certmagic.CleanStorageOptions{OCSPStaples: true, ExpiredCerts: true}))
	c.Stop(0, 1, 2)
	c.Restart(0, 1, 2)
	_, renewed := startServers()
	require.NotEqual(t, first, renewed)
	require.Equal(t, 2, p.issued(t))
}
