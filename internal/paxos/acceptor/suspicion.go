package acceptor

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has what holders need to know about the suspicions of an acceptor. No rule of safety
// depends on it: an acceptor may always withhold a suspicion.

// reported summarizes the suspicions of one node that the acceptor has reported recently.
type reported struct {
	// at is the time of the last one, in milliseconds since 1970 UTC.
	at int64
	// counter is at least the rev counter of each entry concerned.
	counter uint64
}

// recordSuspicions records which nodes of the ties are suspected in a reply about an entry. counter
// is at least the entry's rev counter.
func (a *Acceptor) recordSuspicions(now int64, ties []paxos.Tie, counter uint64) {
	g := &a.ties
	for _, d := range ties {
		if d.Node == "" || g.evaluate(now, d) != paxos.Suspect {
			continue
		}
		highest := a.Suspected(now, d.Node)
		if highest == 0 {
			maps.DeleteFunc(g.reported, func(node string, _ reported) bool { return a.Suspected(now, node) == 0 })
		}
		if g.reported == nil {
			g.reported = make(map[string]reported)
		}
		g.reported[d.Node] = reported{at: now, counter: max(highest, counter)}
	}
}

// Suspected returns the value of paxos.Confirmed.Suspected for a node.
func (a *Acceptor) Suspected(now int64, node string) uint64 {
	if r := a.ties.reported[node]; max(now-r.at, r.at-now) <= a.suspicion {
		return r.counter
	}
	return 0
}

// BeginHandover withholds the suspicion of each node until NodeHeard or NodeUp is called for it, or
// EndHandover. It returns the names of the other connected nodes, sorted.
func (a *Acceptor) BeginHandover() (connected []string) {
	g := &a.ties
	g.heard = map[string]struct{}{}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(g.nodes)), func(name string) bool { return name == g.self })
}

// EndHandover ends what BeginHandover began.
func (a *Acceptor) EndHandover() { a.ties.heard = nil }

// NodeHeard records that data has just arrived from a node.
func (a *Acceptor) NodeHeard(name string) {
	if a.ties.heard != nil {
		a.ties.heard[name] = struct{}{}
	}
}

// withholds reports whether a handover withholds the suspicion of a node.
func (g *ties) withholds(name string) bool {
	_, heard := g.heard[name]
	return g.heard != nil && !heard
}
