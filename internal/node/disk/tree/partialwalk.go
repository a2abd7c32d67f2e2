package tree

import (
	"bytes"

	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// This file traverses a damaged bbolt file. It checks no more than it needs to terminate, because
// the checksums and the tally show whether the values are right.

// A collector receives what a traversal finds, in order.
type collector interface {
	// collect receives a value, which may be damaged. Its name and content are valid only during
	// the call.
	collect(c change, leaf *node, at position)
	// skip is called in the place of an unreadable element or subtree.
	skip()
}

// position is where a value is.
type position struct {
	// page is 0 in an inline bucket.
	page    uint64
	element uint16
	// isMisplaced reports that the name does not belong there, so the page may be stale.
	isMisplaced bool
}

// partialWalk is a traversal that visits each page at most once.
type partialWalk struct {
	*snapshot
	seen pageSet
	to   collector
}

// walkBucket traverses a bucket. It fails only if it cannot read the bucket's root.
func (t *snapshot) walkBucket(bucket []byte, to collector) error {
	var buckets, root node
	if err := buckets.read(t, t.root); err != nil {
		return err
	}
	for i := range buckets.count {
		if e, err := buckets.element(i); err == nil && bytes.Equal(e.key, bucket) {
			if err := root.readBucket(&buckets, e); err != nil {
				return err
			}
			w := partialWalk{t, newPageSet(t.pages), to}
			w.seen.add(root.id)
			w.walk(&root, bounds{}, 0)
			return nil
		}
	}
	return errIncomplete
}

// walkPage traverses a page and all pages below it.
func (w *partialWalk) walkPage(id uint64, in bounds, depth int) {
	var n node
	if depth == maxTreeDepth || id >= w.pages || w.seen.has(id) || n.read(w.snapshot, id) != nil {
		w.to.skip()
		return
	}
	w.seen.add(id)
	w.walk(&n, in, depth)
}

func (w *partialWalk) walk(n *node, in bounds, depth int) {
	for i := range n.count {
		e, err := n.element(i)
		switch {
		case err != nil:
			w.to.skip()
		case n.isBranch:
			w.walkPage(e.child, bounds{e.key, endOfChild(n, i, in)}, depth+1)
		default:
			sealed, _ := n.value(e) // an unreadable one fails its checksum
			w.to.collect(change{e.key, sealed}, n, position{n.id, uint16(i), !in.contain(e.key)})
		}
	}
}

// endOfChild returns the end of the subtree of element i of a branch.
func endOfChild(branch *node, i int, in bounds) []byte {
	if i+1 < branch.count {
		if next, err := branch.element(i + 1); err == nil {
			return next.key
		}
	}
	return in.end
}

func (b bounds) contain(name []byte) bool {
	return bytes.Compare(b.first, name) <= 0 && (b.end == nil || bytes.Compare(name, b.end) < 0)
}

// collect keeps the first intact value of each name.
func (a about) collect(c change, _ *node, _ position) {
	if _, isIntact := seal.Strip(c.name, c.value); isIntact && a[string(c.name)] == nil {
		a[string(c.name)] = bytes.Clone(c.value)
	}
}

func (about) skip() {}

// fillingFile returns filler for each sector that it cannot read, so that a read error costs no
// more than that sector.
type fillingFile struct{ vfs.File }

func (f fillingFile) ReadAt(b []byte, at int64) (int, error) {
	if _, err := vfs.ReadAround(f.File, b, at); err != nil {
		return 0, err
	}
	return len(b), nil
}
