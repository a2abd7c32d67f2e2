package acceptor

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// location is the result of looking up a key.
type location struct {
	key  paxos.Key
	hash uint64
	slot *slot
	in   *records
	// at is 0 if there is no record.
	at ref
	// record is nil if there is none, or if it has not been read yet. For a packed record it is a
	// copy.
	record *record
	// flags points into the row of a packed record.
	flags *rowFlags
}

// isPacked reports whether the key has a packed record.
func (l *location) isPacked() bool { return l.at != 0 && l.at&isOpen == 0 }

// has reports whether a packed record has a flag.
func (l *location) has(flag rowFlags) bool { return *l.flags&flag != 0 }

// slot is the state shared by all keys of a hash slot.
type slot struct {
	// floor is the promise of every key without a record.
	floor paxos.Ballot
	contents
	// collected is the highest ballot of a tombstone collected here.
	collected paxos.Ballot
	// early is the latest Chosen that arrived before its Accept, or nil. That is rare, and a
	// smaller slot takes fewer misses of the CPU's cache.
	early *paxos.Chosen
}

// slot returns the slot with the given index, and allocates it if necessary.
func (a *Acceptor) slot(index int) *slot {
	if a.slots[index] == nil {
		a.slots[index] = new(slot)
	}
	return a.slots[index]
}

// group returns the records of the group that a slot belongs to, and allocates them if necessary.
func (a *Acceptor) group(slot int) *records {
	g := &a.records[slot%groups]
	if *g == nil {
		*g = &records{rows: rows{dictionary: &a.dictionary}, open: &a.open}
	}
	return *g
}

// locate looks up a key. The result is valid until the next lookup.
func (a *Acceptor) locate(key paxos.Key) *location {
	if a.last.key != key || key == "" {
		a.search(key)
	}
	return &a.last
}

// search sets a.last to the location of a key.
func (a *Acceptor) search(key paxos.Key) {
	l, h := &a.last, paxos.Hash(key)
	index := int(h % paxos.Slots)
	*l = location{} // a literal with the fields would be built on the stack, and copied
	l.key, l.hash, l.slot, l.in = key, h, a.slot(index), a.group(index)
	if x := l.in.find(key, h); x != nil {
		l.at = ref(*x)
	}
	if l.isPacked() {
		l.flags = l.in.flags(l.at - 1)
	}
}

// SlotOf is paxos.SlotOf for a key that the current step looks up anyway.
func (a *Acceptor) SlotOf(key paxos.Key) int { return int(a.locate(key).hash % paxos.Slots) }

// Promised returns the promise for a key: lower ballots are rejected.
func (a *Acceptor) Promised(key paxos.Key) paxos.Ballot {
	kept, _ := a.ballots(key)
	return paxos.MaxBallot(kept, a.promisedBelow)
}

// ballots returns a key's promise, from its record or else its slot's floor, and the ballot of its
// vote.
func (a *Acceptor) ballots(key paxos.Key) (promised, held paxos.Ballot) {
	switch at := a.locate(key); {
	case at.at == 0:
		return at.slot.floor, paxos.Ballot{}
	case at.record != nil:
		return at.record.promised, at.record.held.Ballot
	default:
		return at.in.ballots(at.at)
	}
}

// read returns the record of key, or nil. The caller must not modify it.
func (a *Acceptor) read(key paxos.Key) *record {
	at := a.locate(key)
	if at.record == nil && at.at != 0 {
		at.record = at.in.at(at.at)
	}
	return at.record
}

// modify returns the record of key for modification, unpacking it if necessary. If there is none,
// it creates one with the floor as its promise, which the caller must enlist.
func (a *Acceptor) modify(key paxos.Key) *record {
	r, at := a.read(key), &a.last
	switch {
	case r == nil:
		at.record = a.spare.Take()
		*at.record = record{}
		at.record.key, at.record.promised = key, at.slot.floor
		at.at = at.in.add(at.record, at.hash)
		a.addToIndex(key, at.hash)
	case at.at&isOpen == 0:
		at.at = at.in.unpack(r, at.hash)
	}
	return at.record
}

// drop deletes the record of key, if there is one. The caller must raise the floor first.
func (a *Acceptor) drop(key paxos.Key, out *paxos.Output) {
	if a.read(key) == nil {
		return
	}
	r := a.modify(key) // unpacks it
	a.forget(r)
	a.stubs.damage.remove(key)
	a.retireValue(r, nil)
	a.unlist(r)
	a.account(key, r.held, paxos.Held{})
	e := r.held.Entry
	if e.Live() {
		a.intents.Delete(key)
		a.Ties.Unwatch(key, e, out)
	}
	a.last.in.remove(key, a.last.hash)
	a.removeFromIndex(key, a.last.hash)
	a.shrink()
	a.spare.Keep(r)
	a.last = location{}
	if e != nil {
		a.changes.add(key, nil)
	}
}

