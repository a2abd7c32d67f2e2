package status

import (
	"iter"
	"sync"
	"sync/atomic"
)

// KindStats counts what happens to the entities of one kind on a node.
type KindStats struct {
	// Running is the current number of instances.
	Running atomic.Int64
	// Moves counts the instances that were stopped for a move or a drain.
	Starts, Moves, FailedStarts, FailedSaves atomic.Uint64
	// Alarms counts the attempts to handle an alarm. LateAlarms counts the first attempts that
	// began over 1 s after its time, and FailedAlarms the failures after which it is repeated.
	Alarms, LateAlarms, FailedAlarms atomic.Uint64
	// Refusals counts the requests that got busy.
	Refusals atomic.Uint64
	// UnmergedSaves counts the saves that could not keep the fields that the code does not know.
	UnmergedSaves atomic.Uint64
}

// EntityStats has the KindStats of a node. All singletons count as one kind.
type EntityStats struct{ kinds sync.Map }

// Of returns the counters of a kind.
func (s *EntityStats) Of(kind string) *KindStats {
	stats, _ := s.kinds.LoadOrStore(kind, new(KindStats))
	return stats.(*KindStats)
}

// All iterates over the kinds that the node has hosted.
func (s *EntityStats) All() iter.Seq2[string, *KindStats] {
	return func(yield func(string, *KindStats) bool) {
		s.kinds.Range(func(kind, stats any) bool { return yield(kind.(string), stats.(*KindStats)) })
	}
}
