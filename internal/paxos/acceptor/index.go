package acceptor

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/tidwall/btree"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A member keeps an ordered index of a bucket only while nodes request its keys by prefix or in key
// order. The first such request creates an empty index, which from then on follows the records that
// are created and deleted. Background steps add the existing records, slot by slot. An index is not
// read before it is complete, and is never written to disk.

const (
	// indexStepRecords and indexStepSlots bound a step of building an index, because all requests
	// of the node wait for it. A step ends with a whole slot.
	indexStepRecords, indexStepSlots = 256, 64
	// maxIdleSweeps is the number of sweeps without a request after which an index is dropped:
	// about an hour.
	maxIdleSweeps = 3600
)

// index has the keys of one bucket that have a record, in paxos.KeyOrder.
type index struct {
	prefix paxos.Key
	items  sortedItems
	// nextSlot is the first slot whose existing records have not been added, or paxos.Slots if the
	// index is complete.
	nextSlot int
	// lastUsed is the number of the sweep in which the index was last requested.
	lastUsed uint32
}

// sortedItems is a B-tree. With the generic type in its place, every package that uses the store
// would compile all methods of the tree again.
type sortedItems interface {
	Set(item) (previous item, replaced bool)
	Delete(item) (previous item, deleted bool)
	Ascend(from item, yield func(item) bool)
	Len() int
}

// item is termMark and the term of a key. A search may also start at pathMark and a path, which
// precedes all terms with that path.
type item string

const pathMark, termMark = "p", "t"

func (i item) path() paxos.Path {
	if i[0] == pathMark[0] {
		return paxos.ParsePath(i.text())
	}
	return paxos.PathOf(i.text())
}

func (i item) text() string { return string(i[1:]) }

func (i item) less(other item) bool {
	if order := i.path().Compare(other.path()); order != 0 {
		return order < 0
	}
	return i < other
}

func (x *index) itemOf(key paxos.Key) item {
	return item(termMark + strings.TrimPrefix(string(key), string(x.prefix)))
}

func (x *index) isComplete() bool { return x.nextSlot == paxos.Slots }

// terms yields the terms whose paths begin with path. They follow the key after, unless that is
// empty.
func (x *index) terms(path string, after paxos.Key) iter.Seq[string] {
	return func(yield func(string) bool) {
		start, begins := item(pathMark+path), paxos.ParsePath(path)
		if after != "" && start.less(x.itemOf(after)) {
			start = x.itemOf(after)
		}
		x.items.Ascend(start, func(i item) bool { return i == start || i.path().HasPrefix(begins) && yield(i.text()) })
	}
}

// indexes has the indexes of an acceptor.
type indexes struct {
	// all is sorted by prefix. No bucket's prefix begins with that of another.
	all []*index
	// incomplete are built in turns, so that a large one does not delay the others.
	incomplete []*index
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

// add adds the key of a new record to the index of its bucket, if there is one.
func (s *indexes) add(key paxos.Key) {
	if x := s.of(key); x != nil {
		x.items.Set(x.itemOf(key))
	}
}

// remove removes the key of a deleted record.
func (s *indexes) remove(key paxos.Key) {
	if x := s.of(key); x != nil {
		x.items.Delete(x.itemOf(key))
	}
}

// useIndex returns the index of a bucket if it is complete. Otherwise it returns nil, and ensures
// that it is being built.
func (a *Acceptor) useIndex(prefix paxos.Key) *index {
	s := &a.indexes
	i, found := s.search(prefix)
	if !found {
		if s.of(prefix) != nil || i < len(s.all) && hasPrefix(s.all[i].prefix, prefix) {
			return nil // the prefix is not that of a bucket, and a key can be in only one index
		}
		x := &index{prefix: prefix, items: btree.NewBTreeGOptions(item.less, btree.Options{NoLocks: true})}
		s.all, s.incomplete = slices.Insert(s.all, i, x), append(s.incomplete, x)
	}
	x := s.all[i]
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
	end := min(x.nextSlot+indexStepSlots, paxos.Slots)
	for seen := 0; x.nextSlot < end && seen < indexStepRecords; x.nextSlot++ {
		seen += x.addSlot(a.records[x.nextSlot%groups])
	}
	s.incomplete = slices.Delete(s.incomplete, 0, 1)
	if !x.isComplete() {
		s.incomplete = append(s.incomplete, x)
	}
}

// addSlot adds the bucket's records in nextSlot, which belongs to the group g. It returns the
// number of records in the slot.
func (x *index) addSlot(g *records) (seen int) {
	for at := range g.refs(x.nextSlot) {
		seen++
		if at&isOpen == 0 {
			if key := g.text(at - 1); hasPrefix(key, x.prefix) {
				x.items.Set(item(termMark + string(key[len(x.prefix):])))
			}
		} else if key := g.open.get(at).key; hasPrefix(key, x.prefix) {
			x.items.Set(x.itemOf(key))
		}
	}
	return seen
}

// dropIdleIndexes drops the complete indexes that have not been requested for maxIdleSweeps.
func (a *Acceptor) dropIdleIndexes() {
	isIdle := func(x *index) bool { return x.isComplete() && a.sweeps-x.lastUsed > maxIdleSweeps }
	a.indexes.all = slices.DeleteFunc(a.indexes.all, isIdle)
}

// Indexed returns the number of keys in the complete indexes.
func (a *Acceptor) Indexed() (keys int) {
	for _, x := range a.indexes.all {
		if x.isComplete() {
			keys += x.items.Len()
		}
	}
	return keys
}
