package tree

import (
	"bytes"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Tree is a tree with its journals. It is not safe for concurrent use.
type Tree struct {
	Metadata
	snapshot *snapshot
	// keys is what the keys bucket is expected to have.
	keys     tally
	journals journals
	// values reads the keys bucket.
	values storedValues
}

// Open reads and verifies the metadata of the tree in a file, and its journals in a directory. The
// caller locks the file, and closes it after the last use of the Tree.
func Open(fsys vfs.FS, file vfs.File, dir string) (*Tree, error) {
	last, err := readSnapshot(file)
	if err != nil {
		return nil, err
	}
	t := &Tree{snapshot: last, values: &finder{tree: last}}
	if err := t.readMetadata(fsys, dir); err != nil {
		return nil, err
	}
	return t, nil
}

// Load verifies the whole tree, and calls f with writes that reproduce its records and slots. Each
// sets one part of a record, and a promise follows the accepted entry of its key. After an error,
// the caller must discard what it has received.
func (t *Tree) Load(f func(paxos.Write)) error {
	later := t.journals.sorted
	err := t.verify(new(treeChecker), func(c change, w paxos.Write) error {
		n := 0
		for n < len(later) && bytes.Compare(later[n].name, c.name) < 0 {
			n++
		}
		if err := readChanges(later[:n], f); err != nil {
			return err
		}
		later = later[n:]
		if !t.journals.has(c.name) {
			f(w)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return readChanges(later, f)
}

// verify checks the pages and the values of the tree in one traversal with p, and calls f with each
// value of the keys bucket, in order.
func (t *Tree) verify(p *treeChecker, f func(change, paxos.Write) error) error {
	var sum tally
	p.snapshot, p.bucket = t.snapshot, keysBucket
	p.visit = func(name, sealed []byte) error {
		w, err := readKey(name, sealed)
		if err != nil {
			return err
		}
		sum.add(sealed)
		return f(change{name, sealed}, w)
	}
	if err := p.run(); err != nil {
		return err
	}
	return sum.compare(t.keys, keysBucket)
}
