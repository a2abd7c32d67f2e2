package doctor

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// This file explains what happens while a member stays down: tombstones wait for it, until the
// other members vacate its seat.

const seeAbsentMember = "see docs/operating/absent-member.md"

// checkVacatedSeats reports each vacated seat of a cluster with a quorum. checkQuorum reports those
// of the other clusters.
func checkVacatedSeats(d *diagnosis) {
	for _, c := range d.clusters {
		for _, s := range c.latest.Seats {
			if !s.Vacated || !c.quorum {
				continue
			}
			if r := d.reportOf(c, s); r != nil {
				d.addUnseated(c, r)
				continue
			}
			d.add(Warning, d.vacancyAdvice(c),
				"the seat of %s was vacated, so tombstones and resizes no longer wait for it; a quorum still needs %d of %s",
				s.Node, quorumOf(c.latest.Size), plural(c.latest.Size, "seat"))
		}
	}
}

// addUnseated reports a running node whose seat is vacated. If it needs another role, a disk or
// more room, the finding does not delay its own restart.
func (d *diagnosis) addUnseated(c *cluster, r *status.Report) {
	needsRestart := r.Role == status.RoleSeatless || r.Room.Full || c.lacksDisk(r)
	add := d.adderUnlessAsked(func(asked *Node) bool { return needsRestart && asked.Name == r.Node })
	add(Warning, returnAdvice(c, r), "%s is running, but its seat is still vacated, so it does not vote", r.Node)
}

// returnAdvice returns the next step for a running node whose seat is vacated.
func returnAdvice(c *cluster, r *status.Report) string {
	switch {
	case r.Role == status.RoleSeatless:
		return "Start it without --no-seat, or start another node to take the seat"
	case c.lacksDisk(r):
		return status.AdviceForDisk
	case r.Room.Full:
		return "Give it room for the data, or start another node to take the seat"
	}
	return "It takes the seat once its disk responds and it is connected to a quorum, and then merges; restart no other member until it votes"
}

// vacancyAdvice returns how to fill or remove a vacated seat, and what a further failure means.
func (d *diagnosis) vacancyAdvice(c *cluster) string {
	withDisk := ""
	if c.isPersistent() {
		withDisk = " with a data directory"
	}
	advice := fmt.Sprintf("Start it or a spare%s, which takes the seat automatically and then merges, or remove the seat with \"%s resize %d\". "+
		"Until then it cannot help to form a quorum", withDisk, progname.Name, c.latest.Size-1)
	if d.countVoters(c) <= quorumOf(c.latest.Size) {
		advice += ", so stop no other member. If one loses its disk, keep the survivors running, because they have the keys"
	}
	return advice + "; " + seeAbsentMember
}

// describeAbsence returns the last clauses of the text and of the advice for a member that is down
// in the only cluster, which has a quorum.
func (d *diagnosis) describeAbsence(name string) (text, advice string) {
	c := d.clusters[0]
	advice = fmt.Sprintf("; until then the cluster tolerates %s", d.faultTolerance()) + d.shrinkAdvice(c)
	s, seated := c.latest.Seat(name)
	var tombstones int64
	for _, n := range c.nodes {
		if n.Report.Voting {
			tombstones = max(tombstones, n.Report.Count("tombstones"))
		}
	}
	switch {
	case !seated || s.Vacated || tombstones == 0:
		return "", advice
	case c.vacatesSeats():
		advice += ". When the tombstones need too much room, the other members vacate its seat and collect them; "
	default:
		advice += ". The tombstones can fill the disks or the memory, because the release of the other members cannot vacate a seat; "
	}
	return fmt.Sprintf(", and %d %s for it", tombstones, inflect(int(tombstones), "tombstone waits", "tombstones wait")), advice + seeAbsentMember
}

// vacatesSeats reports whether a quorum of the voters runs a release that can vacate a seat.
func (c *cluster) vacatesSeats() bool {
	able := 0
	for _, n := range c.nodes {
		if n.Report.Voting && n.Report.VacatesSeats {
			able++
		}
	}
	return able >= quorumOf(c.latest.Size)
}

// shrinkAdvice returns a sentence about the removal of the members that are down, if the smaller
// cluster would tolerate more failures, as after a growth whose new members have failed.
func (d *diagnosis) shrinkAdvice(c *cluster) string {
	absent := d.absentMembers(c)
	size := len(c.latest.Seats) - len(absent)
	isRunning := func(name string) bool { return d.runStateOf(name) == stateRunning }
	if quorumOf(size) >= quorumOf(c.latest.Size) || size < 3 || slices.ContainsFunc(absent, isRunning) ||
		len(absent) > 1 && !c.vacatesSeats() {
		return ""
	}
	return fmt.Sprintf(". If no node will take %s, run \"%s resize %d\": the cluster then tolerates %s",
		inflect(len(absent), "the seat", "these seats"), progname.Name, size, plural(size-quorumOf(size), "failure"))
}

// quorumRecoveryAdvice is recoveryAdvice for a cluster without a quorum. A member whose seat was
// vacated helps only if the others cannot return with their state.
func (d *diagnosis) quorumRecoveryAdvice(c *cluster, absent []string) string {
	var needed, vacated []string
	for _, name := range absent {
		if s, _ := c.latest.Seat(name); s.Vacated {
			vacated = append(vacated, name)
		} else {
			needed = append(needed, name)
		}
	}
	if len(needed) == 0 || len(vacated) == 0 {
		return d.recoveryAdvice(absent)
	}
	return fmt.Sprintf("%s. A return of %s alone does not restore the quorum; %s", d.recoveryAdvice(needed), list(vacated), seeAbsentMember)
}
