package monitor

import (
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// monitorRouter is the part of the ergo runtime that creates monitors with a given reference. The references of
// Process.MonitorProcess repeat after 262,144, and if two monitors share one, the exit of one process removes the
// monitor of the other.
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
	last   uint32
	onDown map[etf.Ref]func(reason string)
}

// refMark distinguishes these references from ergo's.
const refMark = 0x77617463

// ref makes a reference. It differs from those of an earlier monitor process of this
// node.
func (m *monitors) ref() etf.Ref {
	m.last++
	return etf.Ref{Node: m.self.Node, Creation: m.self.Creation, ID: [5]uint32{m.last, uint32(m.self.ID), refMark}}
}

// process monitors a process. end is called once, with the exit reason or an inconclusive one. If the monitor cannot
// be created, process returns false and end is not called.
func (m *monitors) process(pid etf.Pid, end func(string)) (etf.Ref, bool) {
	ref := m.ref()
	return m.keep(ref, end, m.core.RouteMonitor(m.self, pid, ref))
}

// name does the same for a registered name.
func (m *monitors) name(to gen.ProcessID, end func(string)) (etf.Ref, bool) {
	ref := m.ref()
	return m.keep(ref, end, m.core.RouteMonitorReg(m.self, to, ref))
}

// keep records a monitor unless err is set. A DOWN message that has already arrived is still in the mailbox.
func (m *monitors) keep(ref etf.Ref, end func(string), err error) (etf.Ref, bool) {
	if err == nil {
		m.onDown[ref] = end
	}
	return ref, err == nil
}

// drop removes a monitor, unless it has fired.
func (m *monitors) drop(ref etf.Ref) {
	if _, stands := m.onDown[ref]; stands {
		delete(m.onDown, ref)
		_ = m.core.RouteDemonitor(m.self, ref) // unknown: its DOWN is on its way
	}
}

func (m *monitors) down(d gen.MessageDown) {
	end := m.onDown[d.Ref]
	delete(m.onDown, d.Ref)
	if end != nil {
		end(d.Reason)
	}
}

// reasonMonitorLimit is the DOWN reason from a node of package dist that has reached its limit of monitors for this node.
const reasonMonitorLimit = "system_limit"

// inconclusive reports whether a DOWN reason leaves the state of the process unknown: its node is disconnected, has
// restarted, or is at its monitor limit. The process may also have exited with that reason; a new monitor decides.
func inconclusive(reason string) bool {
	switch reason {
	case "noconnection", "unsupported", "incarnation", reasonMonitorLimit:
		return true
	}
	return false
}
