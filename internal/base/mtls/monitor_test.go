package mtls

import (
	"crypto/x509"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// It polls every minute, from 20 days before expiry until after it.
func TestCertificateWarningsRepeatDaily(t *testing.T) {
	end := time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	uses := []status.Certificate{{Name: "a.example", Until: end.Unix()}}
	said, lines := make(warningLog), map[slog.Level][]time.Time{}
	for now := end.AddDate(0, 0, -20); now.Before(end.Add(time.Hour)); now = now.Add(time.Minute) {
		for _, line := range said.due(certWarnings(uses, Use{}, now), now) {
			lines[line.level] = append(lines[line.level], now)
			require.Equal(t, "a.example", line.certificate)
			require.Equal(t, "2030-01-31 12:00 UTC", line.expires)
		}
	}
	require.Len(t, lines[slog.LevelWarn], 14, "one a day")
	require.Equal(t, end.AddDate(0, 0, -14).Add(time.Minute), lines[slog.LevelWarn][0])
	require.Equal(t, []time.Time{end}, lines[slog.LevelError])

	bad := errors.New("key.pem: no such file")
	require.Len(t, said.due(certWarnings(nil, Use{Err: bad}, end), end), 1)
	require.Empty(t, said.due(certWarnings(nil, Use{Err: bad}, end), end))
	require.Empty(t, said.due(nil, end))
	require.Len(t, said.due(certWarnings(nil, Use{Err: bad}, end), end), 1, "it has come back")
}

func TestExpiryWarningScalesWithLifetime(t *testing.T) {
	const day = 24 * time.Hour
	end := time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	for lifetime, period := range map[time.Duration]time.Duration{time.Hour: 15 * time.Minute, 6 * day: 36 * time.Hour, 90 * day: 14 * day} {
		use := Use{Shown: []*x509.Certificate{{NotBefore: end.Add(-lifetime), NotAfter: end}}}
		require.Empty(t, certWarnings(expiries(use), use, end.Add(-period)), lifetime)
		require.Len(t, certWarnings(expiries(use), use, end.Add(time.Second-period)), 1, lifetime)
	}
}
