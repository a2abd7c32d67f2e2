package web

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// Members and other store nodes are listed; clients are not.
func TestClusterListsStoreNodesOnly(t *testing.T) {
	c := clusterOf(status.Report{Node: "a@h", Incarnation: 1, Seats: []status.Seat{{Node: "a@h", Incarnation: 1}, {Node: "b@h"}, {Node: "c@h"}},
		Peers: []status.Peer{{Node: "b@h", Connected: true}, {Node: "client7@h", Connected: true}, {Node: "d@h", Connected: true, Store: true},
			{Node: "e@h", Trouble: "refused"}}})
	require.Equal(t, []node{{Name: "a@h", Seat: true, Connected: true}, {Name: "b@h", Seat: true, Connected: true},
		{Name: "d@h", Connected: true}, {Name: "e@h", Trouble: "refused"}, {Name: "c@h", Seat: true}}, c.Nodes)
}
