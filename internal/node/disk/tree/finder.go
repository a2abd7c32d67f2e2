package tree

import "bytes"

// finder looks up names in the keys bucket. It keeps the nodes of its last lookup, so adjacent
// names share their reads.
type finder struct {
	tree *snapshot
	// buckets is the root of the file, and path leads from the root of the bucket to a leaf.
	buckets node
	path    [maxTreeDepth]node
}

func (f *finder) scan(prefix []byte, visit visitor) error {
	return f.tree.scan(keysBucket, prefix, func(name, sealed []byte) error {
		if !bytes.HasPrefix(name, prefix) {
			return errStopScan
		}
		return visit(name, sealed)
	})
}

func (f *finder) find(name []byte) ([]byte, error) {
	leaf, e, err := f.seek(name)
	if err != nil {
		*f = finder{tree: f.tree} // a node may be incomplete
		return nil, err
	}
	if !bytes.Equal(e.key, name) {
		return nil, nil
	}
	return leaf.value(e)
}

// seek returns the leaf to which a name belongs, and the result of its search.
func (f *finder) seek(name []byte) (leaf *node, e element, err error) {
	if f.path[0].tree == nil {
		if err := f.readRoot(); err != nil {
			return nil, e, err
		}
	}
	for depth := range maxTreeDepth - 1 {
		e, err = f.path[depth].search(name)
		if err != nil || !f.path[depth].isBranch {
			return &f.path[depth], e, err
		}
		if below := &f.path[depth+1]; below.tree == nil || below.id != e.child {
			if err := below.read(f.tree, e.child); err != nil {
				return nil, e, err
			}
		}
	}
	return nil, e, errTooDeep
}

// readRoot reads the root of the keys bucket. The root of the file has only two elements, so it is
// a leaf.
func (f *finder) readRoot() error {
	if err := f.buckets.read(f.tree, f.tree.root); err != nil {
		return err
	}
	e, err := f.buckets.search(keysBucket)
	if err != nil {
		return err
	}
	if !bytes.Equal(e.key, keysBucket) {
		return errIncomplete
	}
	return f.path[0].readBucket(&f.buckets, e)
}
