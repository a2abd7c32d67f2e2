package disk

import (
	"sync"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A read of the tree is optimistic: it holds no lock and no transaction of bbolt, so a slow one
// delays nothing else and pins no pages. A transaction overwrites only pages that the last snapshot
// does not use. So a lookup is valid if its snapshot is still the last one afterwards. Otherwise it
// is repeated, and then finds its pages in the page cache.

var finders = sync.Pool{New: func() any { return new(finder) }}

// ReadValues implements Store.
func (s *disk) ReadValues(refs []paxos.ValueRef) ([]paxos.Value, error) {
	f := finders.Get().(*finder)
	defer finders.Put(f)
	defer f.reset()
	values := make([]paxos.Value, len(refs))
	for i, ref := range refs {
		e, err := s.readEntry(f, ref.Key)
		if err != nil {
			return nil, wrapError(s.path, err)
		}
		if e.Live() && e.Rev == ref.Rev {
			values[i] = e.Value
		}
	}
	return values, nil
}

// readEntry returns the accepted entry of a key, or nil.
func (s *disk) readEntry(f *finder, key paxos.Key) (*paxos.Entry, error) {
	name, _ := recordName(key, partHeld)
	sealed, err := s.readSealed(f, name)
	if err != nil || sealed == nil {
		return nil, err
	}
	w, err := readKey(name, sealed)
	return w.Record.Held.Entry, err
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
		if sealed, err := f.get(tree, name); s.snapshot.Load() == tree {
			return sealed, err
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
	if s.tree == nil { // it is being created
		return nil
	}
	meta, err := lastMeta(s.tree)
	if err == nil {
		s.snapshot.Store(&snapshot{s.tree, meta})
	}
	return err
}
