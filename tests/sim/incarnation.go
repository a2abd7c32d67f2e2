package sim

import (
	"cmp"
	"context"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/observer"
)

// host is a node name, across all incarnations of its node.
type host struct {
	w     *world
	index int
	name  string
	// running is the current incarnation, or nil while the node is down.
	running *incarnation
	// starts counts the incarnations. Incarnation numbers and creations are derived from it.
	starts uint64
	// offset is how far this host's clock is ahead of the simulated time, in milliseconds.
	offset int64
	// disk is nil for an in-memory node.
	disk *disk
	// released is set if the node runs a version without marks.
	released bool
	// joinsOnly is set if the node starts with DisableBootstrap.
	joinsOnly bool
	// hadDamage is set once its disk was damaged, or its node has stored a lost entry.
	hadDamage bool
}

// identity is a member ID. It lasts for one incarnation of an in-memory node, and for several of a
// persistent one.
type identity struct {
	id paxos.NodeID
	// For the witness: the index of this member ID, its adopted configuration, and the last merge
	// that it has announced.
	member int
	config *paxos.Config
	merged epochOf
	// former is the identity whose records this one has kept when it rejoined, or nil.
	former *identity
	// isPersistent reports whether its node has a disk.
	isPersistent bool
}

// incarnation is one run of a node: a machine.Node with its simulated driver.
type incarnation struct {
	*host
	*identity
	// proposerID identifies this incarnation in ballots.
	proposerID paxos.NodeID
	creation   uint32
	n          *machine.Node
	// capabilitiesVersion is the version of the capabilities that it has saved last.
	capabilitiesVersion uint64
	// cluster is the cluster that it belongs to.
	cluster paxos.ClusterID
	// wakeAt is the time of the next scheduled Tick, or neverAt.
	wakeAt int64
	// resizing is the number of the last resize. resizeStopped is set once the node has reported
	// that it can have no further effect.
	resizing      uint64
	resizeStopped bool
	// refusal is that of the last resize that has ended.
	refusal string
	ops     map[paxos.OpID]*call
	nextOp  paxos.OpID
	// linked[i] is the incarnation of host i to which this one is connected. identified[i] is the
	// same once its creation is known, from a Hello or the handshake.
	linked, identified []*incarnation
	// clockOffsets are the last measured clock offsets of the other hosts, by name.
	clockOffsets map[string]int64
	// tickOffset is the host's own offset at the last tick, when the node was given those of the
	// others.
	tickOffset int64
	// everConnected[i] is set once host i has sent a Hello or completed a handshake. firstInputAt
	// is the time of the node's first input, or neverAt.
	everConnected []bool
	firstInputAt  int64
	// jumped is how far its clock has jumped forward.
	jumped    int64
	monitored []paxos.Tie
	// reads are the running gets of its watches.
	reads    map[paxos.OpID]watchedGet
	watches  observer.Inputs
	watchers []*watcher
	// releases are the running operations for whose results no client waits: releases and abandoned
	// attempts.
	releases map[paxos.OpID]bool
	// store is nil unless the schedule has transactions.
	store *txnStore
	// writes are all writes of its replica.
	writes []paxos.Write
	// hasLostState is set from a start without some records until it outputs a new member ID.
	hasLostState bool
	dead         bool
	paused       bool
	// deferred are the events that arrived during a pause.
	deferred []func()
	// pausedFor is the total duration of its pauses. It is valid only while the node is not paused.
	pausedFor int64

	// For the witness: the index of this incarnation, and its start time.
	number    int
	startedAt int64
}

// timing has membership timeouts of a few tens of message delays, so that configuration changes and
// rounds on keys overlap in every way. A merge sends each record in its own chunk.
var timing = paxos.Timing{BootstrapDelay: 60, Settle: 20, Replace: 120, Recover: 60, Round: 40, HelloInterval: 100,
	StartupGrace: 150, Reserve: 50, Retain: 120, ChunkBytes: 1, Streams: 2}

// timing adds the timeouts that depend on the schedule's network and disks.
func (o Options) timing() paxos.Timing {
	t := timing
	t.Stall = o.Stall
	t.OpenRecords = o.openRecords()
	if o.evicts() {
		t.InlineBytes, t.CacheBytes = 1, o.CacheBytes
		t.BatchWrites = [...]int{0, 0, 3, 6}[o.Seed%4]
	}
	if o.Silence > 0 {
		t.Suspicion = paxos.SuspicionFor(o.Silence)
		t.Replace = cmp.Or(o.Replace, hour)
	}
	if o.Successions {
		t.Replace = hour
	}
	again := 2*o.Delay + 8
	t.Delays = cmp.Or(o.Delays, paxos.Delays{RelayAfter: again, Resend: again, MaxResend: 300, Backoff: 5, MaxBackoff: 320, Permit: 150, Erase: 90,
		Collect: 25, CollectAgain: 75})
	return t
}

