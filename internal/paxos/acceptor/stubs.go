package acceptor

import (
	"cmp"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A persistent acceptor stores a long entry as a stub from the vote on, whether or not the value is
// cached. So code that forgets the value fails without an eviction, too.
//
// Invariants: the value of a vote's stub is in the cache, or in the key's durable vote, unless that
// is damaged. The cache has only the entries of current votes, so a hit spares the decoding of a
// row.

// stubs has the values that the records lack.
type stubs struct {
	// inlineBytes is as in paxos.Timing. Without isOnDisk, the only stubs are those of lost
	// entries.
	inlineBytes int
	isOnDisk    bool
	// cache has the values of votes, and replaced those of replaced.go.
	cache, replaced valueCache
	loan            Loan
	missing         []Missing
	damage          damage
	// discards counts the wipes and discards. Only those let a key return to an earlier ballot.
	discards uint64
}

// Missing is a value that a step has needed, and that is only on the disk.
type Missing struct {
	Key  paxos.Key
	Stub *paxos.Entry
	// The disk has the same record of a vote for as long as these three are unchanged.
	ballot   paxos.Ballot
	discards uint64
	repairs  uint32
}

// Ref identifies the value.
func (m *Missing) Ref() paxos.ValueRef { return paxos.ValueRef{Key: m.Key, Rev: m.Stub.Rev} }

// Loan has the entries that were read for an input, so that it progresses even without a cache. It
// has a lost entry for a damaged value that no node has sent.
type Loan map[paxos.ValueRef]*paxos.Entry

// SetInlineBytes sets the length of the longest value that is never omitted.
func (a *Acceptor) SetInlineBytes(n int) { a.stubs.inlineBytes = n }

// KeepValuesOnDisk makes the acceptor store stubs, and cache up to cacheBytes of their entries.
func (a *Acceptor) KeepValuesOnDisk(cacheBytes int) {
	a.stubs.isOnDisk, a.stubs.cache.maxBytes = true, cacheBytes
	a.stubs.replaced.maxBytes = max(cacheBytes, minReplacedBytes)
}

// wipe removes all values.
func (s *stubs) wipe() {
	s.cache.clear()
	s.replaced.clear()
	s.loan, s.missing = nil, nil
	s.damage = damage{counts: paxos.DamageCounts{Repaired: s.damage.counts.Repaired}}
	s.discards++
}

// stubFor returns what the record of a key stores for e, which may be nil. If that is a stub, it
// pins e until the current write is durable.
func (a *Acceptor) stubFor(key paxos.Key, e *paxos.Entry) *paxos.Entry {
	if e.IsLost() {
		return e.Stub()
	}
	if !a.stubs.isOnDisk || !paxos.NeedsStub(key, e, a.stubs.inlineBytes) {
		return e
	}
	a.stubs.cache.pin(key, e, a.applied)
	return e.Stub()
}

// SetDurable records that the writes up to a result of Applied are durable.
func (a *Acceptor) SetDurable(applied uint64) { a.stubs.cache.unpin(applied) }

// CachedBytes returns the size of the cached entries, including those that wait for the disk.
func (a *Acceptor) CachedBytes() int { return a.stubs.cache.bytes() + a.stubs.replaced.bytes() }

// Share reports whether the entry of a key's vote is cached. If so, the caller can keep it at no
// cost in memory until ReportUnshared outputs it.
func (a *Acceptor) Share(key paxos.Key) bool {
	x := a.stubs.cache.find(key)
	if x != nil {
		x.isShared = true
	}
	return x != nil
}

// ReportUnshared outputs the shared entries that have left the cache since the last call.
func (a *Acceptor) ReportUnshared(out *paxos.Output) {
	if c := &a.stubs.cache; c.unshared != nil {
		out.Unshared, c.unshared = append(out.Unshared, c.unshared...), nil
	}
}

// Resident returns an entry of a key with its value, or nil if the value is not in memory.
func (a *Acceptor) Resident(key paxos.Key, e *paxos.Entry) *paxos.Entry {
	if e = a.WholeOrStub(key, e); e.IsStub() {
		return nil
	}
	return e
}

// WholeOrStub is Resident, but returns the stub if the value is not in memory. That is a lost entry
// if reading it is known to be futile.
func (a *Acceptor) WholeOrStub(key paxos.Key, e *paxos.Entry) *paxos.Entry {
	if !e.IsStub() {
		return e
	}
	return a.stubs.find(key, e)
}

// find is WholeOrStub for a stub.
func (s *stubs) find(key paxos.Key, stub *paxos.Entry) *paxos.Entry {
	if whole := s.cache.getRev(key, stub.Rev); whole != nil {
		return whole
	}
	lent := s.loan[paxos.ValueRef{Key: key, Rev: stub.Rev}]
	switch {
	case lent == nil && !s.isOnDisk:
		return stub.AsLost()
	case lent.IsLost() && !s.damage.keys.Items[key].isUnreadable: // it has been repaired since
		lent = nil
	}
	return cmp.Or(lent, s.replaced.getRev(key, stub.Rev), stub)
}

// isEvicted reports whether a result of WholeOrStub lacks a value that a read may provide.
func isEvicted(e *paxos.Entry) bool { return e.IsStub() && !e.IsLost() }

// Require is WholeOrStub in a step that needs the value. If the result is a stub that is not lost,
// the step must change nothing: see TakeMissing.
func (a *Acceptor) Require(key paxos.Key, e *paxos.Entry) *paxos.Entry {
	if e = a.WholeOrStub(key, e); isEvicted(e) {
		a.stubs.missing = append(a.stubs.missing, a.missing(key, e))
	}
	return e
}

// missing describes the value of a stub as of now.
func (a *Acceptor) missing(key paxos.Key, stub *paxos.Entry) Missing {
	_, held := a.ballots(key)
	return Missing{Key: key, Stub: stub, ballot: held, discards: a.stubs.discards, repairs: a.stubs.damage.repairs[a.SlotOf(key)]}
}

// RequireEntry calls Require, and reports whether the step may continue.
func (a *Acceptor) RequireEntry(key paxos.Key, e *paxos.Entry) bool {
	return !isEvicted(a.Require(key, e))
}

// RequireValue is RequireEntry for the vote of a key.
func (a *Acceptor) RequireValue(key paxos.Key) bool {
	return !a.hasStub(key) || a.RequireEntry(key, a.WholeEntry(key))
}

// IsEvicted reports whether the value of a key's vote is only on the disk.
func (a *Acceptor) IsEvicted(key paxos.Key) bool {
	return a.hasStub(key) && isEvicted(a.WholeEntry(key))
}

// StubWeight returns the WholeWeight of a key's entry if it is stored as a stub, and otherwise 0.
func (a *Acceptor) StubWeight(key paxos.Key) int {
	if !a.hasStub(key) {
		return 0
	}
	return a.WholeEntry(key).WholeWeight()
}

// WholeEntry is WholeOrStub for the entry of a key's vote.
func (a *Acceptor) WholeEntry(key paxos.Key) *paxos.Entry {
	if a.hasStub(key) {
		if whole := a.stubs.cache.get(key); whole != nil {
			return whole
		}
	}
	return a.WholeOrStub(key, a.Entry(key))
}

// hasStub reports whether the entry of a key's vote is a stub. It decodes no row.
func (a *Acceptor) hasStub(key paxos.Key) bool {
	if !a.stubs.isOnDisk && a.stubs.damage.counts.Unrepaired == 0 {
		return false
	}
	if at := a.locate(key); at.isPacked() {
		return at.has(rowStub)
	}
	return a.Entry(key).IsStub()
}

// TakeMissing returns the values that the last step has lacked. If there are any, the caller must
// discard the step's output, and may repeat the step with their Loan.
func (a *Acceptor) TakeMissing() []Missing {
	missing := a.stubs.missing
	a.stubs.missing = nil
	return missing
}

// Complete combines missing values with what the disk has returned for them. An absent value is
// damaged, unless a later write has replaced its record. caches adds the entries to the cache.
func (a *Acceptor) Complete(missing []Missing, values []paxos.Value, caches bool) (loan Loan, damaged []Missing) {
	loan = make(Loan, len(missing))
	for i, m := range missing {
		isCurrent := a.missing(m.Key, m.Stub) == m && a.Holds(m.Key, m.Stub.Rev) != nil
		if len(values[i]) != m.Stub.ValueBytes() {
			if isCurrent {
				damaged = append(damaged, m)
			}
			continue
		}
		whole := m.Stub.WithValue(values[i])
		loan[m.Ref()] = whole
		if caches && isCurrent {
			a.stubs.cache.add(a.read(m.Key).key, whole) // the key of a message shares its memory with others
		}
	}
	for _, m := range damaged {
		a.stubs.damage.markUnreadable(m.Key)
	}
	return loan, damaged
}

// Lend makes the entries of a loan resident until the next call, and returns the previous loan.
func (a *Acceptor) Lend(l Loan) (previous Loan) {
	previous, a.stubs.loan = a.stubs.loan, l
	return previous
}
