package capacity

import "github.com/paxoskv/paxoskv/internal/paxos"

// The approximate sizes of a record in memory, in bytes, without its key, value and lineage. They
// only have to predict the heap from one measurement to the next.
const (
	packedRecordBytes = 64
	tombstoneBytes    = 384
	openRecordBytes   = 512
)

// MaxUpkeepBytes is the largest stored size of a lock, a session or a name.
const MaxUpkeepBytes = 2 << 10

// Usage is the size of an acceptor's entries.
type Usage struct {
	// Stored is the sum of paxos.StoredBytes, and Keys the number of live entries.
	Stored, Keys int64
	// Tied is the part of Stored that small entries with ties have, apart from paxos.Mutable. Every
	// write of paxos.ClassUpkeep creates such an entry.
	Tied int64
	// Footprint is the sum of the function Footprint.
	Footprint int64
	// LineageRoom is what a disk keeps beyond that for overwrites.
	LineageRoom int64
	// Heap estimates the memory of the entries in bytes. Lineages is the part of it that the
	// lineages of live entries have.
	Heap, Lineages int64
	// Tombstones is what a collection frees.
	Tombstones Tombstones
}

// Replace accounts for a key whose entry changes. Either entry may be nil.
func (u *Usage) Replace(key paxos.Key, before, after *paxos.Entry) {
	u.add(key, before, -1)
	u.add(key, after, 1)
}

func (u *Usage) add(key paxos.Key, e *paxos.Entry, sign int64) {
	if e == nil {
		return
	}
	u.Footprint += sign * Footprint(key, e)
	u.Heap += sign * heapBytes(key, e)
	if e.Tombstone {
		u.Tombstones.add(key, e, sign)
		return
	}
	stored := paxos.StoredBytes(key, e)
	u.Stored += sign * stored
	u.Keys += sign
	u.LineageRoom += sign * lineageRoom(key, e)
	u.Lineages += sign * lineageHeapBytes(key, e)
	if stored <= MaxUpkeepBytes && canEnd(e.Ties) {
		u.Tied += sign * stored
	}
}

// canEnd reports whether there is a tie other than paxos.Mutable.
func canEnd(ties []paxos.Tie) bool { return len(ties) > 1 || len(ties) == 1 && !ties[0].IsMutable() }

// Footprint estimates the bytes of an entry's record on a disk, or returns 0 for nil. Unlike
// paxos.StoredBytes, it counts tombstones, lineages and the names of their proposers.
func Footprint(key paxos.Key, e *paxos.Entry) int64 {
	switch {
	case e == nil:
		return 0
	case e.Tombstone:
		return int64(paxos.RecordOverhead+len(key)+len(e.Value)) + lineageBytes(e)
	}
	return paxos.StoredBytes(key, e) + lineageBytes(e)
}

// heapBytes estimates the memory of an entry's record, or returns 0 for nil.
func heapBytes(key paxos.Key, e *paxos.Entry) int64 {
	if e == nil {
		return 0
	}
	overhead := int64(openRecordBytes)
	switch {
	case e.Tombstone:
		overhead = tombstoneBytes
	case paxos.Packs(key, e):
		overhead = packedRecordBytes
	}
	return overhead + lineageHeapBytes(key, e) + int64(len(key)+len(e.Value))
}
