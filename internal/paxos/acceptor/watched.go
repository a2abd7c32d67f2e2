package acceptor

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// watched is the local state of one tie, shared by all entries that have it.
type watched struct {
	gone bool
	// monitored is set once a monitor was requested for the process. swept is set once a sweep has seen the
	// tie; the next sweep then ends a delegation.
	monitored, swept bool
	// erasing is set while an Erasure for the tie is in progress.
	erasing bool
	// survived is the value of Erasure.Survived.
	survived bool
	// round is the pass in which a tie to a key was last queued: see keyTies.
	round bool
	keys  keySet
	// deadline is the deadline of a TieTime, and place its index in the deadline heap.
	deadline int64
	place    int
}

func (w *watched) startMonitor(d paxos.Tie, out *paxos.Output) {
	w.monitored = true
	out.Monitors = append(out.Monitors, paxos.MonitorChange{Tie: d})
}

// tieParts is the number of partitions of the watched ties. With a million ties, each has about 4,000.
const tieParts = 256

// watchedTies is the set of watched ties. It is partitioned by hash, so that a sweep of a million ties can be
// spread over several steps.
type watchedTies struct {
	parts [tieParts]containers.Map[paxos.Tie, *watched]
	n     int
	// gone counts the ties marked as gone. It is usually 0, which saves a lookup in ties.state.
	gone int
	// deadlines is a min-heap of the deadlines that this node has not seen pass.
	deadlines containers.IndexedHeap[*watched]
}

// tiePart returns the partition of a tie.
func tiePart(g paxos.Tie) int {
	return int(paxos.Mix(uint64(g.Deadline)+paxos.Hash(paxos.Key(g.Subject))) % tieParts)
}

// get returns nil if a tie is not watched.
func (s *watchedTies) get(g paxos.Tie) *watched { return s.parts[tiePart(g)].Items[g] }

// add adds a tie that is not watched yet.
func (s *watchedTies) add(g paxos.Tie) *watched {
	w := &watched{deadline: g.Deadline}
	s.parts[tiePart(g)].Set(g, w)
	if g.Kind == paxos.TieTime {
		s.deadlines.Add(w)
	}
	s.n++
	return w
}

// markGone marks a watched tie as gone.
func (s *watchedTies) markGone(w *watched) {
	if !w.gone {
		w.gone = true
		s.gone++
	}
}

// remove removes a watched tie.
func (s *watchedTies) remove(g paxos.Tie) {
	part := &s.parts[tiePart(g)]
	w := part.Items[g]
	if w.gone {
		s.gone--
	}
	s.deadlines.Remove(w)
	part.Delete(g)
	s.n--
}

// all returns all ties, in any order.
func (s *watchedTies) all() func(yield func(paxos.Tie, *watched) bool) {
	return func(yield func(paxos.Tie, *watched) bool) {
		for i := range s.parts {
			for g, w := range s.parts[i].Items {
				if !yield(g, w) {
					return
				}
			}
		}
	}
}

// keySet is a set of keys. Most sets have one key, of a process that registers a name.
// Small sets are kept in a slice, which takes a tenth of the memory of a map.
type keySet struct {
	few  []paxos.Key
	many containers.Map[paxos.Key, struct{}]
}

// fewKeys is the maximum number of keys that a keySet keeps in a slice.
const fewKeys = 8

func (s *keySet) add(key paxos.Key) {
	switch {
	case s.many.Items != nil:
		s.many.Set(key, struct{}{})
	case slices.Contains(s.few, key):
	case len(s.few) < fewKeys:
		s.few = append(s.few, key)
	default:
		for _, k := range append(s.few, key) {
			s.many.Set(k, struct{}{})
		}
		s.few = nil
	}
}

func (s *keySet) remove(key paxos.Key) {
	s.many.Delete(key)
	s.few = slices.DeleteFunc(s.few, func(k paxos.Key) bool { return k == key })
}

func (s *keySet) empty() bool { return len(s.few)+len(s.many.Items) == 0 }

// all returns the keys, in any order.
func (s *keySet) all() []paxos.Key {
	keys := append(make([]paxos.Key, 0, len(s.few)+len(s.many.Items)), s.few...)
	for k := range s.many.Items {
		keys = append(keys, k)
	}
	return keys
}
