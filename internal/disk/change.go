package disk

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// change sets the value of a name in the tree. A sealed value is never empty, so an empty one means
// deletion.
type change struct{ name, value []byte }

// size returns the bytes that the change takes in a leaf.
func (c change) size() int64 {
	if len(c.value) == 0 {
		return 0
	}
	return int64(pageElement + len(c.name) + len(c.value))
}

// measure returns the total size of changes, and that of the longest.
func measure(cs []change) (total, longest int64) {
	for _, c := range cs {
		total, longest = total+c.size(), max(longest, c.size())
	}
	return total, longest
}

// changesOf translates writes into changes. whole reports instead that one of the writes cannot be
// journaled and needs a transaction.
func changesOf(ws []paxos.Write) (cs []change, whole bool, err error) {
	cs = make([]change, 0, 2*len(ws))
	for i := range ws {
		if k := ws[i].Kind; k == paxos.WriteDemoteVotes || k == paxos.WriteWipe || k == paxos.WriteSelf {
			return nil, true, nil
		}
		if cs, err = appendChanges(cs, &ws[i]); err != nil {
			return nil, false, err
		}
	}
	return cs, false, nil
}

func appendChanges(cs []change, w *paxos.Write) ([]change, error) {
	switch w.Kind {
	case paxos.WritePromise:
		return appendPromise(cs, w.Record.Key, w.Record.Promised)
	case paxos.WriteRecord:
		return appendRecord(cs, &w.Record)
	case paxos.WriteProvisional:
		return appendProvisional(cs, &w.Record)
	case paxos.WriteDrop:
		return append(cs, removed(w.Record.Key, partHeld), removed(w.Record.Key, partPromise)), nil
	case paxos.WriteSlot:
		v, err := codec.AppendSlot(nil, w.Slot.Floor, w.Slot.Collected)
		name := slotName(w.Slot.Slot)
		return append(cs, change{name, seal(name, v)}), err
	case paxos.WriteMember:
		v, err := codec.AppendMember(nil, w.Member)
		return append(cs, change{memberName, seal(memberName, v)}), err
	}
	return cs, fmt.Errorf("%w: unsupported write kind %d", ErrFormat, w.Kind)
}

// appendPromise adds the change for a promise. It is stored separately from the accepted entry, so
// that a promise does not rewrite a long value.
func appendPromise(cs []change, k paxos.Key, b paxos.Ballot) ([]change, error) {
	name, value := recordName(k, partPromise)
	value, err := codec.AppendBallot(value, b)
	return append(cs, change{name, seal(name, value)}), err
}

// appendRecord adds the changes for a record. The promise is stored only if it is above the
// accepted ballot.
func appendRecord(cs []change, r *paxos.KeyRecord) (_ []change, err error) {
	if r.Held.Entry != nil && r.Promised == r.Held.Ballot {
		cs = append(cs, removed(r.Key, partPromise))
	} else if cs, err = appendPromise(cs, r.Key, r.Promised); err != nil {
		return cs, err
	}
	if r.Held.Entry == nil {
		return append(cs, removed(r.Key, partHeld)), nil
	}
	return appendHeld(cs, r)
}

func appendHeld(cs []change, r *paxos.KeyRecord) ([]change, error) {
	overhead := 5 * (len(r.Held.Ballot.Proposer.Name) + 24) // an estimate: up to five ballots
	name, prefix := recordName(r.Key, partHeld)
	sealed := make([]byte, sealLength, sealLength+len(prefix)+r.Held.Entry.ValueBytes()+overhead)
	sealed, err := codec.AppendHeld(append(sealed, prefix...), r.Held)
	return append(cs, change{name, sealInPlace(name, sealed)}), err
}

func appendProvisional(cs []change, r *paxos.KeyRecord) ([]change, error) {
	if r.Provisional == nil {
		return append(cs, removed(r.Key, partProvisional)), nil
	}
	name, value := recordName(r.Key, partProvisional)
	value, err := codec.AppendProvisional(value, r.Provisional)
	return append(cs, change{name, seal(name, value)}), err
}

func removed(k paxos.Key, part byte) change {
	name, _ := recordName(k, part)
	return change{name: name}
}

// encode appends the journal encoding of changes to b: for each, the length-prefixed name and the
// length-prefixed value.
func encode(b []byte, cs []change) []byte {
	for _, c := range cs {
		for _, part := range [][]byte{c.name, c.value} {
			b = append(binary.AppendUvarint(b, uint64(len(part))), part...)
		}
	}
	return b
}

// encodedLength returns how many bytes encode appends.
func encodedLength(cs []change) (length int) {
	var prefix [binary.MaxVarintLen64]byte
	for _, c := range cs {
		for _, part := range [][]byte{c.name, c.value} {
			length += binary.PutUvarint(prefix[:], uint64(len(part))) + len(part)
		}
	}
	return length
}

// decode is the reverse of encode.
func decode(b []byte) (cs []change, err error) {
	next := func() (part []byte) {
		n, used := binary.Uvarint(b)
		if used <= 0 || n > uint64(len(b)-used) {
			b, err = nil, fmt.Errorf("%w: truncated change in a journal", ErrDamaged)
			return nil
		}
		part, b = b[used:used+int(n)], b[used+int(n):]
		return part
	}
	for len(b) > 0 {
		cs = append(cs, change{next(), next()})
	}
	return cs, err
}

// changes maps each changed name to its latest value.
type changes map[string][]byte

func (all changes) add(cs []change) {
	for _, c := range cs {
		all[string(c.name)] = c.value
	}
}

// namesPerAllocation is about how many names of sorted share their memory.
const namesPerAllocation = 512

// sorted returns the changes in the order of the tree.
func (all changes) sorted() []change {
	cs := make([]change, 0, len(all))
	var names []byte // one allocation has many, and keeps them close together for the sort
	for name, value := range all {
		if len(name) > cap(names)-len(names) {
			names = make([]byte, 0, len(name)*min(len(all)-len(cs), namesPerAllocation))
		}
		names = append(names, name...)
		cs = append(cs, change{slices.Clip(names[len(names)-len(name):]), value})
	}
	slices.SortFunc(cs, func(a, b change) int { return bytes.Compare(a.name, b.name) })
	return cs
}
