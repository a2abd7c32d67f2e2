package certmagickv_test

import (
	"context"
	"crypto/tls"
	"io/fs"
	"sync"
	"testing"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/stretchr/testify/require"
	"go.uber.org/zap"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/adapters/certmagickv"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// isolate leaves node 0 without a quorum, and waits until it has detected that.
func isolate(t *testing.T, c *paxoskvtest.Cluster) {
	c.Partition(0)
	expect.Eventually(t, "the loss of the quorum", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		return c.Store(0).WaitForQuorum(ctx) != nil
	})
}

// start runs f in a goroutine, and returns a channel for its result.
func start(f func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- f() }()
	return result
}

// For an on-demand certificate that is due for renewal, certmagic reads the storage in each
// handshake.
func TestHandshakeServesCachedCertificateWithoutQuorum(t *testing.T) {
	t.Parallel()
	const name = "kv.example.com"
	c, from := apptest.Cluster(t, 3), &issuer{}
	var server *certmagic.Config
	cache := certmagic.NewCache(certmagic.CacheOptions{Logger: zap.NewNop(),
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return server, nil }})
	defer cache.Stop()
	server = certmagic.New(cache, certmagic.Config{Storage: certmagickv.New(c.Store(0)), Issuers: []certmagic.Issuer{from},
		OnDemand: &certmagic.OnDemandConfig{}, RenewalWindowRatio: 1, Logger: zap.NewNop()})
	require.NoError(t, server.ObtainCertSync(t.Context(), name))
	cached, err := server.CacheManagedCertificate(t.Context(), name)
	require.NoError(t, err)

	isolate(t, c)
	var served *tls.Certificate
	for range 20 { // too many for the test if each waited for a timeout
		require.NoError(t, expect.Receive(t, "the handshake", start(func() (err error) {
			served, err = server.GetCertificateWithContext(context.Background(), &tls.ClientHelloInfo{ServerName: name})
			return err
		})))
		require.Equal(t, cached.Certificate.Certificate, served.Certificate)
	}
	require.EqualValues(t, 1, from.issued.Load())
}

func TestEveryCallReturnsWithoutQuorum(t *testing.T) {
	t.Parallel()
	c, ctx := apptest.Cluster(t, 3), context.Background()
	s := certmagickv.New(c.Store(0))
	require.NoError(t, s.Store(ctx, "dir/file", []byte("x")))
	require.NoError(t, s.Lock(ctx, "held here"))
	require.NoError(t, s.Lock(ctx, "to unlock"))
	isolate(t, c)

	calls := map[string]func(context.Context) error{
		"Store":  func(ctx context.Context) error { return s.Store(ctx, "dir/file", nil) },
		"Load":   func(ctx context.Context) error { _, err := s.Load(ctx, "dir/file"); return err },
		"Delete": func(ctx context.Context) error { return s.Delete(ctx, "dir") },
		"List":   func(ctx context.Context) error { _, err := s.List(ctx, "dir", true); return err },
		"Stat":   func(ctx context.Context) error { _, err := s.Stat(ctx, "dir"); return err },
		"Lock":   func(ctx context.Context) error { return s.Lock(ctx, "free") },
		"TryLock": func(ctx context.Context) error {
			_, err := s.(certmagic.TryLocker).TryLock(ctx, "also free")
			return err
		},
	}
	handshake := context.WithValue(ctx, certmagic.ClientHelloInfoCtxKey, &tls.ClientHelloInfo{})
	results := map[string]<-chan error{}
	for name, call := range calls {
		require.ErrorIs(t, expect.Receive(t, name, start(func() error { return call(handshake) })), paxoskv.ErrNoQuorum, name)
		results[name] = start(func() error { return call(ctx) })
	}
	results["Lock behind a local holder"] = start(func() error { return s.Lock(ctx, "held here") })
	exists := make(chan bool, 1)
	go func() { exists <- s.Exists(ctx, "dir/file") }()
	require.NoError(t, expect.Receive(t, "Unlock", start(func() error { return s.Unlock(ctx, "to unlock") })))
	for name, result := range results {
		err := expect.Receive(t, name, result)
		require.ErrorContains(t, err, "quorum", name)
		require.NotErrorIs(t, err, fs.ErrNotExist, name)
	}
	require.False(t, expect.Receive(t, "Exists", exists))
}

func TestLockWaitsForHolderBeyondTheTimeout(t *testing.T) {
	t.Parallel()
	c, ctx := apptest.Cluster(t, 3), t.Context()
	here, there := certmagickv.New(c.Store(0)), certmagickv.New(c.Store(1))
	require.NoError(t, here.Lock(ctx, "x"))
	var waiters sync.WaitGroup
	for _, s := range []certmagic.Storage{here, there} {
		waiters.Go(func() {
			if err := s.Lock(ctx, "x"); err != nil {
				t.Error(err)
			} else if err := s.Unlock(ctx, "x"); err != nil {
				t.Error(err)
			}
		})
	}
	longer, cancel := context.WithTimeout(ctx, 11*time.Second)
	defer cancel()
	require.ErrorIs(t, certmagickv.New(c.Store(2)).Lock(longer, "x"), context.DeadlineExceeded)
	require.Error(t, longer.Err(), "Lock returned before its context expired")
	require.NoError(t, here.Unlock(ctx, "x"))
	waiters.Wait()
}
