package mtls

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"time"
)

// Use describes the certificates that a TLS configuration currently uses.
type Use struct {
	// Shown are the certificates that it presents, with their intermediates. Trusted are its CAs.
	Shown, Trusted []*x509.Certificate
	// Err is why its files could not be reloaded, in which case their last valid content stays in
	// use.
	Err error
	// Skipped describes the unusable entries of its CA file.
	Skipped []string
}

// Inspect returns the certificates that c uses. Callbacks may choose them, so it runs an in-memory
// handshake of c with itself. own is the host of this node.
//
// An x509.CertPool cannot be enumerated. Of a pool that the program built itself, Inspect reports
// only the CAs that signed this node's certificates.
func Inspect(ctx context.Context, c *tls.Config, own string) (u Use) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var served, dialed []*x509.Certificate
	pools := []*x509.CertPool{nil, nil}
	client, server := Client(c, tls.VersionTLS13, own, own), Server(c, tls.VersionTLS13, tls.RequireAnyClientCert)
	pools[0] = client.RootCAs
	client.InsecureSkipVerify = true // both sides are local, and an expired certificate must be reported
	client.VerifyPeerCertificate = nil
	client.VerifyConnection = func(s tls.ConnectionState) error { served = s.PeerCertificates; return nil }
	choose := server.GetConfigForClient
	server.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		s, err := choose(hello)
		if err == nil {
			pools[1] = s.ClientCAs
			s.VerifyPeerCertificate = nil
			s.VerifyConnection = func(s tls.ConnectionState) error { dialed = s.PeerCertificates; return nil }
		}
		return s, err
	}
	_ = handshakeInMemory(ctx, client, server)

	u.Shown = append(served, dialed...)
	f, _ := c.ClientSessionCache.(*files)
	if f != nil {
		u.Err = f.now.Load().err
		for _, what := range f.now.Load().trusted.skipped {
			u.Skipped = append(u.Skipped, describePaths(f.trusted.paths)+": "+what)
		}
	}
	for _, pool := range pools {
		if f != nil && pool == f.now.Load().trusted.pool {
			u.Trusted = append(u.Trusted, f.now.Load().trusted.all...)
			continue
		}
		u.Trusted = append(append(u.Trusted, signers(served, pool)...), signers(dialed, pool)...)
	}
	return u
}

// signers returns the CAs in pool that the chain leads to, even if the leaf or the CA has expired.
func signers(chain []*x509.Certificate, pool *x509.CertPool) (found []*x509.Certificate) {
	if len(chain) == 0 || pool == nil {
		return nil
	}
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	for _, at := range []time.Time{time.Now(), chain[0].NotBefore, chain[0].NotAfter} {
		chains, err := chain[0].Verify(x509.VerifyOptions{Roots: pool, Intermediates: intermediates, CurrentTime: at,
			KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		for _, verified := range chains {
			found = append(found, verified[len(verified)-1])
		}
		if err == nil {
			break
		}
	}
	return found
}
