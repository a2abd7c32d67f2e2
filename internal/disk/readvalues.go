package disk

import (
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A read of the tree is optimistic: it holds no lock and no transaction of bbolt, so a slow one
// delays nothing else and pins no pages. A transaction overwrites only pages that the last snapshot
// does not use. So a lookup is valid if its snapshot is still the last one afterwards. Otherwise it
// is repeated, and then finds its pages in the page cache.
//
// Reading a long value can outlast every snapshot. So only the search must be valid in that sense,
// and the checksum shows whether the value was overwritten afterwards.

// A batch is divided among up to maxReaders goroutines, with at least minReaderValues each. The
// keys of a listing or a copy are scattered over the file, so each costs the latency of the device.
const maxReaders, minReaderValues = 8, 8

// ReadValues implements Store.
func (s *disk) ReadValues(refs []paxos.ValueRef) ([]paxos.Value, error) {
	values := make([]paxos.Value, len(refs))
	n := min(len(refs)/minReaderValues, maxReaders)
	if n <= 1 {
		return values, s.readInto(values, refs)
	}
	var readers errgroup.Group
	for i := range n {
		from, to := i*len(refs)/n, (i+1)*len(refs)/n
		readers.Go(func() error { return s.readInto(values[from:to], refs[from:to]) })
	}
	return values, readers.Wait()
}

// readInto reads values one after the other.
func (s *disk) readInto(values []paxos.Value, refs []paxos.ValueRef) error {
	f := newFinder()
	defer f.release()
	for i, ref := range refs {
		value, err := s.readValue(f, ref)
		if err != nil {
			return wrapError(s.path, err)
		}
		values[i] = value
	}
	return nil
}

// readValue searches the journals, and then the tree. A value moves only in that direction, and
// arrives before it leaves, so a concurrent checkpoint cannot hide it.
func (s *disk) readValue(f *finder, ref paxos.ValueRef) (paxos.Value, error) {
	name, _ := recordName(ref.Key, partHeld)
	if value, err := valueWithRev(ref.Rev, name, s.journaled(name)...); value != "" || err != nil {
		return value, err
	}
	sealed, err := s.readFromTree(f, name)
	if err != nil {
		return "", err
	}
	return valueWithRev(ref.Rev, name, sealed)
}

// valueWithRev returns the value of the live entry with a rev among some versions of a name, or "".
func valueWithRev(rev paxos.Rev, name []byte, versions ...[]byte) (paxos.Value, error) {
	for _, sealed := range versions {
		if len(sealed) == 0 {
			continue
		}
		w, err := readKey(name, sealed)
		if err != nil {
			return "", err
		}
		if e := w.Record.Held.Entry; e.Live() && e.Rev == rev {
			return e.Value, nil
		}
	}
	return "", nil
}

// readPart returns a record that has only one part of that of a key; zero if that part is absent.
func (s *disk) readPart(f *finder, key paxos.Key, part byte) (paxos.KeyRecord, error) {
	name, _ := recordName(key, part)
	sealed, err := s.readSealed(f, name)
	if err != nil || sealed == nil {
		return paxos.KeyRecord{}, err
	}
	w, err := readKey(name, sealed)
	return w.Record, err
}

// readSealed returns the latest durable value of a name, or nil.
func (s *disk) readSealed(f *finder, name []byte) ([]byte, error) {
	switch versions := s.journaled(name); {
	case len(versions) == 0:
		return s.readFromTree(f, name)
	case len(versions[0]) == 0:
		return nil, nil
	default:
		return versions[0], nil
	}
}

// readFromTree returns the value that the tree has for a name, or nil.
func (s *disk) readFromTree(f *finder, name []byte) ([]byte, error) {
	for {
		tree := s.snapshot.Load()
		if tree == nil {
			return nil, ErrClosed
		}
		leaf, e, err := f.find(tree, name)
		switch {
		case s.snapshot.Load() != tree:
			continue
		case leaf == nil:
			return nil, err
		}
		sealed, err := leaf.value(e)
		if s.snapshot.Load() == tree {
			return sealed, err
		}
		if _, isIntact := unseal(name, sealed); isIntact && err == nil {
			return sealed, nil
		}
	}
}

// journaled returns the last value that each journal has for a name, newest first. An empty one is
// a deletion. Every later snapshot has the changes that are no longer in the journals.
func (s *disk) journaled(name []byte) (versions [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, journal := range []changes{s.pending, s.applying} {
		if sealed, ok := journal[string(name)]; ok {
			versions = append(versions, sealed)
		}
	}
	return versions
}

// publishSnapshot directs reads to the last transaction. It must precede the next transaction.
func (s *disk) publishSnapshot() error {
	tree, err := readSnapshot(s.tree)
	if err == nil {
		s.snapshot.Store(tree)
	}
	return err
}
