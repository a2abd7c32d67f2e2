package paxos

import "slices"

// Lineage summarizes the entries that precede one that a Swap or a Delete created. It is immutable.
type Lineage struct {
	// Since is the first rev of the tenure that the entry continues; zero if the entry begins a
	// tenure.
	Since Rev
	// Ancestors has the last earlier rev of each proposer, newest first, and at most MaxAncestors
	// of them. It omits no proposer that created an earlier entry above Horizon. A retried
	// operation finds its own rev here if it took effect.
	Ancestors []Rev
	Horizon   Ballot
}

// MaxAncestors is the number of proposers that a Lineage names.
const MaxAncestors = 8

// Equal reports whether two lineages, which may be nil, have the same content.
func (l *Lineage) Equal(o *Lineage) bool {
	return l == o || l != nil && o != nil && l.Since == o.Since && l.Horizon == o.Horizon && slices.Equal(l.Ancestors, o.Ancestors)
}

// Since returns the first rev of the tenure of e. A tenure is a run of entries in which each was
// swapped in with the ties of the one before, apart from a later deadline. Holders and ties to keys
// last as long as the tenure does.
//
// Code that asks whether a holder still has a key must use Since or Covers, never Rev.
func (e *Entry) Since() Rev {
	if e.Lineage == nil || e.Lineage.Since.IsZero() {
		return e.Rev
	}
	return e.Lineage.Since
}

// Covers reports whether e is live, and is the chosen entry rev or continues its tenure. e may be
// nil.
func (e *Entry) Covers(rev Rev) bool { return e.Live() && !rev.Less(e.Since()) && !e.Rev.Less(rev) }

// Supersedes reports whether e, once it is chosen, proves that the tenure of rev has ended.
func (e *Entry) Supersedes(rev Rev) bool { return rev.Less(e.Since()) }

// Forever is a deadline that never passes: a Unix time in milliseconds at the end of the year 9999.
// It is not a whole second or the last millisecond, which programs use as deadlines of their own.
const Forever = 253402300799001

// Mutable is the tie of an entry that has no other, and can be swapped and deleted anyway. It is
// encoded as a deadline, so that nodes of every version store it.
var Mutable = Tie{Kind: TieTime, Deadline: Forever}

// MutableTies is shared by the entries whose only tie is Mutable. It must not be modified.
var MutableTies = []Tie{Mutable}

// IsMutable reports whether t is Mutable. No other deadline or TTL reaches Forever.
func (t *Tie) IsMutable() bool { return t.Kind == TieTime && t.Deadline == Forever }

// Deadline returns the earliest deadline among ties, or Forever if there is none before that.
func Deadline(ties []Tie) int64 {
	until := int64(Forever)
	for i := range ties {
		if ties[i].Kind == TieTime {
			until = min(until, ties[i].Deadline)
		}
	}
	return until
}

// HasLineage reports whether the record has an entry with a lineage, which needs CapSwap on the
// wire and format 4 on disk.
func (r KeyRecord) HasLineage() bool { return r.Held.Entry != nil && r.Held.Entry.Lineage != nil }
