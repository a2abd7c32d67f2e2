package ties

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has what holders need to know about the suspicions of an acceptor. No rule of safety
// depends on it: an acceptor may always withhold a suspicion.

// SetWindow sets the suspicion window: for how many milliseconds another member's suspicion may be
// combined with this one's.
func (t *Tracker) SetWindow(ms int64) { t.window = ms }

// Window returns the suspicion window in milliseconds.
func (t *Tracker) Window() int64 { return t.window }

// reported summarizes the suspicions of one node that the acceptor has reported recently.
type reported struct {
	// at is the time of the last one, in milliseconds since 1970 UTC.
	at int64
	// counter is at least the rev counter of each entry concerned.
	counter uint64
}

// RecordSuspicions records which nodes of the ties are suspected in a reply about an entry. counter
// is at least the entry's rev counter.
func (t *Tracker) RecordSuspicions(now int64, ties []paxos.Tie, counter uint64) {
	for _, d := range ties {
		if d.Node == "" || t.evaluate(now, d) != paxos.Suspect {
			continue
		}
		highest := t.Suspected(now, d.Node)
		if highest == 0 {
			maps.DeleteFunc(t.reported, func(node string, _ reported) bool { return t.Suspected(now, node) == 0 })
		}
		if t.reported == nil {
			t.reported = make(map[string]reported)
		}
		t.reported[d.Node] = reported{at: now, counter: max(highest, counter)}
	}
}

// Suspected returns the value of paxos.Confirmed.Suspected for a node.
func (t *Tracker) Suspected(now int64, node string) uint64 {
	if r := t.reported[node]; max(now-r.at, r.at-now) <= t.window {
		return r.counter
	}
	return 0
}

// BeginHandover withholds the suspicion of each node until NodeHeard or NodeUp is called for it, or
// EndHandover. It returns the names of the other connected nodes, sorted.
func (t *Tracker) BeginHandover() (connected []string) {
	t.heard = map[string]struct{}{}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.nodes)), func(name string) bool { return name == t.self })
}

// EndHandover ends what BeginHandover began.
func (t *Tracker) EndHandover() { t.heard = nil }

// NodeHeard records that data has just arrived from a node.
func (t *Tracker) NodeHeard(name string) {
	if t.heard != nil {
		t.heard[name] = struct{}{}
	}
}

// withholds reports whether a handover withholds the suspicion of a node.
func (t *Tracker) withholds(name string) bool {
	_, heard := t.heard[name]
	return t.heard != nil && !heard
}
