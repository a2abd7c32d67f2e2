package acceptor

import (
	"maps"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// unlimited is more room than any state needs.
const unlimited = int(^uint(0) >> 1)

// State returns everything that is held in a slot now.
func (a *Acceptor) State(index int) paxos.SlotState {
	return a.part(paxos.Place{Slot: index}, unlimited)
}

// Chunk returns the state from from to before the slot until, limited to about room
// bytes, and the place where the next piece begins. It has at least one record if there
// are any, so its length is at most room and one record.
func (a *Acceptor) Chunk(from paxos.Place, until, room int) (states []paxos.SlotState, next paxos.Place) {
	for next = from; next.Slot < until && room > 0; {
		st := a.part(next, room)
		if len(st.Records) > 0 || !a.slot(next.Slot).floor.IsZero() || !st.Collected.IsZero() {
			states = append(states, st)
			room -= st.Weight()
		} else if !st.Floor.IsZero() { // what is promised for every key takes no room: there may be very many such slots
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
	st := paxos.SlotState{Slot: from.Slot, From: from.Key, Floor: a.mergedFloor(s), Collected: s.collected}
	g := a.records[from.Slot%groups]
	first := g.smallest(from.Slot, from.Key, room/paxos.LeastWeight+2)
	st.Records = make([]paxos.KeyRecord, 0, len(first))
	var memory copies
	for i, k := range first {
		kr := g.copy(k, &memory)
		kr.Promised = paxos.MaxBallot(kr.Promised, a.promisedBelow)
		if room -= kr.Weight(); room < 0 && i > 0 {
			st.To = k.key
			break
		}
		st.Records = append(st.Records, kr)
	}
	return st
}

// keyed is where the record of a key is.
type keyed struct {
	key paxos.Key
	at  ref
}

// smallest lists, in the order of their keys, the first records of a slot from a key on, at most
// most of them. A slot may hold far more than fit into a piece, so not all are sorted.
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

// Merge merges the state of a slot, or of a part of it, that another member had in the given
// epoch. For each key it takes the higher promise, where the slot's floor counts for a side
// without a record, and the accepted entry with the higher ballot, as a copy if it is not our
// own. It also takes the higher floor and collected.
//
// The parts of a slot may be read at different moments. Rounds on two keys are independent, so
// it is enough if the state of each key is from one moment. Each key is in only one part, with
// its record or, if the source had none at that moment, with the floor that the source had
// then. That is why each part carries the floor. A tombstone that is collected between two
// parts is in neither of them, but its promise is in the floor, which is then higher in the
// later part. A part's floor may also raise promises of keys in other parts that have no
// record here. That does no harm, because a promise may always be higher.
func (a *Acceptor) Merge(epoch paxos.Epoch, st paxos.SlotState, out *paxos.Output) {
	if st.Floor.Proposer.IsZero() { // see mergedFloor
		a.PromiseBelow(st.Floor.Counter)
		st.Floor = paxos.Ballot{}
	}
	for _, kr := range st.Records {
		a.mergeRecord(epoch, kr, out)
	}
	for _, key := range a.keysBelowFloor(st) {
		a.change(paxos.Write{Kind: paxos.WritePromise, Record: paxos.KeyRecord{Key: key, Promised: st.Floor}}, out)
	}
	a.changeSlot(st.Slot, st.Floor, st.Collected, out)
}

// keysBelowFloor lists, in order, the keys of a part that have a record here with a promise below
// the part's floor, and no record in the part.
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
		kr.Promised = kr.Held.Ballot // the rest is promised for every key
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

// DemoteVotes turns all votes into copies: see Held.Own.
func (a *Acceptor) DemoteVotes(out *paxos.Output) {
	a.change(paxos.Write{Kind: paxos.WriteDisown}, out)
}

// Snapshot is everything that an acceptor holds in one slot, and what it knows about
// ties. Two acceptors with equal snapshots answer every message about a key of the slot
// in the same way.
type Snapshot struct {
	State paxos.SlotState
	// Gone are the watched ties that ended for good, sorted.
	Gone []paxos.Tie
	// Nodes holds the creation of each connected node.
	Nodes map[string]uint32
}

// Snapshot reads one slot. Later steps of a do not change the result.
func (a *Acceptor) Snapshot(slot int) Snapshot {
	s := Snapshot{State: a.State(slot), Nodes: maps.Clone(a.ties.nodes)}
	for g, w := range a.ties.watched.all() {
		if w.gone {
			s.Gone = append(s.Gone, g)
		}
	}
	slices.SortFunc(s.Gone, paxos.Tie.Compare)
	return s
}

// Restore sets the content of that slot to s. It is for an acceptor that holds nothing in
// any other slot, such as a new one.
func (a *Acceptor) Restore(s Snapshot) {
	var out paxos.Output
	a.last = location{}
	a.tombstones = tombstones{}
	a.promises = 0
	a.ties = newTies(a.self.Name)
	maps.Copy(a.ties.nodes, s.Nodes)
	a.slots[s.State.Slot] = &slot{floor: s.State.Floor, collected: s.State.Collected}
	a.records, a.open = [groups]*records{}, openRecords{}
	for _, kr := range s.State.Records {
		a.apply(paxos.Write{Kind: paxos.WriteRecord, Record: kr}, &out)
	}
	for _, g := range s.Gone {
		if w := a.ties.watched.get(g); w != nil {
			a.ties.watched.markGone(w)
		}
	}
}
