package disk

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"
	"os"
)

// This file verifies the page structure of a bbolt file. bbolt follows page references without
// checks, even in cycles, so it must not open a corrupt tree.

const (
	metaFlag    = 4
	boltMagic   = 0xED0CDAED
	boltVersion = 2
)

var native = binary.NativeEndian

// metaPage is the content of a bbolt meta page: the root and the page count after a transaction.
type metaPage struct {
	pageSize    int
	root, pages uint64
	transaction uint64
}

// treeChecker is a traversal of a tree that visits each page at most once.
type treeChecker struct {
	snapshot
	seen []bool
	// path has the nodes from the root of the file to the one that is being checked.
	path [maxTreeDepth + 1]node
}

// checkFile verifies the page structure of a tree. It returns ErrForeign or ErrDamaged if that is
// invalid.
func checkFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	p := &treeChecker{snapshot: snapshot{file: f}}
	p.metaPage, err = lastMeta(f)
	if err != nil {
		return err
	}
	if p.pages > uint64(info.Size())/uint64(p.pageSize) || p.pages < 2 {
		return fmt.Errorf("%w: it has %d bytes, expected %d pages of %d bytes", ErrDamaged, info.Size(), p.pages, p.pageSize)
	}
	p.seen = make([]bool, p.pages)
	p.seen[0], p.seen[1] = true, true
	return p.tree(p.root, bounds{}, 0)
}

// lastMeta returns the newer meta page. The two must be from consecutive transactions.
func lastMeta(f io.ReaderAt) (metaPage, error) {
	first, err := readMeta(f, 0, 0)
	if err != nil {
		return first, err
	}
	second, err := readMeta(f, int64(first.pageSize), 1)
	switch {
	case err != nil:
		return second, err
	case first.pageSize != second.pageSize:
		return first, fmt.Errorf("%w: the meta pages have different page sizes, %d and %d", ErrDamaged, first.pageSize, second.pageSize)
	case second.transaction == first.transaction+1:
		return second, nil
	case first.transaction == second.transaction+1:
		return first, nil
	}
	return first, fmt.Errorf("%w: the meta pages are from transactions %d and %d, which are not consecutive", ErrDamaged, first.transaction, second.transaction)
}

func readMeta(f io.ReaderAt, at int64, id uint64) (m metaPage, err error) {
	b := make([]byte, pageHeader+64)
	if _, err := f.ReadAt(b, at); err != nil {
		return m, fmt.Errorf("%w: meta page %d: %w", ErrDamaged, id, err)
	}
	body := b[pageHeader:]
	sum := fnv.New64a()
	sum.Write(body[:56])
	magic, version := native.Uint32(body) == boltMagic, native.Uint32(body[4:]) == boltVersion
	switch {
	case !magic && !version:
		return m, ErrForeign
	case !magic, !version, native.Uint64(body[56:]) != sum.Sum64(), native.Uint64(b) != id, native.Uint16(b[8:]) != metaFlag:
		return m, fmt.Errorf("%w: invalid meta page %d", ErrDamaged, id)
	}
	m = metaPage{pageSize: int(native.Uint32(body[8:])), root: native.Uint64(body[16:]),
		pages: native.Uint64(body[40:]), transaction: native.Uint64(body[48:])}
	if m.pageSize < 1024 || m.pageSize > 1<<20 {
		return m, fmt.Errorf("%w: invalid page size %d", ErrDamaged, m.pageSize)
	}
	return m, nil
}

// bounds constrains the keys of a subtree: it starts with first, and all keys are below end. nil
// means no constraint.
type bounds struct{ first, end []byte }

// order checks that a key is within the bounds, and comes after the last one.
func (b bounds) order(last, key []byte) error {
	begins := last != nil || b.first == nil || bytes.Equal(key, b.first)
	if !begins || bytes.Compare(last, key) >= 0 || b.end != nil && bytes.Compare(key, b.end) >= 0 {
		return fmt.Errorf("%w: the key %.100q is out of order", ErrDamaged, key)
	}
	return nil
}

// tree checks the page id and all pages below it.
func (p *treeChecker) tree(id uint64, in bounds, depth int) error {
	if err := p.path[depth].read(&p.snapshot, id); err != nil {
		return err
	}
	return p.walk(in, depth)
}

// walk checks the node at a depth of the path, and its subtrees.
func (p *treeChecker) walk(in bounds, depth int) error {
	n := &p.path[depth]
	switch err := p.reach(n); {
	case err != nil:
		return err
	case depth == maxTreeDepth:
		return errTooDeep
	case n.count == 0 && in.first != nil:
		return fmt.Errorf("%w: page %d is empty", ErrDamaged, n.id)
	}
	var last []byte
	for i := range n.count {
		e, err := n.element(i)
		if err != nil {
			return err
		}
		if err := in.order(last, e.key); err != nil {
			return fmt.Errorf("%w, on page %d", err, n.id)
		}
		if n.isBranch {
			err = p.branch(e, i, in, depth)
		} else {
			err = p.leaf(e, depth)
		}
		if err != nil {
			return err
		}
		last = e.key
	}
	return nil
}

// branch checks the subtree of e, which is element i of a branch. The subtree must start with the
// element's key, which bbolt relies on, and end before the next element's key.
func (p *treeChecker) branch(e element, i int, in bounds, depth int) error {
	below := bounds{first: e.key, end: in.end}
	if n := &p.path[depth]; i+1 < n.count {
		next, err := n.element(i + 1)
		if err != nil {
			return err
		}
		below.end = next.key
	}
	return p.tree(e.child, below, depth+1)
}

// leaf checks the tree of an element of a leaf, if that is a bucket.
func (p *treeChecker) leaf(e element, depth int) error {
	if e.flags == 0 {
		return nil
	}
	if err := p.path[depth+1].readBucket(&p.path[depth], e); err != nil {
		return err
	}
	return p.walk(bounds{}, depth+1)
}

// reach marks the pages of a node as used.
func (p *treeChecker) reach(n *node) error {
	if n.id == 0 { // an inline bucket
		return nil
	}
	for id := n.id; id < n.id+n.length/uint64(p.pageSize); id++ {
		if p.seen[id] {
			return fmt.Errorf("%w: page %d is used twice", ErrDamaged, id)
		}
		p.seen[id] = true
	}
	return nil
}