// start starts a new incarnation of a host.
func (h *host) start(size int) *incarnation {
	w := h.w
	h.starts++
	h.drawVersion()
	as := paxos.NodeID{Name: h.name, Incarnation: h.starts}
	if w.opt.Backwards && h.disk == nil {
		as.Incarnation = 1000 - h.starts
	}
	l := &incarnation{host: h, identity: &identity{id: as, isPersistent: h.disk != nil}, proposerID: as, creation: uint32(h.starts),
		ops: make(map[paxos.OpID]*call), releases: make(map[paxos.OpID]bool),
		reads:  make(map[paxos.OpID]watchedGet),
		linked: make([]*incarnation, len(w.hosts)), identified: make([]*incarnation, len(w.hosts)), clockOffsets: make(map[string]int64),
		everConnected: make([]bool, len(w.hosts)), firstInputAt: neverAt, wakeAt: neverAt}
	keeps := h.hasState()
	if keeps {
		l.identity = h.disk.owner
	} else if h.disk != nil {
		h.disk.owner = l.identity
	}
	l.n = machine.NewNode(l.id, l.creation, size, w.flt.Uint64(), w.opt.timing())
	l.n.Trace = l.trace
	l.n.SetRole(h.role())
	if h.joinsOnly {
		l.n.DisableBootstrap()
	}
	l.watches = observer.Attach(l.n, w.now, observer.Options{Validity: cmp.Or(w.opt.Silence, 400) / 2, CanProbe: w.opt.Probes,
		EvictValues: w.opt.evicts()})
	if h.disk != nil {
		l.n.EnablePersistence()
	}
	h.running = l
	w.tracef("%s starts as %s", l.proposerID, l.id)
	w.witness.started(l, !keeps)
	l.startTxnStore()
	if h.disk != nil {
		l.load(!keeps)
	}
	if w.opt.Room > 0 {
		l.measure()
	}
	l.do(func(out *paxos.Output) { l.n.Tick(l.clockNow(), out) })
	l.every(25, 70, l.poll)
	return l
}

// crash stops an incarnation, with its processes and calls.
func (l *incarnation) crash() {
	l.w.tracef("%s crashes", l.id)
	l.checkWritesReproduceState()
	if l.disk != nil {
		l.disk.interruptBatch(l.w.dsk)
	}
	l.dead = true
	l.host.running = nil
	if l.store != nil {
		l.store.onCrash()
	}
	for _, p := range l.w.pids {
		if p.on == l {
			p.diedAt = min(p.diedAt, l.w.now)
		}
	}
	for _, c := range l.w.callsInFlight(l) {
		c.abort()
	}
}

// cancelAll cancels the calls on a node, as the exit of a bucket's proposer does.
func (l *incarnation) cancelAll() {
	l.w.tracef("%s gives up its requests", l.id)
	if l.store != nil {
		l.store.cancelIf(func(context.Context) error { return context.Canceled })
	}
	for _, c := range l.w.callsInFlight(l) {
		l.do(func(out *paxos.Output) { l.n.Cancel(l.clockNow(), c.op, out) })
		delete(l.ops, c.op)
		c.abort()
	}
}

// clockNow returns the host's wall clock, in milliseconds.
func (h *host) clockNow() int64 { return h.w.opt.Clock + h.w.now + h.offset }

// after calls run with f after ms milliseconds.
func (l *incarnation) after(ms int64, f func()) {
	l.w.after(ms, func() { l.run(f) })
}

// run runs f on this incarnation, unless it has crashed. During a pause, f is deferred until it
// resumes.
func (l *incarnation) run(f func()) {
	switch {
	case l.dead:
	case l.paused:
		l.deferred = append(l.deferred, f)
	default:
		f()
	}
}

func (l *incarnation) resume() {
	l.w.tracef("%s goes on", l.id)
	l.paused, l.pausedFor = false, l.pausedFor+l.w.now
	held := l.deferred
	l.deferred = nil
	for _, f := range held {
		l.run(f)
	}
}

// every runs f repeatedly, at random intervals from low to high milliseconds.
func (l *incarnation) every(low, high int64, f func()) {
	l.after(between(l.w.net, low, high), func() {
		f()
		l.every(low, high, f)
	})
}

