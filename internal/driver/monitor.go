package driver

import (
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Gone records that ties ended for good.
func (s *Driver) Gone(gs ...paxos.Tie) {
	s.Stats.Downs.Add(uint64(len(gs)))
	s.step(func(n *machine.Node, out *paxos.Output) { n.Gone(now(), gs, out) })
}

// Observe has the monitor watch a process now, if a key here is tied to it: it may have been left to
// another member. When it returns, the monitor has been asked.
func (s *Driver) Observe(g paxos.Tie) {
	s.await(func(n *machine.Node, out *paxos.Output) { n.Observe(now(), g, out) })
}

// Monitor observes processes for the store, and calls Gone.
type Monitor interface {
	// Watch starts and stops to observe processes, in order. It is called with a lock held, so
	// it must not block or call the store.
	Watch([]paxos.MonitorChange)
	// Up says that a node is connected, perhaps again. It must not block.
	Up(name string)
	// Alive asks the node of a pid whether the process is running. It must not block. It
	// may never call answer.
	Alive(pid etf.Pid, answer func(bool))
	// Connected asks the monitors of some nodes whether these are connected to this start
	// of a node. It must not block. It calls answer at most once for each of them.
	Connected(nodes []string, name string, creation uint32, answer func(bool))
	// End ends a process of this node by end, and calls told when the process has ended and
	// all who monitored it have been sent word. It must not block.
	End(pid etf.Pid, end, told func())
	// Ended says that a process of this node is about to end that tells so itself. It must not block.
	Ended(pid etf.Pid)
	// Free asks the monitors of some nodes, of which this one may be one, to call free when no
	// entry that their acceptor holds is tied to a process. It must not block. Monitors of
	// earlier releases do not answer.
	Free(nodes []string, pid etf.Pid, free func())
}

// SetMonitor sets the monitor; nil means none. It gets all ties at once, because a
// monitor that replaces another has none of them.
func (s *Driver) SetMonitor(w Monitor) {
	s.state.Lock()
	s.monitor = w
	s.state.Unlock()
	if w == nil {
		return
	}
	s.View(func(v machine.View) { w.Watch(watchesOf(v)) })
}

// watchesOf returns all ties that a replica wants observed.
func watchesOf(v machine.View) (ws []paxos.MonitorChange) {
	for _, g := range v.Watched() {
		ws = append(ws, paxos.MonitorChange{Tie: g})
	}
	return ws
}

func (s *Driver) watch(ws []paxos.MonitorChange) {
	if w := s.Monitor(); w != nil {
		w.Watch(ws)
	}
}

// Monitor returns the current monitor, or nil.
func (s *Driver) Monitor() Monitor {
	s.state.RLock()
	defer s.state.RUnlock()
	return s.monitor
}

// Runs says whether a process of this node is running.
func (s *Driver) Runs(pid etf.Pid) bool {
	p := s.server()
	return string(pid.Node) == s.name && p != nil && p.Self().Creation == pid.Creation && s.node.ProcessByPid(pid) != nil
}

const (
	// sweepPieces is how many steps a Sweep takes, with a few thousand ties each. That
	// covers all ties of most nodes; with a million ties, it keeps the processor time
	// low.
	sweepPieces = 16
	// sweepStones is how many tombstones are collected at a time. After a long absence of a
	// member there are very many.
	sweepStones = 8_000
)

// Sweep erases entries that are down as far as this node knows, and collects tombstones. It dials
// the nodes that entries are tied to and that are not connected. If there are many, it continues the
// next time.
func (s *Driver) Sweep() {
	for _, name := range s.sweep(sweepPieces) {
		s.Dial(name, 0)
	}
	s.step(func(n *machine.Node, out *paxos.Output) { n.CollectHeld(now(), sweepStones, out) })
}

// sweep checks ties in up to pieces steps, and lets other requests in between. If the
// node has ended meanwhile, there is no replica to say that nothing is left. It returns the nodes
// that entries are tied to and that are not connected.
func (s *Driver) sweep(pieces int) (away []string) {
	for more := true; more && pieces > 0; pieces-- {
		more = false
		s.await(func(n *machine.Node, out *paxos.Output) {
			more = n.Sweep(now(), out)
			away = append(away, out.Disconnected...)
		})
	}
	slices.Sort(away)
	return slices.Compact(away)
}
