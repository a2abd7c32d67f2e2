package page

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// reportOf returns the report of a node in the cluster of a@h, b@h and c@h, with the given
// connections.
func reportOf(name string, peers ...string) *status.Report {
	r := &status.Report{Node: name, Incarnation: 1, Cluster: "x", Epoch: 1, Size: 3, Wished: 3, Quorum: true, Voting: true,
		Now: 5_000_000, Up: 1000, Buckets: []string{"B"},
		Seats: []status.Seat{{Node: "a@h", Incarnation: 1}, {Node: "b@h", Incarnation: 1}, {Node: "c@h", Incarnation: 1}}}
	for _, p := range peers {
		r.Peers = append(r.Peers, status.Peer{Node: p, Connected: true, Store: true})
	}
	return r
}

// Each end of a connection is shown as that node reports it.
func TestViewShowsEachNodesOwnReport(t *testing.T) {
	a, b, d := reportOf("a@h", "b@h", "d@h"), reportOf("b@h", "a@h", "c@h", "d@h"), reportOf("d@h", "a@h", "b@h")
	b.Voting, b.Merged, b.ToMerge = false, 1, 4
	b.Keys, b.Tied = []status.Number{{Name: "B", Value: 9}}, []status.Number{{Name: "a@h", Value: 2}}
	f := doctor.Facts{Nodes: []doctor.Node{{Name: "a@h", Report: a}, {Name: "b@h", Report: b}, {Name: "c@h", Reach: doctor.Refused}, {Name: "d@h", Report: d}}}
	lost := time.UnixMilli(77)
	v := buildView(*a, f, func(name string) time.Time { return lost })
	require.Equal(t, []node{
		{Name: "a@h", Seat: true, State: stateVoting, Merged: 1, Lacks: []string{"c@h"}, Tied: 2, Since: 4000},
		{Name: "b@h", Seat: true, State: "merging", Merged: 0.25, Lacks: []string{}, Since: 4000},
		{Name: "c@h", Seat: true, State: stateUnreachable, Merged: 1, Lacks: []string{}, Since: 77},
		{Name: "d@h", State: "spare", Merged: 1, Lacks: []string{"c@h"}, Since: 4000},
	}, v.Nodes)
	require.Equal(t, map[string]string{"a@h": "a", "b@h": "b", "c@h": "c", "d@h": "d"}, v.Names)
	require.Equal(t, []status.Number{{Name: "B", Value: 9}}, v.Buckets)
	require.Contains(t, v.Findings[0].Text, "c@h is not running")
}

func TestViewCountsMemberThatIsBehindAsVoter(t *testing.T) {
	a := reportOf("a@h")
	a.Behind = 3
	v := buildView(*a, doctor.Facts{Nodes: []doctor.Node{{Name: "a@h", Report: a}}}, func(string) time.Time { return time.Time{} })
	require.Equal(t, stateVoting, v.Nodes[0].State)
	require.True(t, v.Nodes[0].Behind)
}

func TestViewListsClientsByTiedKeys(t *testing.T) {
	a, b := reportOf("a@h", "b@h"), reportOf("b@h", "a@h")
	a.Tied = []status.Number{{Name: "b@h", Value: 9}, {Name: "lost@h", Value: 1}, {Name: "shop@h", Value: 2}}
	a.Peers = append(a.Peers, status.Peer{Node: "shop@h", Connected: true}, status.Peer{Node: "c@h", Connected: true}, status.Peer{Node: "dialed@h"})
	b.Peers = append(b.Peers, status.Peer{Node: "shop@h", Connected: true})
	for i := range 100 {
		b.Peers = append(b.Peers, status.Peer{Node: fmt.Sprintf("idle%02d@h", i), Connected: true})
	}
	f := doctor.Facts{Nodes: []doctor.Node{{Name: "a@h", Report: a}, {Name: "b@h", Report: b}}}
	v := buildView(*a, f, func(string) time.Time { return time.Time{} })
	require.Equal(t, []client{{"shop@h", 2, 2}, {"lost@h", 0, 1}, {"idle00@h", 1, 0}}, v.Clients[:3])
	require.Len(t, v.Clients, maxClients)
	require.Equal(t, 102-maxClients, v.MoreClients)
}

// A finding is shown if it persists, is critical, or was present when the page opened.
func TestTransientFindingsAreDebounced(t *testing.T) {
	var s findingDebouncer
	now := time.Now()
	merging := func(n string) doctor.Finding { return doctor.Finding{Level: doctor.Notice, Text: n + " of 1024 parts"} }
	bad := doctor.Finding{Level: doctor.Critical, Text: "no quorum"}
	old := doctor.Finding{Level: doctor.Warning, Text: "old"}
	require.Equal(t, []doctor.Finding{old}, s.filter([]doctor.Finding{old}, now, true))
	require.Equal(t, []doctor.Finding{bad, old}, s.filter([]doctor.Finding{bad, old, merging("7")}, now.Add(time.Second), false))
	require.Equal(t, []doctor.Finding{merging("9")}, s.filter([]doctor.Finding{merging("9")}, now.Add(3*time.Second), false))
	require.Empty(t, s.filter(nil, now.Add(4*time.Second), false))
}

func TestFindingsAboutDifferentNodesHaveSeparateTimers(t *testing.T) {
	stalled := func(node, duration string) doctor.Finding {
		return doctor.Finding{Level: doctor.Warning, Text: "the disk of " + node + " has not responded for " + duration}
	}
	for first, second := range map[string]string{
		"node1@h": "node2@h", "kv@10.0.0.1": "kv@10.0.0.2", "kv@pod-1.kv": "kv@pod-2.kv", "10.0.0.1": "10.0.0.2",
	} {
		var s findingDebouncer
		now := time.Now()
		require.Empty(t, s.filter([]doctor.Finding{stalled(first, "900ms")}, now, false))
		both := []doctor.Finding{stalled(first, "2.4s"), stalled(second, "1s")}
		require.Equal(t, both[:1], s.filter(both, now.Add(debounceDelay), false))
		require.Equal(t, both, s.filter(both, now.Add(2*debounceDelay), false))
	}
}

func TestViewShowsVacatedSeatAsMemberThatIsDownUntilItsNodeReturns(t *testing.T) {
	show := func(a, c *status.Report) node {
		a.Seats[2] = status.Seat{Node: "c@h", Vacated: true}
		f := doctor.Facts{Nodes: []doctor.Node{{Name: "a@h", Report: a}, {Name: "c@h", Report: c}}}
		return buildView(*a, f, func(string) time.Time { return time.Time{} }).Nodes[1]
	}
	down := show(reportOf("a@h"), nil)
	require.True(t, down.Seat)
	require.Equal(t, stateUnreachable, down.State)

	c := reportOf("c@h", "a@h")
	c.Seats[2], c.Voting = status.Seat{Node: "c@h", Vacated: true}, false
	returned := show(reportOf("a@h", "c@h"), c)
	require.False(t, returned.Seat)
	require.Equal(t, "spare", returned.State)
}
