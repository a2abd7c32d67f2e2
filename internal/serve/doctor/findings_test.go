package doctor_test

import (
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
)

// cases pairs facts with the expected findings, most severe first. Each expectation lists
// the level and the terms of a finding in their order, separated by " | ". A term that starts with
// "!" must not occur.
var cases = map[string]struct {
	nodes, size int
	do          func(f *doctor.Facts)
	want        []string
}{
	"all well":              {3, 3, func(f *doctor.Facts) {}, nil},
	"one node":              {1, 1, func(f *doctor.Facts) {}, nil},
	"a spare":               {4, 3, func(f *doctor.Facts) {}, nil},
	"names that nobody has": {3, 3, func(f *doctor.Facts) { another(f, doctor.Node{Name: name(0), Reach: doctor.Unregistered}) }, nil},
	"a node of Erlang": {3, 3, func(f *doctor.Facts) {
		another(f, doctor.Node{Name: "e@h", Asked: true, Reach: doctor.NoStore, OTP: "27"})
	}, nil},

	"a member is nearly full": {3, 3, func(f *doctor.Facts) { crowd(f, 1, "stored", false) },
		[]string{"warning: | node1@h | nearly full | 87 % | 900.0 MiB of 1.0 GiB | --limits stored"}},
	"the cluster is full": {1, 1, func(f *doctor.Facts) { crowd(f, 1, "disk", true).Room.Refusing = true },
		[]string{"critical: | node1@h refuses | Delete keys", "warning: | member node1@h is full | 99 % | disk | paxoskv usage"}},
	"a disk has no space": {3, 3, func(f *doctor.Facts) { stall(f, 2); node(f, 2).Report.DiskNoSpace = "free 7 MiB" },
		[]string{"warning: | node2@h | no space | 7 MiB | cannot vote | Full disk | !kernel"}},
	"a spare has no room": {4, 3, func(f *doctor.Facts) { crowd(f, 4, "memory", true) },
		[]string{"warning: | spare node4@h | no room | 100 B | GOMEMLIMIT"}},
	"a member has a lower quota": {3, 3, func(f *doctor.Facts) { *f = *raised(2, 3, 3) },
		[]string{"warning: | member node3@h is full", "warning: | node3@h is behind | less room | doctor --wait node3@h | !automatically"}},
	"a seatless node needs no room": {4, 3, func(f *doctor.Facts) { crowd(f, 4, "disk", true).Role = status.RoleSeatless }, nil},
	"a limit of a later version": {3, 3, func(f *doctor.Facts) { crowd(f, 1, "inodes", true) },
		[]string{"warning: | node1@h is full | inodes | Add capacity"}},

	"tombstones wait for a member": {3, 3, func(f *doctor.Facts) { gone(f, 3, doctor.Refused); addTombstones(f, true) },
		[]string{"warning: | node3@h is not running | a member | 700 tombstones wait | no further failure | vacate its seat | !resize"}},
	"tombstones wait on older members": {3, 3, func(f *doctor.Facts) { gone(f, 3, doctor.Refused); addTombstones(f, false) },
		[]string{"warning: | node3@h is not running | 700 tombstones wait | can fill | cannot vacate"}},
	"a seat is vacated": {3, 3, func(f *doctor.Facts) { gone(f, 3, doctor.Refused); addTombstones(f, true); vacate(f, 3) },
		[]string{"warning: | node3@h is not running | Start it again | another node | no further failure | !tombstone",
			"warning: | seat of node3@h was vacated | still needs 2 of 3 | spare | automatically | resize 2 | cannot help | stop no other | loses its disk | have the keys"}},
	"a seat of five is vacated": {5, 5, func(f *doctor.Facts) { gone(f, 5, doctor.Refused); vacate(f, 5) },
		[]string{"warning: | node5@h is not running | 1 more failure | !resize", "warning: | seat of node5@h was vacated | 3 of 5 | !stop no other"}},
	"a member returns to its vacated seat": {3, 3, func(f *doctor.Facts) { vacate(f, 3) },
		[]string{"warning: | node3@h is running | still vacated | then merges | !restarted"}},
	"a member returns with --no-seat": {3, 3, func(f *doctor.Facts) { vacate(f, 3); node(f, 3).Report.Role = status.RoleSeatless },
		[]string{"warning: | node3@h is running | without --no-seat"}},
	"a member returns without room": {3, 3, func(f *doctor.Facts) { vacate(f, 3); crowd(f, 3, "disk", true) },
		[]string{"warning: | node3@h is running | Give it room", "warning: | node3@h has no room"}},
	"a member fails beside a vacated seat": {3, 3, func(f *doctor.Facts) {
		gone(f, 2, doctor.Refused)
		gone(f, 3, doctor.Refused)
		vacate(f, 3)
		noQuorum(f)
	}, []string{"critical: | node3@h is not running (its seat was vacated) | Start node2@h again | node3@h alone does not restore", "warning: | node2@h", "warning: | node3@h"}},
	"only the member of a vacated seat returns": {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.Refused); vacate(f, 3); noQuorum(f) },
		[]string{"critical: | node3@h has returned (its seat was vacated) | Start node2@h again | !restarted", "warning: | node2@h"}},
	"a disk is lost beside a vacated seat": {3, 3, func(f *doctor.Facts) {
		gone(f, 3, doctor.Refused)
		vacate(f, 3)
		node(f, 2).Report.Incarnation = 99
		noQuorum(f)
	}, []string{"critical: | node2@h restarted without its state | Start node3@h again", "warning: | node3@h"}},
	"the new members of a growth have failed": {5, 5, func(f *doctor.Facts) { gone(f, 4, doctor.Refused); gone(f, 5, doctor.Unreachable) },
		[]string{"warning: | node4@h | no further failure | resize 3 | tolerates 1 failure", "warning: | node5@h | resize 3"}},

	"a member is behind": {3, 3, func(f *doctor.Facts) { node(f, 2).Report.Behind = 7 },
		[]string{"notice: | node2@h votes | behind | 7 slots | restart no other member"}},
	"a standby is behind": {4, 3, func(f *doctor.Facts) { node(f, 4).Report.AwaitsData = true },
		[]string{"notice: | standby node4@h | behind"}},
	"the other members are behind": {3, 3, func(f *doctor.Facts) { node(f, 1).Report.Down, node(f, 2).Report.Behind = []string{"b"}, 7 },
		[]string{"warning: | node1@h | leave it running", "notice: | node2@h | behind"}},

	"nodes that may only join": {2, 2, func(f *doctor.Facts) { onlyJoins(f, 1); onlyJoins(f, 2) },
		[]string{"critical: | no cluster | node1@h and node2@h | only join | without --no-bootstrap"}},
	"one of two may only join": {2, 2, func(f *doctor.Facts) { onlyJoins(f, 1); fresh(node(f, 2).Report) },
		[]string{"critical: | no cluster | node1@h | only join", "critical: | no cluster | 1 node (node2@h) | 1 more node"}},
	"no state is left, and a node may only join": {3, 3, func(f *doctor.Facts) { node(f, 2).Report.DeclinesBootstrap = true; noQuorum(f) },
		[]string{"critical: | abc | lost their state | node2@h | only join | restore a backup", "critical: cluster abc | no quorum"}},
	"an older cluster was found": {3, 3, func(f *doctor.Facts) {
		node(f, 1).Report.OlderSeeds, node(f, 2).Report.OlderSeeds = []string{"old@h"}, []string{"old@h"}
	}, []string{"critical: node1@h and node2@h | not ready | older cluster | old@h. | split-cluster.md"}},

	"unaccounted seeds": {1, 1, func(f *doctor.Facts) {
		r := node(f, 1).Report
		fresh(r)
		r.Withheld, r.WithheldAdvice = "bootstrap blocked", status.AdviceForUnaccounted
	}, []string{"critical: node1@h is waiting | bootstrap blocked | Start those nodes | !cookies"}},
	"both kinds of members": {3, 3, func(f *doctor.Facts) { persistent(f, 2, 3) },
		[]string{"warning: | both persistent and in-memory | node2@h and node3@h | --data-dir"}},
	"a persistent spare of in-memory members": {4, 3, func(f *doctor.Facts) { node(f, 4).Report.Disk = true },
		[]string{"warning: | all members | in-memory | node4@h has a data directory | --data-dir"}},
	"an in-memory spare of persistent members": {4, 3, func(f *doctor.Facts) { persistent(f, 4); crowd(f, 4, "memory", true) }, nil},
	"an in-memory standby of persistent members": {4, 3, func(f *doctor.Facts) { persistent(f, 4); node(f, 4).Report.Role = status.RoleStandby },
		[]string{"warning: | standby node4@h | cannot replace | --data-dir"}},
	"a persistent member restarts in memory": {3, 3, func(f *doctor.Facts) {
		persistent(f, 3)
		node(f, 3).Report.Incarnation, node(f, 3).Report.Voting = 9, false
	}, []string{"warning: node3@h | without a data directory | former directory"}},
	"a vacant seat of a persistent cluster": {2, 3, func(f *doctor.Facts) { persistent(f) },
		[]string{"warning: | vacant | with a data directory"}},
	"a majority has empty directories": {3, 3, func(f *doctor.Facts) {
		persistent(f)
		noQuorum(f)
		node(f, 2).Report.Incarnation, node(f, 3).Report.Incarnation = 8, 9
		node(f, 1).Report.WithoutState = []string{name(2), name(3)}
	}, []string{"critical: | no quorum | empty | node2@h and node3@h | volumes | stop all nodes | --from-dir | !automatically"}},

	"valid files": {3, 3, func(f *doctor.Facts) { node(f, 1).Report.Files = []status.File{{Kind: status.AccessFile}} }, nil},
	"rejected files": {3, 3, func(f *doctor.Facts) {
		node(f, 2).Report.Files = []status.File{{Kind: status.AccessFile, Rejected: "line 2"}, {Kind: status.AllowFile, Rejected: "empty"}}
		node(f, 3).Report.Files = []status.File{{Kind: status.TLSFiles, Rejected: "no key"}, {Kind: "future", Rejected: "odd"}}
	}, []string{"warning: node2@h | rejected | access file | its valid lines | line 2 | Do not restart",
		"warning: node2@h | rejected | allow list | empty", "warning: node3@h | rejected | TLS files | no key",
		"warning: node3@h | rejected | future file"}},

	"one down": {3, 3, func(f *doctor.Facts) { gone(f, 3, doctor.Unregistered) },
		[]string{"warning: node3@h is not running | it is a member | Start it | same name | same host | another node | tolerates no further failure"}},
	"one down of five": {5, 5, func(f *doctor.Facts) { gone(f, 5, doctor.Refused) },
		[]string{"warning: node5@h | not running | refused | h:4000 | tolerates 1 more failure"}},
	"a disk hangs": {3, 3, func(f *doctor.Facts) { stall(f, 2) },
		[]string{"warning: | disk of node2@h | not responded | 7s | through the other members | Restart no other member"}},
	"a data directory was rolled back": {3, 3, func(f *doctor.Facts) { r := node(f, 2).Report; r.RolledBack, r.Voting = true, false },
		[]string{"warning: | data directory | node2@h | rolled back | Start all other members"}},
	"damage was repaired twice": {3, 3, func(f *doctor.Facts) { node(f, 2).Report.Damage = status.Damage{Incidents: 2, Repaired: 9} }, nil},
	"a disk is failing": {3, 3, func(f *doctor.Facts) { node(f, 2).Report.Damage.Incidents = 3 },
		[]string{"warning: | disk of node2@h | failing | 3 occasions | 30 days | Replace the disk | empty directory"}},
	"the only disk is failing": {1, 1, func(f *doctor.Facts) { node(f, 1).Report.Damage.Incidents = 4 },
		[]string{"warning: | disk of node1@h | Take a backup | !empty directory"}},
	"repairs are pending": {3, 3, func(f *doctor.Facts) { node(f, 2).Report.Damage.Unrepaired = 2 },
		[]string{"warning: | node2@h has 2 unrepaired records | restart no other member"}},
	"values are lost": {3, 3, func(f *doctor.Facts) { loseValues(f, 1, 5, "b", "a\n"); loseValues(f, 2, 1, "b") },
		[]string{`critical: | 5 values | node1@h and node2@h | a\x{A}, b and 3 more | Start all nodes that are down, including replaced members and standbys | Upgrade them first | restore | delete | Lost values`}},
	"a value is lost while a member is down": {3, 3, func(f *doctor.Facts) { loseValues(f, 1, 1, "a"); gone(f, 3, doctor.Refused) },
		[]string{"critical: | 1 value that is | Start all nodes that are down | Start node3@h | restore", "warning: node3@h | not running"}},
	"a spare has lost a value": {4, 3, func(f *doctor.Facts) { loseValues(f, 4, 1, "a") },
		[]string{"notice: | spare node4@h | 1 unrepaired record"}},
	"a scrub is overdue": {1, 1, func(f *doctor.Facts) { overdue(f, 1).Running = status.Scrub{Verified: 1, Remaining: 3} },
		[]string{"warning: | node1@h | overdue | 7 days | 25 % | paxoskv scrub"}},
	"a scrub fails": {1, 1, func(f *doctor.Facts) { overdue(f, 1).Error = "no permission" },
		[]string{"warning: | node1@h | overdue | no permission | Remove the cause"}},
	"a damaged node is about to rejoin": {3, 3, func(f *doctor.Facts) { loseState(f, 2) },
		[]string{"warning: | node2@h is damaged | 7.log is missing | rejoins | Restart no other | !rolled back | !--from-dir"}},
	"a damaged node waits for a member, and a spare sees a quorum": {4, 3, func(f *doctor.Facts) {
		loseState(f, 2)
		gone(f, 3, doctor.Refused)
		noQuorum(f)
		node(f, 4).Report.Quorum = true
	},
		[]string{"critical: | node2@h is damaged | 1 more intact member | Start node3@h | put it back | --from-dir",
			"critical: | no quorum | node2@h has a damaged data directory | Start node3@h", "warning: node3@h | not running"}},
	"too few members are intact": {3, 3, func(f *doctor.Facts) { loseState(f, 2); loseState(f, 3); noQuorum(f) },
		[]string{"critical: | node2@h is damaged | too few | put it back | paxoskv backup --from-dir | new cluster | Too few intact members",
			"critical: | node3@h is damaged", "critical: | no quorum | delete no directory | !recovers automatically"}},
	"the only member is damaged": {1, 1, func(f *doctor.Facts) { loseState(f, 1); noQuorum(f) },
		[]string{"critical: | node1@h is damaged | too few | --from-dir", "critical: | no quorum"}},
	"the only node has lost its configuration": {1, 1, func(f *doctor.Facts) { fresh(loseState(f, 1)) },
		[]string{"critical: | node1@h is damaged | lost its configuration | --join | --from-dir | !bootstrap"}},
	"a member has lost its configuration": {3, 3, func(f *doctor.Facts) { fresh(loseState(f, 1)); node(f, 1).Report.Incarnation = 9 },
		[]string{"warning: | node1@h is damaged | rejoins"}},
	"a file is missing": {3, 3, func(f *doctor.Facts) { removeTree(f, 2) },
		[]string{"warning: | data directory | node2@h | missing | /d/paxoskv.db was removed | move it back | an empty directory"}},
	"a quorum lacks its files": {3, 3, func(f *doctor.Facts) { removeTree(f, 2); removeTree(f, 3) },
		[]string{"critical: | data directory | node2@h | restart no node", "critical: | data directory | node3@h | restart no node"}},
	"two disks hang": {3, 3, func(f *doctor.Facts) { stall(f, 2); stall(f, 3) },
		[]string{"critical: the disk of node2@h | the cluster is unavailable", "critical: the disk of node3@h | the cluster is unavailable"}},
	"one hangs": {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.Silent) }, []string{"warning: node2@h hangs | kill -CONT"}},
	"one hangs, for a command that did not see where": {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.Silent); node(f, 2).Address = "" },
		[]string{"warning: node2@h hangs | handshake | kill -CONT"}},
	"one hangs up":    {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.HungUp) }, []string{"warning: node2@h closed the connection | --tls-cert"}},
	"one is mute":     {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.Mute) }, []string{"warning: node2@h is connected, but | overloaded"}},
	"its host is off": {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.Unreachable) }, []string{"warning: node2@h is unreachable | firewall"}},
	"DNS": {3, 3, func(f *doctor.Facts) {
		for i, reach := range []doctor.Reach{doctor.Unmapped, doctor.Unreachable} {
			gone(f, 2+i, reach)
			node(f, 2+i).Err = &net.OpError{Op: "dial", Err: &net.DNSError{Name: "h", Err: "no such host"}}
		}
		noQuorum(f)
	}, []string{"critical: cluster abc | no quorum", "warning: node2@h | unreachable | resolve h | no such host | DNS | !EPMD",
		"warning: node3@h | unreachable | resolve h | !firewall"}},
	"odd":      {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.Odd) }, []string{"warning: node2@h does not respond"}},
	"misnamed": {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.Misnamed) }, []string{"warning: node2@h | h:4000 | different node | registers again"}},
	"barred":   {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.Barred) }, []string{"warning: node2@h rejected this command"}},
	"old":      {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.Old) }, []string{"warning: node2@h | unsupported | OTP 25"}},
	"its name taken": {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.NoStore); node(f, 2).OTP = "26" },
		[]string{"warning: node2@h | no store | Erlang/OTP 26 | has taken its name"}},
	"reached by the others only": {3, 3, func(f *doctor.Facts) {
		node(f, 3).Reach, node(f, 3).Report, node(f, 3).Address = doctor.Unreachable, nil, "h:4003"
	}, []string{"warning: node3@h is unreachable | node1@h and node2@h | connected | do not restart | network | here and h."}},
	"another cookie": {3, 3, func(f *doctor.Facts) { gone(f, 3, doctor.Cookie) },
		[]string{"warning: node3@h | different cookie | node1@h and node2@h | --cookie"}},
	"the doctor's cookie": {2, 2, func(f *doctor.Facts) { gone(f, 1, doctor.Cookie); gone(f, 2, doctor.Cookie) },
		[]string{"critical: no store node responds", "warning: node1@h | different cookie | this command", "warning: node2@h | different cookie"}},
	"another service has the port of EPMD": {1, 1, func(f *doctor.Facts) {
		gone(f, 1, doctor.Unmapped)
		node(f, 1).SetError(errNoMapper)
	}, []string{"critical: no store node responds", "warning: node1@h | EPMD at h:4369 | invalid reply | another service"}},
	"nobody runs": {2, 2, func(f *doctor.Facts) { gone(f, 1, doctor.Unmapped); gone(f, 2, doctor.Refused) },
		[]string{"critical: no store node responds", "warning: node1@h | EPMD on h | not respond", "warning: node2@h is not running"}},

	"no quorum": {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.Unregistered); gone(f, 3, doctor.Unregistered); noQuorum(f) },
		[]string{"critical: cluster abc | no quorum | needs 2 of 3 | node1@h votes | node2@h is not running | node3@h is not running | Start node2@h and node3@h | same name",
			"warning: node2@h", "warning: node3@h"}},
	"no quorum by cuts": {3, 3, func(f *doctor.Facts) { cut(f, 1, 2, true); cut(f, 1, 3, true); cut(f, 2, 3, true); noQuorum(f) },
		[]string{"critical: cluster abc | no quorum | one another",
			"warning: node1@h and node2@h | not connected", "warning: node1@h and node3@h | not connected", "warning: node2@h and node3@h | not connected"}},
	"a majority restarted without its state": {3, 3, func(f *doctor.Facts) {
		for _, i := range []int{2, 3} {
			r := node(f, i).Report
			r.Incarnation, r.Cluster, r.Epoch, r.Seats, r.Voting = 77, "", 0, nil, false
		}
		noQuorum(f)
	}, []string{"critical: cluster abc | no quorum | node2@h restarted | without its state | recovers automatically",
		"warning: node2@h | not joined", "warning: node3@h | not joined"}},
	"the minority's side": {3, 3, func(f *doctor.Facts) {
		cut(f, 1, 3, true)
		cut(f, 2, 3, true)
		node(f, 3).Report.Quorum = false
	}, []string{"warning: node3@h | no quorum | no other member",
		"warning: node1@h and node3@h | not connected", "warning: node2@h and node3@h | not connected"}},

	// The advice must never be to restart an in-memory node that may still be running.
	"the doctor is partitioned with one": {5, 5, func(f *doctor.Facts) {
		for _, i := range []int{1, 2, 3, 4} {
			gone(f, i, doctor.Unreachable)
			trouble(f, 5, i, status.Silent)
			node(f, i).Asked = false
		}
		noQuorum(f)
	}, []string{"critical: cluster abc | no quorum | Repair the network | node1@h, node2@h, | node3@h and node4@h | restart nothing | !Start",
		"warning: node1@h is unreachable | Do not restart | !tart it", "warning: node2@h", "warning: node3@h", "warning: node4@h"}},
	"one partitioned, one down": {3, 3, func(f *doctor.Facts) {
		gone(f, 2, doctor.Refused)
		gone(f, 3, doctor.Unmapped)
		node(f, 3).Why = "i/o timeout"
		noQuorum(f)
	}, []string{"critical: | Start node2@h again | Repair the network | node3@h | restart nothing",
		"warning: node2@h is not running | Start it again", "warning: node3@h | EPMD on h | not respond | i/o timeout | start it | leave it running"}},
	"others know that it is down": {3, 3, func(f *doctor.Facts) {
		gone(f, 2, doctor.Unreachable)
		gone(f, 3, doctor.Unreachable)
		trouble(f, 1, 2, status.Absent)
		trouble(f, 1, 3, status.Refused)
		noQuorum(f)
	}, []string{"critical: | Start node2@h again | Leave node3@h running", "warning: node2@h", "warning: node3@h"}},
	"two have another cookie": {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.Cookie); gone(f, 3, doctor.Cookie); noQuorum(f) },
		[]string{"critical: cluster abc | no quorum | Leave node2@h and node3@h | running | !Start",
			"warning: node2@h | different cookie | node1@h | most members | !Start", "warning: node3@h | different cookie"}},
	"a store has ended, and the quorum with it": {2, 2, func(f *doctor.Facts) { node(f, 2).Report.Failed = "no space left"; noQuorum(f) },
		[]string{"critical: | node2@h | failed store | Start node2@h again", "warning: | store on node2@h | failed"}},
	"runs, and hears nobody": {3, 3, func(f *doctor.Facts) {
		node(f, 2).Reach, node(f, 2).Report = doctor.Unreachable, nil
		gone(f, 3, doctor.Unreachable)
		noQuorum(f)
		node(f, 1).Report.Voting = false
	}, []string{"critical: | Repair the network | node3@h | Leave node2@h running", "warning: node2@h is unreachable | do not restart", "warning: node3@h"}},
	"it runs, and its store does not answer": {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.NoStore) },
		[]string{"warning: node2@h | no store | slow | leave it running"}},
	"one hangs, and no other may go": {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.Silent); gone(f, 3, doctor.Mute); noQuorum(f) },
		[]string{"critical: | Leave node2@h and node3@h | running", "warning: node2@h hangs | restart it only if | data directory", "warning: node3@h is connected, but | restart it only if"}},
	"one hangs, and the others hold all": {3, 3, func(f *doctor.Facts) { gone(f, 2, doctor.Silent) },
		[]string{"warning: node2@h hangs | restart it: | all keys | !another node"}},
	"something else is EPMD": {2, 2, func(f *doctor.Facts) {
		another(f, doctor.Node{Name: name(3), Asked: true, Reach: doctor.Unmapped, Err: epmd.ErrProtocol})
	}, []string{"warning: node3@h | EPMD at h:4369 | invalid reply"}},
	"a bucket that does not run, and one node less": {3, 3, func(f *doctor.Facts) { gone(f, 3, doctor.Refused); node(f, 2).Report.Down = []string{"b"} },
		[]string{"warning: | bucket b | node2@h | not running | leave it running | more members", "warning: node3@h is not running"}},
	"a bucket that does not run, with a disk": {2, 2, func(f *doctor.Facts) { persistent(f); node(f, 2).Report.Down = []string{"b"} },
		[]string{"warning: | bucket b | node2@h | not running | not possible, restart it"}},

	"withheld": {3, 3, func(f *doctor.Facts) {
		fresh(node(f, 1).Report)
		fresh(node(f, 2).Report)
		gone(f, 3, doctor.Cookie)
		node(f, 1).Report.Withheld, node(f, 2).Report.Withheld = "bootstrap blocked", "bootstrap blocked"
	}, []string{"critical: node1@h and node2@h | bootstrap blocked | Do not restart",
		"warning: node3@h | different cookie"}},
	"withheld on one node": {2, 2, func(f *doctor.Facts) {
		fresh(node(f, 1).Report)
		gone(f, 2, doctor.Cookie)
		node(f, 1).Report.Withheld = "bootstrap blocked"
	}, []string{"critical: node1@h is waiting | bootstrap blocked | Do not restart",
		"warning: node2@h | different cookie"}},
	"a loss": {3, 3, func(f *doctor.Facts) {
		for i := 1; i <= 3; i++ {
			node(f, i).Report.Loss = "2 of 3 members"
		}
	}, []string{"critical: | lost | 2 of 3 members | missing keys"}},
	"twins": {3, 3, func(f *doctor.Facts) {
		node(f, 1).Report.Twins = []status.Twin{{Node: name(3), Addresses: []string{"h:1", "i:1"}}}
		node(f, 2).Report.Twins = node(f, 1).Report.Twins
		node(f, 3).Address = "h:1"
	}, []string{"critical: duplicate node name node3@h | node1@h accepts | h:1 | rejects i:1 | Keep | h:1 | the member"}},
	"twins of which neither answers": {3, 3, func(f *doctor.Facts) {
		node(f, 1).Report.Twins = []status.Twin{{Node: "x@h", Addresses: []string{"h:1", "i:1"}}}
	}, []string{"critical: duplicate node name x@h | Keep | h:1 | accepted"}},
	"certificates": {3, 3, func(f *doctor.Facts) {
		now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
		for i := 1; i <= 3; i++ {
			r := node(f, i).Report
			r.Now = now.UnixMicro()
			r.Certificates = []status.Certificate{{Name: "ca.pem", Until: now.Add(9*24*time.Hour + time.Minute).Unix()},
				{Name: "cert.pem", Until: now.Add(15 * 24 * time.Hour).Unix()}}
		}
		node(f, 2).Report.Certificates[1].Until = now.Add(-time.Hour).Unix()
		node(f, 3).Report.Certificates[1].Until = now.Add(5 * time.Hour).Unix()
	}, []string{"critical: | certificate cert.pem | node2@h | expired | 2029-12-31 23:00 UTC | Restart no node",
		"warning: | certificate ca.pem | node1@h, node2@h and node3@h | expires | in 9 days | Renew it",
		"warning: | certificate cert.pem | node3@h | expires | in 5 h"}},
	"short-lived certificates": {3, 3, func(f *doctor.Facts) {
		const minute, day = 60, 24 * 60 * 60
		now := node(f, 1).Report.Now / 1e6
		node(f, 1).Report.Certificates = []status.Certificate{{Name: "new", From: now, Until: now + 6*day},
			{Name: "due for renewal", From: now - 4*day, Until: now + 2*day},
			{Name: "overdue", From: now - 50*minute, Until: now + 10*minute + 1}}
	}, []string{"warning: | certificate overdue | node1@h | expires | in 10 min"}},
	"an HTTPS certificate": {3, 3, func(f *doctor.Facts) {
		r := node(f, 1).Report
		r.Certificates = []status.Certificate{{Name: status.HTTPSPrefix + "kv.example", Until: r.Now/1e6 - 1}}
	}, []string{"critical: | certificate HTTPS kv.example | node1@h | expired | HTTP clients cannot connect | !Restart no node"}},
	"HTTP budgets": {3, 3, func(f *doctor.Facts) {
		node(f, 1).Report.Budgets = []status.Budget{{Name: "entries", Used: 75, Limit: 100, Token: "shop", TokenUsed: 75},
			{Name: "watches", Used: 1024, Limit: 1024, Token: "shop", TokenUsed: 1000, Refusals: 76}}
		node(f, 2).Report.Budgets = []status.Budget{{Name: "waiters", Used: 500, Limit: 512, Token: "bank", TokenUsed: 256}}
	}, []string{"warning: | budget for watches | node1@h | is exhausted | refused 76 requests | token shop | 97 %",
		"warning: | budget for waiters | node2@h | is nearly exhausted | token bank | 50 %"}},
	"a right to an unknown bucket": {3, 3, func(f *doctor.Facts) {
		unknown := []status.UnknownBucket{{Bucket: "shop", Token: "team"}}
		node(f, 1).Report.UnknownBuckets, node(f, 3).Report.UnknownBuckets = unknown, unknown
	}, []string{`warning: | token team | bucket "shop" | node1@h and node3@h | write:PaxosKV/shop/*`}},
	"a clock that only others see": {3, 3, func(f *doctor.Facts) {
		gone(f, 3, doctor.Unreachable)
		p := peer(node(f, 2).Report, 3)
		p.Connected, p.Ahead, p.Doubt = true, -2_000_000, 300
	}, []string{"warning: node3@h is unreachable", "warning: | clocks | by 2s | node2@h | ahead of node3@h"}},

	"one-sided": {3, 3, func(f *doctor.Facts) {
		cut(f, 2, 1, false)
		peer(node(f, 2).Report, 1).Trouble = "dist: no answer"
	}, []string{"warning: node1@h | connected to node2@h | other direction | from node2@h to node1@h | dist: no answer"}},
	"one-sided, the other way": {3, 3, func(f *doctor.Facts) { cut(f, 1, 2, false) },
		[]string{"warning: node2@h | connected to node1@h | other direction"}},
	"apart": {3, 3, func(f *doctor.Facts) { cut(f, 1, 2, true); peer(node(f, 2).Report, 1).Trouble = "refused" },
		[]string{"warning: node1@h and node2@h | not connected | from node2@h to node1@h | refused | check the network between"}},
	"apart, and nobody tries": {3, 3, func(f *doctor.Facts) { cut(f, 1, 2, true) },
		[]string{"warning: node1@h and node2@h | not connected | Neither is trying"}},

	"a spare apart from a member": {4, 3, func(f *doctor.Facts) { cut(f, 1, 4, true) },
		[]string{"warning: node1@h and node4@h | not connected | Neither is trying"}},
	"spares apart": {5, 3, func(f *doctor.Facts) { cut(f, 4, 5, true); peer(node(f, 4).Report, 5).Trouble = "refused" },
		[]string{"warning: node4@h and node5@h | not connected | from node4@h"}},
	"spares that know the members only": {5, 3, func(f *doctor.Facts) { cut(f, 4, 5, true) }, nil},

	"two clusters": {4, 2, func(f *doctor.Facts) {
		for _, i := range []int{3, 4} {
			r := node(f, i).Report
			r.Cluster, r.Seats, r.Voting = "xyz", []status.Seat{{Node: name(3), Incarnation: 3}, {Node: name(4), Incarnation: 4}}, true
			r.Counts = []status.Number{{Name: "records", Value: 12}, {Name: "tombstones", Value: 2}}
		}
		cut(f, 1, 3, true)
	}, []string{"critical: | 2 independent clusters | abc | node1@h and node2@h | (epoch 3, 0 records) | xyz | node3@h and node4@h | (epoch 3, 10 records) | stop the nodes"}},
	"no cluster yet": {1, 3, func(f *doctor.Facts) { fresh(node(f, 1).Report) },
		[]string{"critical: | no cluster | 1 node (node1@h) | cluster of 3 | needs 2 | Start 1 more node"}},
	"a cluster soon": {3, 3, func(f *doctor.Facts) {
		for i := 1; i <= 3; i++ {
			fresh(node(f, i).Report)
		}
	}, []string{"critical: | no cluster | 3 nodes | within seconds"}},
	"one has not joined": {4, 3, func(f *doctor.Facts) { fresh(node(f, 4).Report) }, []string{"warning: node4@h | not joined"}},

	"a free seat": {2, 3, func(f *doctor.Facts) {}, []string{"warning: 1 of 3 seats | is vacant | Start 1 more node"}},
	"a seat of a former incarnation": {3, 3, func(f *doctor.Facts) { node(f, 3).Report.Incarnation = 9; node(f, 3).Report.Voting = false },
		[]string{"warning: node3@h | restarted | not a member"}},
	"a seat of one that went elsewhere": {3, 3, func(f *doctor.Facts) { node(f, 3).Report.Cluster = "xyz"; node(f, 3).Report.Seats = nil },
		[]string{"critical: | 2 independent clusters", "warning: cluster abc | node3@h | cluster xyz",
			"warning: 3 of 3 seats | are vacant"}},
	"a resize": {3, 3, func(f *doctor.Facts) { node(f, 1).Report.Target = 5 }, []string{"notice: | resize to 5 | node1@h"}},
	"behind": {3, 3, func(f *doctor.Facts) { node(f, 2).Report.Epoch = 2 },
		[]string{"warning: node2@h | stale configuration | epoch 2 | node1@h | epoch 3"}},
	"merging": {3, 3, func(f *doctor.Facts) { r := node(f, 3).Report; r.Voting, r.Merged, r.ToMerge = false, 100, 2048 },
		[]string{"notice: node3@h | merging | (100 of 2048 slots)"}},

	"clocks": {3, 3, func(f *doctor.Facts) { node(f, 2).Ahead = -90 * time.Second; node(f, 3).Ahead = 3 * time.Second },
		[]string{"warning: | clocks | by 1m33s | node3@h | ahead of node2@h | NTP"}},
	"clocks within doubt": {2, 2, func(f *doctor.Facts) { node(f, 2).Ahead, node(f, 2).Doubt = 3*time.Second, 2100*time.Millisecond }, nil},
	"the doctor's clock":  {2, 2, func(f *doctor.Facts) { node(f, 1).Ahead, node(f, 2).Ahead = time.Hour, time.Hour }, nil},

	"another size": {3, 3, func(f *doctor.Facts) { node(f, 2).Report.Wished = 5 },
		[]string{"notice: node2@h was | size 5 | 3 seats | --size 3"}},
	"another size on two": {3, 3, func(f *doctor.Facts) { node(f, 1).Report.Wished, node(f, 2).Report.Wished = 4, 5 },
		[]string{"notice: node1@h and node2@h were | size 4 and 5 | 3 seats"}},
	"another release": {3, 3, func(f *doctor.Facts) { node(f, 2).Report.Version = "" },
		[]string{"notice: | release | v1 on node1@h | node3@h | unknown on node2@h"}},
	"another wire": {3, 3, func(f *doctor.Facts) { node(f, 2).Report.Wire = 2 },
		[]string{"warning: | wire version | 1 on node1@h | node3@h | 2 on node2@h"}},
	"another limit": {3, 3, func(f *doctor.Facts) { node(f, 2).Report.Settings[0].Value = 8 },
		[]string{"notice: | limit key | 9 on node1@h | node3@h | 8 on node2@h"}},
	"a setting that one does not know": {3, 3, func(f *doctor.Facts) { r := node(f, 2).Report; r.Settings = r.Settings[1:] }, nil},
	"another bucket": {2, 2, func(f *doctor.Facts) { r := node(f, 2).Report; r.Buckets = append(r.Buckets, "b") },
		[]string{"warning: | list of buckets | PaxosKV on node1@h | PaxosKV b on node2@h"}},
	"its disk failed": {3, 3, func(f *doctor.Facts) {
		r := node(f, 3).Report
		fresh(r)
		r.Failed, r.Disk, r.Peers = "no space left", true, nil
	}, []string{"warning: | store on node3@h | failed | no space left | free some space"}},
	"a bucket that does not run": {2, 2, func(f *doctor.Facts) { node(f, 2).Report.Down = []string{"PaxosKV\x1b[2J\n"} },
		[]string{"warning: | bucket PaxosKV\\x{1B}[2J\\x{A} | node2@h | not running | start the bucket again | restart it: | all keys"}},
	"a full mailbox": {2, 2, func(f *doctor.Facts) { node(f, 2).Report.Fills[0].Used = 6144 },
		[]string{"warning: node2@h | mailbox of PaxosKV.Cluster | 75 % | 6144 of 8192"}},
	"a mailbox not full": {2, 2, func(f *doctor.Facts) { node(f, 2).Report.Fills[0].Used = 6143 }, nil},

	"no EPMD": {2, 2, func(f *doctor.Facts) { f.Mappers[0] = doctor.Mapper{Host: "h", Err: "epmd: names: refused"} },
		[]string{"warning: node1@h is running | EPMD on h | not respond | names: refused", "warning: node2@h is running | EPMD"}},
	"not in EPMD": {2, 2, func(f *doctor.Facts) { delete(f.Mappers[0].Ports, name(2)) },
		[]string{"warning: node2@h is running | not registered | EPMD on h"}},
	"at another port": {2, 2, func(f *doctor.Facts) { f.Mappers[0].Ports[name(2)] = 9 },
		[]string{"warning: node2@h | port 4002 | EPMD on h | port 9"}},
	"no EPMD, and none needed": {1, 1, func(f *doctor.Facts) {
		f.Mappers[0] = doctor.Mapper{Host: "h", Err: "epmd: names: refused"}
		node(f, 1).Report.Mapper = 0
	}, nil},
	"an old Erlang": {1, 1, func(f *doctor.Facts) {
		another(f, doctor.Node{Name: "e@h", Reach: doctor.NoStore, OTP: "24"})
	}, []string{"notice: e@h runs Erlang/OTP 24"}},
}

