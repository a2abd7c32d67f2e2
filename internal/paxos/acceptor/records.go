package acceptor

import (
	"iter"
	"slices"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// records stores the records of a group of hash slots under one index. Most keys have a permanent entry, and
// their records are packed into rows of bytes, which take a fraction of the memory and need no scanning by the
// garbage collector. The other records are open: ordinary structs.
type records struct {
	rows
	open *openRecords
	// index is a hash table with linear probing. An element has the low 32 bits of the key's hash in its upper
	// half, and the ref of the record in its lower half. Zero marks a free element.
	index []uint64
	// used counts the elements that are not free, live those with a record, and packed those with a packed
	// record.
	used, live, packed int
}

// groups is the number of slot groups, each with its own index and pages. A new record writes to three places
// in its group. With many groups those would rarely be in the CPU cache; with few, an index would take long to
// rebuild.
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
	return paxos.Key(memory.Add(s.text(at - 1)))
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
		return paxos.KeyRecord{Key: k.key, Promised: r.promised, Held: r.held}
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
	if s.written > 2*s.packed+s.live/4+8 { // amortizes the rebuild, whose cost is linear in the records
		s.rebuild()
	}
	place, ok := s.write(r)
	if !ok {
		return false
	}
	s.open.remove(s.move(r.key, hash, place+1))
	s.packed++
	return true
}

// unpack replaces a packed record with its decoded copy r, and returns the new ref.
func (s *records) unpack(r *record, hash uint64) ref {
	at := s.open.add(r)
	s.move(r.key, hash, at)
	s.packed--
	return at
}

