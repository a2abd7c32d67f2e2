package disk

import (
	"bytes"
	"slices"
	"sync"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A vote replaces the value of a key before the node learns its outcome. If a partition begins in
// between, stale reads need the earlier value. So the store keeps the long values that it has
// overwritten last, which normally include those of all writes in flight.

// replacedValues has those values, oldest first. Its methods may be called concurrently.
type replacedValues struct {
	mu    sync.Mutex
	all   []change
	bytes int64
}

// keepReplaced copies the value of a name that is about to be overwritten or deleted. sealed may be
// empty.
func (s *disk) keepReplaced(name, sealed []byte) {
	maxBytes, size := maxReplaced*s.journalLength(), change{name, sealed}.size()
	if len(sealed) <= paxos.MaxInlineBytes || name[len(name)-1] != partHeld || size > maxBytes {
		return
	}
	kept := change{bytes.Clone(name), bytes.Clone(sealed)}
	r := &s.replaced
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all, r.bytes = append(r.all, kept), r.bytes+size
	for r.bytes > maxBytes {
		r.bytes -= r.all[0].size()
		r.all[0] = change{} // the array would keep the value
		r.all = r.all[1:]
	}
}

// of returns the values of a name, newest first.
func (r *replacedValues) of(name []byte) (sealed [][]byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range slices.Backward(r.all) {
		if bytes.Equal(c.name, name) {
			sealed = append(sealed, c.value)
		}
	}
	return sealed
}
