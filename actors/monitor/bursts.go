package monitor

import (
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A monitor of a remote process costs every member two signals, and a lock is usually released before its holder could
// exit. So during a burst of ties to one node, the monitors are deferred, and those that are still needed are sent
// together. The actor is then not woken for each tie either. The first exit ends the burst, because the node's clients
// may be releasing their keys by exiting.

const (
	// burstLength is the number of ties to the processes of a node, since the last sweep or exit, that start a burst.
	burstLength = 32
	// deferInterval is the period of the deferred monitors. Each waits for one to three periods.
	deferInterval = 10 * time.Millisecond
)

// bursts has the state of the deferred monitors.
type bursts struct {
	// lengths has the number of recent ties by node.
	lengths map[etf.Atom]int
	// due are monitored when the timer fires, and next one period later. The timer runs while due is not empty.
	due, next []etf.Pid
	// nodes has the names of the nodes that are in a burst. Unlike the other fields, it is read outside the actor.
	nodes sync.Map
}

// cover reports whether all changes are about nodes that are in a burst. It is safe in any goroutine.
func (b *bursts) cover(changes []paxos.MonitorChange) bool {
	return !slices.ContainsFunc(changes, func(c paxos.MonitorChange) bool {
		_, inBurst := b.nodes.Load(c.Tie.Node)
		return !inBurst
	})
}

// end ends the burst of a node, and restarts the count of its ties.
func (b *bursts) end(node etf.Atom) {
	if b.lengths[node] > burstLength {
		b.nodes.Delete(string(node))
	}
	delete(b.lengths, node)
}

// monitorSoon monitors a process now, or later if its node is in a burst.
func (s *state) monitorSoon(pid etf.Pid, w *watchedPID) {
	b := &s.bursts
	if b.lengths[pid.Node]++; b.lengths[pid.Node] <= burstLength || string(pid.Node) == s.store.Name() {
		s.monitor(pid, w)
		return
	}
	if b.lengths[pid.Node] == burstLength+1 {
		b.nodes.Store(string(pid.Node), nil)
	}
	if w.deferred = true; len(b.due) > 0 {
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

// monitorDeferred creates the monitors that are due and still needed.
func (s *state) monitorDeferred() {
	b := &s.bursts
	for _, pid := range b.due {
		if w := s.pids[pid]; w != nil && w.deferred {
			s.monitor(pid, w)
		}
	}
	if b.due, b.next = b.next, nil; len(b.due) > 0 {
		s.scheduleDeferred()
	}
}