func TestDiagnoseReportsExpectedFindings(t *testing.T) {
	for what, c := range cases {
		t.Run(what, func(t *testing.T) {
			f := healthy(c.nodes, c.size)
			c.do(f)
			found := doctor.Diagnose(*f)
			var said []string
			for _, x := range found {
				said = append(said, x.String())
			}
			require.Len(t, said, len(c.want), strings.Join(said, "\n"))
			for i, words := range c.want {
				requireTerms(t, said[i], words)
				require.NotContains(t, said[i], "\n")
			}
		})
	}
}

// requireTerms requires that a text fits an expectation in the format of cases.
func requireTerms(t *testing.T, text, terms string) {
	t.Helper()
	rest := text
	for term := range strings.SplitSeq(terms, " | ") {
		if absent, ok := strings.CutPrefix(term, "!"); ok {
			require.NotContains(t, text, absent)
			continue
		}
		require.Contains(t, rest, term, text)
		_, rest, _ = strings.Cut(rest, term)
	}
}

// A rolling upgrade proceeds despite differing versions or an earlier data loss, but waits for
// members that do not vote.
func TestLastingFindingsDoNotBlockUpgrade(t *testing.T) {
	f := healthy(3, 3)
	node(f, 2).Report.Version, node(f, 2).Report.Wished, node(f, 3).Report.Loss = "v2", 5, "all"
	found := doctor.Diagnose(*f)
	require.Len(t, found, 3)
	for _, x := range found {
		require.True(t, x.Lasting, x.Text)
	}
	node(f, 2).Report.Voting = false
	require.True(t, slices.ContainsFunc(doctor.Diagnose(*f), func(x doctor.Finding) bool { return !x.Lasting }))
}

