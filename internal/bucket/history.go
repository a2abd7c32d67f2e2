package bucket

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

const (
	// historyMost is how many changes of keys a node remembers for people to see;
	// historyPace is how many it records in a second. Further changes only increase a
	// counter.
	historyMost = 128
	historyPace = 50
	// historyValue is the length of the longest value that is recorded, in bytes.
	historyValue = 4 << 10
)

// history is the latest changes of keys that this node learned.
type history struct {
	// taken counts the changes of this second, up to one more than are recorded.
	taken atomic.Int32

	mu    sync.Mutex
	past  []Change
	total uint64
}

// Change is an event: Chosen, Erased, or Missed if more keys changed in that second than are recorded.
type Change struct {
	watch.Event
	At     time.Time
	Bucket string
	// Size is the length of the value, which is left out of Entry if it is long.
	Size int
	// Ended is the tie that ended an erased key, as far as this node can tell, or zero.
	// Lost says that the connection to the tie's node was lost.
	Ended paxos.Tie
	Lost  bool
}

// History returns the recorded changes of keys after the first after ones, and the total
// number of changes. A member learns of every key, a node without a seat only of its own
// puts.
func (s *Store) History(after uint64) (past []Change, total uint64) {
	h := &s.history
	h.mu.Lock()
	defer h.mu.Unlock()
	n := min(h.total-min(after, h.total), uint64(len(h.past)))
	return slices.Clone(h.past[len(h.past)-int(n):]), h.total
}

// remember records a change of a key, before the bucket learns of it.
func (s *Store) remember(b *Bucket, l paxos.Learned) {
	h := &s.history
	if l.Found || l.Collected || l.Entry.IsVoid() || h.taken.Load() > historyPace {
		return
	}
	p := Change{Event: watch.EventOf(l.Key, l.Entry), At: time.Now(), Bucket: b.name, Size: len(l.Entry.Value)}
	switch n := h.taken.Add(1); {
	case n == 1:
		time.AfterFunc(time.Second, func() { h.taken.Store(0) })
	case n == historyPace+1:
		h.add(Change{Event: watch.Event{Kind: watch.Missed}, At: p.At})
		return
	case n > historyPace:
		return
	}
	if p.Size > historyValue {
		e := *l.Entry
		e.Value = ""
		p.Entry = &e
	}
	if old, _ := b.learned.Get(l.Key); p.Kind == watch.Erased && old != nil {
		p.Ended, p.Lost = s.endedBy(old.Ties)
	}
	h.add(p)
}

// add adds a change, unless it is known already: a node may learn of it in several ways.
func (h *history) add(p Change) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p.Key != "" && slices.ContainsFunc(h.past, func(o Change) bool { return o.Kind == p.Kind && o.Rev == p.Rev && o.Key == p.Key }) {
		return
	}
	h.total++
	if len(h.past) == historyMost {
		h.past = slices.Delete(h.past, 0, 1)
	}
	h.past = append(h.past, p)
}

// endedBy finds the tie that ended an entry; zero if several are possible.
func (s *Store) endedBy(ties []paxos.Tie) (g paxos.Tie, lost bool) {
	var rest []paxos.Tie
	for _, g := range ties {
		switch {
		case g.Kind == paxos.TieTime:
			if s.Clocks.LatestTime().UnixMilli() >= g.Deadline {
				return g, false
			}
		case g.Node != "" && s.Creation(g.Node) != g.Creation:
			return g, true
		default:
			rest = append(rest, g)
		}
	}
	if len(rest) == 1 {
		return rest[0], false
	}
	return paxos.Tie{}, false
}
