package dist

import (
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/shake"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
)

// Limits on the monitors and links that one peer's processes may have on this node. An excess monitor gets
// a DOWN, and an excess link an EXIT, with the reason system_limit. The link limit is lower because ergo
// scans all links of a process to add one.
const (
	monitorsMost = 1 << 17
	linksMost    = 1 << 14
	systemLimit  = "system_limit" // Erlang's reason for an exceeded limit
)

// wireMark is the third word of every reference that this package creates.
const wireMark = 0x64697374

// wireRef returns the reference that identifies monitor number n to peers.
func (w *Wire) wireRef(n uint64) etf.Ref {
	return etf.Ref{
		Node:     etf.Atom(w.name),
		Creation: w.opts.Creation,
		ID:       [5]uint32{uint32(n), uint32(n >> 32), wireMark},
	}
}

// monitorNumber is the inverse of wireRef.
func (w *Wire) monitorNumber(ref etf.Ref) (uint64, bool) {
	n := uint64(ref.ID[1])<<32 | uint64(ref.ID[0])
	return n, ref == w.wireRef(n)
}

// monitor is a monitor that a local process has on a process of the peer.
type monitor struct {
	by     etf.Pid
	target control.Who
	ref    etf.Ref // ergo's reference, not the wireRef
}

func (m monitor) message(op control.Op, ref etf.Ref) control.Message {
	return control.Message{Op: op, From: control.Who{Pid: m.by}, To: m.target, Ref: ref}
}

// Monitor implements node.ConnectionInterface. It rejects a pid from another incarnation of the peer
// without sending a request: the peer would reply noproc, although the pid's incarnation might be the newer
// one.
func (l *link) Monitor(local, remote etf.Pid, ref etf.Ref) error {
	switch {
	case !l.has(shake.DistMonitor):
		return lib.ErrPeerUnsupported
	case remote.Creation != l.peer.Creation:
		return lib.ErrProcessIncarnation
	}
	return l.monitor(monitor{by: local, target: control.Who{Pid: remote}, ref: ref})
}

func (l *link) MonitorReg(local etf.Pid, remote gen.ProcessID, ref etf.Ref) error {
	if !l.has(shake.DistMonitorName) {
		return lib.ErrPeerUnsupported
	}
	return l.monitor(monitor{by: local, target: control.Who{Name: etf.Atom(remote.Name)}, ref: ref})
}

// monitor sends a monitor request under a new wireRef. ergo's references repeat after 262,144, and two
// monitors with the same reference would lose a DOWN.
func (l *link) monitor(m monitor) error {
	l.sig.mu.Lock()
	defer l.sig.mu.Unlock()
	if l.sig.closed {
		return lib.ErrNoRoute
	}
	n := l.wire.monitors.Add(1)
	if err := l.signal(m.message(control.Monitor, l.wire.wireRef(n))); err != nil {
		return err
	}
	l.sig.out[n] = m
	l.sig.number[m] = n
	return nil
}

func (l *link) Demonitor(local, remote etf.Pid, ref etf.Ref) error {
	return l.demonitor(monitor{by: local, target: control.Who{Pid: remote}, ref: ref})
}

func (l *link) DemonitorReg(local etf.Pid, remote gen.ProcessID, ref etf.Ref) error {
	return l.demonitor(monitor{by: local, target: control.Who{Name: etf.Atom(remote.Name)}, ref: ref})
}

func (l *link) demonitor(m monitor) error {
	l.sig.mu.Lock()
	defer l.sig.mu.Unlock()
	n, found := l.sig.number[m]
	if !found {
		return nil
	}
	delete(l.sig.number, m)
	delete(l.sig.out, n)
	return l.signal(m.message(control.Demonitor, l.wire.wireRef(n)))
}

