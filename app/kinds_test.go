package app_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	ergodist "github.com/ergo-services/ergo/proto/dist"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

const cookie = "app_test"

// host is a user's node on a loopback port.
type host struct {
	node.Node
	port uint16
}

// kind is a way to start a node.
type kind struct {
	name  string
	start func(name string, port uint16, o node.Options) (node.Node, error)
}

var (
	stockKind = kind{"ergo.StartNode", func(name string, port uint16, o node.Options) (node.Node, error) {
		o.Handshake = apptest.ErgoHandshake(ergodist.DefaultHandshakeVersion, false)
		return ergo.StartNode(name, cookie, listening(o, port))
	}}
	rawKind = kind{"dist.Start", func(name string, port uint16, o node.Options) (node.Node, error) {
		_, n, err := dist.Start(context.Background(), name, o, dist.Options{Cookie: cookie, EPMD: dist.EPMD{Off: true},
			Listen: fmt.Sprint("127.0.0.1:", port), Silence: expect.Silence, Log: slog.New(slog.DiscardHandler)})
		return n, err
	}}
	dropInKind = kind{"dist.StartNode", func(name string, port uint16, o node.Options) (node.Node, error) {
		return dist.StartNode(name, cookie, listening(o, port))
	}}
	kinds = []kind{stockKind, rawKind, dropInKind}
)

func listening(o node.Options, port uint16) node.Options {
	o.StaticRoutesOnly, o.Registrar, o.Listeners = true, agent.NoRegistrar{}, []node.Listener{{Hostname: "127.0.0.1", Listen: port}}
	return o
}

// onEveryKind runs a subtest for each kind of node.
func onEveryKind(t *testing.T, test func(*testing.T, kind)) {
	parts.Long(t)
	for _, k := range kinds {
		t.Run(k.name, func(t *testing.T) { test(t, k) })
	}
}

var hosts atomic.Int64

// host starts a node, which stops when the test finishes.
func (k kind) host(t *testing.T, apps ...gen.ApplicationBehavior) host {
	t.Helper()
	port := ports.One(t)
	n, err := k.start(fmt.Sprintf("host%d@127.0.0.1", hosts.Add(1)), port,
		node.Options{Applications: apps, System: node.System{DisableAnonMetrics: true}})
	require.NoError(t, err)
	t.Cleanup(n.Stop)
	return host{n, port}
}

// connect connects h to another node.
func (h host) connect(t *testing.T, to host) {
	t.Helper()
	if wire, ok := h.Env(dist.EnvKey).(*dist.Wire); ok {
		wire.SetAddress(to.Name(), fmt.Sprint("127.0.0.1:", to.port))
		require.NoError(t, wire.Connect(to.Name()))
	} else {
		require.NoError(t, h.AddStaticRoutePort(to.Name(), to.port, node.RouteOptions{}))
		require.NoError(t, h.Connect(to.Name()))
	}
	expect.Eventually(t, "the nodes are connected", func() bool {
		return slices.Contains(h.Nodes(), to.Name()) && slices.Contains(to.Nodes(), h.Name())
	})
}

// store waits until the node's store has a quorum, and returns it.
func (h host) store(t *testing.T) *paxoskv.Store {
	t.Helper()
	kv, err := paxoskv.Of(h.Node)
	require.NoError(t, err)
	require.NoError(t, kv.WaitForQuorum(apptest.Context(t)))
	return kv
}