// shrink releases the capacity left by a burst of open records. It moves the highest-numbered
// records into the free positions.
func (a *Acceptor) shrink() {
	all := a.open.records
	left := len(all) - len(a.open.free)
	if !containers.Sparse(left, len(all)) {
		return
	}
	free := 0
	for i, r := range all[left:] {
		if r == nil {
			continue
		}
		for all[free] != nil {
			free++
		}
		all[free] = r
		h := paxos.Hash(r.key)
		a.group(int(h%paxos.Slots)).move(r.key, h, ref(free)|isOpen)
		all[left+i] = nil
	}
	a.open.records, a.open.free = slices.Clone(all[:left]), nil
}

// Holds returns the acceptor's entry for key if it is live and has the given rev, and nil
// otherwise. It may be a stub.
func (a *Acceptor) Holds(key paxos.Key, rev paxos.Rev) *paxos.Entry {
	if r := a.read(key); r != nil && r.held.Entry.Live() && r.held.Entry.Rev == rev {
		return r.held.Entry
	}
	return nil
}

// HasLiveEntry reports whether the acceptor stores a live entry for key whose ties all hold.
func (a *Acceptor) HasLiveEntry(now int64, key paxos.Key) bool {
	r := a.read(key)
	return r != nil && r.held.Entry.Live() && a.Ties.Worst(now, r.held.Entry.Ties) == paxos.Holds
}

// Wipe deletes every record, floor and watched tie.
func (a *Acceptor) Wipe(out *paxos.Output) { a.change(paxos.Write{Kind: paxos.WriteWipe}, out) }

func (a *Acceptor) wipe(out *paxos.Output) {
	next := NewAcceptor(a.self)
	next.Ties = a.Ties.Wiped(out)
	next.counter, next.changes = a.counter, a.changes.restarted()
	next.maxRecent, next.applied = a.maxRecent, a.applied
	a.stubs.wipe()
	next.stubs = a.stubs
	*a = *next
}

// Len returns the number of records.
func (a *Acceptor) Len() int {
	n := 0
	for _, g := range a.records {
		if g != nil {
			n += g.live
		}
	}
	return n
}

// Held returns the numbers of records with an entry, of tombstones among them, and of watched ties.
func (a *Acceptor) Held() (records, tombstones, ties int) {
	return a.Len() - len(a.promises.all), len(a.tombstones.all), a.Ties.Len()
}

// Applied returns the number of writes that this incarnation has applied. The records are the same
// for as long as it is.
func (a *Acceptor) Applied() uint64 { return a.applied }

// Overhead returns the number of records that have only a promise, and the size of the change log
// in bytes.
func (a *Acceptor) Overhead() (promises, changes int) {
	if a.changes != nil {
		changes = a.changes.bytes
	}
	return len(a.promises.all), changes
}

// EachStored calls f for each live entry in a hash slot, with the length of its value.
func (a *Acceptor) EachStored(slot int, f func(key paxos.Key, ties []paxos.Tie, valueBytes int)) {
	g := a.records[slot%groups]
	for at := range g.refs(slot) {
		if at&isOpen == 0 { // a packed entry is live
			f(g.key(at-1), tiesOf(*g.flags(at - 1)), g.valueBytes(at-1))
		} else if r := g.open.get(at); r.held.Entry.Live() {
			f(r.key, r.held.Entry.Ties, r.held.Entry.ValueBytes())
		}
	}
}

// Entry returns the entry accepted for key, which may be a stub, or nil.
func (a *Acceptor) Entry(key paxos.Key) *paxos.Entry {
	if r := a.read(key); r != nil {
		return r.held.Entry
	}
	return nil
}

// Latest returns the rev of the entry of key, which may be a tombstone. If there is none, it
// returns the highest ballot of a tombstone that was collected in the key's slot.
func (a *Acceptor) Latest(key paxos.Key) paxos.Ballot {
	if e := a.Entry(key); e != nil {
		return e.Rev
	}
	return a.locate(key).slot.collected
}

// Recorded returns the promise in the record of key, or zero if the key has no record.
func (a *Acceptor) Recorded(key paxos.Key) paxos.Ballot {
	if r := a.read(key); r != nil {
		return r.promised
	}
	return paxos.Ballot{}
}

// Intents returns the accepted entries that are intents. They may be outdated, or never be chosen.
func (a *Acceptor) Intents() map[paxos.Key]*paxos.Entry { return maps.Clone(a.intents.Items) }
