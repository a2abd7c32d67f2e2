package tree

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"slices"
	"sort"

	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// valueIndex finds the intact votes of a damaged tree without its branches.
type valueIndex struct {
	tree *snapshot
	seed maphash.Seed
	// positions is indexed by the hash of a name.
	positions map[uint64]position
	// leaves has the pages with those values, in the order of the tree.
	leaves []uint64
	// inline is the bucket if that has no page, and last the leaf of the last lookup.
	inline, last *node
	// gaps are the ranges of names in which values are missing, in order. Each begins and ends with
	// an intact name, or with nil.
	gaps []bounds
}

func newValueIndex() valueIndex {
	return valueIndex{seed: maphash.MakeSeed(), positions: make(map[uint64]position)}
}

func (x *valueIndex) positionOf(name []byte) (_ position, isFound bool) {
	at, isFound := x.positions[maphash.Bytes(x.seed, name)]
	return at, isFound
}

// add records a value, unless its name already has one that is not misplaced.
func (x *valueIndex) add(name []byte, leaf *node, at position) {
	if earlier, isFound := x.positionOf(name); isFound && !earlier.isMisplaced {
		return
	}
	x.positions[maphash.Bytes(x.seed, name)] = at
	if at.page == 0 {
		x.inline = leaf
	}
	if n := len(x.leaves); n == 0 || x.leaves[n-1] != at.page {
		x.leaves = append(x.leaves, at.page)
	}
}

func (x *valueIndex) isInGap(name []byte) bool {
	i := sort.Search(len(x.gaps), func(i int) bool { return bytes.Compare(x.gaps[i].first, name) > 0 })
	return i > 0 && x.gaps[i-1].contain(name)
}

func (x *valueIndex) readLeaf(page uint64) (*node, error) {
	if page == 0 {
		return x.inline, nil
	}
	if x.last == nil || x.last.id != page {
		leaf := new(node)
		if err := leaf.read(x.tree, page); err != nil {
			return nil, err
		}
		x.last = leaf
	}
	return x.last, nil
}

func (x *valueIndex) find(name []byte) ([]byte, error) {
	at, isFound := x.positionOf(name)
	if !isFound {
		return nil, nil
	}
	leaf, err := x.readLeaf(at.page)
	if err != nil {
		return nil, err
	}
	e, err := leaf.element(int(at.element))
	if err != nil {
		return nil, err
	}
	return leaf.value(e)
}

func (x *valueIndex) scan(prefix []byte, visit visitor) error {
	for _, page := range x.leaves {
		leaf, err := x.readLeaf(page)
		if err != nil {
			return err
		}
		for i := range leaf.count {
			e, err := leaf.element(i)
			at, isFound := x.positionOf(e.key)
			if err != nil || !isFound || at.page != page || int(at.element) != i || !bytes.HasPrefix(e.key, prefix) {
				continue
			}
			sealed, _ := leaf.value(e) // an unreadable one fails its checksum
			if err := visit(e.key, sealed); err != nil {
				return err
			}
		}
	}
	return nil
}

// indexer is the collector of the keys bucket.
//
// The tally covers the stored checksums, which are between the names and the contents. If it is
// right, no value is missing or stale, and the damage to a value is in its name or in its content.
type indexer struct {
	*Partial
	sum tally
	// last is the highest intact name so far, and isInGap reports that damage follows it.
	last    []byte
	isInGap bool
	// unidentified is the error of a damaged value whose key is unknown, or nil.
	unidentified error
}

func (p *Partial) newIndexer(tree *snapshot) *indexer {
	p.index.tree = tree
	return &indexer{Partial: p}
}

func (x *indexer) skip() { x.isInGap = true }

func (x *indexer) collect(c change, leaf *node, at position) {
	w, err := readKey(c.name, c.value)
	if err != nil {
		x.skip()
		if !x.collectDamaged(c) {
			x.unidentified = err
		}
		return
	}
	x.sum.add(c.value)
	if at.isMisplaced {
		x.skip()
	} else if bytes.Compare(x.last, c.name) < 0 {
		x.endGap(c.name)
		x.last = append(x.last[:0], c.name...)
	}
	switch w.Kind {
	case paxos.WriteSlot:
		x.Slots = append(x.Slots, *w.Slot)
	case paxos.WriteRecord, paxos.WriteProvisional:
		x.index.add(c.name, leaf, at)
	}
}

// collectDamaged adds a damaged value to the tally, and reports whether its key is known.
func (x *indexer) collectDamaged(c change) (isIdentified bool) {
	if len(c.value) < seal.Length {
		return false
	}
	name, sealed := bytes.Clone(c.name), c.value
	stored, content := binary.BigEndian.Uint32(sealed), sealed[seal.Length:]
	nameSum := checksumBefore(content, stored)
	if bits.OnesCount32(stored^seal.Checksum(name, content)) == 1 {
		sealed = seal.Add(name, content)
	} else if len(name) <= maxNameLength {
		correctBit(name, func() bool { return checksumOfName(name) == nameSum })
	}
	x.sum.add(sealed)
	x.nameSums[nameSum] = true
	return x.tree.journals.has(name) || x.noteDamaged(name, sealed)
}

func (x *indexer) endGap(end []byte) {
	if x.isInGap {
		x.index.gaps = append(x.index.gaps, bounds{slices.Clone(x.last), slices.Clone(end)})
	}
	x.isInGap = false
}

// finish compares the tally. If that is right, the gaps have no other values than the damaged ones.
func (x *indexer) finish() {
	x.endGap(nil)
	err := x.sum.compare(x.tree.keys, keysBucket)
	if err == nil && x.unidentified == nil {
		x.index.gaps = nil
	}
	x.noteLoss(err)
	x.noteLoss(x.unidentified)
}
