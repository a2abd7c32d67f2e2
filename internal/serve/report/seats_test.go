package report_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A node of release 0.6 reports the placeholder of a vacated seat like any member.
func TestPlaceholderInOlderReportIsVacatedSeat(t *testing.T) {
	placeholder := paxos.NodeID{Name: "b@h", Incarnation: 2}.Placeholder()
	r, err := status.Parse(status.Report{Node: "a@h", Seats: []status.Seat{
		{Node: "a@h", Incarnation: 1}, {Node: placeholder.Name, Incarnation: placeholder.Incarnation}, {Node: "c@h", Vacated: true},
	}})
	require.NoError(t, err)
	require.Equal(t, []status.Seat{{Node: "a@h", Incarnation: 1}, {Node: "b@h", Vacated: true}, {Node: "c@h", Vacated: true}}, r.Seats)

	r.Peers = []status.Peer{{Node: "c@h", Connected: true}}
	require.True(t, r.IsSeated("b@h"), "a member that is down")
	require.False(t, r.IsSeated("c@h"), "a node that has returned")
}