// onDown handles a DOWN from the peer, for a local process's monitor or for a probe.
func (l *link) onDown(ref etf.Ref, reason string) {
	n, ours := l.wire.monitorNumber(ref)
	if !ours || n == 0 { // 0 is the reply to a heartbeat probe, which needs no handling
		return
	}
	l.sig.mu.Lock()
	m, found := l.sig.out[n]
	delete(l.sig.out, n)
	delete(l.sig.number, m)
	if answer, alive := l.sig.asked[n]; alive {
		delete(l.sig.asked, n)
		close(answer)
	}
	l.sig.mu.Unlock()
	if found {
		l.down(m, reason)
	}
}

// deliverDown delivers a DOWN to the local monitoring process and removes the monitor from ergo, retrying
// in case ergo has not recorded it yet.
func (l *link) down(m monitor, reason string) {
	router, forgotten := l.router, func() bool {
		return l.router.RouteDemonitor(m.by, m.ref) != lib.ErrMonitorUnknown
	}
	if !forgotten() {
		again(func() bool { return l.wire.hasMonitor(m) || forgotten() }, settleDelays)
	}
	message := gen.MessageDown{Ref: m.ref, Reason: reason}
	if m.target.Name != "" {
		message.ProcessID = gen.ProcessID{Name: string(m.target.Name), Node: l.peer.Name}
	} else {
		message.Pid = m.target.Pid
	}
	l.wire.park.must(router, m.by, m.by, message)
}

// hasMonitor reports whether m is active on any connection.
func (w *Wire) hasMonitor(m monitor) bool {
	for _, l := range w.table.links() {
		l.sig.mu.Lock()
		_, found := l.sig.number[m]
		l.sig.mu.Unlock()
		if found {
			return true
		}
	}
	return false
}

// ergo records a monitor or link only after it has notified the peer, and checks that a local process is
// alive before that. If the process exits in between, the entry leaks or the notification is lost. This
// package therefore delivers DOWN and EXIT from its own tables, removes ergo's entries, and repeats the
// removal later in case ergo records them late.

// settleDelays is the retry schedule for removing such entries.
var settleDelays = []time.Duration{
	time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond, time.Second,
}

// retryAfter calls try in the background after each delay in turn, until try returns true.
func again(try func() (done bool), delays []time.Duration) {
	if len(delays) == 0 {
		return
	}
	time.AfterFunc(delays[0], func() {
		if !try() {
			again(try, delays[1:])
		}
	})
}

// afterExitSettles runs f once an exiting process has had time to notify ergo, unless the connection closes
// first.
func (l *link) later(f func()) {
	time.AfterFunc(100*time.Millisecond, func() {
		if !l.isClosed() {
			f()
		}
	})
}

// monitored is a local process that the peer's processes monitor. They share a single ergo monitor, because
// each ergo monitor adds to the cost of a process exit.
type monitored struct {
	pid etf.Pid
	ref etf.Ref // of the shared ergo monitor
	by  map[*peerMonitor]bool
}

// peerMonitor is a monitor that a process of the peer has on a local process. name is set if the target was
// given by registered name.
type peerMonitor struct {
	by   etf.Pid
	name etf.Atom
	ref  etf.Ref
	on   *monitored
}

// onMonitor handles a monitor request or probe from the peer.
func (l *link) onMonitor(m control.Message) {
	if m.To.Name == probeName {
		l.answer(m)
		return
	}
	pid, found := l.target(m.To)
	x := &peerMonitor{by: m.From.Pid, name: m.To.Name, ref: m.Ref}
	l.sig.mu.Lock()
	_, repeated := l.sig.in[m.Ref]
	on, known := l.sig.monitored[pid]
	switch {
	case repeated || l.sig.closed:
		found = false
	case !found:
		l.postDown(x, pid, "noproc")
	case len(l.sig.in) >= l.wire.monitorsMost:
		l.postDown(x, pid, systemLimit)
		found = false
	default:
		if !known {
			on = &monitored{pid: pid, ref: l.wire.wireRef(l.wire.monitors.Add(1)), by: make(map[*peerMonitor]bool)}
			l.sig.monitored[pid] = on
		}
		x.on, on.by[x] = on, true
		l.sig.in[m.Ref] = x
	}
	l.sig.mu.Unlock()
	if !found || known {
		return
	}
	l.router.RouteMonitor(l.anybody(), pid, on.ref)
	if l.wire.process(pid) == nil {
		l.later(func() { l.monitoredDead(on) })
	}
}

