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
		record, err := s.readPart(f, ref.Key, partHeld)
		if err != nil {
			return wrapError(s.path, err)
		}
		if e := record.Held.Entry; e.Live() && e.Rev == ref.Rev {
			values[i] = e.Value
		}
	}
	return nil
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
	for {
		sealed, isJournaled, tree := s.locate(name)
		switch {
		case tree == nil:
			return nil, ErrClosed
		case isJournaled && len(sealed) == 0:
			return nil, nil
		case isJournaled:
			return sealed, nil
		}
		leaf, e, err := f.find(tree, name)
		switch {
		case s.snapshot.Load() != tree:
			continue
		case leaf == nil:
			return nil, err
		}
		sealed, err = leaf.value(e)
		if s.snapshot.Load() == tree {
			return sealed, err
		}
		if _, isIntact := unseal(name, sealed); isIntact && err == nil {
			return sealed, nil
		}
	}
}

// locate returns the value that the journals have for a name, and the snapshot that has all changes
// that are no longer in the journals.
func (s *disk) locate(name []byte) (sealed []byte, isJournaled bool, tree *snapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sealed, isJournaled = s.pending[string(name)]
	if !isJournaled {
		sealed, isJournaled = s.applying[string(name)]
	}
	return sealed, isJournaled, s.snapshot.Load()
}

// publishSnapshot directs reads to the last transaction. It must precede the next transaction.
func (s *disk) publishSnapshot() error {
	tree, err := readSnapshot(s.tree)
	if err == nil {
		s.snapshot.Store(tree)
	}
	return err
}
