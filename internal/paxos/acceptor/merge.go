package acceptor

import (
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// unlimited is a size limit that no state reaches.
const unlimited = int(^uint(0) >> 1)

// State returns the complete current state of a slot.
func (a *Acceptor) State(index int) paxos.SlotState {
	return a.part(paxos.Place{Slot: index}, unlimited)
}

// Chunk returns about room bytes of state for a merge, starting at from and ending before the slot
// until, and the position of the next chunk. It includes at least one record if there are any, so
// it exceeds room by at most one record.
func (a *Acceptor) Chunk(from paxos.Place, until, room int) (states []paxos.SlotState, next paxos.Place) {
	for next = from; next.Slot < until && room > 0; {
		st := a.part(next, room)
		for i := range st.Records {
			r := &st.Records[i]
			r.Held.Entry = a.Require(r.Key, r.Held.Entry)
		}
		if len(st.Records) > 0 || !a.slot(next.Slot).floor.IsZero() || !st.Collected.IsZero() {
			states = append(states, st)
			room -= st.Weight()
		} else if st.Reserved != 0 { // not counted against room, as very many slots may be like this
			states = append(states, st)
		}
		if st.To != "" {
			return states, paxos.Place{Slot: st.Slot, Key: st.To}
		}
		next = paxos.Place{Slot: st.Slot + 1}
	}
	return states, next
}

// part returns the current state of a slot from a key on, limited to about room bytes but
// with at least one record. Every part has the current floor and collected of the slot:
// see Merge.
func (a *Acceptor) part(from paxos.Place, room int) paxos.SlotState {
	s := a.slot(from.Slot)
	st := paxos.SlotState{Slot: from.Slot, From: from.Key, Floor: s.floor, Collected: s.collected}
	if a.hasUnrecordedPromises() {
		st.Floor, st.Reserved = paxos.Ballot{}, max(a.promisedBelow.Counter, s.floor.Counter+1)
	}
	g := a.records[from.Slot%groups]
	first := g.smallest(from.Slot, from.Key, room/paxos.MinWeight+2)
	st.Records = make([]paxos.KeyRecord, 0, len(first))
	var memory copies
	for i, k := range first {
		kr := g.copy(k, &memory)
		kr.Promised = paxos.MaxBallot(kr.Promised, a.promisedBelow)
		room -= kr.Weight()
		if room < 0 && i > 0 {
			st.To = k.key
			break
		}
		st.Records = append(st.Records, kr)
	}
	return st
}

// keyed is a key with the reference to its record.
type keyed struct {
	key paxos.Key
	at  ref
}

// smallest returns the first limit records of a slot from the key from on, in key order. A slot may
// have far more records than fit into a chunk, so it avoids sorting all of them.
func (s *records) smallest(slot int, from paxos.Key, limit int) []keyed {
	var first []keyed
	var keys containers.StringArena
	full := false
	for at := range s.refs(slot) {
		key := s.keyOf(at, &keys)
		if key < from || full && first[limit-1].key < key {
			continue
		}
		first = append(first, keyed{key, at})
		if len(first)/2 >= limit {
			sortByKey(first)
			first, full = first[:limit], true
		}
	}
	sortByKey(first)
	return first[:min(limit, len(first))]
}

func sortByKey(ks []keyed) {
	slices.SortFunc(ks, func(x, y keyed) int { return strings.Compare(string(x.key), string(y.key)) })
}

// Merge merges another member's state of a slot, or of part of one, read in the given epoch. For
// each key it keeps the higher promise, using the slot's floor for a side without a record, and the
// vote with the higher ballot. A vote taken from the other member is stored as a copy. It also
// keeps the higher floor and collected ballot.
//
// The parts of a slot may be read at different times. Keys are independent Paxos instances, so only
// each key's state must be from a single moment. Each key falls into exactly one part, which has
// its record or else the source's floor at that moment; that is why every part carries the floor. A
// tombstone collected between two parts appears in neither, but the later part's floor includes its
// promise. A part's floor may also raise the promises of keys in other parts that have no record
// here, which is safe because a promise may always be raised.
func (a *Acceptor) Merge(epoch paxos.Epoch, st paxos.SlotState, out *paxos.Output) {
	a.PromiseBelow(st.Reserved)
	for _, kr := range st.Records {
		a.mergeRecord(epoch, kr, out)
	}
	for _, key := range a.keysBelowFloor(st) {
		a.change(paxos.Write{Kind: paxos.WritePromise, Record: paxos.KeyRecord{Key: key, Promised: st.Floor}}, out)
	}
	a.changeSlot(st.Slot, st.Floor, st.Collected, out)
}

// keysBelowFloor returns the sorted keys in the range of st that have no record in st, and a local
// record with a promise below the floor of st.
func (a *Acceptor) keysBelowFloor(st paxos.SlotState) []paxos.Key {
	var keys []paxos.Key
	if st.Floor.IsZero() {
		return nil
	}
	g := a.records[st.Slot%groups]
	var memory containers.StringArena
	for at := range g.refs(st.Slot) {
		promised, _ := g.ballots(at)
		if key := g.keyOf(at, &memory); st.Covers(key) && promised.Less(st.Floor) && !st.Has(key) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func (a *Acceptor) mergeRecord(epoch paxos.Epoch, kr paxos.KeyRecord, out *paxos.Output) {
	if !a.promisedBelow.Less(kr.Promised) {
		kr.Promised = kr.Held.Ballot // promisedBelow already covers the promise
	}
	promised, held := a.ballots(kr.Key)
	mine := paxos.KeyRecord{Key: kr.Key, Promised: paxos.MaxBallot(promised, kr.Promised)}
	switch {
	case kr.Held.Entry != nil && held.Less(kr.Held.Ballot):
		mine.Held = paxos.Held{Ballot: kr.Held.Ballot, Entry: kr.Held.Entry, Epoch: epoch}
		a.change(paxos.Write{Kind: paxos.WriteRecord, Record: mine}, out)
		a.pack(kr.Key)
	case a.locate(kr.Key).at == 0 || promised != mine.Promised:
		a.change(paxos.Write{Kind: paxos.WritePromise, Record: mine}, out)
	}
}

// DemoteVotes turns all votes into copies, which do not prove that an entry was chosen: see
// paxos.Held.Own.
func (a *Acceptor) DemoteVotes(out *paxos.Output) {
	a.change(paxos.Write{Kind: paxos.WriteDemoteVotes}, out)
}

// Snapshot is an acceptor's state for one slot, with its tie states. Two acceptors with equal
// snapshots reply identically to every message about a key of that slot.
type Snapshot struct {
	// State has both the floor and the reservation, unlike the state that a merge reads.
	State paxos.SlotState
	// DroppedPromises reports that the acceptor has deleted a record without an entry.
	DroppedPromises bool
	// Gone lists the watched ties that are gone, sorted.
	Gone []paxos.Tie
	// Nodes holds the creation of each connected node.
	Nodes map[string]uint32
}

// Snapshot returns the snapshot of one slot. Later steps of a do not change the result.
func (a *Acceptor) Snapshot(slot int) Snapshot {
	s := Snapshot{State: a.State(slot), DroppedPromises: a.droppedPromises}
	s.State.Floor, s.State.Reserved = a.slot(slot).floor, a.promisedBelow.Counter
	for i := range s.State.Records {
		r := &s.State.Records[i]
		r.Held.Entry = a.WholeOrStub(r.Key, r.Held.Entry)
	}
	s.Nodes, s.Gone = a.Ties.Snapshot()
	return s
}

// Restore replaces the acceptor's state with s. The acceptor must have no state in any other slot.
func (a *Acceptor) Restore(s Snapshot) {
	var out paxos.Output
	a.last, a.recent = location{}, containers.Queue[paxos.Key]{}
	a.intents = containers.Map[paxos.Key, *paxos.Entry]{}
	a.tombstones, a.promises, a.droppedPromises = recordList{}, recordList{}, s.DroppedPromises
	a.uncommitted = containers.Map[paxos.Key, uint32]{}
	a.stubs.damage = damage{}
	a.Ties.RestoreNodes(s.Nodes)
	a.slots[s.State.Slot] = &slot{floor: s.State.Floor, collected: s.State.Collected}
	a.promisedBelow = paxos.Ballot{Counter: s.State.Reserved}
	a.digest, a.promiseBound = paxos.Digest{}, s.State.Reserved
	a.observePromise(s.State.Floor)
	a.records, a.open, a.indexes = [groups]*records{}, openRecords{}, indexes{}
	for _, kr := range s.State.Records {
		a.apply(paxos.Write{Kind: paxos.WriteRecord, Record: kr}, &out)
		a.apply(paxos.Write{Kind: paxos.WriteProvisional, Record: kr}, &out)
	}
	a.Ties.RestoreGone(s.Gone)
}
