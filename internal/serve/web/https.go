package web

import (
	"crypto/tls"
	"fmt"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/mtls"
)

// A KeyPair names the PEM files of a certificate, with its intermediates, and of its private key.
type KeyPair struct{ Cert, Key string }

// isEncrypted reports whether the server uses HTTPS. Its TLSConfig does not show that, because
// net/http also sets it when it serves plain HTTP.
func (s *Server) isEncrypted() bool { return s.access.TLS != nil || s.certificate != nil }

// setUpTLS sets the server's TLS configuration, unless it serves plain HTTP.
func (s *Server) setUpTLS() error {
	if s.access.TLS != nil {
		if err := mtls.Check(s.access.TLS, tls.VersionTLS12); err != nil {
			return fmt.Errorf("%w: %w", dist.ErrOptions, err)
		}
		demand := tls.RequireAndVerifyClientCert
		if s.isPrivate() || s.access.PageToken != "" || s.loopback {
			demand = tls.VerifyClientCertIfGiven
		}
		s.server.TLSConfig = serverTLS(s.access.TLS, demand)
	}
	if s.access.Certificate == (KeyPair{}) {
		return nil
	}
	if s.access.Certificate.Cert == "" || s.access.Certificate.Key == "" {
		return fmt.Errorf("%w: HTTPS needs both a certificate and its key, but the path of one is empty", dist.ErrOptions)
	}
	var err error
	s.certificate, err = mtls.LoadKeyPair(s.access.Certificate.Cert, s.access.Certificate.Key)
	if err != nil {
		return fmt.Errorf("%w: %w", dist.ErrOptions, err)
	}
	own := serverTLS(s.certificate, tls.NoClientCert)
	if cluster := s.server.TLSConfig; cluster != nil {
		own = withCertificateOf(own, cluster)
	}
	s.server.TLSConfig = own
	return nil
}

func serverTLS(c *tls.Config, demand tls.ClientAuthType) *tls.Config {
	c = c.Clone()
	c.NextProtos = []string{"h2", "http/1.1"}
	return mtls.Server(c, tls.VersionTLS12, demand)
}

// withCertificateOf returns a configuration that presents the certificate of own, and verifies
// clients as cluster does. Both are results of serverTLS.
func withCertificateOf(own, cluster *tls.Config) *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		chosen, err := cluster.GetConfigForClient(hello)
		if err != nil {
			return nil, err
		}
		presenting, _ := own.GetConfigForClient(hello) // it has no callback that could fail
		chosen.Certificates, chosen.GetCertificate = presenting.Certificates, nil
		return chosen, nil
	}}
}
