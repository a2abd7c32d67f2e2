package sim

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// host is a name in the cluster, with all the lives (starts) of its node.
type host struct {
	w     *world
	index int
	name  string
	// running is the current one, nil while the node is down.
	running *incarnation
	// starts counts them; incarnations and creations are drawn from it.
	starts uint64
	// offset is the difference between this host's clock and the world's.
	offset int64
	// disk is nil if the node keeps its records in memory.
	disk *disk
	// released is set if the node runs a version without marks.
	released bool
}

// identity is a member, over all lives that it has as that member: one in memory, several
// with a disk.
type identity struct {
	id paxos.NodeID
	// For the witness: the number of this identity, its configuration, and the floors
	// that it reported.
	member int
	config *paxos.Config
	floors map[floorOf]paxos.Ballot
}

// incarnation is one start of a node of the core.
type incarnation struct {
	*host
	*identity
	// proposerID is the identity that its proposers use.
	proposerID paxos.NodeID
	creation   uint32
	n          *machine.Node
	// cluster is the life's cluster.
	cluster paxos.ClusterID
	// wakeAt is when the node has something to do next, or neverAt.
	wakeAt int64
	// resizing is the last resize that was asked for; over says that nothing more comes of it.
	resizing      uint64
	resizeStopped bool
	ops           map[paxos.OpID]*call
	nextOp        paxos.OpID
	// linked[i] is the life of host i to which this one is connected; greeted[i] is the
	// one whose creation it knows from that connection, by a Hello or from the handshake.
	linked, identified []*incarnation
	// clockOffsets is how far the clocks of the others were off when this life read them last, by their names.
	clockOffsets map[string]int64
	// everConnected[i] says that a Hello of host i ever came. ticked is when this life first got
	// the time, or neverAt.
	everConnected []bool
	firstInputAt  int64
	// jumped is how far its clock has jumped forward.
	jumped    int64
	monitored []paxos.Tie
	// reads are the gets that watches need.
	reads    map[paxos.OpID]paxos.Read
	watches  *watch.Watches
	watchers []*watcher
	// releases are the running ones.
	releases map[paxos.OpID]bool
	// writes are all writes of its replica.
	writes   []paxos.Write
	dead     bool
	paused   bool
	deferred []func()
	// pausedFor is for how long it was paused in all, once it goes on.
	pausedFor int64

	// For the witness: the number of this life, and when it began.
	number    int
	startedAt int64
}

// timing is the timing of the members: some tens of message delays, so that steps of the
// cluster and rounds on keys overlap in every way. In a merge each record travels alone.
var timing = paxos.Timing{BootstrapDelay: 60, Settle: 20, Replace: 120, Recover: 60, Round: 40, HelloInterval: 100,
	StartupGrace: 150, Reserve: 50, ChunkBytes: 1, Streams: 2}

// timing adds the pauses of requests, which depend on the network.
func (o Options) timing() paxos.Timing {
	t := timing
	t.Stall = o.Stall
	if o.Silence > 0 {
		t.Suspicion = paxos.SuspicionFor(o.Silence)
		t.Replace = cmp.Or(o.Replace, hour)
	}
	again := 2*o.Delay + 8
	t.Delays = cmp.Or(o.Delays, paxos.Delays{RelayAfter: again, Resend: again, MaxResend: 300, Backoff: 5, MaxBackoff: 320, Turn: 150, Erase: 90,
		Collect: 25, CollectAgain: 75})
	return t
}

