package driver

import (
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Gone reports to the state machine that ties are permanently gone.
func (d *Driver) Gone(ties ...paxos.Tie) {
	d.Stats.Downs.Add(uint64(len(ties)))
	d.step(func(n *machine.Node, out *paxos.Output) { n.Gone(now(), ties, out) })
}

// Observe starts monitoring the process of a tie now, if a local record has that tie; monitoring
// may have been delegated to another member. It returns after the request has been passed to the
// Monitor.
func (d *Driver) Observe(tie paxos.Tie) {
	d.stepAndWait(func(n *machine.Node, out *paxos.Output) { n.Observe(now(), tie, out) })
}

// A Monitor observes tied processes for the driver, and calls Gone when they exit. None of its
// methods may block.
type Monitor interface {
	// Watch starts and stops monitoring processes, in order. It is called with Driver.mu held, so
	// it must not call the driver.
	Watch([]paxos.MonitorChange)
	// Up reports that a node has connected or reconnected.
	Up(name string)
	// Alive asks the node of a pid whether the process is running. It may never call reply.
	Alive(pid etf.Pid, reply func(bool))
	// Connected asks the monitors of nodes whether they are connected to this incarnation of the
	// named node. It calls reply at most once for each of them.
	Connected(nodes []string, name string, creation uint32, reply func(bool))
	// End stops a local process by calling end. It calls reported once the process has exited and
	// all its monitors have been sent a notification.
	End(pid etf.Pid, end, reported func())
	// Ended reports that a local process, which announces its own exit, is about to exit.
	Ended(pid etf.Pid)
	// Free asks the monitors of nodes, possibly including this one, to reply once their acceptor
	// stores no entry that is tied to a process. It calls free for each reply. Versions without
	// this request do not reply.
	Free(nodes []string, pid etf.Pid, free func())
}

// SetMonitor sets the monitor; nil means none. A new monitor has no state, so it is passed all
// monitored ties.
func (d *Driver) SetMonitor(m Monitor) {
	d.state.Lock()
	d.monitor = m
	d.state.Unlock()
	if m == nil {
		return
	}
	d.View(func(v machine.View) { m.Watch(monitoredTies(v)) })
}

// monitoredTies returns a start request for every tie that the state machine monitors.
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

// IsLocalProcessAlive reports whether pid is a running process of this incarnation of the node.
func (d *Driver) IsLocalProcessAlive(pid etf.Pid) bool {
	p := d.clusterService()
	return string(pid.Node) == d.name && p != nil && p.Self().Creation == pid.Creation && d.node.ProcessByPid(pid) != nil
}

const (
	// maxSweepSteps is the number of steps in one Sweep, each over a few thousand ties. That covers
	// all ties of most nodes, and bounds the CPU time on a node with millions. A pass over a
	// million ties then takes about 16 sweeps, which delays the repair of a lost notification by as
	// many seconds.
	maxSweepSteps = 16
	// maxSweepTombstones is how many tombstones one Sweep collects. Very many accumulate while a
	// member is disconnected.
	maxSweepTombstones = 8_000
)

// Sweep is the periodic repair scan. It erases erasable entries, collects tombstones, and dials the
// disconnected nodes that entries are tied to. The work of one call is bounded, and the next call
// continues it.
func (d *Driver) Sweep() {
	for _, name := range d.sweep(maxSweepSteps) {
		d.Dial(name, 0)
	}
	d.step(func(n *machine.Node, out *paxos.Output) { n.CollectHeld(now(), maxSweepTombstones, out) })
}

// sweep checks ties in at most the given number of steps, between which other inputs run. It stops
// early if the driver has stopped. It returns the disconnected nodes that entries are tied to.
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
