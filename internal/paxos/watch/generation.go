package watch

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Emptying a bucket erases one key, the generation, to which all its entries are tied. The members
// erase the entries afterwards, so for a while their inventories show no change. A get never
// returns such an entry, but a feed reads no key that it already knows. So before a wide subscriber
// receives Current, the feed reads the generation, and refreshes the keys of all others.

// generations is the state of that check.
type generations struct {
	// isGeneration reports whether a tie is to the generation of a bucket. It may be nil.
	isGeneration func(paxos.Tie) bool
	// oldest is a tie to a generation, such that no known live entry belongs to an earlier one. It
	// is zero if none belongs to any.
	oldest paxos.Tie
}

// key returns the key of the generation, or "" if no known entry is tied to it.
func (g *generations) key() paxos.Key { return paxos.Key(g.oldest.Subject) }

// note records the generation of an entry, and returns its rev; zero if the entry has none.
func (g *generations) note(e *paxos.Entry) paxos.Rev {
	if g.isGeneration == nil || !e.Live() {
		return paxos.Rev{}
	}
	i := slices.IndexFunc(e.Ties, g.isGeneration)
	if i < 0 {
		return paxos.Rev{}
	}
	if g.key() == "" || e.Ties[i].Rev.Less(g.oldest.Rev) {
		g.oldest = e.Ties[i]
	}
	return e.Ties[i].Rev
}

// checkGeneration starts a read of the generation if a wide subscriber of the awaited round needs
// one, and reports whether it has. It runs after the round's other refreshes, because those may
// find entries just before they are emptied.
func (f *feed) checkGeneration() bool {
	a := &f.awaiting
	if a.checkedGeneration || f.generations.key() == "" {
		return false
	}
	for s := range a.subscribers {
		if s.wide && s.wantedRound <= a.round {
			a.checkedGeneration = true
			f.awaitRefresh(f.generations.key())
			return true
		}
	}
	return false
}

// onGeneration refreshes the live keys that do not belong to the generation that a get has found,
// which may be none.
func (f *feed) onGeneration(current *paxos.Entry) {
	if current.Covers(f.generations.oldest.Rev) {
		return
	}
	f.generations.oldest = paxos.Tie{}
	for _, keys := range f.known {
		for key, k := range keys {
			rev := f.generations.note(k.entry)
			if !rev.IsZero() && !current.Covers(rev) {
				f.awaitRefresh(key)
			}
		}
	}
}

// awaitRefresh reads a key with a new get, for which the subscribers of the awaited round then
// wait.
func (f *feed) awaitRefresh(key paxos.Key) {
	f.refresh(key).forced = true
	f.awaiting.keys[key] = struct{}{}
}
