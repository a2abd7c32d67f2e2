package doctor

import (
	"fmt"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// checkCertificates reports certificates that have expired or will expire soon. A node cannot open
// new connections with an expired certificate.
func checkCertificates(d *diagnosis) {
	order, users := groupNodes(d.reporting, overdueCertificates)
	for _, c := range order {
		nodes, until := list(users[c]), time.Unix(c.Until, 0).UTC().Format("2006-01-02 15:04 UTC")
		left := timeToExpiry(d.Node(users[c][0]).Report, c)
		if left > 0 {
			d.addLasting(Warning, "Renew it before then; see \"Certificate rotation\" in docs/operating/tls.md",
				"the certificate %s of %s expires in %s, at %s", c.Name, nodes, formatTimeLeft(left), until)
			continue
		}
		if strings.HasPrefix(c.Name, status.HTTPSPrefix) {
			d.addLasting(Critical, "Renew it now; see \"HTTPS\" in docs/operating/http-access.md",
				"the certificate %s of %s expired at %s: HTTP clients cannot connect", c.Name, nodes, until)
			continue
		}
		d.add(Critical, "Renew it now; see \"Certificate rotation\" in docs/operating/tls.md. Restart no node until then, because it could not reconnect",
			"the certificate %s of %s expired at %s: lost connections cannot be reopened", c.Name, nodes, until)
	}
}

// overdueCertificates returns the certificates of a report that should have been renewed.
func overdueCertificates(r *status.Report) (overdue []status.Certificate) {
	for _, c := range r.Certificates {
		if time.UnixMicro(r.Now).After(status.ExpiryWarningTime(c)) {
			c.From = 0 // as older nodes report the same certificate
			overdue = append(overdue, c)
		}
	}
	return overdue
}

// timeToExpiry returns how long c stays valid, by the clock of the node that reported it.
func timeToExpiry(r *status.Report, c status.Certificate) time.Duration {
	return time.Unix(c.Until, 0).Sub(time.UnixMicro(r.Now))
}

func formatTimeLeft(d time.Duration) string {
	if d < time.Hour {
		return fmt.Sprintf("%d min", int(d.Minutes()))
	}
	if d < 24*time.Hour {
		return fmt.Sprintf("%d h", int(d.Hours()))
	}
	return plural(int(d.Hours()/24), "day")
}