// start begins a new life of a host.
func (h *host) start(size int) *incarnation {
	w := h.w
	h.starts++
	as := paxos.NodeID{Name: h.name, Incarnation: h.starts}
	if w.opt.Backwards && h.disk == nil {
		as.Incarnation = 1000 - h.starts
	}
	l := &incarnation{host: h, identity: &identity{id: as}, proposerID: as, creation: uint32(h.starts),
		ops: make(map[paxos.OpID]*call), releases: make(map[paxos.OpID]bool),
		reads:  make(map[paxos.OpID]paxos.Read),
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
	l.watches = watch.New(l.n, nil)
	l.watches.Confirm, l.watches.Clock = cmp.Or(w.opt.Silence, 400)/2, func() int64 { return w.now }
	if w.opt.Probes {
		l.watches.Probe = l.probe
	}
	if h.disk != nil {
		l.n.EnablePersistence()
	}
	h.running = l
	w.tracef("%s starts as %s", l.proposerID, l.id)
	w.witness.started(l, !keeps)
	if h.disk != nil {
		l.load(!keeps)
	}
	l.do(func(out *paxos.Output) { l.n.Tick(l.clockNow(), out) })
	l.every(25, 70, l.poll)
	return l
}

// crash ends a life and its memory.
func (l *incarnation) crash() {
	l.w.tracef("%s crashes", l.id)
	l.checkWritesReproduceState()
	if l.disk != nil {
		l.disk.interruptBatch(l.w.dsk)
	}
	l.dead = true
	l.host.running = nil
	for _, p := range l.w.pids {
		if p.on == l {
			p.diedAt = min(p.diedAt, l.w.now)
		}
	}
	for _, c := range l.w.callsInFlight(l) {
		c.abort()
	}
}

// cancelAll ends the requests of a node, as the end of a bucket's proposer does.
func (l *incarnation) cancelAll() {
	l.w.tracef("%s gives up its requests", l.id)
	for _, c := range l.w.callsInFlight(l) {
		l.do(func(out *paxos.Output) { l.n.Cancel(l.clockNow(), c.op, out) })
		delete(l.ops, c.op)
		c.abort()
	}
}

// clockNow is the time that this host's clock shows.
func (h *host) clockNow() int64 { return h.w.opt.Clock + h.w.now + h.offset }

// after runs f on this life after ms, if it still exists then. A paused life runs it when
// it continues.
func (l *incarnation) after(ms int64, f func()) {
	l.w.after(ms, func() { l.run(f) })
}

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

// every runs f again and again.
func (l *incarnation) every(low, high int64, f func()) {
	l.after(between(l.w.net, low, high), func() {
		f()
		l.every(low, high, f)
	})
}

// do gives the node an input and carries out its output.
func (l *incarnation) do(step func(*paxos.Output)) {
	w := l.w
	var out *paxos.Output
	if n := len(w.outs); n > 0 {
		out, w.outs = w.outs[n-1], w.outs[:n-1]
	} else {
		out = new(paxos.Output)
	}
	l.firstInputAt = min(l.firstInputAt, w.now)
	step(out)
	l.checkStanding()
	for _, x := range out.Watches {
		l.onMonitorChange(x)
	}
	l.writes = append(l.writes, out.Writes...)
	for _, e := range out.Messages {
		w.send(l, e)
	}
	for _, r := range out.Results {
		l.onResult(r)
	}
	for _, r := range out.Resized {
		l.onResized(r)
	}
	l.readWatched(out.Reads)
	for _, x := range out.Losses {
		x.Told(x.Erased)
	}
	out.Reset()
	w.outs = append(w.outs, out)
	if w.noErasureBefore != 0 && l.n.Erasing() > 0 && w.quorumClock(l.config) < w.noErasureBefore { // seats may be taken meanwhile
		w.fail("an erasure before its time", "%s asks about a deadline", l.id)
	}
	if len(l.ops)+len(l.reads)+len(l.releases) == 0 && l.n.Active() != 0 {
		w.fail("operations that nobody began", "%s counts %d", l.id, l.n.Active())
	}
	l.commit()
	l.wakeWatchers()
	l.scheduleTick()
}

// scheduleTick makes the node check what is due when its time comes.
func (l *incarnation) scheduleTick() {
	at := l.w.now + max(l.n.Next(), 1)
	if at >= l.wakeAt {
		return
	}
	l.wakeAt = at
	l.after(at-l.w.now, func() {
		if l.wakeAt <= l.w.now {
			l.wakeAt = neverAt
			l.n.Clocks(l.clocks())
			l.do(func(out *paxos.Output) { l.n.Tick(l.clockNow(), out) })
		}
	})
}

// clocks is what this life knows about the clocks of the others. If its own jumps, it notices that.
func (l *incarnation) clocks() machine.Clocks {
	of := make(machine.Clocks, len(l.clockOffsets))
	for name, offset := range l.clockOffsets {
		of[name] = machine.ClockView{Ahead: (offset - l.offset) * 1000, Doubt: 1000}
	}
	return of
}

// trace shows the witness the messages of the node's parts, also those between them.
func (l *incarnation) trace(out *paxos.Output) {
	l.checkRolledBackVoter()
	l.w.witness.checkTieReports(l, out.Messages)
	for _, e := range out.Messages {
		if e.To.Name == l.name && l.w.trace != nil {
			l.w.tracef("%s -> %s %s", e.From, l.id, showBody(l.w, e))
		}
		l.w.witness.sent(l, e)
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

// poll is the periodic work of a node: it checks its connections and what it observes,
// sweeps and collects.
func (l *incarnation) poll() {
	for i := range l.w.hosts {
		l.checkConnection(i)
		l.learnCapabilities(l.w.hosts[i])
	}
	if l.disk != nil && l.hasMarks() {
		l.disk.marks = l.n.Member.SavedMarks()
	}
	for _, g := range slices.Clone(l.monitored) {
		l.checkProcess(g)
	}
	if l.w.calm {
		return
	}
	l.do(func(out *paxos.Output) { l.n.Sweep(l.clockNow(), out) })
	l.do(func(out *paxos.Output) { l.n.CollectHeld(l.clockNow(), maxKeys, out) })
}
