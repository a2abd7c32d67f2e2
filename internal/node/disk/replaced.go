package disk

import (
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A vote replaces the value of a key before the node learns its outcome. If a partition begins in
// between, stale reads need the earlier value. So the store offers each replaced long value to the
// node before that value becomes unreadable.

// A Replacer is a Store that offers the values that it has replaced.
type Replacer interface {
	// OnReplace sets the function that gets long values while ReadValues still finds them. It must
	// not keep its argument. Call OnReplace after Load.
	OnReplace(func([]Replaced))
}

// Replaced is a vote that has been replaced or deleted.
type Replaced struct {
	Key    paxos.Key
	record *seglog.Replaced
}

// Entry reads the entry, and returns nil if it is damaged.
func (r Replaced) Entry() *paxos.Entry {
	record := r.record.Read()
	if record == nil {
		return nil
	}
	w, err := writeOf(record)
	if err != nil {
		return nil
	}
	return w.Record.Held.Entry
}

// OnReplace implements Replacer.
func (s *disk) OnReplace(f func([]Replaced)) {
	s.log.OnReplace = func(all []seglog.Replaced) {
		votes := make([]Replaced, 0, len(all))
		for i := range all {
			if all[i].Kind == kindVote {
				votes = append(votes, Replaced{paxos.Key(all[i].Key), &all[i]})
			}
		}
		f(votes)
	}
}
