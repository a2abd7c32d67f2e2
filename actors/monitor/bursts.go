package monitor

import (
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A monitor of a remote process costs every member two signals, and a lock is usually released
// before its holder could exit. So during a burst of ties to one node, the monitors are deferred,
// and those that are still needed are sent together. The actor is then not woken for each tie
// either. Frequent exits end the burst, because the node's clients are releasing their keys by
// exiting. Occasional ones do not: a DOWN can overtake the release that preceded the exit.

const (
	// burstLength is the score above which a node is in a burst. Each tie to one of its processes
	// since the last sweep adds one, up to twice that score, and each exit subtracts exitPenalty.
	burstLength, exitPenalty = 32, 2
	// deferInterval is the period of the deferred monitors. Each waits for one to three periods,
	// which should exceed the time between a put and its release even on an overloaded node.
	deferInterval = 25 * time.Millisecond
)

// bursts has the state of the deferred monitors.
type bursts struct {
	// scores has the score of each node.
	scores map[etf.Atom]int
	// due are monitored when the timer fires, and next one period later. The timer runs while due
	// is not empty.
	due, next []etf.Pid
	// nodes has the names of the nodes that are in a burst. Unlike the other fields, it is read
	// outside the actor.
	nodes sync.Map
}

// cover reports whether all changes are about nodes that are in a burst. It is safe in any
// goroutine.
func (b *bursts) cover(changes []paxos.MonitorChange) bool {
	return !slices.ContainsFunc(changes, func(c paxos.MonitorChange) bool {
		_, inBurst := b.nodes.Load(c.Tie.Node)
		return !inBurst
	})
}

// add changes the score of a node, and reports whether the node is then in a burst.
func (b *bursts) add(node etf.Atom, points int) bool {
	before := b.scores[node]
	after := min(max(before+points, 0), 2*burstLength)
	b.scores[node] = after
	switch {
	case after > burstLength && before <= burstLength:
		b.nodes.Store(string(node), nil)
	case after <= burstLength && before > burstLength:
		b.nodes.Delete(string(node))
	}
	return after > burstLength
}

// reset ends all bursts.
func (b *bursts) reset() {
	clear(b.scores)
	b.nodes.Clear()
}

// monitorSoon monitors a process now, or later if its node is in a burst.
func (s *state) monitorSoon(pid etf.Pid, w *watchedPID) {
	b := &s.bursts
	if string(pid.Node) == s.store.Name() || !b.add(pid.Node, 1) {
		s.monitor(pid, w)
		return
	}
	w.deferred = true
	if len(b.due) > 0 {
		b.next = append(b.next, pid)
		return
	}
	b.due = append(b.due, pid)
	s.scheduleDeferred()
}

func (s *state) scheduleDeferred() {
	inbox := s.inbox
	time.AfterFunc(deferInterval, func() { inbox.Post(deferredDue{}) })
}

// monitorDeferred creates the monitors that are due.
func (s *state) monitorDeferred() {
	b := &s.bursts
	s.monitorIfDeferred(b.due)
	b.due, b.next = b.next, nil
	if len(b.due) > 0 {
		s.scheduleDeferred()
	}
}

// countExit lowers the score of a node. If that ends its burst, no monitor waits any longer.
func (s *state) countExit(node etf.Atom) {
	b := &s.bursts
	if wasInBurst := b.scores[node] > burstLength; !b.add(node, -exitPenalty) && wasInBurst {
		s.monitorIfDeferred(b.due)
		s.monitorIfDeferred(b.next)
	}
}

// monitorIfDeferred monitors those of the processes that still wait for their monitors.
func (s *state) monitorIfDeferred(pids []etf.Pid) {
	for _, pid := range pids {
		if w := s.pids[pid]; w != nil && w.deferred {
			s.monitor(pid, w)
		}
	}
}
