package acceptor

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// An index has the keys of a bucket in key order, and is never written to disk. A persistent member
// indexes each bucket from its first record on, so no listing waits, not even after a restart.
//
// That would slow the much faster puts of an in-memory member. There, the first request by prefix
// or in key order creates the index, and background steps add the existing records, slot by slot.
// An index is not read before it is complete.

const (
	// indexStepWork and indexStepSlots bound a step of building an index, because all requests of
	// the node wait for it. The work is the number of records that it examines or sorts. A step
	// ends with a whole slot.
	indexStepWork, indexStepSlots = 4096, 64
	// maxIdleSweeps is the number of sweeps without a request after which an empty index is
	// dropped: about an hour.
	maxIdleSweeps = 3600
)

// index has the keys of one bucket that have a record.
type index struct {
	keyOrder
	// nextSlot is the first slot whose records have not been added, or paxos.Slots if the index is
	// complete.
	nextSlot int
	// lastUsed is the number of the sweep in which the index was last requested.
	lastUsed uint32
}

func (x *index) isComplete() bool { return x.nextSlot == paxos.Slots }

// covers reports whether the index, which may be nil, has the records in the slot of a hash.
func (x *index) covers(hash uint64) bool { return x != nil && int(hash%paxos.Slots) < x.nextSlot }

// indexes has the indexes of an acceptor.
type indexes struct {
	// all is sorted by prefix. No bucket's prefix begins with that of another.
	all []*index
	// incomplete are built in turns, so that a large one does not delay the others.
	incomplete []*index
	// hasOmitted is set once a record was not added to the index of its bucket. Until then, a
	// bucket without an index has no records.
	hasOmitted bool
	// memory has the copies of the keys that requests read.
	memory containers.StringArena
}

// search returns the position of the first index whose prefix is not below key, and whether it
// equals key.
func (s *indexes) search(key paxos.Key) (int, bool) {
	return slices.BinarySearchFunc(s.all, key, func(x *index, key paxos.Key) int { return cmp.Compare(x.prefix, key) })
}

// of returns the index of a key's bucket, or nil.
func (s *indexes) of(key paxos.Key) *index {
	switch i, found := s.search(key); {
	case found:
		return s.all[i]
	case i > 0 && hasPrefix(key, s.all[i-1].prefix):
		return s.all[i-1]
	}
	return nil
}

// openIndex returns the index of a bucket, and creates it if necessary. It returns nil if the
// prefix overlaps another: it is then not that of a bucket, and a key can be in only one index.
func (a *Acceptor) openIndex(prefix paxos.Key) *index {
	s := &a.indexes
	i, found := s.search(prefix)
	switch {
	case found:
		return s.all[i]
	case s.of(prefix) != nil, i < len(s.all) && hasPrefix(s.all[i].prefix, prefix):
		return nil
	}
	x := &index{keyOrder: newKeyOrder(prefix, &a.records), nextSlot: paxos.Slots}
	s.all = slices.Insert(s.all, i, x)
	if s.hasOmitted {
		x.nextSlot, s.incomplete = 0, append(s.incomplete, x)
	}
	return x
}

// addToIndex adds the key of a new record to the index of its bucket.
func (a *Acceptor) addToIndex(key paxos.Key, hash uint64) {
	x := a.indexes.of(key)
	if x == nil && a.stubs.isOnDisk {
		if prefix, ok := paxos.BucketPrefix(key); ok {
			x = a.openIndex(prefix)
		}
	}
	if x.covers(hash) {
		x.add(key, uint32(hash))
	} else {
		a.indexes.hasOmitted = true
	}
}

// removeFromIndex removes the key of a deleted record.
func (a *Acceptor) removeFromIndex(key paxos.Key, hash uint64) {
	if x := a.indexes.of(key); x.covers(hash) {
		x.remove(key, uint32(hash))
	}
}

// useIndex returns the index of a bucket if it is complete. Otherwise it returns nil, and ensures
// that it is being built.
func (a *Acceptor) useIndex(prefix paxos.Key) *index {
	x := a.openIndex(prefix)
	if x == nil {
		return nil
	}
	x.lastUsed = a.sweeps
	if !x.isComplete() {
		return nil
	}
	return x
}

// HasIncompleteIndex reports whether BuildIndex has work.
func (a *Acceptor) HasIncompleteIndex() bool { return len(a.indexes.incomplete) > 0 }

// BuildIndex adds the records of some slots to an incomplete index, if there is one.
func (a *Acceptor) BuildIndex() {
	if !a.HasIncompleteIndex() {
		return
	}
	s := &a.indexes
	x := s.incomplete[0]
	end, candidates := min(x.nextSlot+indexStepSlots, paxos.Slots), a.allRecords()
	var memory containers.StringArena
	for work := 0; x.nextSlot < end && work < indexStepWork; x.nextSlot++ {
		work += x.addAll(a.records[x.nextSlot%groups], candidates(x.nextSlot), &memory)
	}
	s.incomplete = slices.Delete(s.incomplete, 0, 1)
	if !x.isComplete() {
		s.incomplete = append(s.incomplete, x)
	}
}

// dropIdleIndexes drops the empty indexes that have not been requested for maxIdleSweeps. Any other
// takes little memory beside its records.
func (a *Acceptor) dropIdleIndexes() {
	isIdle := func(x *index) bool { return x.isComplete() && x.len == 0 && a.sweeps-x.lastUsed > maxIdleSweeps }
	a.indexes.all = slices.DeleteFunc(a.indexes.all, isIdle)
}

// Indexed returns the number of keys in the complete indexes.
func (a *Acceptor) Indexed() (keys int) {
	for _, x := range a.indexes.all {
		if x.isComplete() {
			keys += x.len
		}
	}
	return keys
}