// proxyPid returns the synthetic remote pid that owns the shared ergo monitors.
func (l *link) anybody() etf.Pid {
	return etf.Pid{Node: etf.Atom(l.peer.Name), ID: 1, Creation: l.peer.Creation}
}

// resolveTarget returns the pid of a monitor's target. Names are resolved here, because ergo loses monitors
// on names registered with RegisterName.
func (l *link) target(to control.Who) (pid etf.Pid, found bool) {
	if to.Name == "" {
		return to.Pid, l.wire.process(to.Pid) != nil
	}
	if p := l.wire.processByName(string(to.Name)); p != nil {
		return p.Self(), true
	}
	return etf.Pid{}, false
}

// removePeerMonitor removes and returns one of the peer's monitors; nil if ref is unknown.
func (l *link) unmonitor(ref etf.Ref) *peerMonitor {
	l.sig.mu.Lock()
	x := l.sig.in[ref]
	last := false
	if x != nil {
		delete(l.sig.in, ref)
		delete(x.on.by, x)
		if last = len(x.on.by) == 0; last {
			delete(l.sig.monitored, x.on.pid)
		}
	}
	l.sig.mu.Unlock()
	if last {
		l.router.RouteDemonitor(l.anybody(), x.on.ref)
	}
	return x
}

// failCall sends a DOWN for the monitor of a gen_server call whose reply cannot be sent. Otherwise the
// caller would wait until its timeout.
func (l *link) noReply(monitor etf.Ref, why error) {
	if x := l.unmonitor(monitor); x != nil {
		l.postDown(x, x.on.pid, why.Error())
	}
}

// MonitorExit implements node.ConnectionInterface. It sends a DOWN for each of the peer's monitors on a
// local process that has exited.
func (l *link) MonitorExit(_, terminated etf.Pid, reason string, ref etf.Ref) error {
	l.sig.mu.Lock()
	defer l.sig.mu.Unlock()
	on := l.sig.monitored[terminated]
	if on == nil || on.ref != ref {
		return nil
	}
	delete(l.sig.monitored, terminated)
	reason = l.wire.endings.reason(terminated, reason)
	var err error
	for x := range on.by {
		delete(l.sig.in, x.ref)
		if failed := l.postDown(x, on.pid, reason); failed != nil {
			err = failed
		}
	}
	return err
}

// MonitorExitReg implements node.ConnectionInterface. It does nothing, because ergo is only given pids to
// monitor.
func (l *link) MonitorExitReg(etf.Pid, gen.ProcessID, string, etf.Ref) error { return nil }

// onMonitoredDead sends noproc for the monitors on a process that exited before ergo recorded the shared
// monitor. It sends nothing if ergo has reported the exit.
func (l *link) monitoredDead(on *monitored) {
	l.MonitorExit(l.anybody(), on.pid, "noproc", on.ref)
	l.router.RouteDemonitor(l.anybody(), on.ref)
}

func (l *link) postDown(x *peerMonitor, pid etf.Pid, reason string) error {
	return l.signal(l.downOf(x, pid, reason))
}

func (l *link) downOf(x *peerMonitor, pid etf.Pid, reason string) control.Message {
	return control.Message{Op: control.MonitorExit, From: control.Who{Pid: pid, Name: x.name}, To: control.Who{Pid: x.by},
		Ref: x.ref, Reason: reason, Payload: l.has(shake.ExitPayload)}
}
