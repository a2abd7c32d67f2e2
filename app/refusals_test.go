package app_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// The peer has another cookie, and may have the data of the cluster that a node is meant to join.
func TestIgnoreRefusalsPermitsBootstrap(t *testing.T) {
	peer := apptest.Store(t)
	address := fmt.Sprint("127.0.0.1:", peer.Env(dist.EnvKey).(*dist.Wire).Port())
	start := func(name string, o app.Options) *paxoskv.Store {
		o.Size, o.InMemory = 1, true
		_, n, err := dist.Start(t.Context(), name,
			node.Options{Applications: []gen.ApplicationBehavior{app.New(o)}, System: node.System{DisableAnonMetrics: true}},
			dist.Options{Cookie: "another", EPMD: dist.EPMD{Off: true}, Addresses: map[string]string{peer.Name(): address},
				Connect: []string{peer.Name()}, HandshakeTimeout: expect.Timeout, Log: slog.New(slog.DiscardHandler)})
		require.NoError(t, err)
		t.Cleanup(n.Stop)
		kv, err := paxoskv.Of(n)
		require.NoError(t, err)
		return kv
	}
	log := new(spawn.Logs)
	careful := start("careful@127.0.0.1", app.Options{Logger: slog.New(slog.NewTextHandler(log, nil))})
	expect.Eventually(t, "the blocked bootstrap", func() (bool, any) { return strings.Contains(log.String(), "the cluster's data"), log.String() })

	willing := start("willing@127.0.0.1", app.Options{IgnoreRefusals: true})
	_, err := willing.Put(apptest.Context(t), "k", "v")
	require.NoError(t, err)
	require.False(t, careful.Cluster().Quorum)
}
