package status

import "time"

const (
	// maxExpiryWarning is the longest time before a certificate's expiry at which warnings start.
	maxExpiryWarning = 14 * 24 * time.Hour
	// expiryWarningDivisor limits the warnings to the last quarter of a certificate's lifetime.
	// Automatic renewal usually happens when a third or more is left.
	expiryWarningDivisor = 4
)

// Certificate is the name and the validity period, in Unix seconds, of a certificate that a node
// uses.
type Certificate struct {
	Name  string `etf:"name" json:"name"`
	Until int64  `etf:"until" json:"until"`
	// From is 0 in the reports of release 0.5 and earlier. JSON omits it, because the schema of
	// release 0.4 forbids added fields.
	From int64 `etf:"from" json:"-"`
}

// ExpiryWarningTime returns the time after which the log, the doctor and the alert warn that c
// expires.
func ExpiryWarningTime(c Certificate) time.Time {
	until := time.Unix(c.Until, 0)
	lifetime := max(0, until.Sub(time.Unix(c.From, 0)))
	return until.Add(-min(maxExpiryWarning, lifetime/expiryWarningDivisor))
}
