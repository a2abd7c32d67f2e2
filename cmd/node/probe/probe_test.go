package probe

import (
	"fmt"
	"log/slog"
	"testing"

	ergo "github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/doctor"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// A report lists the connected clients. They must not use up maxNodes, and a store node with a
// client-like name is still probed.
func TestClientsAreNotProbed(t *testing.T) {
	p := &prober{nodes: make(map[string]*doctor.Node), addresses: make(map[string]string)}
	r := &status.Report{Peers: []status.Peer{{Node: "client1@a", Store: true}, {Node: "clients@a"}, {Node: "node2@h"}},
		Seats: []status.Seat{{Node: "node1@h"}, {Node: "client2@a"}}}
	for i := range 2 * maxNodes {
		r.Peers = append(r.Peers, status.Peer{Node: fmt.Sprintf("client%d@h", i)})
	}
	p.addPeers(r)
	require.ElementsMatch(t, []string{"client1@a", "client2@a", "clients@a", "node1@h", "node2@h"}, p.unvisited())
}

// Another client holds one of two names, so every second probe begins with a name that is taken.
func TestLookReplacesTakenClientName(t *testing.T) {
	defer func(names int) { client.Names = names }(client.Names)
	client.Names = 2

	const name = "node1@127.0.0.1"
	wire, node, err := dist.Start(t.Context(), name,
		ergo.Options{System: ergo.System{DisableAnonMetrics: true}},
		dist.Options{Cookie: "secret", Listen: "127.0.0.1:0", EPMD: dist.EPMD{Off: true},
			Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	defer wire.Stop()
	defer node.Stop()

	o := Options{
		Options: client.Options{Host: "127.0.0.1", Cookie: "secret", Patience: expect.Timeout},
		Nodes:   []string{name},
		Ports:   map[string]int{name: int(wire.Port())},
	}
	other, err := client.Start(t.Context(), o.Options)
	require.NoError(t, err)
	defer other.Stop()
	other.Wire.SetAddress(name, fmt.Sprintf("127.0.0.1:%d", wire.Port()))
	require.NoError(t, other.Connect(t.Context(), name))

	for range 8 {
		expect.Eventually(t, "one connected client", func() bool { return len(wire.Peers()) == 1 })
		facts, err := Look(t.Context(), o)
		require.NoError(t, err)
		require.Len(t, facts.Nodes, 1)
		require.Equal(t, doctor.NoStore, facts.Nodes[0].Reach, facts.Nodes[0].Why)
	}
}
