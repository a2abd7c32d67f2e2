package probe

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/doctor"
	"github.com/paxoskv/paxoskv/internal/status"
)

// A report lists the connected clients. They must not use up maxNodes, and a store node with a client-like name is
// still probed.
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
