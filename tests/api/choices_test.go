package api_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

func TestNodeNeedsChoiceOfStorage(t *testing.T) {
	t.Parallel()
	start := func(opts ...paxoskv.StartOption) error {
		_, err := paxoskv.Start(apptest.Context(t), "unsure@127.0.0.1", append(opts, paxoskv.Size(1), paxoskv.Cookie("secret"))...)
		require.ErrorIs(t, err, paxoskv.ErrRefused)
		return err
	}
	require.Regexp(t, `paxoskv.DataDir.*paxoskv.InMemory.*paxoskv.NoSeat`, start())
	require.ErrorContains(t, start(paxoskv.DataDir("")), "DataDir is empty")
	require.ErrorContains(t, start(paxoskv.DataDir(""), paxoskv.NoSeat()), "DataDir is empty")
	dir := filepath.Join(t.TempDir(), "data")
	require.ErrorContains(t, start(paxoskv.DataDir(dir), paxoskv.InMemory()), "use only one of them")

	_, err := apptest.TryNode(t, app.New(app.Options{Size: 1}))
	require.ErrorIs(t, err, paxoskv.ErrRefused)
	require.Regexp(t, `Options.DataDir.*Options.InMemory.*Options.NoSeat`, err)
	_, err = apptest.TryNode(t, app.New(app.Options{Size: 1, DataDir: dir, InMemory: true}))
	require.ErrorContains(t, err, "use only one of them")
	require.NoDirExists(t, dir)
}

// An unset variable yields each of these.
func TestStartRefusesEmptySecurityOptions(t *testing.T) {
	t.Parallel()
	unset := os.Getenv("A_VARIABLE_THAT_IS_NOT_SET")
	for name, options := range map[string][]paxoskv.StartOption{
		"Cookie":        {paxoskv.Cookie(unset), paxoskv.Cookie("\n")},
		"FormerCookies": {paxoskv.FormerCookies(unset), paxoskv.FormerCookies("old", " ")},
		"TLS":           {paxoskv.TLS(nil)},
		"Allow":         {paxoskv.Allow(), paxoskv.Allow(unset), paxoskv.Allow("a@127.0.0.1", " , ")},
		"AllowFile":     {paxoskv.AllowFile(unset)},
	} {
		for _, option := range options {
			_, err := paxoskv.Start(apptest.Context(t), "open@127.0.0.1", paxoskv.Size(1), paxoskv.InMemory(), paxoskv.Cookie("secret"), option)
			require.ErrorIs(t, err, paxoskv.ErrRefused, name)
			require.ErrorContains(t, err, name+" ")
		}
	}
}

// No machine has the address, so the permitted node fails in the next step.
func TestPlaintextPermitsListenerBeyondLoopback(t *testing.T) {
	t.Parallel()
	start := func(opts ...paxoskv.StartOption) error {
		_, err := paxoskv.Start(apptest.Context(t), "open@192.0.2.99", append(opts, paxoskv.InMemory(), paxoskv.Cookie("secret"))...)
		return err
	}
	require.ErrorIs(t, start(), dist.ErrPlaintext)
	require.ErrorContains(t, start(paxoskv.Plaintext()), "the address is not local")
}
