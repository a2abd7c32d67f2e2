package health

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// readyMember returns a report that passes all checks.
func readyMember() status.Report {
	return status.Report{Node: "a@h", Incarnation: 1, Cluster: "x", Size: 3, Quorum: true, Voting: true, Buckets: []string{"locks"},
		Seats: []status.Seat{{Node: "a@h", Incarnation: 1}, {Node: "b@h"}, {Node: "c@h"}},
		Peers: []status.Peer{{Node: "b@h", Connected: true}, {Node: "c@h", Connected: true}}}
}

func TestNodeStaysReady(t *testing.T) {
	for name, change := range map[string]func(*status.Report){
		"a voter that merges": func(r *status.Report) { r.Merged, r.ToMerge, r.Behind = 3, 8, 5 },
		"a seatless node whose seat was vacated": func(r *status.Report) {
			r.Role, r.Seats[0] = status.RoleSeatless, status.Seat{Node: "a@h", Vacated: true}
		},
		"a standby that has had the data":   func(r *status.Report) { r.Role, r.Behind = status.RoleStandby, 5 },
		"a seatless node and a vacant seat": func(r *status.Report) { r.Role, r.Seats = status.RoleSeatless, r.Seats[1:] },
	} {
		r := readyMember()
		change(&r)
		for _, c := range readinessChecks(r) {
			require.True(t, c.ok, "%s: %s", name, c)
		}
	}
}

func TestReadinessExplainsEachFailure(t *testing.T) {
	for wrong, change := range map[string]func(*status.Report){
		"":                                    func(*status.Report) {},
		"store: stopped":                      func(r *status.Report) { r.Failed = "the disk is full" },
		`buckets: locks\\x\{A\}\[\+\] quorum`: func(r *status.Report) { r.Down = []string{"locks\n[+] quorum"} },
		"quorum: 2 of 3.*needs 2.*c@h: refused": func(r *status.Report) {
			r.Quorum, r.Peers[1] = false, status.Peer{Node: "c@h", Trouble: "refused"}
		},
		"disk: this node cannot vote: disk full": func(r *status.Report) { r.DiskStalled, r.DiskNoSpace = true, "disk full" },
		"disk: /d/f was removed":                 func(r *status.Report) { r.DiskStalled, r.DiskMissing = true, "/d/f was removed" },
		"disk: .* 3 s":                           func(r *status.Report) { r.DiskStalled, r.DiskWait = true, 3100 },
		"disk: .*rolled back":                    func(r *status.Report) { r.RolledBack = true },
		"disk: .*damaged.*doctor.*\n.*quorum: .*damaged": func(r *status.Report) {
			r.RolledBack, r.Quorum, r.Damage.LostState = true, false, "a segment is missing"
		},
		"seat: .*restarted":   func(r *status.Report) { r.Incarnation = 9 },
		"seat: .*was vacated": func(r *status.Report) { r.Seats[0] = status.Seat{Node: "a@h", Vacated: true} },
		"seat: .*was vacated.*no room": func(r *status.Report) {
			r.Seats[0], r.Room.Full = status.Seat{Node: "a@h", Vacated: true}, true
		},
		"quorum: 1 of 3.*b@h: not connected; c@h: its seat was vacated": func(r *status.Report) {
			r.Quorum, r.Peers[0].Connected, r.Seats[2].Vacated = false, false, true
		},
		"seat: .*vacant": func(r *status.Report) { r.Seats = r.Seats[1:] },
		"cluster: .*older cluster.*d@h": func(r *status.Report) {
			r.OlderSeeds = []string{"d@h"}
		},
		"quorum: .*lost their state": func(r *status.Report) { r.Quorum, r.DeclinesBootstrap = false, true },
		"quorum: .*only join.*c@h: refused": func(r *status.Report) {
			r.Cluster, r.Quorum, r.DeclinesBootstrap = "", false, true
			r.Peers[1] = status.Peer{Node: "c@h", Trouble: "refused"}
		},
		"data: .*7 slots.*2.5 MB": func(r *status.Report) {
			r.Role, r.AwaitsData, r.Behind, r.CopiedBytes = status.RoleStandby, true, 7, 2_500_000
		},
		"merged: 3 of 8": func(r *status.Report) { r.Voting, r.Merged, r.ToMerge = false, 3, 8 },
	} {
		r := readyMember()
		change(&r)
		said := ""
		for _, c := range readinessChecks(r) {
			if !c.ok {
				said += c.String() + "\n"
			}
		}
		if wrong == "" {
			require.Empty(t, said)
		}
		require.Regexp(t, wrong, said)
	}
}
