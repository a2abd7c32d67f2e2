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
	maybeDeleted   Doubt = "it is saved, but may have been deleted: no intact directory of a member has it"
	maybeEmptied   Doubt = "it is saved, but its bucket may have been emptied"
	maybeUnchosen  Doubt = "its last write is applied, but may have failed"
	maybeCommitted Doubt = "a transaction is not applied to it, but may have committed"
	maybeOutdated  Doubt = "it is saved, but may be outdated or deleted: a damaged record may have had a later write"
	maybeRewritten Doubt = "it is not saved, but may have been written again: a damaged record may have had a later write"
	lostValue      Doubt = "its latest value is damaged in each directory that has it"
	lostRecord     Doubt = "its record is damaged in each directory that has it"
)

// IsLoss reports whether the key is omitted because it could not be recovered.
func (d Doubt) IsLoss() bool { return d == lostValue || d == lostRecord }

// Describe returns a line for the cluster, one for each directory, and one for its damage.
func (s *Survivors) Describe() (lines []string) {
	c := s.newest
	if c.Epoch > 0 {
		lines = append(lines, fmt.Sprintf("cluster %s had these members in epoch %d: %s", c.Cluster, c.Epoch, strings.Join(paxos.Names(c.Acceptors()), ", ")))
	}
	for _, placeholder := range c.Vacated() {
		lines = append(lines, fmt.Sprintf("the seat of %s was vacated, so its directory may have keys that were deleted since; "+
			"they are omitted if the other directories show that", placeholder.Name))
	}
	if loss := c.DataLoss(); loss != "" {
		lines = append(lines, "earlier, "+loss)
	}
	for _, d := range s.all {
		line := fmt.Sprintf("%s: %s, epoch %d, %s", d.path, d.Self().Name, d.config.Epoch, s.roleOf(d))
		if !slices.Contains(s.used, d) && !slices.ContainsFunc(s.used, (*directory).hasDamagedKeys) {
			line += "; not needed"
		}
		lines = append(append(lines, line), d.describeDamage()...)
	}
	for _, err := range s.skipped {
		lines = append(lines, fmt.Sprintf("skipped a directory that cannot be read: %v", err))
	}
	return lines
}

func (d *directory) hasDamagedKeys() bool { return len(d.DamagedKeys()) > 0 }

func (d *directory) describeDamage() (lines []string) {
	if d.hasDamagedKeys() {
		lines = append(lines, fmt.Sprintf("%s: keys with a damaged value: %d", d.path, len(d.DamagedKeys())))
	}
	if !d.isWhole() {
		lines = append(lines, fmt.Sprintf("%s: records may be missing or outdated: %v", d.path, d.lostState()))
	}
	if len(lines) == 0 && d.Damage() != nil {
		lines = append(lines, fmt.Sprintf("%s: the damage affects no key: %v", d.path, d.Damage()))
	}
	return lines
}

func (s *Survivors) roleOf(d *directory) string {
	switch {
	case s.isVoter(d) && d.hasMerged(s.newest):
		return "a member"
	case s.newest.Has(d.Self()):
		return "a member that has not merged"
	case d.config.Epoch == 0 && !d.isWhole():
		return "a node whose role is unknown"
	case !d.hasRecords:
		return "a node without keys"
	case d.isRetired() || d.config.Has(d.Self()) || d.config.Has(d.Self().Placeholder()):
		return "a former member"
	}
	return "a standby"
}

// MayLackUnnamedKeys reports whether the only directory with keys has lost some of its state. No
// other one can then supply or name the keys in that part.
func (s *Survivors) MayLackUnnamedKeys() bool {
	withKeys := slices.DeleteFunc(slices.Clone(s.all), func(d *directory) bool { return !d.hasRecords && d.isWhole() })
	return !s.isComplete && len(withKeys) == 1 && !withKeys[0].isWhole()
}

// HasAllWrites reports whether the directories show that no acknowledged write is missing. named is
// as for Verdict.
func (s *Survivors) HasAllWrites(named int) bool { return s.isComplete && named == 0 }

// Verdict returns lines that state what a backup of the directories may lack or wrongly contain.
// named is the number of keys that were reported with a Doubt.
func (s *Survivors) Verdict(named int) []string {
	const unacknowledged = "the backup may contain writes and deletes that were never acknowledged"
	var lines []string
	switch gap := s.findGap(s.votersThat(func(*directory) bool { return true })); {
	case s.HasAllWrites(named):
		return []string{
			"no acknowledged write is missing, unless a directory is an outdated copy: these members intersect every quorum",
			unacknowledged,
		}
	case s.isComplete:
		lines = []string{"acknowledged writes may be missing, but only for the keys that are named above"}
	case gap == "":
		lines = []string{
			"acknowledged writes may be missing: these members intersect every quorum, but too many have lost records",
			"if each directory that had a write has lost it, its key is absent, has an older value, or returns although it was deleted",
		}
	default:
		lines = []string{
			"acknowledged writes may be missing: " + gap,
			"if only other nodes stored a write, its key is absent, has an older value, or returns although it was deleted",
		}
	}
	lines = append(lines, "a transaction with such a write may be saved in part", unacknowledged)
	isPresent := func(member paxos.NodeID) bool {
		return slices.ContainsFunc(s.all, func(d *directory) bool { return d.Self() == member })
	}
	if absent := slices.DeleteFunc(s.newest.Acceptors(), isPresent); len(absent) > 0 {
		lines = append(lines, "if you can, add the directories of "+strings.Join(paxos.Names(absent), ", "))
	}
	return lines
}
