package salvage

import (
	"errors"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file decides for one key which directories count, and what damage leaves open.

// A finding is what the directories show of a key.
type finding struct {
	// entry is the latest entry or tombstone, or nil. It is lost if no directory has its value.
	entry *paxos.Entry
	doubt Doubt
	// isProven reports that entry is the last chosen one, or a successor.
	isProven bool
}

func (f finding) lacksValue() bool { return f.entry.Live() && f.entry.IsLost() }

// A record is what one directory stores for a key.
type record struct {
	paxos.KeyRecord
	from *directory
	// isUnreadable reports that damage hides a vote of this key. KeyRecord has the intact ones.
	isUnreadable bool
}

func (r record) isEmpty() bool { return r.Held.Entry == nil && r.Provisional == nil }

// isExact reports whether the record, or its absence, is what its node has stored last.
func (r record) isExact() bool { return !r.isUnreadable && r.from.isWhole() }

// entryAt returns the entry of either vote that has a rev, or nil.
func (r record) entryAt(rev paxos.Rev) *paxos.Entry {
	for _, e := range []*paxos.Entry{r.Held.Entry, r.Provisional.Proposed()} {
		if e != nil && e.Rev == rev {
			return e
		}
	}
	return nil
}

func readRecords(key paxos.Key, from []*directory) (all []record, _ error) {
	for _, d := range from {
		stored, err := d.Record(key)
		if err != nil && !errors.Is(err, disk.ErrDamaged) {
			return nil, fmt.Errorf("%s: %w", d.path, err)
		}
		all = append(all, record{stored, d, err != nil})
	}
	return all, nil
}

// latest returns the latest entry of a key.
func (s *Survivors) latest(key paxos.Key) (finding, error) {
	if s.isComplete {
		records, err := readRecords(key, s.used)
		found := s.derive(key, records, true)
		if err != nil || !found.lacksValue() && !slices.ContainsFunc(records, func(r record) bool { return r.isUnreadable }) {
			return found, err
		}
	}
	records, err := readRecords(key, s.all)
	if err != nil {
		return finding{}, err
	}
	found, isProven := s.prove(key, records)
	if !isProven {
		found = s.estimate(key, records)
	}
	return s.supplyValue(key, found, records), nil
}

// estimate derives the entry from all records. It is in doubt if damage has visibly hit this key,
// and the other voters do not intersect every quorum. That trusts the records of directories that
// are not whole, or else all keys would be in doubt.
func (s *Survivors) estimate(key paxos.Key, records []record) finding {
	found := s.derive(key, records, false)
	isHit := func(r record) bool {
		return r.isUnreadable || found.entry.Live() && r.isEmpty() && !r.from.isWhole() && s.isVoter(r.from)
	}
	_, intersect := s.votesOf(records, func(r record) bool { return !isHit(r) })
	switch {
	case intersect || !slices.ContainsFunc(records, isHit):
	case found.entry == nil:
		found.doubt = lostRecord
	default:
		found.doubt = maybeOutdated
	}
	return found
}

// supplyValue takes the value of a lost entry from any record of its rev. If none has it, it passes
// over the entry only if the other voters prove that it was not chosen.
func (s *Survivors) supplyValue(key paxos.Key, found finding, records []record) finding {
	for others := records; found.lacksValue(); {
		rev := found.entry.Rev
		for _, r := range records {
			if e := r.entryAt(rev); e != nil && !e.IsLost() {
				found.entry = found.entry.WithValue(e.Value)
				return found
			}
		}
		others = slices.DeleteFunc(slices.Clone(others), func(r record) bool { return r.entryAt(rev) != nil })
		earlier, isProven := s.prove(key, others)
		if !isProven {
			found.doubt = lostValue
			return found
		}
		found = earlier
	}
	return found
}

// prove derives the entry from the exact records of the voters, if those intersect every quorum.
func (s *Survivors) prove(key paxos.Key, records []record) (_ finding, isProven bool) {
	votes, intersect := s.votesOf(records, record.isExact)
	if !intersect {
		return finding{}, false
	}
	return s.derive(key, votes, true), true
}

// votesOf returns the matching records of voters, and whether those intersect every quorum.
func (s *Survivors) votesOf(records []record, matches func(record) bool) (votes []record, intersect bool) {
	var voters []*directory
	for _, r := range records {
		if matches(r) && s.isVoter(r.from) {
			votes, voters = append(votes, r), append(voters, r.from)
		}
	}
	return votes, s.findGap(voters) == ""
}
