package salvage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file derives the entry of a key from its records, as a round does from its promises.

// eachKey calls f once for each key of which a directory has a record.
func (s *Survivors) eachKey(ctx context.Context, f func(paxos.Key) error) error {
	for i, d := range s.used {
		err := d.EachKey(func(key paxos.Key) error {
			if err := ctx.Err(); err != nil || d.garbled[key] {
				return err
			}
			for _, earlier := range s.used[:i] {
				if isVisited, err := earlier.Has(key); isVisited || err != nil {
					return err
				}
			}
			return f(key)
		})
		if errors.Is(err, disk.ErrDamaged) {
			return fmt.Errorf("%w; this damage has appeared during the backup, so run the command again, which then skips it", err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// ballot returns the ballot of the last vote of either kind.
func (r record) ballot() paxos.Ballot {
	if r.Provisional != nil {
		return r.Provisional.Entry.Rev
	}
	return r.Held.Ballot
}

// derive returns the latest entry in the records of a key. isProven reports that they are exact,
// and from voters that intersect every quorum.
func (s *Survivors) derive(key paxos.Key, records []record, isProven bool) finding {
	held, doubt := highest(records, isProven)
	isCurrent := func(r record) bool { return !r.lacks(held.Ballot) && r.isExact() && s.isVoter(r.from) }
	if !held.Entry.Live() || slices.ContainsFunc(records, isCurrent) {
		return finding{held.Entry, doubt, isProven}
	}
	// Collections do not wait for the nodes that have this entry, or damage has revived it there.
	// The others have either missed or lost it, or collected its tombstone.
	lacking := slices.DeleteFunc(slices.Clone(records), func(r record) bool {
		return !r.lacks(held.Ballot) || r.isUnreadable || !s.mayHaveCollected(r.from, key, held.Ballot)
	})
	switch {
	case len(lacking) == 0:
		return finding{entry: held.Entry, doubt: doubt}
	case s.provesDeletion(held.Ballot, records, lacking):
		return s.derive(key, lacking, false)
	}
	return finding{entry: held.Entry, doubt: maybeDeleted}
}

// epoch returns the last epoch in which that vote may have been stored.
func (r record) epoch() paxos.Epoch {
	if r.Provisional != nil {
		return r.from.lastEpoch()
	}
	return min(r.Held.Epoch, r.from.lastEpoch())
}

// lacks reports whether the record has no vote that precedes a ballot or may descend from its
// entry. A higher provisional vote for a new entry does neither.
func (r record) lacks(ballot paxos.Ballot) bool {
	e := r.Provisional.Proposed()
	return r.Held.Entry == nil && (e == nil || ballot.Less(e.Rev) && e.Prev.IsZero())
}

// provesDeletion reports whether the nodes that lack the entry at a ballot cannot all have missed
// it: one has caught up since it was stored, or one has taken part in the vacating of a seat.
func (s *Survivors) provesDeletion(ballot paxos.Ballot, records, lacking []record) bool {
	var exact []*directory
	for _, r := range lacking {
		if r.isExact() {
			exact = append(exact, r.from)
		}
	}
	return slices.ContainsFunc(records, func(r record) bool {
		hasCaughtUpSince := func(d *directory) bool { return r.epoch() < d.caughtUpEpoch() }
		return r.ballot() == ballot && r.from.isWhole() && (slices.ContainsFunc(exact, hasCaughtUpSince) || s.coversVacancy(exact))
	})
}

// mayHaveCollected reports whether a node may have collected a tombstone of a key above a ballot.
// If damage may have removed the evidence of that, the other directories supply it.
func (s *Survivors) mayHaveCollected(d *directory, key paxos.Key, ballot paxos.Ballot) bool {
	hasCollected := func(d *directory) bool { return ballot.Less(d.Collected(key)) }
	return hasCollected(d) || !d.isWhole() && slices.ContainsFunc(s.all, hasCollected)
}

// highest returns the vote with the highest ballot. Enough provisional votes count as one. Fewer
// count too if the lost members may have had the rest, unless their proposer had missed the vote
// that they would replace.
func highest(records []record, isProven bool) (paxos.Held, Doubt) {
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
	if isProven {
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
