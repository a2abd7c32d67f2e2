package salvage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A Doubt is why the directories leave the state of a key open, and which state was taken. It is
// empty for a key to which only the Verdict applies.
type Doubt string

const (
	maybeDeleted   Doubt = "it is saved, but may have been deleted: no member's directory has it"
	maybeEmptied   Doubt = "it is saved, but its bucket may have been emptied"
	maybeUnchosen  Doubt = "its last write is applied, but may have failed"
	maybeCommitted Doubt = "a transaction is not applied to it, but may have committed"
)

// Describe returns a line for the cluster, and one for each directory.
func (s *Survivors) Describe() []string {
	c := s.newest
	lines := []string{fmt.Sprintf("cluster %s had these members in epoch %d: %s", c.Cluster, c.Epoch, strings.Join(paxos.Names(c.Members()), ", "))}
	if loss := c.DataLoss(); loss != "" {
		lines = append(lines, "earlier, "+loss)
	}
	for _, d := range s.all {
		line := fmt.Sprintf("%s: %s, epoch %d, %s", d.path, d.Self().Name, d.config.Epoch, s.roleOf(d))
		if !slices.Contains(s.used, d) {
			line += "; not needed"
		}
		lines = append(lines, line)
	}
	return lines
}

func (s *Survivors) roleOf(d *directory) string {
	switch {
	case s.isVoter(d) && d.hasMerged(s.newest):
		return "a member"
	case s.newest.Has(d.Self()):
		return "a member that has not merged"
	case !d.hasRecords:
		return "a node without keys"
	case d.isRetired() || d.config.Has(d.Self()):
		return "a former member"
	}
	return "a standby"
}

// Verdict returns lines that state what a backup of the directories may lack or wrongly contain.
func (s *Survivors) Verdict() []string {
	const unacknowledged = "the backup may contain writes and deletes that were never acknowledged"
	if s.isComplete() {
		return []string{
			"no acknowledged write is missing, unless a directory is an outdated copy: these members intersect every quorum",
			unacknowledged,
		}
	}
	lines := []string{
		"acknowledged writes may be missing: " + s.gap,
		"if only other nodes stored a write, its key is absent, has an older value, or returns although it was deleted",
		"a transaction with such a write may be saved in part",
		unacknowledged,
	}
	isPresent := func(member paxos.NodeID) bool {
		return slices.ContainsFunc(s.all, func(d *directory) bool { return d.Self() == member })
	}
	if absent := slices.DeleteFunc(s.newest.Members(), isPresent); len(absent) > 0 {
		lines = append(lines, "if you can, add the directories of "+strings.Join(paxos.Names(absent), ", "))
	}
	return lines
}
