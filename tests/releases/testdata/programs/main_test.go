// Package programs has programs that worked with a release, in one file for each topic. Each is a
// test that uses only the public API of release 0.5, and runs in a process of its own: with each
// release since then, and with the working tree. A file that needs release 0.6 starts with
// "//go:build !release05". The packages in tests/support are those of the release.
package programs

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// release is the release that the program was compiled with, or empty for the working tree.
var release = os.Getenv("RELEASE")

// brokenIn skips a program with a release in which it fails. Without RELEASE, it runs there too.
func brokenIn(t *testing.T, version string) {
	t.Helper()
	if release == version {
		t.Skipf("skipped: release %s breaks this program", version)
	}
}

var quiet = slog.New(slog.DiscardHandler)

// patience is how long a program waits for a condition.
const patience = 40 * time.Second

// testContext returns a context that ends with the test, or after patience.
func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// startAlone starts a cluster of one node on a loopback port, and waits for its quorum.
func startAlone(t *testing.T, options ...paxoskv.StartOption) *paxoskv.Store {
	t.Helper()
	defaults := []paxoskv.StartOption{paxoskv.Size(1), paxoskv.Cookie("secret"), paxoskv.NoEPMD(),
		paxoskv.Listen(fmt.Sprint("127.0.0.1:", ports.One(t))), paxoskv.Logger(quiet)}
	kv, err := paxoskv.Start(t.Context(), "program@127.0.0.1", append(defaults, options...)...)
	require.NoError(t, err)
	t.Cleanup(func() { kv.Close() })
	require.NoError(t, kv.WaitForQuorum(testContext(t)))
	return kv
}
