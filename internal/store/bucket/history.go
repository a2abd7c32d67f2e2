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
	// maxHistory is the number of changes that a node keeps for display.
	maxHistory = 128
	// maxHistoryPerSecond is the number of changes recorded per second. One Missed event stands for
	// the rest.
	maxHistoryPerSecond = 50
	// maxHistoryValueBytes is the size of the largest value that is recorded.
	maxHistoryValueBytes = 4 << 10
	// maxHistoryBytes bounds the size of the changes, whose keys and ties may have megabytes.
	maxHistoryBytes = 8 << 20
)

// history has the latest changes of keys that this node learned.
type history struct {
	// thisSecond counts the changes in the current second, and stops just above
	// maxHistoryPerSecond.
	thisSecond atomic.Int32

	mu      sync.Mutex
	changes []Change
	bytes   int
	total   uint64
}

// Change is one item of the history: Chosen, Erased, or Missed if the rate limit was exceeded.
type Change struct {
	watch.Event
	At     time.Time
	Bucket string
	// Size is the length of the value in bytes. Entry omits a value above maxHistoryValueBytes,
	// and one that was evicted.
	Size int
	// Ended is the tie that probably caused an erasure, or zero if that is unknown. Lost reports
	// that the connection to the tie's node was lost.
	Ended paxos.Tie
	Lost  bool
	// Requested reports that a swap or a delete made the change.
	Requested bool
}

// History returns the retained changes that follow the first after changes, and the total number so
// far. A member learns of every key; a spare only of its own puts.
func (s *Store) History(after uint64) (changes []Change, total uint64) {
	h := &s.history
	h.mu.Lock()
	defer h.mu.Unlock()
	n := min(h.total-min(after, h.total), uint64(len(h.changes)))
	return slices.Clone(h.changes[len(h.changes)-int(n):]), h.total
}

// recordChange adds a change to the history. It must run before the cache is updated, because it
// takes the ties of an erased entry from there.
func (s *Store) recordChange(b *Bucket, l paxos.Learned) {
	h := &s.history
	if l.Found || l.Collected || l.Entry.IsVoid() || h.thisSecond.Load() > maxHistoryPerSecond {
		return
	}
	p := Change{Event: watch.EventOf(l.Key, l.Entry), At: time.Now(), Bucket: b.name, Size: l.Entry.ValueBytes(),
		Requested: l.Entry.Lineage != nil}
	switch n := h.thisSecond.Add(1); {
	case n == 1:
		time.AfterFunc(time.Second, func() { h.thisSecond.Store(0) })
	case n == maxHistoryPerSecond+1:
		h.add(Change{Event: watch.Event{Kind: watch.Missed}, At: p.At})
		return
	case n > maxHistoryPerSecond:
		return
	}
	if p.Size > maxHistoryValueBytes {
		e := *l.Entry
		e.Value = ""
		p.Entry = &e
	}
	if old, _ := b.cache.Get(l.Key); p.Kind == watch.Erased && old != nil && !p.Requested {
		p.Ended, p.Lost = s.erasureCause(old.Ties)
	}
	h.add(p)
}

// add appends a change unless it is a duplicate: a node may learn of one change in several ways.
func (h *history) add(p Change) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p.Key != "" && slices.ContainsFunc(h.changes, func(o Change) bool { return o.Kind == p.Kind && o.Rev == p.Rev && o.Key == p.Key }) {
		return
	}
	h.total++
	h.changes = append(h.changes, p)
	h.bytes += p.weight()
	for len(h.changes) > maxHistory || h.bytes > maxHistoryBytes && len(h.changes) > 1 {
		h.bytes -= h.changes[0].weight()
		h.changes = slices.Delete(h.changes, 0, 1)
	}
}

// weight returns the approximate size of the change in bytes.
func (c Change) weight() int { return len(c.Key) + c.Entry.Weight() + len(c.Ended.Subject) }

// erasureCause infers which tie caused an erasure. It returns the zero tie if several are possible.
func (s *Store) erasureCause(ties []paxos.Tie) (tie paxos.Tie, lost bool) {
	var rest []paxos.Tie
	for _, tie := range ties {
		switch {
		case tie.IsMutable():
		case tie.Kind == paxos.TieTime:
			if s.Driver.Clocks.LatestTime().UnixMilli() >= tie.Deadline {
				return tie, false
			}
		case tie.Node != "" && s.Driver.Creation(tie.Node) != tie.Creation:
			return tie, true
		default:
			rest = append(rest, tie)
		}
	}
	if len(rest) == 1 {
		return rest[0], false
	}
	return paxos.Tie{}, false
}
