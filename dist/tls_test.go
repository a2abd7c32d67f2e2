package dist_test

import (
	"crypto/tls"
	"fmt"
	"net"
	"path"
	"path/filepath"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/expect"

	"github.com/stretchr/testify/require"
)

// Certificates come from files or from callbacks.
func TestTLSRequiresClientCertificateAndVersion13(t *testing.T) {
	t.Parallel()
	ca := certs.New(t)
	dir := ca.Issue(t.TempDir(), ca)
	for by := range childTLSBy {
		t.Run(by, func(t *testing.T) {
			a, b := pair(t, childConfig{TLSDir: dir, TLSBy: by})
			for want, spoil := range map[string]func(*tls.Config){
				"certificate required":           func(c *tls.Config) { c.Certificates = nil },
				"protocol version not supported": func(c *tls.Config) { c.MaxVersion = tls.VersionTLS12 },
			} {
				stranger := childTLS(dir)
				stranger.ServerName = "127.0.0.1"
				spoil(stranger)
				conn, err := tls.Dial("tcp", a.address(), stranger)
				if err == nil { // a client of TLS 1.3 sees the refusal only when it reads
					_, err = conn.Read(make([]byte, 1))
					conn.Close()
				}
				require.ErrorContains(t, err, want)
			}
			require.Zero(t, get[int](a, "burst", b.name, "agent", 1000, 200))
			waitLog(t, b, "agent", 1000)
		})
	}
}

func TestNewRejectsInsecureTLSOptions(t *testing.T) {
	ca := certs.New(t)
	good := childTLS(ca.Issue(t.TempDir(), ca))
	for name, spoil := range map[string]func(*tls.Config){
		"no certificate":   func(c *tls.Config) { c.Certificates = nil },
		"no root":          func(c *tls.Config) { c.RootCAs = nil },
		"clients unproven": func(c *tls.Config) { c.ClientCAs = nil },
		"servers unproven": func(c *tls.Config) { c.InsecureSkipVerify = true },
		"old versions":     func(c *tls.Config) { c.MaxVersion = tls.VersionTLS12 },
	} {
		t.Run(name, func(t *testing.T) {
			config := good.Clone()
			spoil(config)
			_, err := dist.New(dist.Options{Cookie: "x", TLS: config})
			require.ErrorIs(t, err, dist.ErrOptions)
		})
	}
	_, err := dist.New(dist.Options{Cookie: "x", TLS: good})
	require.NoError(t, err)
	_, err = dist.LoadTLS("no certificate", "no key", "no authority")
	require.ErrorIs(t, err, dist.ErrOptions)
}

// A node in a chroot reads its certificate there.
func TestMutualTLSWorksWithErlang(t *testing.T) {
	t.Parallel()
	ca := certs.New(t)
	eachOTP(t, func(t *testing.T, o beam.OTP) {
		for _, dialer := range []string{"go", "erlang"} {
			t.Run(dialer+"Dials", func(t *testing.T) {
				outside := ca.Issue(filepath.Join(t.TempDir(), "tls"), ca)
				inside := path.Join(o.Dir(t, outside), "tls")
				o.Write(t, path.Join(inside, "dist.conf"), fmt.Sprintf(tlsConf, inside))
				port := mapper(t)
				e := beam.StartErlang(t, o, "e@127.0.0.1", network(port), "-proto_dist", "inet_tls",
					"-ssl_dist_optfile", path.Join(inside, "dist.conf"), "-kernel", "net_setuptime", "60")
				// Erlang loads its TLS modules during the handshake, which is slow under load.
				g := startChild(t, childConfig{Name: "g@127.0.0.1", EPMD: port, TLSDir: outside, Shake: expect.Timeout})
				if dialer == "go" {
					g.connect(e.Name)
				}
				require.Equal(t, "pong", e.Eval("net_adm:ping('%s')", g.name))
				require.Equal(t, "true", e.Eval("(fun(T) -> gen_server:call({agent, '%s'}, T, 60000) =:= T end)(binary:copy(binary:copy(<<1>>, 1000), 5000))", g.name))
			})
		}
	})
}

