package app_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// addRoute sets the port of a node, without connecting to it.
func (h host) addRoute(t *testing.T, name string, port uint16) {
	if wire, ok := h.Env(dist.EnvKey).(*dist.Wire); ok {
		wire.SetAddress(name, fmt.Sprint("127.0.0.1:", port))
		return
	}
	require.NoError(t, h.AddStaticRoutePort(name, port, node.RouteOptions{}))
}

// The peer has another cookie. At first its address is unknown.
func TestJoinNodeBlocksBootstrap(t *testing.T) {
	onEveryKind(t, func(t *testing.T, k kind) {
		peer, log := apptest.Store(t), new(spawn.Logs)
		h := k.host(t, app.New(app.Options{Size: 1, InMemory: true, Join: peer.Name(), Logger: slog.New(slog.NewTextHandler(log, nil))}))
		awaitLine := func(text string) {
			expect.Eventually(t, text, func() (bool, any) { return strings.Contains(log.String(), text+`" peer=`+peer.Name()), log.String() })
		}
		awaitLine("have not replied")
		h.addRoute(t, peer.Name(), peer.Env(dist.EnvKey).(*dist.Wire).Port())
		awaitLine("may have the cluster's data")

		kv, err := paxoskv.Of(h.Node)
		require.NoError(t, err)
		require.False(t, kv.Cluster().Quorum)
	})
}

func TestOwnAliasDoesNotBlockBootstrap(t *testing.T) {
	alias := fmt.Sprintf("host%d@localhost", hosts.Load()+1)
	h := rawKind.host(t, app.New(app.Options{Size: 1, InMemory: true, Join: alias}))
	h.addRoute(t, alias, h.port)
	h.store(t)
}
