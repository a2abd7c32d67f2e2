package salvage

import (
	"context"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file derives the entry of a key from its records, as a round does from its promises.

// eachKey calls f once for each key of which a directory has a record.
func (s *Survivors) eachKey(ctx context.Context, f func(paxos.Key) error) error {
	for i, d := range s.used {
		err := d.EachKey(func(key paxos.Key) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			for _, earlier := range s.used[:i] {
				if isVisited, err := earlier.Has(key); isVisited || err != nil {
					return err
				}
			}
			return f(key)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// A record is what one directory stores for a key.
type record struct {
	paxos.KeyRecord
	from *directory
}

func (r record) isEmpty() bool { return r.Held.Entry == nil && r.Provisional == nil }

// ballot returns the ballot of the last vote of either kind.
func (r record) ballot() paxos.Ballot {
	if r.Provisional != nil {
		return r.Provisional.Entry.Rev
	}
	return r.Held.Ballot
}

// latest returns the entry or tombstone of a key, or nil.
func (s *Survivors) latest(key paxos.Key) (*paxos.Entry, Doubt, error) {
	var records []record
	var lacking []*directory
	for _, d := range s.used {
		stored, err := d.Record(key)
		if err != nil {
			return nil, "", fmt.Errorf("%s: %w", d.path, err)
		}
		if r := (record{stored, d}); r.isEmpty() {
			lacking = append(lacking, d)
		} else {
			records = append(records, r)
		}
	}
	held, doubt := s.highest(records)
	if !held.Entry.Live() || slices.ContainsFunc(records, func(r record) bool { return s.isVoter(r.from) }) {
		return held.Entry, doubt, nil
	}
	// Collections do not wait for the nodes that have this key. The others have either missed it,
	// or collected its tombstone. A node that has merged since cannot have missed it.
	for _, d := range lacking {
		if !held.Ballot.Less(d.Collected(key)) {
			continue
		}
		precedesMerge := func(r record) bool { return r.ballot() == held.Ballot && r.from.lastEpoch() < d.mergedEpoch() }
		if slices.ContainsFunc(records, precedesMerge) {
			return nil, "", nil
		}
		doubt = maybeDeleted
	}
	return held.Entry, doubt, nil
}

// highest returns the vote with the highest ballot. Enough provisional votes count as one. Fewer
// count too if the lost members may have had the rest, unless their proposer had missed the vote
// that they would replace.
func (s *Survivors) highest(records []record) (paxos.Held, Doubt) {
	var safe paxos.Held
	for _, r := range records {
		held := r.Held
		if v := r.Provisional; v != nil && countProvisional(records, v.Entry.Rev) >= v.Need {
			held = paxos.Held{Ballot: v.Entry.Rev, Entry: v.Entry}
		}
		if safe.Ballot.Less(held.Ballot) {
			safe = held
		}
	}
	if s.isComplete() {
		return safe, ""
	}
	likely, doubt := safe, Doubt("")
	for _, r := range records {
		e := r.Provisional.Proposed()
		if e != nil && likely.Ballot.Less(e.Rev) && mayFollow(e, safe.Entry) {
			likely, doubt = paxos.Held{Ballot: e.Rev, Entry: e}, maybeUnchosen
		}
	}
	return likely, doubt
}

// mayFollow reports whether e can descend from an earlier entry, which may be nil.
func mayFollow(e, earlier *paxos.Entry) bool {
	return earlier == nil || !e.Prev.Less(earlier.Rev) || earlier.Tombstone && e.Prev.IsZero()
}

func countProvisional(records []record, at paxos.Ballot) (count int) {
	for _, r := range records {
		if r.Provisional.IsAt(at) {
			count++
		}
	}
	return count
}

// latestEntry is latest without the doubt.
func (s *Survivors) latestEntry(key paxos.Key) (*paxos.Entry, error) {
	e, _, err := s.latest(key)
	return e, err
}
