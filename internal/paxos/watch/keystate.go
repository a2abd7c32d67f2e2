package watch

import "github.com/paxoskv/paxoskv/internal/paxos"

// keyState is the last reported state of a key.
type keyState struct {
	// entry is the newest known entry, live or a tombstone. It is a stub if its value is long.
	entry *paxos.Entry
	// inferred marks a tombstone that was not chosen but stands for a read that found nothing. Its
	// Prev is the last known live entry, and an entry below its Rev may be stale. An entry with
	// exactly that rev is not stale: it belongs to a put at the reader's ballot, or at a ballot
	// that a member had promised at the time of the read.
	inferred bool
}

// live reports whether the key has a value.
func (k keyState) live() bool { return k.entry.Live() }

// rev returns the rev of the newest known entry. An entry at or below it is stale.
func (k keyState) rev() paxos.Rev {
	switch {
	case k.entry == nil:
		return paxos.Rev{}
	case k.inferred:
		return k.entry.Prev
	}
	return k.entry.Rev
}

// floor returns a bound at or above rev. An entry at or above floor is new; one between rev and
// floor may be stale.
func (k keyState) floor() paxos.Rev {
	if k.entry == nil {
		return paxos.Rev{}
	}
	return k.entry.Rev
}

// floorAfterEviction returns the floor that the slot needs when the key's state is evicted, so that
// its newest entry also counts as stale.
func (k keyState) floorAfterEviction() paxos.Rev {
	if k.inferred {
		return k.floor()
	}
	return paxos.Rev{Counter: k.floor().Counter + 1}
}
