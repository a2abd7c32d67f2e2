package disk

import (
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// ReadValues implements Store.
func (s *disk) ReadValues(refs []paxos.ValueRef) ([]paxos.Value, error) {
	names, values := make([]seglog.Name, len(refs)), make([]paxos.Value, len(refs))
	for i, ref := range refs {
		names[i] = nameOf(kindVote, ref.Key)
	}
	err := s.log.Versions(names, func(i int, r *seglog.Record) (isDone bool, err error) {
		if r.DamagedBytes > 0 { // a replaced record may have the same rev
			return false, nil
		}
		w, err := writeOf(r)
		if e := w.Record.Held.Entry; err == nil && e.Live() && e.Rev == refs[i].Rev {
			values[i], isDone = e.Value, true
		}
		return isDone, err
	})
	if err != nil {
		return nil, wrapError(s.path, err)
	}
	return values, nil
}
