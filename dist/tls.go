package dist

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"

	"github.com/paxoskv/paxoskv/internal/base/mtls"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// LoadTLS builds Options.TLS from PEM files: the certificate for this node's host, its private key,
// and the CA certificates that the cluster trusts. The files are reloaded when they change, and new
// connections use the new contents. If the new files are invalid or do not match each other yet,
// the previous contents stay in use.
func LoadTLS(cert, key, ca string) (*tls.Config, error) {
	c, err := mtls.Load(cert, key, ca)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrOptions, err)
	}
	return c, nil
}

// withTLS checks that Options.TLS supports mutual authentication, and clones it.
func (o Options) withTLS() (Options, error) {
	if err := mtls.Check(o.TLS, minTLSVersion); err != nil {
		return o, fmt.Errorf("%w: %w", ErrOptions, err)
	}
	o.TLS = o.TLS.Clone()
	return o, nil
}

// minTLSVersion is the oldest TLS version allowed between nodes.
const minTLSVersion = tls.VersionTLS13

// The values of net.OpError.Op with which crypto/tls reports an alert.
const tlsAlertReceived, tlsAlertSent = "remote error", "local error"

// certificateName returns the name for which a node's certificate must be valid.
func (w *Wire) certificateName(peer string) string {
	if name := w.opts.TLS.ServerName; name != "" {
		return name
	}
	return hostOf(peer)
}

// verifyClientHost checks that an inbound peer's certificate is valid for the host in its node
// name, as Options.TLS requires. For outbound connections, crypto/tls does this.
func (h handshake) verifyClientHost(peer string) error {
	conn, encrypted := h.conn.(*tls.Conn)
	if !encrypted || h.wire.opts.TLS == nil {
		return nil
	}
	state := conn.ConnectionState()
	if len(state.VerifiedChains) == 0 {
		return fmt.Errorf("%w: %s has no certificate", ErrNotAllowed, peer)
	}
	if err := state.PeerCertificates[0].VerifyHostname(h.wire.certificateName(peer)); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrNotAllowed, peer, err)
	}
	return nil
}

// newHandshake prepares conn for the distribution handshake, running the TLS handshake first if
// conn uses TLS. Handshake messages have a 4-byte length prefix over TLS, and a 2-byte one
// otherwise.
func (w *Wire) newHandshake(ctx context.Context, conn net.Conn, p policy) (handshake, error) {
	if tcp, ok := underlying(conn).(*net.TCPConn); ok {
		tcp.SetNoDelay(true)
	}
	h := handshake{wire: w, conn: conn, lenSize: 2, own: w.newIdentity(p.flags), policy: p}
	if encrypted, ok := conn.(*tls.Conn); ok {
		if err := encrypted.HandshakeContext(ctx); err != nil {
			return handshake{}, handshakeError(err)
		}
		h.lenSize = 4
	}
	return h, nil
}

// serverTLS wraps an inbound connection in TLS, if enabled. Options.TLS requires a verified client
// certificate.
func (w *Wire) serverTLS(conn net.Conn, p policy) net.Conn {
	switch {
	case w.opts.TLS != nil:
		return tls.Server(conn, mtls.Server(w.opts.TLS, minTLSVersion, tls.RequireAndVerifyClientCert))
	case p.tls != nil:
		return tls.Server(conn, p.tls)
	}
	return conn
}

// clientTLS wraps an outbound connection in TLS, if enabled. Options.TLS verifies the peer's
// certificate against the host in its node name.
func (w *Wire) clientTLS(conn net.Conn, p policy, peer string) net.Conn {
	switch {
	case w.opts.TLS != nil:
		return tls.Client(conn, mtls.Client(w.opts.TLS, minTLSVersion, w.certificateName(peer), w.certificateName(w.name)))
	case p.tls != nil:
		return tls.Client(conn, p.tls)
	}
	return conn
}

// Certificates returns the names and expiry times of this node's certificates and of the CAs that
// it trusts. From a CA pool that the application built, it returns only the CAs that signed this
// node's certificate.
func (w *Wire) Certificates() []status.Certificate { return w.certificates.Certificates() }

// watchCertificates keeps Certificates and Files up to date.
func (w *Wire) watchCertificates() {
	defer w.work.Done()
	w.certificates.Run(w.ctx, w.opts.TLS, w.certificateName(w.name), w.log)
}