// do passes an input to the node, carries out its output and runs the per-input checks.
func (l *incarnation) do(step func(*paxos.Output)) {
	w := l.w
	var out *paxos.Output
	if n := len(w.outs); n > 0 {
		out, w.outs = w.outs[n-1], w.outs[:n-1]
	} else {
		out = new(paxos.Output)
	}
	l.firstInputAt = min(l.firstInputAt, w.now)
	l.watches.SetElapsed(w.now)
	step(out)
	l.notifyClients(out)
	l.checkLostState(out)
	l.checkRepairs(out)
	l.checkStanding()
	for _, x := range out.Monitors {
		l.onMonitorChange(x)
	}
	l.writes = append(l.writes, out.Writes...)
	l.checkProven(out.Writes)
	for _, e := range out.Messages {
		w.send(l, e)
	}
	for _, r := range out.ValueReads {
		l.readValues(r)
	}
	l.checkRemembered(out.Learned)
	if l.store != nil {
		l.store.learn(out.Learned)
	}
	for _, r := range out.Results {
		l.onResult(r)
	}
	for _, r := range out.Resized {
		l.onResized(r)
	}
	l.readWatched(out.Reads)
	for _, x := range out.Losses {
		x.Client.(*holder).onLoss(x.Erased)
	}
	out.Reset()
	w.outs = append(w.outs, out)
	if w.noErasureBefore != 0 && l.n.Erasing() > 0 && w.quorumClock(l.config) < w.noErasureBefore { // the configuration may have changed meanwhile
		w.fail("an erasure before its time", "%s asks about a deadline", l.id)
	}
	if len(l.ops)+len(l.reads)+len(l.releases) == 0 && !l.store.isBusy() && l.n.Active() != 0 {
		w.fail("operations that nobody began", "%s counts %d", l.id, l.n.Active())
	}
	l.commit()
	l.wakeWatchers()
	l.scheduleTick()
}

// notifyClients delivers the notices of an output, and sends its probes.
func (l *incarnation) notifyClients(out *paxos.Output) {
	for _, n := range out.Notices {
		switch n.Kind {
		case paxos.HolderConfirmed:
			n.Client.(*holder).onConfirmed()
		case paxos.TurnStarted:
			n.Client.(*lockRequest).onTurn()
		case paxos.EventsReady:
			n.Client.(*watcher).woken = true
		}
	}
	for _, node := range out.Probes {
		l.probe(node)
	}
}

// scheduleTick schedules the Tick that the node needs next, unless an earlier one is scheduled.
func (l *incarnation) scheduleTick() {
	at := l.w.now + max(l.n.Next(), 1)
	if at >= l.wakeAt {
		return
	}
	l.wakeAt = at
	l.after(at-l.w.now, func() {
		if l.wakeAt <= l.w.now {
			l.wakeAt = neverAt
			l.tickOffset = l.offset
			l.n.Clocks(l.clocks())
			l.do(func(out *paxos.Output) { l.n.Tick(l.clockNow(), out) })
		}
	})
}

// clocks returns the measured offsets of the other clocks, relative to the local one. They reflect
// a jump of the local clock at once.
func (l *incarnation) clocks() machine.Clocks {
	of := make(machine.Clocks, len(l.clockOffsets))
	for name, offset := range l.clockOffsets {
		of[name] = machine.ClockView{Ahead: (offset - l.offset) * 1000, Doubt: 1000}
	}
	return of
}

// trace passes the output of the node's components to the witness, including the messages between
// them.
func (l *incarnation) trace(out *paxos.Output) {
	l.checkRolledBackVoter()
	l.w.witness.checkTieReports(l, out.Messages)
	for _, e := range out.Messages {
		if e.To.Name == l.name && l.w.trace != nil {
			l.w.tracef("%s -> %s %s", e.From, l.id, showBody(l.w, e))
		}
		l.w.witness.sent(l, e)
		l.w.recordWork(e)
	}
	for _, n := range out.Notes {
		l.w.tracef("%s notes: %s", l.id, n.Text)
	}
	if cfg := out.Adopted; cfg != nil {
		l.w.tracef("%s adopts %s", l.id, showConfig(cfg))
		l.w.witness.adopted(l, cfg)
		l.joinCluster(cfg.Cluster)
	}
	for _, e := range out.Learned {
		l.w.witness.learned(l, e)
	}
}

// poll does a node's periodic work: it checks its connections and monitors, saves its marks, sweeps
// and collects.
func (l *incarnation) poll() {
	for i := range l.w.hosts {
		l.checkConnection(i)
		l.learnCapabilities(l.w.hosts[i])
	}
	l.saveCapabilities()
	if l.disk != nil && l.hasMarks() {
		l.disk.marks = l.n.Member.SavedMarks()
	}
	for _, g := range slices.Clone(l.monitored) {
		l.checkProcess(g)
	}
	l.scrub()
	if l.w.opt.isCrowded() {
		l.measure()
	}
	if l.w.calm {
		return
	}
	l.do(func(out *paxos.Output) { l.n.Sweep(l.clockNow(), out) })
	if !l.w.faulty || !l.w.opt.Uncommitted {
		l.do(func(out *paxos.Output) { l.n.CollectHeld(l.clockNow(), maxKeys, out) })
	}
}
