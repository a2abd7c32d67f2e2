package mtls_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/mtls"
	"github.com/paxoskv/paxoskv/tests/support/certs"
)

// load reads what certs.Issue has written.
func load(t *testing.T, dir string) *tls.Config {
	t.Helper()
	c, err := mtls.Load(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), filepath.Join(dir, "ca.pem"))
	require.NoError(t, err)
	return c
}

// handshakeInMemory connects two configurations, and returns the error of each side.
func handshakeInMemory(t *testing.T, client, server *tls.Config) (dials, answers error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	done := make(chan error, 1)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			done <- err
			return
		}
		defer conn.Close()
		listener := tls.Server(conn, server)
		if err = listener.HandshakeContext(t.Context()); err == nil {
			_, err = listener.Write([]byte("in")) // behind the session tickets, if there are any
		}
		done <- err
	}()
	conn, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer conn.Close()
	dialer := tls.Client(conn, client)
	if dials = dialer.HandshakeContext(t.Context()); dials == nil { // a TLS 1.3 client learns of a rejection only when it reads
		_, dials = dialer.Read(make([]byte, 2))
	}
	conn.Close()
	return dials, <-done
}

// The cases cover every field and callback that could weaken it.
func TestConfigCannotWeakenAuthentication(t *testing.T) {
	ca, other := certs.New(t), certs.New(t)
	good := load(t, ca.Issue(t.TempDir(), ca))
	foreign := load(t, other.Issue(t.TempDir(), ca)) // trusts us, and we do not trust it
	lax := func() *tls.Config {
		return &tls.Config{Certificates: good.Certificates, ClientAuth: tls.NoClientCert, MinVersion: tls.VersionTLS10}
	}
	for name, change := range map[string]func(*tls.Config){
		"nothing":    func(*tls.Config) {},
		"ClientAuth": func(c *tls.Config) { c.ClientAuth = tls.RequestClientCert },
		"MinVersion": func(c *tls.Config) { c.MinVersion = tls.VersionTLS10 },
		"other": func(c *tls.Config) {
			c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return lax(), nil }
		},
		"no other": func(c *tls.Config) {
			c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return nil, nil }
		},
		"own checks": func(c *tls.Config) {
			c.VerifyPeerCertificate = func([][]byte, [][]*x509.Certificate) error { return nil }
		},
		"connections": func(c *tls.Config) { c.VerifyConnection = func(tls.ConnectionState) error { return nil } },
	} {
		t.Run(name, func(t *testing.T) {
			c := good.Clone()
			change(c)
			server := mtls.Server(c, tls.VersionTLS13, tls.RequireAndVerifyClientCert)
			client := func(from *tls.Config) *tls.Config {
				return mtls.Client(from, tls.VersionTLS13, "127.0.0.1", "127.0.0.1")
			}
			dials, answers := handshakeInMemory(t, client(good), server)
			require.NoError(t, errors.Join(dials, answers))

			_, err := handshakeInMemory(t, &tls.Config{RootCAs: good.RootCAs, ServerName: "127.0.0.1"}, server)
			require.ErrorContains(t, err, "didn't provide a certificate")
			_, err = handshakeInMemory(t, client(foreign), server)
			require.ErrorContains(t, err, "unknown authority")
			old := good.Clone()
			old.ServerName, old.MaxVersion = "127.0.0.1", tls.VersionTLS12
			_, err = handshakeInMemory(t, old, server)
			require.ErrorContains(t, err, "unsupported versions")

			err, _ = handshakeInMemory(t, client(c), &tls.Config{Certificates: foreign.Certificates})
			require.ErrorContains(t, err, "unknown authority")
			err, _ = handshakeInMemory(t, mtls.Client(c, tls.VersionTLS13, "127.0.0.2", "127.0.0.1"), server)
			require.ErrorContains(t, err, "127.0.0.2")
		})
	}
}

// cache keeps every session under one name.
type cache struct{ session *tls.ClientSessionState }

func (c *cache) Get(string) (*tls.ClientSessionState, bool) { return c.session, c.session != nil }
func (c *cache) Put(_ string, s *tls.ClientSessionState)    { c.session = s }

// A session ticket from another server with the same ticket keys grants no access, whether it has
// no certificate or one of a previous CA.
func TestNoSessionIsResumed(t *testing.T) {
	ca := certs.New(t)
	good := load(t, ca.Issue(t.TempDir(), ca))
	lax := good.Clone()
	lax.SetSessionTicketKeys([][32]byte{{1}})
	strict := mtls.Server(lax, tls.VersionTLS13, tls.VerifyClientCertIfGiven)
	client := good.Clone()
	client.ServerName, client.ClientSessionCache = "127.0.0.1", &cache{}
	resumed := false
	client.VerifyConnection = func(s tls.ConnectionState) error { resumed = s.DidResume; return nil }
	for range 2 {
		dials, answers := handshakeInMemory(t, client, lax)
		require.NoError(t, errors.Join(dials, answers))
	}
	require.True(t, resumed, "the test resumes sessions")
	dials, answers := handshakeInMemory(t, client, strict)
	require.NoError(t, errors.Join(dials, answers))
	require.False(t, resumed)
}

// With a token, clients need no certificate. The program's own checks apply only to clients that
// present one.
func TestCustomChecksRunOnlyWithCertificate(t *testing.T) {
	ca := certs.New(t)
	c := load(t, ca.Issue(t.TempDir(), ca))
	errOwn := errors.New("not this one")
	for name, change := range map[string]func(*tls.Config){
		"peer": func(c *tls.Config) {
			c.VerifyPeerCertificate = func(raw [][]byte, _ [][]*x509.Certificate) error { _ = raw[0]; return errOwn }
		},
		"connection": func(c *tls.Config) {
			c.VerifyConnection = func(s tls.ConnectionState) error { _ = s.PeerCertificates[0]; return errOwn }
		},
	} {
		checked := c.Clone()
		change(checked)
		server := mtls.Server(checked, tls.VersionTLS12, tls.VerifyClientCertIfGiven)
		_, err := handshakeInMemory(t, &tls.Config{RootCAs: c.RootCAs, ServerName: "127.0.0.1"}, server)
		require.NoError(t, err, name)
		_, err = handshakeInMemory(t, mtls.Client(c, tls.VersionTLS12, "127.0.0.1", ""), server)
		require.ErrorIs(t, err, errOwn, name)
	}
}
