package acceptor

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// watched is a tie of one or more entries.
type watched struct {
	gone bool
	// monitored says that the node was asked to observe it; met says that a sweep has seen
	// it before that.
	monitored, swept bool
	// erasing says that the keys were put out to be erased, and not all have had their turn.
	erasing bool
	// survived says that entries have outlived a suspicion, as other members did not share it. So it is
	// worth to ask them before the next attempt.
	survived bool
	// round is that of a tie to a key: see keyTies.
	round bool
	keys  keySet
	// deadline is that of a TieTime, and place its place among the deadlines.
	deadline int64
	place    int
}

func (w *watched) startMonitor(d paxos.Tie, out *paxos.Output) {
	w.monitored = true
	out.Watches = append(out.Watches, paxos.MonitorChange{Tie: d})
}

// tieParts is the number of parts in which the watched ties are kept. With a million
// ties, a part has some 4,000.
const tieParts = 256

// watchedTies are kept in parts, by a hash, so that checking all of them takes several
// steps: there may be a million.
type watchedTies struct {
	parts [tieParts]containers.Map[paxos.Tie, *watched]
	n     int
	// gone is how many of them are gone: as a rule none, and then nobody has to look for them.
	gone int
	// deadlines are those that have not passed as far as this node knows.
	deadlines containers.IndexedHeap[*watched]
}

// tiePart is the part of a tie.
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

// markGone records that a watched tie is gone.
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