// remove removes an open record.
func (s *records) remove(key paxos.Key, hash uint64) {
	s.open.remove(s.move(key, hash, removed))
	if s.live--; containers.Sparse(2*s.live, len(s.index)) {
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

// rebuild creates a new index that is at most half full. If most rows are obsolete, it also compacts the pages.
func (s *records) rebuild() {
	old, size := *s, 8
	for size < 2*s.live {
		size *= 2
	}
	s.index, s.used = make([]uint64, size), 0
	sparse := s.written > 2*s.packed
	if sparse {
		s.rows = rows{proposers: old.proposers}
	}
	for _, x := range old.index {
		at := ref(x)
		if x == 0 || at == removed {
			continue
		}
		if sparse && at&isOpen == 0 {
			place, _ := s.write(old.read(at - 1))
			at = place + 1
		}
		s.insert(uint32(x>>32), at)
	}
}

// refs yields the refs of the records of a hash slot, in no particular order. The probe sequences of a slot's
// keys start at every 16th position of the index, so only those sequences are scanned.
func (s *records) refs(slot int) iter.Seq[ref] {
	return func(yield func(ref) bool) {
		if s == nil || s.live == 0 {
			return
		}
		mask := len(s.index) - 1
		for first := slot / groups & mask; first <= mask; first += paxos.Slots / groups {
			for i := first; s.index[i] != 0; i = (i + 1) & mask {
				x := s.index[i]
				if int(x>>32/groups)&mask == first && ref(x) != removed && int(x>>32%paxos.Slots) == slot && !yield(ref(x)) {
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
			r.held.Own, r.final = false, false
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

// proposers interns the proposer IDs of packed ballots as small numbers. Number 0 is the zero NodeID.
type proposers struct {
	all     []paxos.NodeID
	numbers map[paxos.NodeID]uint64
	last    uint64
}

func newProposers() proposers {
	return proposers{all: make([]paxos.NodeID, 1), numbers: make(map[paxos.NodeID]uint64)}
}

func (p *proposers) number(id paxos.NodeID) uint64 {
	switch id {
	case paxos.NodeID{}:
		return 0
	case p.all[p.last]:
		return p.last
	}
	n, ok := p.numbers[id]
	if !ok {
		n = uint64(len(p.all))
		p.all, p.numbers[id] = append(p.all, id), n
	}
	p.last = n
	return n
}

// location is the result of looking up a key.
type location struct {
	key  paxos.Key
	hash uint64
	slot *slot
	in   *records
	// at is 0 if there is no record.
	at ref
	// record is nil if there is none, or if it has not been read yet. For a packed record it is a copy.
	record *record
}

// slot is the state shared by all keys of a hash slot.
type slot struct {
	// floor is the promise of every key without a record.
	floor paxos.Ballot
	// collected is the highest ballot of a tombstone collected here.
	collected paxos.Ballot
	// early is the latest Chosen that arrived before its Accept.
	early paxos.Chosen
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
		*g = &records{rows: rows{proposers: &a.proposers}, open: &a.open}
	}
	return *g
}

// locate looks up a key. The result is valid until the next lookup.
func (a *Acceptor) locate(key paxos.Key) *location {
	if a.last.key != key || key == "" {
		h := paxos.Hash(key)
		index := int(h % paxos.Slots)
		a.last = location{key: key, hash: h, slot: a.slot(index), in: a.group(index)}
		if x := a.last.in.find(key, h); x != nil {
			a.last.at = ref(*x)
		}
	}
	return &a.last
}

// Promised returns the promise for a key: lower ballots are rejected.
func (a *Acceptor) Promised(key paxos.Key) paxos.Ballot {
	kept, _ := a.ballots(key)
	return paxos.MaxBallot(kept, a.promisedBelow)
}

// ballots returns a key's promise, from its record or else its slot's floor, and the ballot of its vote.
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

// modify returns the record of key for modification, unpacking it if necessary. If there is none, it creates
// one with the floor as its promise.
func (a *Acceptor) modify(key paxos.Key) *record {
	r, at := a.read(key), &a.last
	switch {
	case r == nil:
		at.record = a.spare.Take()
		*at.record = record{key: key, promised: at.slot.floor}
		at.at = at.in.add(at.record, at.hash)
		a.promises++
	case at.at&isOpen == 0:
		at.at = at.in.unpack(r, at.hash)
	}
	return at.record
}

// pack packs the record of key if its entry is permanent and small. Pointers to the open record stay readable
// until the next record is created.
func (a *Acceptor) pack(key paxos.Key) {
	at := a.locate(key)
	if at.at&isOpen == 0 || !paxos.Packs(key, a.read(key).held.Entry) || !at.in.pack(at.record, at.hash) {
		return
	}
	a.spare.Keep(at.record)
	a.last = location{}
}

// drop deletes the record of key, if there is one. The caller must raise the floor first.
func (a *Acceptor) drop(key paxos.Key, out *paxos.Output) {
	if a.read(key) == nil {
		return
	}
	r := a.modify(key) // unpacks it
	switch e := r.held.Entry; {
	case e == nil:
		a.promises--
	case e.Tombstone:
		a.tombstones.remove(r)
	default:
		a.ties.unwatch(key, e, nil, out)
	}
	a.last.in.remove(key, a.last.hash)
	a.shrink()
	a.spare.Keep(r)
	a.last = location{}
	a.changes.add(key, nil)
}

// shrink releases the capacity left by a burst of open records. It moves the highest-numbered records into the
// free positions.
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

// Holds returns the acceptor's entry for key if it is live and has the given rev, and nil otherwise.
func (a *Acceptor) Holds(key paxos.Key, rev paxos.Rev) *paxos.Entry {
	if r := a.read(key); r != nil && r.held.Entry.Live() && r.held.Entry.Rev == rev {
		return r.held.Entry
	}
	return nil
}

// HasLiveEntry reports whether the acceptor stores a live entry for key whose ties all hold.
func (a *Acceptor) HasLiveEntry(now int64, key paxos.Key) bool {
	r := a.read(key)
	return r != nil && r.held.Entry.Live() && a.ties.worst(now, r.held.Entry.Ties) == paxos.Holds
}

// Wipe deletes every record, floor and watched tie. A node that becomes a member must start empty.
func (a *Acceptor) Wipe(out *paxos.Output) { a.change(paxos.Write{Kind: paxos.WriteWipe}, out) }

func (a *Acceptor) wipe(out *paxos.Output) {
	for _, g := range a.Watched() {
		out.Watches = append(out.Watches, paxos.MonitorChange{Tie: g, Off: true})
	}
	next := NewAcceptor(a.self)
	next.counter, next.suspicion, next.changes = a.counter, a.suspicion, a.changes.restarted()
	next.ties.nodes, next.ties.everConnected, next.ties.ahead = a.ties.nodes, a.ties.everConnected, a.ties.ahead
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
	return a.Len() - a.promises, len(a.tombstones.all), a.ties.watched.n
}

// Overhead returns the number of records that have only a promise, and the size of the change log in bytes.
func (a *Acceptor) Overhead() (promises, changes int) {
	if a.changes != nil {
		changes = a.changes.bytes
	}
	return a.promises, changes
}

// EachLive calls f with the key and ties of each live entry in a hash slot.
func (a *Acceptor) EachLive(slot int, f func(paxos.Key, []paxos.Tie)) {
	g := a.records[slot%groups]
	for at := range g.refs(slot) {
		if at&isOpen == 0 { // a packed entry is live and has no ties
			f(g.key(at-1), nil)
		} else if r := g.open.get(at); r.held.Entry.Live() {
			f(r.key, r.held.Entry.Ties)
		}
	}
}

// Entry returns the entry accepted for key, or nil.
func (a *Acceptor) Entry(key paxos.Key) *paxos.Entry {
	if r := a.read(key); r != nil {
		return r.held.Entry
	}
	return nil
}

// Recorded returns the promise in the record of key, or zero if the key has no record.
func (a *Acceptor) Recorded(key paxos.Key) paxos.Ballot {
	if r := a.read(key); r != nil {
		return r.promised
	}
	return paxos.Ballot{}
}
