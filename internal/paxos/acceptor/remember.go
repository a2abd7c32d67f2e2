package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos"

// A member stores each small mutable entry once: its acceptor remembers the last chosen one, and
// the read cache has no copy. A remembered entry may be outdated, so it serves only stale reads and
// guesses of a rev. No promise, vote or write depends on it. The rules are those of the read cache:
//
//  1. An entry is remembered only after the node has learned that its current cluster chose it.
//  2. It outlasts later votes, which may never be chosen, and intents, which stale reads ignore.
//  3. It is forgotten when the node learns any other later entry, even one that the acceptor
//     has missed.
//  4. It is forgotten when the cluster changes: see demoteVotes and wipe.
//
// The acceptor also remembers each stub, whatever its ties, so that stale reads outlast an
// eviction. See replaced.go for its value after a later vote.

// Remember applies these rules to an entry that the node has learned. It reports whether Remembered
// now returns that entry or a later one. A permanent stub becomes final instead.
func (a *Acceptor) Remember(cfg *paxos.Config, l *paxos.Learned) bool {
	if l.Final { // chosen has applied them
		return false
	}
	if l.Found && l.Cluster == cfg.Cluster && a.remembers(l.Key, l.Entry.Rev) { // as after most reads
		return true
	}
	if l.Cluster != cfg.Cluster || l.Entry.IsIntent() {
		return false
	}
	if len(l.Entry.Ties) == 0 && a.hasStub(l.Key) && a.Holds(l.Key, l.Entry.Rev) != nil {
		a.markFinal(l.Key)
		l.Final = true
		return false
	}
	switch at := a.locate(l.Key); {
	case at.at == 0:
		return false
	case at.isPacked():
		at.record = nil // the copy would keep the old flag
		return at.in.remember(at.at-1, l.Entry.Rev)
	}
	r := a.read(l.Key)
	remembers := a.remember(r, l.Entry.Rev)
	a.packLater(r)
	return remembers
}

// remember is Remember for an open record.
func (a *Acceptor) remember(r *record, chosen paxos.Rev) bool {
	if r.remembered != nil && r.remembered.Rev.Less(chosen) {
		a.forget(r)
	}
	if e := r.held.Entry; r.remembered == nil && e != nil && e.Rev == chosen && (e.IsStub() || paxos.PacksMutable(r.key, e)) {
		r.remembered = e
	}
	return r.remembered != nil
}

// forget removes the remembered entry of an open record.
func (a *Acceptor) forget(r *record) {
	if r.remembered.IsStub() {
		a.stubs.replaced.remove(r.key)
	}
	r.remembered = nil
}

// remembers reports whether the remembered entry of a key has a rev. It decodes no entry.
func (a *Acceptor) remembers(key paxos.Key, rev paxos.Rev) bool {
	if at := a.locate(key); at.isPacked() {
		return at.has(rowRemembered) && at.in.rev(at.at-1) == rev
	}
	r := a.read(key)
	return r != nil && r.remembers(rev)
}

// remembers reports whether the remembered entry has a rev.
func (r *record) remembers(rev paxos.Rev) bool { return r.remembered != nil && r.remembered.Rev == rev }

// remember is Remember for the row at place.
func (s *rows) remember(place uint32, chosen paxos.Rev) bool {
	flags := s.flags(place)
	switch rev := s.rev(place); {
	case rev.Less(chosen):
		*flags &^= rowRemembered
	case rev == chosen && *flags&rowMutable != 0:
		*flags |= rowRemembered
	}
	return *flags&rowRemembered != 0
}

// Remembered returns the last entry of key that is known to be chosen, if it is small and mutable
// or a stub, and nil otherwise.
func (a *Acceptor) Remembered(key paxos.Key) *paxos.Entry {
	if r := a.read(key); r != nil {
		return r.remembered
	}
	return nil
}

// WholeRemembered is WholeOrStub for the result of Remembered.
func (a *Acceptor) WholeRemembered(key paxos.Key) *paxos.Entry {
	if at := a.locate(key); at.isPacked() && at.has(rowRemembered) {
		return a.WholeEntry(key)
	}
	return a.WholeOrStub(key, a.Remembered(key))
}

// HeldOrRemembered is Holds, but also finds the remembered entry.
func (a *Acceptor) HeldOrRemembered(key paxos.Key, rev paxos.Rev) *paxos.Entry {
	if e := a.Remembered(key); e != nil && e.Rev == rev {
		return e
	}
	return a.Holds(key, rev)
}
