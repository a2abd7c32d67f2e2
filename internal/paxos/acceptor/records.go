package acceptor

import (
	"iter"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// records stores the records of a group of hash slots under one index. Most keys have an
// entry that no tie can end, and their records are packed into rows of bytes, which take a fraction
// of the memory and need no scanning by the garbage collector. The other records are open: ordinary
// structs.
type records struct {
	rows
	open *openRecords
	// index is a hash table with linear probing. An element has the low 32 bits of the key's hash
	// in its upper half, and the ref of the record in its lower half. Zero marks a free element.
	index []uint64
	// used counts the elements that are not free, and live those with a record.
	used, live int
}

// groups is the number of slot groups, each with its own index and pages. A new record writes to
// three places in its group. With many groups those would rarely be in the CPU cache; with few, an
// index would take long to rebuild.
const groups = 64

// ref locates a record: its row position plus 1 if it is packed, or its number with the isOpen bit.
type ref = uint32

const (
	// isOpen marks the ref of an open record.
	isOpen = 1 << 31
	// removed marks a deleted element, so that probing continues past it.
	removed = 1<<32 - 1
)

// find returns the element of a key in the index, or nil.
func (s *records) find(key paxos.Key, hash uint64) *uint64 {
	if s.live == 0 {
		return nil
	}
	half, mask := uint32(hash), len(s.index)-1
	for i := int(half/groups) & mask; s.index[i] != 0; i = (i + 1) & mask {
		if x := s.index[i]; uint32(x>>32) == half && s.holds(ref(x), key) {
			return &s.index[i]
		}
	}
	return nil
}

// holds reports whether the record at at belongs to key.
func (s *records) holds(at ref, key paxos.Key) bool {
	switch {
	case at == removed:
		return false
	case at&isOpen != 0:
		return s.open.get(at).key == key
	}
	return s.has(at-1, key)
}

// at returns a record. If it is packed, this is a copy.
func (s *records) at(at ref) *record {
	if at&isOpen != 0 {
		return s.open.get(at)
	}
	return s.read(at - 1)
}

// keyOf returns the key of a record. The key of a packed record is copied into memory.
func (s *records) keyOf(at ref, memory *containers.StringArena) paxos.Key {
	if at&isOpen != 0 {
		return s.open.get(at).key
	}
	return paxos.Key(memory.Add(s.appendKey(make([]byte, 0, keyBufferBytes), at-1)))
}

// copies is an arena for record copies that share a lifetime.
type copies struct {
	values  containers.StringArena
	entries []paxos.Entry
}

// copy returns a record as a KeyRecord. A packed record is decoded into memory.
func (s *records) copy(k keyed, memory *copies) paxos.KeyRecord {
	if k.at&isOpen != 0 {
		r := s.open.get(k.at)
		return paxos.KeyRecord{Key: k.key, Promised: r.promised, Held: r.held, Provisional: r.provisional}
	}
	if len(memory.entries) == 0 {
		memory.entries = make([]paxos.Entry, 32)
	}
	var r record
	e := &memory.entries[0]
	memory.entries = memory.entries[1:]
	e.Value = paxos.Value(memory.values.Add(s.readTo(k.at-1, &r, e)))
	return paxos.KeyRecord{Key: k.key, Promised: r.promised, Held: r.held}
}

// ballots returns the promise of a record and the ballot of its vote, without a copy.
func (s *records) ballots(at ref) (promised, held paxos.Ballot) {
	if at&isOpen != 0 {
		r := s.open.get(at)
		return r.promised, r.held.Ballot
	}
	return s.rows.ballots(at - 1)
}

// add adds an open record for a key that has no record, and returns its ref.
func (s *records) add(r *record, hash uint64) ref {
	if s.used >= len(s.index)/4*3 {
		s.rebuild()
	}
	at := s.open.add(r)
	s.insert(uint32(hash), at)
	s.live++
	return at
}

func (s *records) insert(half uint32, at ref) {
	mask := len(s.index) - 1
	i := int(half/groups) & mask
	for s.index[i] != 0 {
		i = (i + 1) & mask
	}
	s.index[i] = uint64(half)<<32 | uint64(at)
	s.used++
}

// pack packs an open record, and reports whether there was room.
func (s *records) pack(r *record, hash uint64) bool {
	if s.excess() > 8*len(s.index) { // amortizes the rebuild, whose cost is linear in the rows and the index
		s.rebuild()
	}
	place, ok := s.write(r)
	if !ok {
		return false
	}
	s.open.remove(s.move(r.key, hash, place+1))
	return true
}

// unpack replaces a packed record with its decoded copy r, and returns the new ref.
func (s *records) unpack(r *record, hash uint64) ref {
	at := s.open.add(r)
	s.obsolete += len(s.encoded(s.move(r.key, hash, at) - 1))
	return at
}

// remove removes an open record.
func (s *records) remove(key paxos.Key, hash uint64) {
	s.open.remove(s.move(key, hash, removed))
	s.live--
	if containers.Sparse(2*s.live, len(s.index)) {
		s.rebuild()
	}
}

// move sets the ref of a key's record, and returns the previous one.
func (s *records) move(key paxos.Key, hash uint64, to ref) (from ref) {
	x := s.find(key, hash)
	from = ref(*x)
	*x = *x>>32<<32 | uint64(to)
	return from
}

// excess returns by how many bytes the obsolete rows exceed a fifth of all rows.
func (s *records) excess() int { return s.obsolete - s.written/5 }

// rebuild creates a new index that is at most half full. If there is an excess, it also compacts
// the pages.
func (s *records) rebuild() {
	old, size := *s, 8
	for size < 2*s.live {
		size *= 2
	}
	s.index, s.used = make([]uint64, size), 0
	sparse := s.excess() > 0
	if sparse {
		s.rows = rows{dictionary: old.dictionary}
	}
	for _, x := range old.index {
		at := ref(x)
		if x == 0 || at == removed {
			continue
		}
		if sparse && at&isOpen == 0 {
			place, _ := s.rows.add(old.encoded(at - 1))
			at = place + 1
		}
		s.insert(uint32(x>>32), at)
	}
}

// refs yields the refs of the records of a hash slot, in no particular order, and the low halves of
// their keys' hashes. The probe sequences of a slot's keys start at every 16th position of the
// index, so only those sequences are scanned.
func (s *records) refs(slot int) iter.Seq2[ref, uint32] {
	return func(yield func(ref, uint32) bool) {
		if s == nil || s.live == 0 {
			return
		}
		mask := len(s.index) - 1
		for first := slot / groups & mask; first <= mask; first += paxos.Slots / groups {
			for i := first; s.index[i] != 0; i = (i + 1) & mask {
				x := s.index[i]
				if int(x>>32/groups)&mask == first && ref(x) != removed && int(x>>32%paxos.Slots) == slot && !yield(ref(x), uint32(x>>32)) {
					return
				}
			}
		}
	}
}

// demoteVotes turns all votes into copies that are not known to be chosen.
func (s *records) demoteVotes() {
	for _, x := range s.index {
		switch at := ref(x); {
		case x == 0 || at == removed:
		case at&isOpen != 0:
			r := s.open.get(at)
			r.held.Own, r.final, r.remembered = false, false, nil
		default:
			s.rows.demoteVote(at - 1)
		}
	}
}

// openRecords stores an acceptor's unpacked records by number.
type openRecords struct {
	records []*record
	free    []ref
}

func (o *openRecords) get(at ref) *record { return o.records[at&^isOpen] }

func (o *openRecords) add(r *record) (at ref) {
	if n := len(o.free); n > 0 {
		at, o.free = o.free[n-1], o.free[:n-1]
		o.records[at&^isOpen] = r
		return at
	}
	o.records = append(o.records, r)
	return ref(len(o.records)-1) | isOpen
}

func (o *openRecords) remove(at ref) {
	o.records[at&^isOpen] = nil
	o.free = append(o.free, at)
}
