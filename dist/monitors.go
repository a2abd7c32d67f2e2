package dist

import (
	"cmp"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/shake"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
)

// Limits on the monitors and links that one peer's processes may have on this node. An excess
// monitor gets a DOWN, and an excess link an EXIT, with the reason system_limit. The link limit is
// lower because ergo scans all links of a process to add one.
const (
	maxMonitors = 1 << 17
	maxLinks    = 1 << 14
	systemLimit = "system_limit" // Erlang's reason for an exceeded limit
)

// wireMark is the third word of every reference that this package creates.
const wireMark = 0x64697374

// refWordBits is the number of significant bits in the first word of a reference.
const refWordBits = 18

// wireRef returns the reference that identifies monitor number n to peers. Its first word has only
// refWordBits, because ergo's own network stack clears the other bits.
func (w *Wire) wireRef(n uint64) etf.Ref {
	return etf.Ref{
		Node:     etf.Atom(w.name),
		Creation: w.opts.Creation,
		ID:       [5]uint32{uint32(n % (1 << refWordBits)), uint32(n >> refWordBits), wireMark},
	}
}

// monitorNumber is the inverse of wireRef.
func (w *Wire) monitorNumber(ref etf.Ref) (uint64, bool) {
	n := uint64(ref.ID[1])<<refWordBits | uint64(ref.ID[0])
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

// Monitor implements node.ConnectionInterface. It rejects a pid from another incarnation of the
// peer without sending a request: the peer would reply noproc, although the pid's incarnation might
// be the newer one.
func (c *connection) Monitor(local, remote etf.Pid, ref etf.Ref) error {
	switch {
	case !c.has(shake.DistMonitor):
		return lib.ErrPeerUnsupported
	case remote.Creation != c.peer.Creation:
		return lib.ErrProcessIncarnation
	}
	return c.monitor(monitor{by: local, target: control.Who{Pid: remote}, ref: ref})
}

func (c *connection) MonitorReg(local etf.Pid, remote gen.ProcessID, ref etf.Ref) error {
	if !c.has(shake.DistMonitorName) {
		return lib.ErrPeerUnsupported
	}
	return c.monitor(monitor{by: local, target: control.Who{Name: etf.Atom(remote.Name)}, ref: ref})
}

// monitor sends a monitor request under a new wireRef. ergo's references repeat after 262,144, and
// two monitors with the same reference would lose a DOWN. A process that uses ergo's codec keeps
// its reference unless that is taken, because the monitored node shows it in Process.IsMonitor.
func (c *connection) monitor(m monitor) error {
	keepsRef := c.wire.opts.DropIn && c.wire.usesErgoCodec(c.wire.process(m.by))
	c.sig.mu.Lock()
	defer c.sig.mu.Unlock()
	if c.sig.closed {
		return lib.ErrNoRoute
	}
	ref := m.ref
	if _, taken := c.sig.out[ref]; taken || !keepsRef {
		ref = c.wire.wireRef(c.wire.monitors.Add(1))
	}
	if err := c.signal(m.message(control.Monitor, ref)); err != nil {
		return err
	}
	c.sig.out[ref] = m
	c.sig.sentAs[m] = ref
	return nil
}

func (c *connection) Demonitor(local, remote etf.Pid, ref etf.Ref) error {
	return c.demonitor(monitor{by: local, target: control.Who{Pid: remote}, ref: ref})
}

func (c *connection) DemonitorReg(local etf.Pid, remote gen.ProcessID, ref etf.Ref) error {
	return c.demonitor(monitor{by: local, target: control.Who{Name: etf.Atom(remote.Name)}, ref: ref})
}

func (c *connection) demonitor(m monitor) error {
	c.sig.mu.Lock()
	defer c.sig.mu.Unlock()
	ref, found := c.sig.sentAs[m]
	if !found {
		return nil
	}
	delete(c.sig.sentAs, m)
	delete(c.sig.out, ref)
	return c.signal(m.message(control.Demonitor, ref))
}

// onDown handles a DOWN from the peer, for a local process's monitor or for a probe.
func (c *connection) onDown(ref etf.Ref, reason string) {
	n, ours := c.wire.monitorNumber(ref)
	if ours && n == 0 { // 0 is the reply to a heartbeat probe, which needs no handling
		return
	}
	c.sig.mu.Lock()
	m, found := c.sig.out[ref]
	delete(c.sig.out, ref)
	delete(c.sig.sentAs, m)
	if answer, alive := c.sig.probes[n]; alive && ours {
		delete(c.sig.probes, n)
		close(answer)
	}
	c.sig.mu.Unlock()
	if found {
		c.deliverDown(m, reason)
	}
}

// deliverDown delivers a DOWN to the local monitoring process and removes the monitor from ergo,
// retrying in case ergo has not recorded it yet.
func (c *connection) deliverDown(m monitor, reason string) {
	router, forgotten := c.router, func() bool {
		return c.router.RouteDemonitor(m.by, m.ref) != lib.ErrMonitorUnknown
	}
	message := gen.MessageDown{Ref: m.ref, Reason: reason}
	if m.target.Name != "" {
		message.ProcessID = gen.ProcessID{Name: string(m.target.Name), Node: c.peer.Name}
	} else {
		message.Pid = m.target.Pid
	}
	deliver := func() { c.wire.overflow.sendSignal(router, m.by, m.by, message) }
	settled := func() bool { return c.wire.hasMonitor(m) || forgotten() }
	switch {
	case forgotten():
		deliver()
	case reason == "noproc" && c.wire.usesErgoCodec(c.wire.process(m.by)):
		whenSettled(settled, deliver)
	default:
		retryAfter(settled, settleDelays)
		deliver()
	}
}

// hasMonitor reports whether m is active on any connection.
func (w *Wire) hasMonitor(m monitor) bool {
	for _, c := range w.table.connections() {
		c.sig.mu.Lock()
		_, found := c.sig.sentAs[m]
		c.sig.mu.Unlock()
		if found {
			return true
		}
	}
	return false
}

// ergo records a monitor or link only after it has notified the peer, and checks that a local
// process is alive before that. If the process exits in between, the entry leaks or the
// notification is lost. This package therefore delivers DOWN and EXIT from its own tables, removes
// ergo's entries, and repeats the removal later in case ergo records them late.

// settleDelays is the retry schedule for removing such entries.
var settleDelays = []time.Duration{
	time.Millisecond, 10 * time.Millisecond, 100 * time.Millisecond, time.Second,
}

// retryAfter calls try in the background after each delay in turn, until try returns true.
func retryAfter(try func() (done bool), delays []time.Duration) {
	if len(delays) == 0 {
		return
	}
	time.AfterFunc(delays[0], func() {
		if !try() {
			retryAfter(try, delays[1:])
		}
	})
}

// whenSettled calls deliver in the background once try returns true, or after the last of
// settleDelays. It holds back the reply "noproc" that has overtaken its request, so that the
// process does not find the monitor or link in ergo's lists afterwards. No other signal of the
// sender can follow that reply.
func whenSettled(try func() (done bool), deliver func()) {
	left := len(settleDelays)
	retryAfter(func() bool {
		left--
		done := try()
		if done || left == 0 {
			deliver()
		}
		return done
	}, settleDelays)
}

// afterExitSettles runs f once an exiting process has had time to notify ergo, unless the
// connection closes first.
func (c *connection) afterExitSettles(f func()) {
	time.AfterFunc(100*time.Millisecond, func() {
		if !c.isClosed() {
			f()
		}
	})
}

// monitored is an ergo monitor on a local process. The peer's monitors on that process share it,
// because each ergo monitor adds to the cost of a process exit. If the process uses ergo's codec,
// each has its own, so that Process.MonitoredBy lists them.
type monitored struct {
	monitoredKey
	owner etf.Pid
	ref   etf.Ref
	by    map[*peerMonitor]bool
}

type monitoredKey struct {
	pid      etf.Pid
	unshared etf.Ref // the reference of the peer's monitor; zero if the ergo monitor is shared
}

// peerMonitor is a monitor that a process of the peer has on a local process. name is set if the
// target was given by registered name.
type peerMonitor struct {
	by   etf.Pid
	name etf.Atom
	ref  etf.Ref
	on   *monitored
}

// onMonitor handles a monitor request or probe from the peer.
func (c *connection) onMonitor(m control.Message) {
	if m.To.Name == probeName {
		c.answer(m)
		return
	}
	pid, found := c.resolveTarget(m.To)
	x := &peerMonitor{by: m.From.Pid, name: m.To.Name, ref: m.Ref}
	key := monitoredKey{pid: pid}
	if c.wire.opts.DropIn && string(m.Ref.Node) == c.peer.Name && c.wire.usesErgoCodec(c.wire.process(pid)) {
		key.unshared = m.Ref
	}
	c.sig.mu.Lock()
	_, repeated := c.sig.in[m.Ref]
	on, known := c.sig.monitored[key]
	switch {
	case repeated || c.sig.closed:
		found = false
	case !found:
		c.postDown(x, pid, "noproc")
	case len(c.sig.in) >= c.wire.maxMonitors:
		c.postDown(x, pid, systemLimit)
		found = false
	default:
		if !known {
			on = &monitored{monitoredKey: key, owner: x.by, ref: key.unshared, by: make(map[*peerMonitor]bool)}
			if key.unshared == (etf.Ref{}) {
				on.owner, on.ref = c.proxyPid(), c.wire.wireRef(c.wire.monitors.Add(1))
			}
			c.sig.monitored[key] = on
		}
		x.on, on.by[x] = on, true
		c.sig.in[m.Ref] = x
	}
	c.sig.mu.Unlock()
	if !found || known {
		return
	}
	c.router.RouteMonitor(on.owner, pid, on.ref)
	if c.wire.process(pid) == nil {
		c.afterExitSettles(func() { c.onMonitoredDead(on) })
	}
}

// proxyPid returns the synthetic remote pid that owns the shared ergo monitors.
func (c *connection) proxyPid() etf.Pid {
	return etf.Pid{Node: etf.Atom(c.peer.Name), ID: 1, Creation: c.peer.Creation}
}

// resolveTarget returns the pid of a monitor's target. Names are resolved here, because ergo loses
// monitors on names registered with RegisterName.
func (c *connection) resolveTarget(to control.Who) (pid etf.Pid, found bool) {
	if to.Name == "" {
		return to.Pid, c.wire.process(to.Pid) != nil
	}
	if p := c.wire.processByName(string(to.Name)); p != nil {
		return p.Self(), true
	}
	return etf.Pid{}, false
}

// removePeerMonitor removes and returns one of the peer's monitors; nil if ref is unknown.
func (c *connection) removePeerMonitor(ref etf.Ref) *peerMonitor {
	c.sig.mu.Lock()
	x := c.sig.in[ref]
	last := false
	if x != nil {
		delete(c.sig.in, ref)
		delete(x.on.by, x)
		if last = len(x.on.by) == 0; last {
			delete(c.sig.monitored, x.on.monitoredKey)
		}
	}
	c.sig.mu.Unlock()
	if last {
		c.router.RouteDemonitor(x.on.owner, x.on.ref)
	}
	return x
}

// failCall sends a DOWN for the monitor of a gen_server call whose reply cannot be sent. Otherwise
// the caller would wait until its timeout.
func (c *connection) failCall(monitor etf.Ref, why error) {
	if x := c.removePeerMonitor(monitor); x != nil {
		down := c.downOf(x, x.on.pid, why.Error())
		down.AtomReason = c.isErgoPeer // the text varies, and Erlang never frees an atom
		c.signal(down)
	}
}

// MonitorExit implements node.ConnectionInterface. It sends a DOWN for each of the peer's monitors
// on a local process that has exited.
func (c *connection) MonitorExit(_, terminated etf.Pid, reason string, ref etf.Ref) error {
	c.sig.mu.Lock()
	defer c.sig.mu.Unlock()
	on := cmp.Or(c.sig.monitored[monitoredKey{terminated, ref}], c.sig.monitored[monitoredKey{pid: terminated}])
	if on == nil || on.ref != ref {
		return nil
	}
	delete(c.sig.monitored, on.monitoredKey)
	reason = c.wire.exitReasons.reason(terminated, reason)
	var err error
	for x := range on.by {
		delete(c.sig.in, x.ref)
		if failed := c.postDown(x, on.pid, reason); failed != nil {
			err = failed
		}
	}
	return err
}

// MonitorExitReg implements node.ConnectionInterface. It does nothing, because ergo is only given
// pids to monitor.
func (c *connection) MonitorExitReg(etf.Pid, gen.ProcessID, string, etf.Ref) error { return nil }

// onMonitoredDead sends noproc for the monitors on a process that exited before ergo recorded the
// shared monitor. It sends nothing if ergo has reported the exit.
func (c *connection) onMonitoredDead(on *monitored) {
	c.MonitorExit(on.owner, on.pid, "noproc", on.ref)
	c.router.RouteDemonitor(on.owner, on.ref)
}

func (c *connection) postDown(x *peerMonitor, pid etf.Pid, reason string) error {
	return c.signal(c.downOf(x, pid, reason))
}

func (c *connection) downOf(x *peerMonitor, pid etf.Pid, reason string) control.Message {
	return control.Message{Op: control.MonitorExit, From: control.Who{Pid: pid, Name: x.name}, To: control.Who{Pid: x.by},
		Ref: x.ref, Reason: reason, Payload: c.has(shake.ExitPayload), AtomReason: c.reasonsAreAtoms()}
}