func stall(f *doctor.Facts, number int) {
	r := node(f, number).Report
	persistent(f)
	r.DiskStalled, r.DiskWait = true, 7100
}

func loseValues(f *doctor.Facts, number, count int, keys ...string) {
	node(f, number).Report.Damage = status.Damage{Unrepaired: count, Lost: count, LostKeys: keys}
}

func loseState(f *doctor.Facts, number int) *status.Report {
	r := node(f, number).Report
	r.RolledBack, r.Voting, r.Damage = true, false, status.Damage{LostState: "7.log is missing", Unrepaired: 1}
	return r
}

func overdue(f *doctor.Facts, number int) *status.Scrubs {
	r := node(f, number).Report
	r.Scrubs = status.Scrubs{Interval: (7 * 24 * time.Hour).Milliseconds(), Overdue: true}
	return &r.Scrubs
}

func removeTree(f *doctor.Facts, number int) {
	stall(f, number)
	node(f, number).Report.DiskMissing = "/d/paxoskv.db was removed or moved"
}

// filledIn matches the placeholders in the manual's quotation of a finding.
var filledIn = regexp.MustCompile(`\\\.\\\.\\\.|\b[A-Z]+\b|\d+`)

func TestManualListsExactlyTheFindings(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/reference/doctor.md")
	require.NoError(t, err)
	_, table, found := strings.Cut(string(manual), "## Findings")
	require.True(t, found)
	table, _, _ = strings.Cut(table, "\n## ")
	rows := make(map[string]*regexp.Regexp)
	for _, row := range regexp.MustCompile("(?m)^\\| (`.*?`) \\| ").FindAllStringSubmatch(table, -1) {
		for _, quoted := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(row[1], -1) {
			rows[quoted[1]] = regexp.MustCompile(filledIn.ReplaceAllString(regexp.QuoteMeta(quoted[1]), ".*"))
		}
	}
	used := make(map[string]bool)
	for _, c := range cases {
		f := healthy(c.nodes, c.size)
		c.do(f)
		for _, x := range doctor.Diagnose(*f) {
			told := false
			for row, words := range rows {
				if words.MatchString(x.Text) {
					told, used[row] = true, true
				}
			}
			if !told {
				t.Errorf("the manual does not have %q", x.Text)
			}
		}
	}
	for row := range rows {
		if !used[row] {
			t.Errorf("no case produces %q", row)
		}
	}
}