const tlsConf = `[{server, [{certfile, "%[1]s/cert.pem"}, {keyfile, "%[1]s/key.pem"}, {cacertfile, "%[1]s/ca.pem"},
  {verify, verify_peer}, {fail_if_no_peer_cert, true}, {versions, ['tlsv1.3']}]},
 {client, [{certfile, "%[1]s/cert.pem"}, {keyfile, "%[1]s/key.pem"}, {cacertfile, "%[1]s/ca.pem"},
  {verify, verify_peer}, {versions, ['tlsv1.3']}]}].
`

// childTLS reads the certificates that a test has written.
func childTLS(dir string) *tls.Config {
	config, err := dist.LoadTLS(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), filepath.Join(dir, "ca.pem"))
	must(err)
	return config
}

// childTLSBy are configurations as programs write them that renew their certificates. What
// the callbacks return neither demands a certificate nor says which authorities are trusted.
var childTLSBy = map[string]func(dir string) *tls.Config{
	"": childTLS,
	"GetCertificate": func(dir string) *tls.Config {
		c := childTLS(dir)
		own := c.Certificates[0]
		c.Certificates = nil
		c.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			_ = hello.Conn.RemoteAddr().(*net.TCPAddr)
			return &own, hello.Context().Err()
		}
		return c
	},
	"GetConfigForClient": func(dir string) *tls.Config {
		c := childTLS(dir)
		now := &tls.Config{Certificates: c.Certificates}
		c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			_ = hello.Conn.RemoteAddr().(*net.TCPAddr)
			return now, hello.Context().Err()
		}
		return c
	},
	"GetClientCertificate": func(dir string) *tls.Config {
		c := childTLS(dir)
		own := c.Certificates[0]
		c.Certificates = nil
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil }
		c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			return &tls.Config{Certificates: []tls.Certificate{own}, ClientAuth: tls.NoClientCert}, nil
		}
		return c
	},
}

// The node warns before the old certificate expires.
func TestRenewedCertificateIsUsedWithoutRestart(t *testing.T) {
	t.Parallel()
	ca := certs.New(t)
	t.Run("too late", func(t *testing.T) {
		t.Parallel()
		dir := ca.IssueFor(t.TempDir(), ca, "127.0.0.1", time.Now().Add(3*time.Second))
		a := startChild(t, childConfig{Name: "a@127.0.0.1", TLSDir: dir, Verbose: true})
		expect.Eventually(t, "the end", func() bool {
			return len(a.said("has expired", "node=a@127.0.0.1 certificate=127.0.0.1 ")) == 1
		})
	})
	for by := range childTLSBy {
		t.Run(by, func(t *testing.T) {
			t.Parallel()
			end := time.Now().Add(13 * 24 * time.Hour)
			dir := ca.IssueFor(t.TempDir(), ca, "127.0.0.1", end)
			a := startChild(t, childConfig{Name: "a@127.0.0.1", TLSDir: dir, TLSBy: by, Verbose: true})
			expect.Eventually(t, "a warning", func() bool { return len(a.said(`expires soon" node=a@127.0.0.1 certificate=127.0.0.1 expires=`)) == 1 })
			known := get[[]status.Certificate](a, "validity")
			require.Contains(t, known, status.Certificate{Name: "127.0.0.1", Until: end.Unix()})
			require.Equal(t, "authority test authority", known[1].Name)
			if by != "" {
				return // these callbacks know the first certificate only
			}
			end = time.Now().Add(100 * 24 * time.Hour)
			ca.IssueFor(dir, ca, "127.0.0.1", end)
			b := startChild(t, childConfig{Name: "b@127.0.0.1", TLSDir: ca.Issue(t.TempDir(), ca)})
			join(t, a, b)
			expect.Eventually(t, "the new end", func() bool {
				a.do(&known, "validity")
				return known[0] == status.Certificate{Name: "127.0.0.1", Until: end.Unix()}
			})
			a.awaitLog("certificates reloaded") // twice if the node checks between the writes of two files
		})
	}
}
