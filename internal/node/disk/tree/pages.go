package tree

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
)

// This file traverses a bbolt file and verifies its page structure.

// A visitor receives a value of a bucket. Its arguments are valid only during the call.
type visitor func(name, sealed []byte) error

// errStopScan is returned by a visitor to end a scan without an error.
var errStopScan = errors.New("the scan is complete")

// pageSet has a bit for each page.
type pageSet []uint64

func newPageSet(pages uint64) pageSet { return make(pageSet, pages/64+1) }

func (s pageSet) has(id uint64) bool { return s[id/64]&(1<<(id%64)) != 0 }
func (s pageSet) add(id uint64)      { s[id/64] |= 1 << (id % 64) }

// treeChecker is a traversal of a tree that visits each page at most once.
type treeChecker struct {
	*snapshot
	// seen has the pages so far, and seenBytes is their length.
	seen      pageSet
	seenBytes int64
	// leaves has the first page of each leaf of bucket so far.
	leaves pageSet
	// isInline reports that the last node is an inline bucket, which has no page.
	isInline bool
	// path has the nodes from the root of the file to the one that is being checked.
	path [maxTreeDepth + 1]node
	// visit receives the values of bucket, in order, from the name from on. If from is set, the
	// traversal skips all other subtrees.
	visit        visitor
	bucket, from []byte
	// buckets are the names of the buckets so far. isInBucket reports that the path is in bucket.
	buckets    []string
	isInBucket bool
	// leafLength is the length in bytes that the next leaves are expected to have.
	leafLength int64
}

// firstName is the lowest possible name.
var firstName = []byte{0}

// scan passes the values of a bucket to visit, from a name on, until visit fails.
func (t *snapshot) scan(bucket, from []byte, visit visitor) error {
	p := &treeChecker{snapshot: t, bucket: bucket, from: from, visit: visit}
	if err := p.run(); !errors.Is(err, errStopScan) {
		return err
	}
	return nil
}

func (p *treeChecker) run() error {
	p.seen, p.leaves, p.leafLength = newPageSet(p.pages), newPageSet(p.pages), int64(p.pageSize)
	p.seen.add(0)
	p.seen.add(1)
	if err := p.tree(p.root, bounds{}, 0); err != nil {
		return err
	}
	hasAbout, hasKeys := slices.Contains(p.buckets, string(aboutBucket)), slices.Contains(p.buckets, string(keysBucket))
	switch {
	case !hasAbout && !hasKeys:
		return fault.ErrForeign
	case !hasAbout || !hasKeys:
		return errIncomplete
	}
	return nil
}

// bounds constrains the keys of a subtree: it starts with first, and all keys are below end. nil
// means no constraint.
type bounds struct{ first, end []byte }

// order checks that a key is within the bounds, and comes after the last one.
func (b bounds) order(last, key []byte) error {
	begins := last != nil || b.first == nil || bytes.Equal(key, b.first)
	if !begins || bytes.Compare(last, key) >= 0 || b.end != nil && bytes.Compare(key, b.end) >= 0 {
		return fmt.Errorf("%w: the key %.100q is out of order", fault.ErrDamaged, key)
	}
	return nil
}

// tree checks the page id and all pages below it.
func (p *treeChecker) tree(id uint64, in bounds, depth int) error {
	if err := p.path[depth].read(p.snapshot, id); err != nil {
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
		return fmt.Errorf("%w: page %d is empty", fault.ErrDamaged, n.id)
	}
	p.prefetch(n)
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
	if p.isInBucket && below.end != nil && bytes.Compare(below.end, p.from) <= 0 {
		return nil
	}
	return p.tree(e.child, below, depth+1)
}

// leaf visits the value of an element of a leaf or, if that is a bucket, checks its tree.
func (p *treeChecker) leaf(e element, depth int) error {
	switch {
	case e.flags != 0:
		return p.enterBucket(e, depth)
	case !p.isInBucket, bytes.Compare(e.key, p.from) < 0:
		return nil
	}
	sealed, err := p.path[depth].value(e)
	if err != nil {
		return err
	}
	return p.visit(e.key, sealed)
}

func (p *treeChecker) enterBucket(e element, depth int) error {
	if p.isInBucket {
		return fmt.Errorf("%w: invalid element %.100q", fault.ErrDamaged, e.key)
	}
	p.buckets, p.isInBucket = append(p.buckets, string(e.key)), bytes.Equal(e.key, p.bucket)
	defer func() { p.isInBucket = false }()
	if !p.isInBucket && p.from != nil {
		return nil
	}
	if err := p.path[depth+1].readBucket(&p.path[depth], e); err != nil {
		return err
	}
	return p.walk(bounds{}, depth+1)
}

// prefetch starts to read the children of a branch. They are scattered over the file, so reading
// them one by one would pay the latency of the device for each. A child's length is unknown, and is
// estimated from the longest recent leaves.
func (p *treeChecker) prefetch(n *node) {
	if !n.isBranch {
		p.leafLength = max(int64(min(n.length, maxWholeNode)), p.leafLength-p.leafLength/64)
		return
	}
	var start, end int64
	for i := range n.count {
		e, _ := n.element(i) // walk reports the error
		at := int64(e.child) * int64(p.pageSize)
		if at < start || at > end {
			p.file.Prefetch(start, end-start)
			start = at
		}
		end = at + p.leafLength
	}
	p.file.Prefetch(start, end-start)
}

// reach marks the pages of a node as used.
func (p *treeChecker) reach(n *node) error {
	p.isInline = n.id == 0
	if p.isInline {
		return nil
	}
	for id := n.id; id < n.id+n.length/uint64(p.pageSize); id++ {
		if p.seen.has(id) {
			return fmt.Errorf("%w: page %d is used twice", fault.ErrDamaged, id)
		}
		p.seen.add(id)
	}
	p.seenBytes += int64(n.length)
	if p.isInBucket && !n.isBranch {
		p.leaves.add(n.id)
	}
	return nil
}
