package certmagickv_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/adapters/certmagickv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// issuer signs certificates itself, and counts them.
type issuer struct{ issued atomic.Int64 }

func (*issuer) IssuerKey() string { return "test" }

func (i *issuer) Issue(_ context.Context, csr *x509.CertificateRequest) (*certmagic.IssuedCertificate, error) {
	i.issued.Add(1)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: csr.DNSNames, NotBefore: time.Now(), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, csr.PublicKey, key)
	return &certmagic.IssuedCertificate{Certificate: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})}, err
}

// noLocks is a storage whose own locks do nothing, as there are some.
type noLocks struct{ certmagic.Storage }

func (noLocks) Lock(context.Context, string) error   { return nil }
func (noLocks) Unlock(context.Context, string) error { return nil }

// Of several machines that need a certificate at the same time, one gets it.
func TestOneMachineObtainsTheCertificate(t *testing.T) {
	apptest.Store(t)
	ctx, shared, from := apptest.Context(t), noLocks{&certmagic.FileStorage{Path: t.TempDir()}}, &issuer{}
	var machines sync.WaitGroup
	for range 5 {
		machines.Go(func() {
			config := certmagic.Config{Storage: certmagickv.Storage(shared, paxoskv.Default()), Issuers: []certmagic.Issuer{from}}
			cache := certmagic.NewCache(certmagic.CacheOptions{GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return &config, nil }})
			defer cache.Stop()
			if err := certmagic.New(cache, config).ObtainCertSync(ctx, "kv.example.com"); err != nil {
				t.Error(err)
			}
		})
	}
	machines.Wait()
	require.EqualValues(t, 1, from.issued.Load())

	s := certmagickv.Storage(shared, paxoskv.Default())
	require.ErrorContains(t, s.Unlock(ctx, "x"), "not locked here")
	require.NoError(t, s.Lock(ctx, "x"))
	short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	require.ErrorIs(t, certmagickv.Storage(shared, paxoskv.Default()).Lock(short, "x"), context.DeadlineExceeded)
	require.NoError(t, s.Unlock(ctx, "x"))
}

// Unlock gets only a name. So after a lock is lost, its name stays taken in this program until the
// former holder unlocks it.
func TestFormerHolderCannotUnlockSuccessor(t *testing.T) {
	apptest.Store(t)
	ctx, kv := apptest.Context(t), paxoskv.Default()
	here, there := certmagickv.Storage(nil, kv), certmagickv.Storage(nil, kv)
	key := etf.Tuple{etf.Atom("certmagic"), "x"}
	require.NoError(t, here.Lock(ctx, "x"))
	e, err := kv.Get(ctx, key)
	require.NoError(t, err)
	require.NoError(t, kv.Release(ctx, e))

	short, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	require.ErrorIs(t, here.Lock(short, "x"), context.DeadlineExceeded)

	require.NoError(t, there.Lock(ctx, "x"))
	require.NoError(t, here.Unlock(ctx, "x"))
	_, err = kv.Get(ctx, key)
	require.NoError(t, err, "the successor keeps its lock")
	require.NoError(t, there.Unlock(ctx, "x"))
	require.NoError(t, here.Lock(ctx, "x"))
	require.NoError(t, here.Unlock(ctx, "x"))
}

func TestTryLockReportsTakenLockWithoutError(t *testing.T) {
	apptest.Store(t)
	ctx := apptest.Context(t)
	here, ok := certmagickv.Storage(nil, paxoskv.Default()).(certmagic.TryLocker)
	require.True(t, ok, "certmagic looks for this interface")
	there := certmagickv.Storage(nil, paxoskv.Default()).(certmagic.TryLocker)
	try := func(l certmagic.TryLocker) bool {
		got, err := l.TryLock(ctx, "x")
		require.NoError(t, err)
		return got
	}
	require.True(t, try(here))
	require.False(t, try(here))
	require.False(t, try(there))
	require.NoError(t, here.Unlock(ctx, "x"))
	require.True(t, try(there))
	require.NoError(t, there.Unlock(ctx, "x"))
}
