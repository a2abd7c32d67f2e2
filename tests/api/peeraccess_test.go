package api_test

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// soleMember is the member of a cluster of one, which other nodes join as spares.
type soleMember struct {
	*paxoskv.Store
	t *testing.T
	// seed is its name and port.
	seed string
}

func startSoleMember(t *testing.T, opts ...paxoskv.StartOption) soleMember {
	const name = "member@127.0.0.1"
	port := ports.One(t)
	kv, err := paxoskv.Start(apptest.Context(t), name, append([]paxoskv.StartOption{paxoskv.Size(1), paxoskv.InMemory(), paxoskv.Cookie("secret"),
		storetest.LongSilence(), paxoskv.NoEPMD(), paxoskv.Listen(fmt.Sprint("127.0.0.1:", port))}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = kv.Close() })
	_, err = kv.Put(apptest.Context(t), "k", "v")
	require.NoError(t, err)
	return soleMember{kv, t, fmt.Sprint(name, ":", port)}
}

func (m soleMember) optionsOfSpare(opts []paxoskv.StartOption) []paxoskv.StartOption {
	return append([]paxoskv.StartOption{paxoskv.Size(1), paxoskv.InMemory(), paxoskv.Cookie("secret"), storetest.LongSilence(),
		paxoskv.NoEPMD(), storetest.ListenOnFreePort(m.t), paxoskv.Join(m.seed), paxoskv.NoBootstrap()}, opts...)
}

// admit starts a spare, which must get the member's data.
func (m soleMember) admit(name string, opts ...paxoskv.StartOption) *paxoskv.Store {
	m.t.Helper()
	kv, err := paxoskv.Start(apptest.Context(m.t), name, m.optionsOfSpare(opts)...)
	require.NoError(m.t, err)
	m.t.Cleanup(func() { _ = kv.Close() })
	e, err := kv.Get(apptest.Context(m.t), "k")
	require.NoError(m.t, err)
	require.Equal(m.t, "v", e.Value)
	return kv
}

// refuse requires that the start of a spare fails for a cause.
func (m soleMember) refuse(cause error, name string, opts ...paxoskv.StartOption) {
	m.t.Helper()
	err := startUntilErrorHas(m.t, cause.Error(), name, m.optionsOfSpare(opts)...)
	require.ErrorIs(m.t, err, paxoskv.ErrNoQuorum)
	require.NotContains(m.t, m.Cluster().Nodes, name)
}

func TestAllowFileAdmitsOnlyListedNodes(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	file, log := filepath.Join(t.TempDir(), "allowed"), new(spawn.Logs)
	awaitLog := func(text string) {
		expect.Eventually(t, text, func() (bool, any) { return strings.Contains(log.String(), text), log.String() })
	}
	replaceFile(t, file, "first*@127.0.0.1 # a comment")
	m := startSoleMember(t, paxoskv.AllowFile(file), paxoskv.Allow("fixed@127.0.0.1"), paxoskv.Logger(slog.New(slog.NewTextHandler(log, nil))))
	m.admit("first1@127.0.0.1")
	m.admit("fixed@127.0.0.1")
	m.refuse(dist.ErrNotAllowed, "second@127.0.0.1")

	replaceFile(t, file, "second@127.0.0.1")
	awaitLog("allow list reloaded")
	m.admit("second@127.0.0.1")
	expect.Eventually(t, "the unlisted node is disconnected", func() (bool, any) {
		nodes := slices.Sorted(slices.Values(m.Cluster().Nodes))
		return slices.Equal(nodes, []string{"fixed@127.0.0.1", "member@127.0.0.1", "second@127.0.0.1"}), nodes
	})
}

// The spare has no quorum without the member.
func TestEmptiedAllowFileDisconnectsDespiteQuorum(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "allowed")
	replaceFile(t, file, "member@127.0.0.1")
	m := startSoleMember(t)
	m.admit("spare@127.0.0.1", paxoskv.AllowFile(file))
	replaceFile(t, file)
	expect.Eventually(t, "the disconnection", func() bool { return !slices.Contains(m.Cluster().Nodes, "spare@127.0.0.1") })
}

// The nodes are in each step of a rotation from the cookie "secret" to "new".
func TestFormerCookiesAdmitNodesDuringRotation(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	rotating := startSoleMember(t, paxoskv.Cookie("new"), paxoskv.FormerCookies("oldest", "secret"))
	rotating.admit("before@127.0.0.1")
	rotating.admit("after@127.0.0.1", paxoskv.Cookie("new"))
	rotating.refuse(dist.ErrCookie, "stranger@127.0.0.1", paxoskv.Cookie("other"), paxoskv.FormerCookies("another"))

	before := startSoleMember(t)
	before.admit("rotating@127.0.0.1", paxoskv.Cookie("new"), paxoskv.FormerCookies("oldest"), paxoskv.FormerCookies("secret"))
	before.refuse(dist.ErrCookie, "after@127.0.0.1", paxoskv.Cookie("new"))
}

// None of these may start a node that admits more peers than the program has requested.
func TestStartRefusesInvalidPeerProtection(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	replaceFile(t, dir+"/empty")
	replaceFile(t, dir+"/malformed", "no-host")
	for name, option := range map[string]paxoskv.StartOption{
		"missing allow file":   paxoskv.AllowFile(dir + "/missing"),
		"empty allow file":     paxoskv.AllowFile(dir + "/empty"),
		"malformed allow file": paxoskv.AllowFile(dir + "/malformed"),
	} {
		t.Run(name, func(t *testing.T) {
			_, err := paxoskv.Start(apptest.Context(t), "member@127.0.0.1", paxoskv.InMemory(), paxoskv.Size(1), paxoskv.Cookie("secret"),
				paxoskv.NoEPMD(), storetest.ListenOnFreePort(t), option)
			require.ErrorIs(t, err, dist.ErrOptions)
		})
	}
}
