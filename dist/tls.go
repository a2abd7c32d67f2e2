package dist

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/mtls"
	"github.com/paxoskv/paxoskv/internal/sleep"
	"github.com/paxoskv/paxoskv/internal/status"
)

// LoadTLS builds Options.TLS from PEM files: the certificate for this node's host, its private key, and the
// CA certificates that the cluster trusts. The files are reloaded when they change, and new connections use
// the new contents. If the new files are invalid or do not match each other yet, the previous contents stay
// in use.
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

// verifyClientHost checks that an inbound peer's certificate is valid for the host in its node name, as
// Options.TLS requires. For outbound connections, crypto/tls does this.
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

// newHandshake prepares conn for the distribution handshake, running the TLS handshake first if conn uses
// TLS. Handshake messages have a 4-byte length prefix over TLS, and a 2-byte one otherwise.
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

// clientTLS wraps an outbound connection in TLS, if enabled. Options.TLS verifies the peer's certificate
// against the host in its node name.
func (w *Wire) clientTLS(conn net.Conn, p policy, peer string) net.Conn {
	switch {
	case w.opts.TLS != nil:
		return tls.Client(conn, mtls.Client(w.opts.TLS, minTLSVersion, w.certificateName(peer), w.certificateName(w.name)))
	case p.tls != nil:
		return tls.Client(conn, p.tls)
	}
	return conn
}

const (
	// certFilePollInterval is how often certificate files are checked for changes. It affects only
	// logs, Certificates and Files: new connections always use the current certificates.
	certFilePollInterval = time.Second
	// certRefreshInterval is how often certificates are inspected even if no file changed, because
	// callbacks may return new ones.
	certRefreshInterval = time.Minute
	// certExpiryWarning is how long before a certificate expires the warnings start.
	certExpiryWarning = 14 * 24 * time.Hour
	// certWarningInterval is how often a certificate warning is repeated.
	certWarningInterval = 24 * time.Hour
)

// Certificates returns the names and expiry times of this node's certificates and of the CAs that it
// trusts. From a CA pool that the application built, it returns only the CAs that signed this node's
// certificate.
func (w *Wire) Certificates() []status.Certificate {
	if now := w.certificates.Load(); now != nil {
		return slices.Clone(*now)
	}
	return nil
}

// watchCertificates keeps Certificates up to date, and logs reload failures and upcoming expiry.
func (w *Wire) watchCertificates() {
	defer w.work.Done()
	logged := make(warningLog)
	var inspected time.Time
	var state any
	var use mtls.Use
	for {
		began := status.Monotonic()
		now, files := time.Now(), mtls.Files(w.opts.TLS)
		if files != state || now.Sub(inspected) >= certRefreshInterval {
			use = mtls.Inspect(w.ctx, w.opts.TLS, w.certificateName(w.name))
			if w.ctx.Err() != nil {
				return
			}
			if state != nil && files != state && use.Err == nil {
				w.log.Info("certificates reloaded; new connections use them")
			}
			inspected, state = now, files
			known := expiries(use)
			w.certificates.Store(&known)
		}
		if files != nil {
			w.tlsFilesRead.Record(began, use.Err)
		}
		for _, warning := range logged.due(certWarnings(w.Certificates(), use, now), now) {
			warning.log(w.log)
		}
		if !sleep.For(w.ctx, certFilePollInterval) {
			return
		}
	}
}

// expiries returns the name and expiry time of each distinct certificate in use.
func expiries(use mtls.Use) (out []status.Certificate) {
	add := func(kind string, certificates []*x509.Certificate) {
		for _, c := range certificates {
			one := status.Certificate{Name: kind + nameOf(c), Until: c.NotAfter.Unix()}
			if !slices.Contains(out, one) {
				out = append(out, one)
			}
		}
	}
	add("", use.Shown)
	add("authority ", use.Trusted)
	return out
}

// nameOf returns a display name for a certificate's host or CA.
func nameOf(c *x509.Certificate) string {
	switch {
	case c.Subject.CommonName != "":
		return c.Subject.CommonName
	case len(c.DNSNames) > 0:
		return c.DNSNames[0]
	case len(c.IPAddresses) > 0:
		return c.IPAddresses[0].String()
	case len(c.URIs) > 0:
		return c.URIs[0].String()
	}
	return c.Subject.String()
}

// certWarning is a log line that is repeated while its condition lasts.
type certWarning struct {
	level                slog.Level
	message              string
	certificate, expires string // set for expiry
	cause                string // set for a file that cannot be used
}

func (c certWarning) log(to *slog.Logger) {
	attrs := []any{"certificate", c.certificate, "expires", c.expires, "hint", "renew it"}
	if c.cause != "" {
		attrs = []any{"error", c.cause}
	}
	to.Log(context.Background(), c.level, c.message, attrs...)
}

// certWarnings returns the warnings that apply at now.
func certWarnings(certificates []status.Certificate, use mtls.Use, now time.Time) (all []certWarning) {
	warn := func(message, cause string) {
		all = append(all, certWarning{level: slog.LevelWarn, message: message, cause: cause})
	}
	if use.Err != nil {
		warn("cannot reload certificates; the previous ones stay in use", use.Err.Error())
	}
	for _, cause := range use.Skipped {
		warn("invalid CA certificate skipped; hosts that it signed cannot connect", cause)
	}
	for _, c := range certificates {
		until := time.Unix(c.Until, 0).UTC()
		w := certWarning{certificate: c.Name, expires: until.Format("2006-01-02 15:04 UTC")}
		switch {
		case !now.Before(until):
			w.level, w.message = slog.LevelError, "certificate has expired; new connections that use it fail"
		case until.Sub(now) < certExpiryWarning:
			w.level, w.message = slog.LevelWarn, "certificate expires soon"
		default:
			continue
		}
		all = append(all, w)
	}
	return all
}

// warningLog records when each warning was last logged.
type warningLog map[certWarning]time.Time

// due returns the warnings to log now. It forgets cleared warnings, so that a recurrence is logged
// immediately.
func (r warningLog) due(all []certWarning, now time.Time) (due []certWarning) {
	for old := range r {
		if !slices.Contains(all, old) {
			delete(r, old)
		}
	}
	for _, t := range all {
		if last, logged := r[t]; !logged || now.Sub(last) >= certWarningInterval {
			r[t] = now
			due = append(due, t)
		}
	}
	return due
}
