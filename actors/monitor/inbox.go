package monitor

import (
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// storeRequest is a request in the monitor's inbox: one of the types below. driver.Monitor
// documents their callbacks.
type storeRequest any

type (
	// changeWatches starts and stops monitoring processes.
	changeWatches []paxos.MonitorChange
	// nodeUp reports a new connection to a node.
	nodeUp struct{ name string }
	// processExited reports the exit of a local process that is not monitored; see reportsOwnExit.
	processExited struct{ pid etf.Pid }
	// checkAlive queries whether a remote process is running.
	checkAlive struct {
		pid   etf.Pid
		reply func(alive bool)
	}
	// checkConnected queries whether nodes are connected to an incarnation of the node name.
	checkConnected struct {
		nodes    []string
		name     string
		creation uint32
		reply    func(connected bool)
	}
	// endProcess stops a local process.
	endProcess struct {
		pid            etf.Pid
		stop, notified func()
	}
	// checkFree requests a call of free for each of nodes, once it stores no key that is tied to
	// pid.
	checkFree struct {
		nodes []string
		pid   etf.Pid
		free  func()
	}
	// deferredDue ends a period of the deferred monitors.
	deferredDue struct{}
	// awaitUntied is the second step of whenFree.
	awaitUntied struct {
		pid  etf.Pid
		free func()
	}
)

// client implements driver.Monitor by posting requests to the actor's inbox.
type client struct {
	inbox  *ergoext.Inbox[storeRequest]
	bursts *bursts
}

func (c client) Watch(changes []paxos.MonitorChange) {
	if r := changeWatches(slices.Clone(changes)); c.bursts.cover(changes) {
		c.inbox.PostWithin(deferInterval, r)
	} else {
		c.inbox.Post(r)
	}
}

func (c client) Up(name string) { c.inbox.Post(nodeUp{name}) }

func (c client) Ended(pid etf.Pid) { c.inbox.Post(processExited{pid}) }

func (c client) Alive(pid etf.Pid, reply func(bool)) { c.inbox.Post(checkAlive{pid, reply}) }

func (c client) Connected(nodes []string, name string, creation uint32, reply func(bool)) {
	c.inbox.Post(checkConnected{nodes, name, creation, reply})
}

func (c client) End(pid etf.Pid, stop, notified func()) {
	c.inbox.Post(endProcess{pid, stop, notified})
}

func (c client) Free(nodes []string, pid etf.Pid, free func()) {
	c.inbox.Post(checkFree{nodes, pid, free})
}

// drainInbox serves the queued requests in order. The sweep also calls it, in case a full mailbox
// dropped the wakeup.
func (s *state) drainInbox() {
	for _, r := range s.inbox.Drain() {
		s.serve(r)
	}
	s.reportExits()
	s.sendAliveChecks()
}

func (s *state) serve(r storeRequest) {
	switch r := r.(type) {
	case changeWatches:
		for _, change := range r {
			if change.Off {
				s.unwatch(change.Tie)
			} else {
				s.watch(change.Tie)
			}
		}
	case nodeUp:
		s.onNodeUp(r.name)
	case processExited:
		if w := s.pids[r.pid]; w != nil {
			s.recordExit(w)
		}
	case checkAlive:
		s.aliveChecks = append(s.aliveChecks, r)
	case checkConnected:
		for _, node := range r.nodes {
			s.queryPeer(node, r.reply, askConnected, etf.Atom(r.name), r.creation)
		}
	case endProcess:
		s.endProcess(r)
	case checkFree:
		for _, node := range r.nodes {
			if node == s.store.Name() {
				s.whenFree(r.pid, r.free)
			} else {
				s.queryPeer(node, func(bool) { r.free() }, askFree, r.pid)
			}
		}
	case deferredDue:
		s.monitorDeferred()
	case awaitUntied:
		s.awaitUntied(r)
	}
}

// onNodeUp monitors the processes of a node again. The monitors of the previous connection ended
// with it, and their DOWN messages were in the mailbox before this request.
func (s *state) onNodeUp(name string) {
	for pid, w := range s.pids {
		if string(pid.Node) == name && !w.monitored {
			s.monitor(pid, w)
		}
	}
}
