package certmagickv_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"math/big"
	"net/http/httptest"
	"regexp"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/stretchr/testify/require"
	"go.uber.org/zap"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/adapters/certmagickv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/badvalue"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// certificateUntil returns a self-signed certificate in PEM.
func certificateUntil(t *testing.T, expiry time.Time) []byte {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: expiry}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	require.NoError(t, err)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// bytesReceived returns the size of all messages that a node has received from the others.
func bytesReceived(t *testing.T, kv *paxoskv.Store) float64 {
	metrics := httptest.NewRecorder()
	kv.Handler().ServeHTTP(metrics, httptest.NewRequest("GET", "/metrics", nil))
	match := regexp.MustCompile(`paxoskv_message_bytes_total{.*direction="in".*} (\S+)`).FindStringSubmatch(metrics.Body.String())
	require.NotNil(t, match)
	bytes, err := strconv.ParseFloat(match[1], 64)
	require.NoError(t, err)
	return bytes
}

func TestWorkPerCertificateDoesNotGrowWithTheirNumber(t *testing.T) {
	c, ctx := apptest.Cluster(t, 3), apptest.Context(t)
	valid, expired := certificateUntil(t, time.Now().Add(time.Hour)), certificateUntil(t, time.Now().Add(-time.Hour))
	writer, keys := certmagickv.New(c.Store(0)), certmagic.StorageKeys
	// bytesPerSite stores that many sites, and measures a cleaning in which every second
	// certificate has expired.
	bytesPerSite := func(sites int) float64 {
		for i := range sites {
			site := fmt.Sprintf("%d.example", i)
			require.NoError(t, writer.Store(ctx, keys.SiteCert("ca", site), [][]byte{valid, expired}[i%2]))
			require.NoError(t, writer.Store(ctx, keys.SitePrivateKey("ca", site), []byte("key")))
			require.NoError(t, writer.Store(ctx, keys.SiteMeta("ca", site), []byte("{}")))
		}
		before, cleaner := bytesReceived(t, c.Store(1)), certmagickv.New(c.Store(1))
		require.NoError(t, certmagic.CleanStorage(ctx, cleaner, certmagic.CleanStorageOptions{ExpiredCerts: true, Logger: zap.NewNop()}))
		for i := range sites {
			require.Equal(t, i%2 == 0, cleaner.Exists(ctx, keys.CertsSitePrefix("ca", fmt.Sprintf("%d.example", i))), i)
		}
		return (bytesReceived(t, c.Store(1)) - before) / float64(sites)
	}
	few, many := bytesPerSite(20), bytesPerSite(200)
	t.Logf("bytes per site: %.0f with 20 sites, %.0f with 200", few, many)
	require.Less(t, many, 2*few)
}

// A server that reloads its configuration creates a storage each time.
func TestUnusedStorageEndsItsWatch(t *testing.T) {
	kv, ctx := apptest.Cluster(t, 1).Store(0), apptest.Context(t)
	const storages = 100
	before := runtime.NumGoroutine()
	for range storages {
		require.False(t, certmagickv.New(kv).Exists(ctx, "missing"))
	}
	expect.Eventually(t, "the goroutines of the watches exit", func() bool {
		runtime.GC()
		return runtime.NumGoroutine() < before+storages/2
	})
}

func TestListNamesLostFile(t *testing.T) {
	dir, ctx := t.TempDir(), apptest.Context(t)
	o := app.Options{DataDir: dir, Limits: paxoskv.Limits{Cache: 1}, Logger: slog.New(slog.DiscardHandler)}
	storage := certmagickv.New(apptest.ClusterWith(t, 3, paxoskvtest.Options{Store: o}).Store(0))
	require.NoError(t, storage.Store(ctx, "sites/lost", []byte(badvalue.Named("lost"))))
	require.NoError(t, storage.Store(ctx, "accounts/intact", []byte("key")))
	badvalue.Lose(t, "lost", dir, func() bool {
		_, err := storage.Load(ctx, "sites/lost")
		return errors.Is(err, paxoskv.ErrDamaged)
	})

	_, err := storage.List(ctx, "sites", true)
	require.ErrorIs(t, err, paxoskv.ErrDamaged)
	require.ErrorContains(t, err, `<<"sites">>,<<"lost">>`)
	names, err := storage.List(ctx, "accounts", true)
	require.NoError(t, err)
	require.Equal(t, []string{"accounts/intact"}, names)
}
