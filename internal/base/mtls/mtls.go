// Package mtls enforces mutual TLS on top of a caller's tls.Config. The configuration's callbacks
// may choose certificates and CAs, and add checks, but cannot weaken authentication.
package mtls

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
)

// Check returns an error unless c has a certificate for both accepting and dialing, verifies peers
// in both directions, and allows the minimum TLS version.
func Check(c *tls.Config, minVersion uint16) error {
	switch {
	case len(c.Certificates) == 0 && c.GetCertificate == nil && (c.GetConfigForClient == nil || c.GetClientCertificate == nil):
		return errors.New("TLS configuration has no certificate: set Certificates or GetCertificate")
	case c.RootCAs == nil || c.ClientCAs == nil || c.InsecureSkipVerify:
		return errors.New("TLS must verify both sides (RootCAs, ClientCAs)")
	case c.MaxVersion != 0 && c.MaxVersion < minVersion:
		return fmt.Errorf("%s is required, but MaxVersion is lower", tls.VersionName(minVersion))
	}
	return nil
}

// Server returns the configuration for incoming connections. Clients must present a valid
// certificate; with VerifyClientCertIfGiven they may also present none.
//
// crypto/tls calls GetConfigForClient for each client, and its result replaces all other settings,
// so the requirements are applied there. Session resumption is disabled, because a resumed session
// would not be verified against the current CAs.
func Server(c *tls.Config, minVersion uint16, clientAuth tls.ClientAuthType) *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		chosen := c
		if c.GetConfigForClient != nil {
			other, err := c.GetConfigForClient(hello)
			if err != nil {
				return nil, err
			}
			if other != nil {
				chosen = other
			}
		}
		s := strict(chosen, minVersion)
		s.ClientAuth, s.NextProtos = clientAuth, c.NextProtos
		if s.ClientCAs == nil { // crypto/tls would trust the system's CAs
			s.ClientCAs = current(c).ClientCAs
		}
		if clientAuth == tls.VerifyClientCertIfGiven {
			skipChecksWithoutCert(s)
		}
		return s, nil
	}}
}

// skipChecksWithoutCert wraps the program's verification callbacks so that they run only if the
// client presented a certificate.
func skipChecksWithoutCert(s *tls.Config) {
	if check := s.VerifyPeerCertificate; check != nil {
		s.VerifyPeerCertificate = func(raw [][]byte, chains [][]*x509.Certificate) error {
			if len(raw) == 0 {
				return nil
			}
			return check(raw, chains)
		}
	}
	if check := s.VerifyConnection; check != nil {
		s.VerifyConnection = func(state tls.ConnectionState) error {
			if len(state.PeerCertificates) == 0 {
				return nil
			}
			return check(state)
		}
	}
}

// Client returns the configuration for dialing a server whose certificate must be valid for the
// host peer. If c has no client certificate, it presents the one that GetCertificate returns for
// own, the host of this node.
func Client(c *tls.Config, minVersion uint16, peer, own string) *tls.Config {
	s := strict(c, minVersion)
	s.ServerName, s.InsecureSkipVerify, s.ClientSessionCache = peer, false, nil
	if s.GetClientCertificate != nil {
		return s
	}
	s.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if len(s.Certificates) == 0 {
			return serverCertificate(r.Context(), s, own)
		}
		for i := range s.Certificates {
			if r.SupportsCertificate(&s.Certificates[i]) == nil {
				return &s.Certificates[i], nil
			}
		}
		// Present an unsuitable certificate rather than none, so that the peer's error names the
		// real cause.
		return &s.Certificates[0], nil
	}
	return s
}

func strict(c *tls.Config, minVersion uint16) *tls.Config {
	c = current(c)
	c.MinVersion = max(c.MinVersion, minVersion)
	c.SessionTicketsDisabled = true
	return c
}

var errCertificateChosen = errors.New("the certificate is chosen")

// serverCertificate returns the certificate that c.GetCertificate chooses for host. Only crypto/tls
// can build a complete ClientHelloInfo, so it starts an in-memory handshake.
func serverCertificate(ctx context.Context, c *tls.Config, host string) (own *tls.Certificate, err error) {
	client := &tls.Config{ServerName: host, RootCAs: c.RootCAs} // the server aborts after the ClientHello
	server := &tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		own, err = c.GetCertificate(hello)
		return nil, errCertificateChosen
	}}
	if broken := handshakeInMemory(ctx, client, server); !errors.Is(broken, errCertificateChosen) {
		return nil, broken
	}
	if own == nil && err == nil {
		err = fmt.Errorf("GetCertificate has no certificate for %q", host)
	}
	return own, err
}

// pipeConn is one end of an in-memory connection. It reports TCP addresses, because callbacks may
// assume that type.
type pipeConn struct{ net.Conn }

func (pipeConn) LocalAddr() net.Addr  { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }
func (pipeConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

// handshakeInMemory runs a handshake between two configurations over a pipe, and returns the
// server's error.
func handshakeInMemory(ctx context.Context, client, server *tls.Config) error {
	a, b := net.Pipe()
	defer a.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = tls.Client(pipeConn{a}, client).HandshakeContext(ctx)
	}()
	err := tls.Server(pipeConn{b}, server).HandshakeContext(ctx)
	b.Close() // unblocks the client if the server has failed
	<-done
	return err
}
