package ties

import (
	"iter"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// watched is the local state of one tie, shared by all entries that have it.
type watched struct {
	tie paxos.Tie
	// next is another tie with the same hash, or nil.
	next *watched
	gone bool
	// monitored is set once a monitor was requested for the process. swept is set once a sweep has
	// seen the tie; the next sweep then ends a delegation.
	monitored, swept bool
	// erasing is set while an Erasure for the tie is in progress.
	erasing bool
	// survived is the value of Erasure.Survived.
	survived bool
	// round is the pass in which a tie to a key was last queued: see keyTies.
	round bool
	keys  keySet
	// place is the index of a TieTime in the deadline heap.
	place int
}

func (w *watched) startMonitor(d paxos.Tie, out *paxos.Output) {
	w.monitored = true
	out.Monitors = append(out.Monitors, paxos.MonitorChange{Tie: d})
}

// tieParts is the number of partitions of the watched ties. With a million ties, each has about
// 4,000.
const tieParts = 256

// watchedTies is the set of watched ties. It is partitioned by hash, so that a sweep of a million
// ties can be spread over several steps.
type watchedTies struct {
	parts [tieParts]containers.Map[uint64, *watched]
	n     int
	// last is the result of the latest lookup, because a step looks up its tie several times.
	last *watched
	// gone counts the ties marked as gone. It is usually 0, which saves a lookup in Tracker.State.
	gone int
	// deadlines is a min-heap of the deadlines that this node has not seen pass.
	deadlines containers.IndexedHeap[*watched]
}

// hashTie returns the partition of a tie, and its key there. The map's own hash of a whole tie
// would take several times as long.
func hashTie(g *paxos.Tie) (part int, hash uint64) {
	h := paxos.Mix(uint64(g.Deadline) + paxos.Hash(paxos.Key(g.Subject)))
	return int(h % tieParts), h + g.Rev.Counter + uint64(g.Creation)
}

// get returns nil if a tie is not watched.
func (s *watchedTies) get(g paxos.Tie) *watched {
	if s.last != nil && s.last.tie == g {
		return s.last
	}
	part, hash := hashTie(&g)
	for w := s.parts[part].Items[hash]; w != nil; w = w.next {
		if w.tie == g {
			s.last = w
			return w
		}
	}
	return nil
}

// add adds a tie that is not watched yet.
func (s *watchedTies) add(g paxos.Tie) *watched {
	part, hash := hashTie(&g)
	w := &watched{tie: g, next: s.parts[part].Items[hash]}
	s.parts[part].Set(hash, w)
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
func (s *watchedTies) remove(w *watched) {
	if w.gone {
		s.gone--
	}
	s.deadlines.Remove(w)
	s.n, s.last = s.n-1, nil
	part, hash := hashTie(&w.tie)
	switch before := s.parts[part].Items[hash]; {
	case before != w:
		for before.next != w {
			before = before.next
		}
		before.next = w.next
	case w.next != nil:
		s.parts[part].Set(hash, w.next)
	default:
		s.parts[part].Delete(hash)
	}
}

// in yields the ties of the partitions from first up to end, in any order.
func (s *watchedTies) in(first, end int) iter.Seq2[paxos.Tie, *watched] {
	return func(yield func(paxos.Tie, *watched) bool) {
		for i := first; i < end; i++ {
			for _, w := range s.parts[i].Items {
				for ; w != nil; w = w.next {
					if !yield(w.tie, w) {
						return
					}
				}
			}
		}
	}
}

// all yields all ties, in any order.
func (s *watchedTies) all() iter.Seq2[paxos.Tie, *watched] { return s.in(0, tieParts) }

// keySet is a set of keys. Most sets have one key, of a process that registers a name.
// Small sets are kept in a slice, which takes a tenth of the memory of a map.
type keySet struct {
	few []paxos.Key
	// first backs few until it has a second key, so a keySet must not be copied.
	first [1]paxos.Key
	many  containers.Map[paxos.Key, struct{}]
}

// fewKeys is the maximum number of keys that a keySet keeps in a slice.
const fewKeys = 8

func (s *keySet) add(key paxos.Key) {
	switch {
	case s.many.Items != nil:
		s.many.Set(key, struct{}{})
	case s.few == nil:
		s.few = append(s.first[:0], key)
	case slices.Contains(s.few, key):
	case len(s.few) < fewKeys:
		s.few = append(s.few, key)
		if len(s.few) > 1 {
			s.first[0] = "" // few has moved
		}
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
