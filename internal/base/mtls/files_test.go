package mtls_test

import (
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/mtls"
	"github.com/paxoskv/paxoskv/tests/support/certs"
)

func read(t *testing.T, path ...string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return text
}

func write(t *testing.T, text []byte, path ...string) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(path...), text, 0o600))
}

// The certificates and then their CA are renewed, while both sides keep their original
// configurations.
func TestCARotationNeedsNoNewConfig(t *testing.T) {
	former, next := certs.New(t), certs.New(t)
	a, b := former.Issue(t.TempDir(), former), former.Issue(t.TempDir(), former)
	one, two := load(t, a), load(t, b).Clone()
	both := func() error {
		dials, answers := handshakeInMemory(t, mtls.Client(one, tls.VersionTLS13, "127.0.0.1", ""), mtls.Server(two, tls.VersionTLS13, tls.RequireAndVerifyClientCert))
		return errors.Join(dials, answers)
	}
	require.NoError(t, both())
	renewed := next.Issue(t.TempDir(), next)
	trust := append(read(t, a, "ca.pem"), read(t, renewed, "ca.pem")...)
	write(t, trust, a, "ca.pem")
	require.NoError(t, both())
	write(t, trust, b, "ca.pem")
	require.NoError(t, both())
	for _, dir := range []string{a, b} {
		next.Issue(dir, next) // which leaves the new authority alone in ca.pem
		write(t, trust, dir, "ca.pem")
		require.NoError(t, both())
	}
	write(t, read(t, renewed, "ca.pem"), a, "ca.pem")
	require.NoError(t, both())
	write(t, read(t, renewed, "ca.pem"), b, "ca.pem")
	require.NoError(t, both())

	former.Issue(a, next)
	require.ErrorContains(t, both(), "unknown authority", "the former one is not trusted any more")
}

// Each case is an invalid or half-finished replacement of the files.
func TestBadFilesChangeNothing(t *testing.T) {
	ca := certs.New(t)
	dir, other := ca.Issue(t.TempDir(), ca), ca.Issue(t.TempDir(), ca)
	c := load(t, dir)
	began := mtls.Files(c)
	shown := func() string {
		u := mtls.Inspect(t.Context(), c, "127.0.0.1")
		require.Len(t, u.Shown, 2, "to who dials, and to who is dialled")
		require.Equal(t, u.Shown[0], u.Shown[1])
		require.Len(t, u.Trusted, 2)
		return u.Shown[0].SerialNumber.String()
	}
	first := shown()
	require.Equal(t, began, mtls.Files(c))
	for name, spoil := range map[string]struct {
		file string
		text []byte
	}{
		"another key":         {"key.pem", read(t, other, "key.pem")},
		"another certificate": {"cert.pem", read(t, other, "cert.pem")},
		"half a certificate":  {"cert.pem", read(t, dir, "cert.pem")[:200]},
		"half an authority":   {"ca.pem", append(read(t, dir, "ca.pem"), read(t, dir, "ca.pem")[:200]...)},
		"nothing":             {"ca.pem", nil},
	} {
		t.Run(name, func(t *testing.T) {
			good := read(t, dir, spoil.file)
			write(t, spoil.text, dir, spoil.file)
			require.NotSame(t, began, mtls.Files(c))
			require.ErrorContains(t, mtls.Inspect(t.Context(), c, "127.0.0.1").Err, filepath.Join(dir, spoil.file))
			require.Equal(t, first, shown())
			write(t, good, dir, spoil.file)
			require.Equal(t, first, shown())
			require.NoError(t, mtls.Inspect(t.Context(), c, "127.0.0.1").Err)
		})
	}
	require.NoError(t, os.Remove(filepath.Join(dir, "ca.pem")))
	require.Equal(t, first, shown())
	require.ErrorIs(t, mtls.Inspect(t.Context(), c, "127.0.0.1").Err, os.ErrNotExist)
}

// Kubernetes replaces mounted files by pointing a symlink at another directory.
func TestReloadFollowsSwappedSymlink(t *testing.T) {
	ca, dir := certs.New(t), t.TempDir()
	ca.Issue(filepath.Join(dir, "..1"), ca)
	ca.Issue(filepath.Join(dir, "..2"), ca)
	require.NoError(t, os.Symlink("..1", filepath.Join(dir, "..data")))
	for _, file := range []string{"cert.pem", "key.pem", "ca.pem"} {
		require.NoError(t, os.Symlink(filepath.Join("..data", file), filepath.Join(dir, file)))
	}
	c := load(t, dir)
	before := mtls.Inspect(t.Context(), c, "127.0.0.1").Shown[0]
	require.NoError(t, os.Symlink("..2", filepath.Join(dir, "..new")))
	require.NoError(t, os.Rename(filepath.Join(dir, "..new"), filepath.Join(dir, "..data")))
	require.NotEqual(t, before, mtls.Inspect(t.Context(), c, "127.0.0.1").Shown[0])
}

func TestReloadKeepsOverriddenFields(t *testing.T) {
	ca, mine := certs.New(t), certs.New(t)
	dir := ca.Issue(t.TempDir(), ca)
	c, own := load(t, dir).Clone(), load(t, mine.Issue(t.TempDir(), mine))
	c.Certificates, c.RootCAs, c.ClientCAs = own.Certificates, own.RootCAs, own.ClientCAs
	ca.Issue(dir, ca)
	u := mtls.Inspect(t.Context(), c, "127.0.0.1")
	require.Equal(t, own.Certificates[0].Leaf, u.Shown[0])
	require.Equal(t, mtls.Inspect(t.Context(), own, "127.0.0.1").Trusted[0], u.Trusted[0], "found by what it has signed")
}

func TestInspectReportsExpiredCertificateAndItsCA(t *testing.T) {
	ca := certs.New(t)
	ended := load(t, ca.IssueFor(t.TempDir(), ca, "127.0.0.1", time.Now().Add(-time.Minute)))
	own := ended.Certificates[0]
	c := &tls.Config{RootCAs: ended.RootCAs, ClientCAs: ended.ClientCAs, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		return &own, nil
	}}
	u := mtls.Inspect(t.Context(), c, "127.0.0.1")
	require.Equal(t, own.Leaf, u.Shown[0])
	require.NotEmpty(t, u.Trusted)
	require.Equal(t, "test authority", u.Trusted[0].Subject.CommonName)
}
