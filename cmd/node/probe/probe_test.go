package probe

import (
	"fmt"
	"log/slog"
	"net"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	ergo "github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
	"github.com/paxoskv/paxoskv/term"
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

var clientOptions = client.Options{Host: "127.0.0.1", Cookie: "secret", Patience: expect.Timeout}

// startNode starts a node without a store.
func startNode(t *testing.T, name string) *dist.Wire {
	wire, _ := startErgo(t, name)
	return wire
}

func startErgo(t *testing.T, name string) (*dist.Wire, ergo.Node) {
	wire, node, err := dist.Start(t.Context(), name,
		ergo.Options{System: ergo.System{DisableAnonMetrics: true}},
		dist.Options{Cookie: "secret", Listen: "127.0.0.1:0", EPMD: dist.EPMD{Off: true},
			HandshakeTimeout: expect.Timeout, Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	t.Cleanup(wire.Stop)
	t.Cleanup(node.Stop)
	return wire, node
}

// Another client holds one of two names, so every second probe begins with a name that is taken.
func TestLookReplacesTakenClientName(t *testing.T) {
	defer func(names int) { client.Names = names }(client.Names)
	client.Names = 2

	const name = "node1@127.0.0.1"
	wire := startNode(t, name)
	o := Options{
		Options: clientOptions,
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

// lookAtOne returns the only node that a probe finds. Its EPMD is the test's own, and is empty.
func lookAtOne(t *testing.T, o Options) doctor.Node {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer epmd.Serve(listener).Close()
	t.Setenv(epmd.PortEnv, fmt.Sprint(listener.Addr().(*net.TCPAddr).Port))
	facts, err := Look(t.Context(), o)
	require.NoError(t, err)
	require.Len(t, facts.Nodes, 1)
	return facts.Nodes[0]
}

func TestLookUsesReportedAddressOfUnregisteredNode(t *testing.T) {
	const name = "node1@127.0.0.1"
	o := Options{Options: clientOptions, Nodes: []string{name}}
	address := fmt.Sprint("127.0.0.1:", startNode(t, name).Port())
	require.Equal(t, doctor.Unregistered, lookAtOne(t, o).Reach)
	o.Addresses = map[string]string{name: address}
	require.Equal(t, doctor.NoStore, lookAtOne(t, o).Reach)
}

// EPMD has no host parts, so a name from there is a guess. A name from the user is not.
func TestLookCorrectsOnlyRegisteredNames(t *testing.T) {
	const guessed, actual = "node1@guessed.invalid", "node1@127.0.0.2"
	port := int(startNode(t, actual).Port())
	o := Options{Options: clientOptions, Nodes: []string{guessed},
		Addresses: map[string]string{guessed: fmt.Sprint("127.0.0.1:", port)},
		Ports:     map[string]int{"node2@127.0.0.1": port}} // with any port, a probe uses no EPMD
	require.Equal(t, doctor.Misnamed, lookAtOne(t, o).Reach)
	o.Registered = true
	found := lookAtOne(t, o)
	require.Equal(t, actual, found.Name)
	require.Equal(t, doctor.NoStore, found.Reach, found.Why)
}

// countingMember replies with the reports of a member whose census ends before the third.
type countingMember struct {
	gen.Server
	requests int
}

func (m *countingMember) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, _ etf.Term) (etf.Term, gen.ServerStatus) {
	m.requests++
	report, err := term.Encode(status.Report{Node: p.NodeName(), Incarnation: 1, Seats: []status.Seat{{Node: p.NodeName(), Incarnation: 1}},
		OwnSettings: []status.Number{{Name: "limit stored"}}, Usage: status.Census{Counted: m.requests >= 3}})
	return term.Raw(report), err
}

func TestLookAwaitsTheCensusOnRequest(t *testing.T) {
	const name = "node1@127.0.0.1"
	wire, node := startErgo(t, name)
	_, err := node.Spawn(driver.ClusterName, gen.ProcessOptions{}, &countingMember{})
	require.NoError(t, err)
	o := Options{Options: clientOptions, Nodes: []string{name}, Ports: map[string]int{name: int(wire.Port())}}
	require.False(t, lookAtOne(t, o).Report.Usage.Counted)
	o.AwaitCensus = true
	require.True(t, lookAtOne(t, o).Report.Usage.Counted)
}
