package disk

import (
	"bytes"
	"sync"
)

// finder looks up names in the keys bucket. It keeps the nodes of its last lookup, so adjacent
// names share their reads.
type finder struct {
	// buckets is the root of the file, and path leads from the root of the bucket to a leaf.
	buckets node
	path    [maxTreeDepth]node
	// taken has, for each branch of the path, the index of the element that the path follows.
	taken [maxTreeDepth]int
	// bytesRead is the total length of the nodes that have been in the path.
	bytesRead int64
}

var finders = sync.Pool{New: func() any { return new(finder) }}

// newFinder returns a finder, which the caller must release.
func newFinder() *finder { return finders.Get().(*finder) }

// release keeps the branches, because the next lookup in the same snapshot shares the upper ones.
func (f *finder) release() {
	for i := range f.path {
		if !f.path[i].isBranch {
			f.path[i].tree = nil
		}
	}
	finders.Put(f)
}

// find returns the leaf and the element of a name, which are valid until the next lookup. The leaf
// is nil if the name is absent.
func (f *finder) find(tree *snapshot, name []byte) (*node, element, error) {
	depth, e, err := f.seek(tree, name)
	if err != nil {
		f.reset()
		return nil, e, err
	}
	if !bytes.Equal(e.key, name) {
		return nil, e, nil
	}
	return &f.path[depth], e, nil
}

// reset discards the nodes, and keeps their buffers.
func (f *finder) reset() {
	for i := range f.path {
		f.path[i].tree = nil
	}
}

// seek reads the path to the leaf to which a name belongs. It returns the leaf's index in the path,
// and the result of its search.
func (f *finder) seek(tree *snapshot, name []byte) (depth int, e element, err error) {
	if f.path[0].tree != tree {
		if err := f.readRoot(tree); err != nil {
			return 0, e, err
		}
	}
	for depth := range maxTreeDepth - 1 {
		e, f.taken[depth], err = f.path[depth].search(name)
		if err != nil || !f.path[depth].isBranch {
			return depth, e, err
		}
		if below := &f.path[depth+1]; below.tree != tree || below.id != e.child {
			if err := below.read(tree, e.child); err != nil {
				return 0, e, err
			}
			f.bytesRead += int64(below.length)
		}
	}
	return 0, e, errTooDeep
}

// seekEnd reads the path to the leaf to which a name belongs, and returns the first name of the
// next leaf, or nil. It is valid until the next lookup.
func (f *finder) seekEnd(tree *snapshot, name []byte) ([]byte, error) {
	leaf, _, err := f.seek(tree, name)
	if err != nil {
		return nil, err
	}
	for depth := leaf - 1; depth >= 0; depth-- {
		if next := f.taken[depth] + 1; next < f.path[depth].count {
			e, err := f.path[depth].element(next)
			return e.key, err
		}
	}
	return nil, nil
}

// readRoot reads the root of the keys bucket. The root of the file has only two elements, so it is
// a leaf.
func (f *finder) readRoot(tree *snapshot) error {
	if err := f.buckets.read(tree, tree.root); err != nil {
		return err
	}
	e, _, err := f.buckets.search(keysBucket)
	if err != nil {
		return err
	}
	if !bytes.Equal(e.key, keysBucket) {
		return errIncomplete
	}
	return f.path[0].readBucket(&f.buckets, e)
}
