package mtls

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

const (
	// certFilePollInterval is how often certificate files are checked for changes. It affects only
	// logs, Certificates and Files: new connections always use the current certificates.
	certFilePollInterval = time.Second
	// certRefreshInterval is how often certificates are inspected even if no file changed, because
	// callbacks may return new ones.
	certRefreshInterval = time.Minute
	// certWarningInterval is how often a certificate warning is repeated.
	certWarningInterval = 24 * time.Hour
)

// A Monitor follows the certificates of a configuration. The zero value has none.
type Monitor struct {
	// certificates is nil until the first inspection.
	certificates atomic.Pointer[[]status.Certificate]
	lastRead     status.LastRead
}

// Certificates returns the names and expiry times of the presented certificates and the trusted
// CAs.
func (m *Monitor) Certificates() []status.Certificate {
	if now := m.certificates.Load(); now != nil {
		return slices.Clone(*now)
	}
	return nil
}

// Files returns the result of the last read of the configuration's files under a kind, or nil if it
// has none.
func (m *Monitor) Files(kind string) []status.File { return m.lastRead.Report(kind) }

// Run keeps the monitor up to date, and logs reload failures and upcoming expiry, until ctx is
// done. own is as for Inspect.
func (m *Monitor) Run(ctx context.Context, c *tls.Config, own string, log *slog.Logger) {
	logged := make(warningLog)
	var inspected time.Time
	var state any
	var use Use
	for {
		began := status.Monotonic()
		now, files := time.Now(), Files(c)
		if files != state || now.Sub(inspected) >= certRefreshInterval {
			use = Inspect(ctx, c, own)
			if ctx.Err() != nil {
				return
			}
			if state != nil && files != state && use.Err == nil {
				log.Info("certificates reloaded; new connections use them")
			}
			inspected, state = now, files
			known := expiries(use)
			m.certificates.Store(&known)
		}
		if files != nil {
			m.lastRead.Record(began, use.Err)
		}
		for _, warning := range logged.due(certWarnings(m.Certificates(), use, now), now) {
			warning.log(log)
		}
		if !sleep.For(ctx, certFilePollInterval) {
			return
		}
	}
}

// expiries returns the name and validity period of each distinct certificate in use.
func expiries(use Use) (out []status.Certificate) {
	add := func(kind string, certificates []*x509.Certificate) {
		for _, c := range certificates {
			one := status.Certificate{Name: kind + nameOf(c), From: c.NotBefore.Unix(), Until: c.NotAfter.Unix()}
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
func certWarnings(certificates []status.Certificate, use Use, now time.Time) (all []certWarning) {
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
		case now.After(status.ExpiryWarningTime(c)):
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
