package monitor

import (
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/node/peers"
)

// monitorRouter is the part of the ergo runtime that creates monitors with a given reference. The
// references of Process.MonitorProcess repeat after 262,144, and if two monitors share one, the
// exit of one process removes the monitor of the other.
type monitorRouter interface {
	RouteMonitor(by, process etf.Pid, ref etf.Ref) error
	RouteMonitorReg(by etf.Pid, process gen.ProcessID, ref etf.Ref) error
	RouteDemonitor(by etf.Pid, ref etf.Ref) error
}

// monitors are the existing monitors, by reference, each with the function to call when
// it fires.
type monitors struct {
	core   monitorRouter
	self   etf.Pid
	last   uint64
	onDown map[uint64]func(reason string) // by the number of the reference
	// queue is set if requests to other nodes may block. It queues the request for a monitor; see
	// peers.Set.Run.
	queue func(node string, ref etf.Ref, request func()) bool
	// queued has the node of each monitor that was created through queue.
	queued map[etf.Ref]string
}

const (
	// refMark, in the third word, distinguishes these references from those of ergo and of package
	// dist.
	refMark = 1 << 31
	// refWordBits is the number of bits of a reference's first word that ergo's own network stack
	// preserves.
	refWordBits = 18
)

// ref makes a reference. It differs from those of an earlier monitor process of this
// node.
func (m *monitors) ref() etf.Ref {
	m.last++
	return m.refOf(m.last)
}

// numberOf is the inverse of refOf. It returns 0, which no monitor has, for any other reference.
func (m *monitors) numberOf(ref etf.Ref) uint64 {
	if n := uint64(ref.ID[1])<<refWordBits | uint64(ref.ID[0]); ref == m.refOf(n) {
		return n
	}
	return 0
}

// refOf returns the reference with the number n.
func (m *monitors) refOf(n uint64) etf.Ref {
	return etf.Ref{Node: m.self.Node, Creation: m.self.Creation,
		ID: [5]uint32{uint32(n % (1 << refWordBits)), uint32(n >> refWordBits), uint32(m.self.ID) | refMark}}
}

// process monitors a process. end is called once, with the exit reason or an inconclusive one. If
// the monitor cannot be created, process returns false and end is not called.
func (m *monitors) process(pid etf.Pid, end func(string)) (etf.Ref, bool) {
	return m.create(string(pid.Node), end, func(ref etf.Ref) error { return m.core.RouteMonitor(m.self, pid, ref) })
}

// name does the same for a registered name.
func (m *monitors) name(to gen.ProcessID, end func(string)) (etf.Ref, bool) {
	return m.create(to.Node, end, func(ref etf.Ref) error { return m.core.RouteMonitorReg(m.self, to, ref) })
}

// create requests a monitor on a node, and records it unless the request fails. A DOWN message that
// has already arrived is still in the mailbox.
func (m *monitors) create(node string, end func(string), request func(etf.Ref) error) (etf.Ref, bool) {
	ref, created := m.ref(), false
	if m.queue == nil || node == string(m.self.Node) {
		created = request(ref) == nil
	} else if created = m.queue(node, ref, func() { _ = request(ref) }); created { // after an error, ergo sends a DOWN
		m.queued[ref] = node
	}
	if created {
		m.onDown[m.numberOf(ref)] = end
	}
	return ref, created
}

// queueRequests makes the goroutines of the peers send the requests to other nodes, so that a
// partition cannot block the actor p. A request that is dropped results in a DOWN with the reason
// noconnection.
func (m *monitors) queueRequests(p gen.Process, all *peers.Set) {
	m.queued = make(map[etf.Ref]string)
	m.queue = func(node string, ref etf.Ref, request func()) bool {
		return all.Run(node, request, func() {
			ergoext.While(p, func() { _ = p.Send(p.Self(), gen.MessageDown{Ref: ref, Reason: "noconnection"}) })
		})
	}
}

// drop removes a monitor, unless it has fired.
func (m *monitors) drop(ref etf.Ref) {
	if _, stands := m.onDown[m.numberOf(ref)]; !stands {
		return
	}
	delete(m.onDown, m.numberOf(ref))
	if node, queued := m.queued[ref]; queued {
		delete(m.queued, ref)
		m.queue(node, ref, func() { _ = m.core.RouteDemonitor(m.self, ref) })
		return
	}
	_ = m.core.RouteDemonitor(m.self, ref) // unknown: its DOWN is on its way
}

func (m *monitors) down(d gen.MessageDown) {
	end := m.onDown[m.numberOf(d.Ref)]
	delete(m.onDown, m.numberOf(d.Ref))
	delete(m.queued, d.Ref)
	if end != nil {
		end(d.Reason)
	}
}

// reasonMonitorLimit is the DOWN reason from a node of package dist that has reached its limit of
// monitors for this node.
const reasonMonitorLimit = "system_limit"

// inconclusive reports whether a DOWN reason leaves the state of the process unknown: its node is
// disconnected, has restarted, or is at its monitor limit. The process may also have exited with
// that reason; a new monitor decides.
func inconclusive(reason string) bool {
	switch reason {
	case "noconnection", "noproxy", "unsupported", "incarnation", reasonMonitorLimit:
		return true
	}
	return false
}
