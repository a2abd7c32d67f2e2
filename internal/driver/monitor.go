package driver

import (
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Gone records that ties ended for good.
func (d *Driver) Gone(ties ...paxos.Tie) {
	d.Stats.Downs.Add(uint64(len(ties)))
	d.step(func(n *machine.Node, out *paxos.Output) { n.Gone(now(), ties, out) })
}

// Observe has the monitor watch a process now, if a key here is tied to it: it may have been left to
// another member. When it returns, the monitor has been asked.
func (d *Driver) Observe(tie paxos.Tie) {
	d.stepAndWait(func(n *machine.Node, out *paxos.Output) { n.Observe(now(), tie, out) })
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
	Alive(pid etf.Pid, reply func(bool))
	// Connected asks the monitors of some nodes whether these are connected to this start
	// of a node. It must not block. It calls answer at most once for each of them.
	Connected(nodes []string, name string, creation uint32, reply func(bool))
	// End ends a process of this node by end, and calls told when the process has ended and
	// all who monitored it have been sent word. It must not block.
	End(pid etf.Pid, end, reported func())
	// Ended says that a process of this node is about to end that tells so itself. It must not block.
	Ended(pid etf.Pid)
	// Free asks the monitors of some nodes, of which this one may be one, to call free when no
	// entry that their acceptor holds is tied to a process. It must not block. Monitors of
	// earlier releases do not answer.
	Free(nodes []string, pid etf.Pid, free func())
}

// SetMonitor sets the monitor; nil means none. It gets all ties at once, because a
// monitor that replaces another has none of them.
func (d *Driver) SetMonitor(m Monitor) {
	d.state.Lock()
	d.monitor = m
	d.state.Unlock()
	if m == nil {
		return
	}
	d.View(func(v machine.View) { m.Watch(monitoredTies(v)) })
}

// monitoredTies returns all ties that a replica wants observed.
func monitoredTies(v machine.View) (ws []paxos.MonitorChange) {
	for _, tie := range v.Watched() {
		ws = append(ws, paxos.MonitorChange{Tie: tie})
	}
	return ws
}

func (d *Driver) updateMonitor(ws []paxos.MonitorChange) {
	if m := d.Monitor(); m != nil {
		m.Watch(ws)
	}
}

// Monitor returns the current monitor, or nil.
func (d *Driver) Monitor() Monitor {
	d.state.RLock()
	defer d.state.RUnlock()
	return d.monitor
}

// Runs says whether a process of this node is running.
func (d *Driver) Runs(pid etf.Pid) bool {
	p := d.clusterService()
	return string(pid.Node) == d.name && p != nil && p.Self().Creation == pid.Creation && d.node.ProcessByPid(pid) != nil
}

const (
	// maxSweepSteps is how many steps a Sweep takes, with a few thousand ties each. That
	// covers all ties of most nodes; with a million ties, it keeps the processor time
	// low.
	maxSweepSteps = 16
	// maxSweepTombstones is how many tombstones are collected at a time. After a long absence of a
	// member there are very many.
	maxSweepTombstones = 8_000
)

// Sweep erases entries that are down as far as this node knows, and collects tombstones. It dials
// the nodes that entries are tied to and that are not connected. If there are many, it continues the
// next time.
func (d *Driver) Sweep() {
	for _, name := range d.sweep(maxSweepSteps) {
		d.Dial(name, 0)
	}
	d.step(func(n *machine.Node, out *paxos.Output) { n.CollectHeld(now(), maxSweepTombstones, out) })
}

// sweep checks ties in up to pieces steps, and lets other requests in between. If the
// node has ended meanwhile, there is no replica to say that nothing is left. It returns the nodes
// that entries are tied to and that are not connected.
func (d *Driver) sweep(steps int) (disconnected []string) {
	for more := true; more && steps > 0; steps-- {
		more = false
		d.stepAndWait(func(n *machine.Node, out *paxos.Output) {
			more = n.Sweep(now(), out)
			disconnected = append(disconnected, out.Disconnected...)
		})
	}
	slices.Sort(disconnected)
	return slices.Compact(disconnected)
}
