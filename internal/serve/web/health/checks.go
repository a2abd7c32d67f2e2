package health

import (
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/stopstate"
)

// check is the result of one health check.
type check struct {
	name string
	ok   bool
	// text explains the result.
	text string
}

func (c check) String() string {
	mark := "-"
	if c.ok {
		mark = "+"
	}
	return fmt.Sprintf("[%s] %s: %s", mark, c.name, status.OneLine(c.text))
}

// livenessChecks returns the checks for /livez. They cover only failures that a restart of the node
// would fix.
func livenessChecks(r status.Report) []check {
	if r.Failed != "" {
		return []check{{"store", false, "stopped: " + r.Failed}}
	}
	return []check{{"store", true, "running"}}
}

// readinessChecks returns the checks for /readyz: whether the node can serve requests.
// checkReadiness adds checkDeploy and checkEntities.
func readinessChecks(r status.Report) []check {
	checks := append(livenessChecks(r), checkBuckets(r), checkDisk(r), checkCluster(r), checkQuorum(r), checkSeat(r), checkMerged(r))
	if r.Role == status.RoleStandby {
		checks = append(checks, checkData(r))
	}
	return checks
}

func checkBuckets(r status.Report) check {
	if len(r.Down) > 0 {
		return check{"buckets", false, strings.Join(r.Down, ", ") + " stopped and did not restart: check the log for the cause, and run paxoskv doctor before restarting this node"}
	}
	return check{"buckets", len(r.Buckets) > 0, fmt.Sprintf("%d started", len(r.Buckets))}
}

func checkDisk(r status.Report) check {
	switch {
	case r.DiskMissing != "":
		return check{"disk", false, r.DiskMissing + ", so this node cannot vote: move it back, or run paxoskv doctor before restarting any node"}
	case r.DiskNoSpace != "":
		return check{"disk", false, "this node cannot vote: " + r.DiskNoSpace}
	case r.DiskStalled:
		return check{"disk", false, fmt.Sprintf("no response for %d s, so this node cannot vote: check the device, and restart no other member", r.DiskWait/1000)}
	case r.Damage.LostState != "":
		return check{"disk", false, "the data directory is damaged, so this node cannot vote; " + status.AdviceForLostState}
	case r.RolledBack:
		return check{"disk", false, "the data directory was rolled back, so this node cannot vote: start all other members, and it rejoins"}
	case r.Disk:
		return check{"disk", true, "responding"}
	}
	return check{"disk", true, "this node has no data directory"}
}

// checkCluster fails on a node whose cluster was bootstrapped beside the one that it was meant to
// join. It reports that cluster's keys as absent, and refuses writes.
func checkCluster(r status.Report) check {
	if len(r.OlderSeeds) == 0 {
		return check{"cluster", true, "no split is known"}
	}
	return check{"cluster", false, "an older cluster exists (" +
		strings.Join(r.OlderSeeds, ", ") + "), so this node's cluster, which lacks its keys, refuses writes: run paxoskv doctor, " +
		"and see docs/operating/split-cluster.md"}
}

func checkQuorum(r status.Report) check {
	if r.Quorum {
		return check{"quorum", true, fmt.Sprintf("%d of %d members connected", len(r.Members()), r.Size)}
	}
	return check{"quorum", false, r.WithoutQuorum()}
}

// checkSeat fails while the node is waiting to become a member. A spare is ready, because it serves
// requests through the members.
func checkSeat(r status.Report) check {
	s, named := r.Seat(r.Node)
	switch {
	case r.Cluster == "":
		return check{"seat", false, "there is no cluster yet"}
	case named && s.Incarnation == r.Incarnation:
		return check{"seat", true, "this node is a member"}
	case (!named || s.Vacated) && r.Role == status.RoleSeatless:
		return check{"seat", true, "this node takes no seat, and serves requests through the members"}
	case named && r.NeedsDisk:
		return check{"seat", false, "this node is in-memory, and cannot take the seat of a persistent member. " + status.AdviceForDisk}
	case r.NeedsDisk:
		return check{"seat", true, "this node is in-memory, and serves requests through the persistent members"}
	case s.Vacated && r.Room.Full:
		return check{"seat", false, "the seat of this node was vacated, and it has no room for the data; give it as much as the members have"}
	case s.Vacated:
		return check{"seat", false, "the seat of this node was vacated, and it is waiting for a quorum to make it a member again"}
	case named:
		return check{"seat", false, "this node restarted without its state, and is waiting for a quorum to make it a member again"}
	case len(r.Seats) < r.Size:
		return check{"seat", false, "a seat is vacant, and this node is about to fill it"}
	}
	return check{"seat", true, "all seats are filled: this node is a spare, and serves requests through the members"}
}

// checkMerged fails while the node is a member that cannot vote before it has merged state.
func checkMerged(r status.Report) check {
	if r.Member() && !r.Voting {
		return check{"merged", false, fmt.Sprintf("%d of %d slots merged; this node votes when the merge completes", r.Merged, r.ToMerge)}
	}
	if r.Member() && r.LacksData() {
		return check{"merged", true, "this node votes while it catches up: " + r.CopyProgress()}
	}
	return check{"merged", true, "nothing is left to merge"}
}

// checkData fails until a standby has had the data once. A deploy may then stop a member, whose
// successor has little left to merge.
func checkData(r status.Report) check {
	if r.AwaitsData {
		return check{"data", false, "this standby is ready once it has the data: " + r.CopyProgress()}
	}
	return check{"data", true, "this standby does not wait for data"}
}

// checkEntities fails while there are reasons why kinds cannot be called on this node.
func checkEntities(reasons []string) check {
	if len(reasons) > 0 {
		return check{"entities", false, strings.Join(reasons, "; ")}
	}
	return check{"entities", true, "the hosts of all kinds have started"}
}

// checkDeploy paces a rolling deploy, which stops an old node as soon as a new one is ready. It
// fails until a new spare has seen all members available, and while the node is stopping.
func checkDeploy(v machine.View, phase stopstate.Phase) check {
	unavailable := strings.Join(v.Unavailable(), ", ")
	switch {
	case phase != stopstate.NotStopping:
		return check{"deploy", false, "this node is stopping"}
	case v.Config().Epoch == 0:
		return check{"deploy", true, "there is no cluster yet"} // checkSeat fails
	case v.Arrived() || v.Voting():
		return check{"deploy", true, "this node has joined the cluster"}
	case v.Role() == paxos.Seatless:
		return check{"deploy", true, "this node replaces no member"}
	case unavailable != "":
		return check{"deploy", false, "this node has just started, and waits until these members have merged and vote, or are replaced: " + unavailable}
	}
	return check{"deploy", false, "this node has just started, and delays its readiness, because it reaches a member " +
		"only through a relay, or because members of a version without handover must stop one at a time"}
}
