package capacity

import "github.com/paxoskv/paxoskv/internal/paxos"

// The approximate sizes of a record in memory, in bytes, without its key and value. They only have
// to predict the heap from one measurement to the next.
const (
	packedRecordBytes = 64
	tombstoneBytes    = 384
	openRecordBytes   = 512
)

// Usage is the size of an acceptor's entries.
type Usage struct {
	// Stored is the sum of paxos.StoredBytes, and Keys the number of live entries.
	Stored, Keys int64
	// Coordination is the part of Stored that locks, sessions and similar keys have.
	Coordination int64
	// Heap estimates the memory of the entries in bytes.
	Heap int64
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
	record := sign * recordBytes(key, e)
	u.Heap += record
	if e.Tombstone {
		u.Tombstones.add(key, e, sign)
		return
	}
	stored := sign * paxos.StoredBytes(key, e)
	u.Stored += stored
	u.Keys += sign
	if isCoordination(key, e) {
		u.Coordination += stored
	}
}

// recordBytes estimates the memory of the record of an entry, which may be nil.
func recordBytes(key paxos.Key, e *paxos.Entry) int64 {
	overhead := openRecordBytes
	switch {
	case e == nil:
		return 0
	case e.Tombstone:
		overhead = tombstoneBytes
	case paxos.Packs(key, e):
		overhead = packedRecordBytes
	}
	return int64(overhead + len(key) + len(e.Value))
}
