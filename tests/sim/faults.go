package sim

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// fault is a kind of fault or operator action.
type fault uint8

const (
	faultCut         fault = iota // blocks a connection in one or both directions
	faultIsolate                  // partitions a node from all others
	faultCrash                    // crashes a node, with or without its disk
	faultPause                    // pauses a node
	faultProposer                 // cancels all requests of a node
	faultProcessExit              // exits a process that keys are tied to
	faultClock                    // makes a clock jump
	faultJoin                     // starts a node with a new name
	faultResize                   // requests another cluster size
	faultSlow                     // delays the messages of a connection in one direction
	faultPower                    // crashes every persistent node
	faultPartial                  // blocks most connections, but leaves a path between all nodes
	faultRollback                 // restarts a node from an earlier copy of its disk
	faultKinds
)

// String returns the name of the fault.
func (f fault) String() string {
	return [...]string{"cut", "isolate", "crash", "pause", "proposer", "death", "clock", "join", "resize", "slow", "power", "part", "rollback"}[f]
}

// faultCounts has a count or weight for each kind of fault.
type faultCounts [faultKinds]int

// String lists the nonzero counts.
func (c faultCounts) String() (s string) {
	for k, n := range c {
		if n > 0 {
			s += fmt.Sprintf(" %s %d", fault(k), n)
		}
	}
	return s
}

// scheduleFault schedules the next fault after a random delay, which is short within a burst.
func (w *world) scheduleFault() {
	pause := between(w.flt, 1, 2*w.opt.FaultInterval)
	if w.flt.Float64() < w.opt.Bursts {
		pause = between(w.flt, 1, 40)
	}
	w.after(pause, func() {
		if !w.faulty {
			return
		}
		w.injectRandomFault()
		w.scheduleFault()
	})
}

// injectRandomFault draws a kind of fault by its weight, and injects it.
func (w *world) injectRandomFault() {
	total := 0
	for _, n := range w.opt.Faults {
		total += n
	}
	if total == 0 {
		return
	}
	draw, kind := w.flt.IntN(total), fault(0)
	for ; draw >= w.opt.Faults[kind]; kind++ {
		draw -= w.opt.Faults[kind]
	}
	if w.inject(kind) {
		w.stats.Faults[kind]++
		if slices.ContainsFunc(w.hosts, (*host).isMerging) {
			w.stats.Repairs.FaultsInMerges++
		}
	}
}

// inject injects a fault, and reports whether that was possible.
func (w *world) inject(kind fault) bool {
	h := w.hosts[w.flt.IntN(len(w.hosts))]
	switch kind {
	case faultCut:
		return w.cut(h)
	case faultIsolate:
		return w.isolate(h)
	case faultProcessExit:
		return w.killPID()
	case faultSlow:
		w.slow[h.index][w.flt.IntN(len(w.hosts))] = w.now + between(w.flt, 30, 400)
		return true
	case faultClock:
		w.jumpClock(h)
		return true
	case faultJoin:
		return w.join()
	case faultPower:
		return w.powerCut()
	case faultPartial:
		return w.partitionPartially(h)
	}
	l := h.running
	if l == nil {
		return false
	}
	switch kind {
	case faultCrash:
		return w.crash(l)
	case faultRollback:
		return w.rollBack(l)
	case faultPause:
		return w.pause(l)
	case faultProposer:
		l.run(l.cancelAll)
	case faultResize:
		size := max(1, l.n.Member.Config().Size+w.flt.IntN(5)-2)
		w.tracef("%s is asked for size %d", l.id, size)
		l.run(func() { l.resize(min(size, len(w.hosts))) })
	}
	return true
}

// cut temporarily blocks one connection of a host, in one or both directions.
func (w *world) cut(a *host) bool {
	b := w.hosts[w.flt.IntN(len(w.hosts))]
	if a == b {
		return false
	}
	both := w.flt.IntN(2) == 0
	return w.closeLinks(10, 300, func(from, to *host) bool { return from == a && to == b || both && from == b && to == a })
}

// isolate temporarily partitions a node from all others.
func (w *world) isolate(a *host) bool {
	return w.closeLinks(30, 400, func(from, to *host) bool { return from == a || to == a })
}

// partitionPartially temporarily reduces the network to a star around hub or, in a third of the
// cases, to a chain.
func (w *world) partitionPartially(hub *host) bool {
	chain := w.flt.IntN(3) == 0
	return w.closeLinks(30, 600, func(from, to *host) bool {
		if chain {
			return max(from.index-to.index, to.index-from.index) > 1
		}
		return from != hub && to != hub
	})
}

// closeLinks temporarily blocks the selected connections. Afterwards they are open in both
// directions, even if another fault has blocked them too.
func (w *world) closeLinks(minDuration, maxDuration int64, closes func(from, to *host) bool) bool {
	set := func(open bool) {
		for _, a := range w.hosts {
			for _, b := range w.hosts {
				if a != b && (closes(a, b) || open && closes(b, a)) {
					w.setLink(a, b, open)
				}
			}
		}
	}
	set(false)
	w.after(between(w.flt, minDuration, maxDuration+2*w.opt.Silence), func() { set(true) })
	return true
}

func (w *world) setLink(a, b *host, open bool) {
	if w.open[a.index][b.index] != open {
		w.open[a.index][b.index] = open
		if !open {
			w.closedAt[a.index][b.index] = w.now
		}
		w.tracef("link %s -> %s open=%t", a.name, b.name, open)
	}
}

const hour = 3600_000

// maxMembers bounds the member IDs of one schedule, so that they fit into a memberSet.
const maxMembers = 120

// crash crashes a node and restarts it later. A persistent node usually keeps its disk. Otherwise
// it restarts without its state, as a new member.
func (w *world) crash(l *incarnation) bool {
	if l.disk != nil && w.dsk.IntN(6) > 0 {
		l.crash()
		w.restart(l.host, between(w.dsk, 3, 150))
		return true
	}
	if !w.mayLoseState(l) {
		return false
	}
	l.crash()
	l.wipe()
	w.restart(l.host, between(w.flt, 3, 250))
	return true
}

// mayLoseState reports whether the schedule allows l to restart as a new member now.
func (w *world) mayLoseState(l *incarnation) bool {
	tolerated := !w.opt.BoundedLoss || w.toleratesLoss(l)
	return tolerated && w.witness.identities < maxMembers
}

// powerCut crashes every persistent node, and restarts each after its own delay.
func (w *world) powerCut() bool {
	did := false
	for _, h := range w.hosts {
		if h.running != nil && h.disk != nil {
			h.running.crash()
			w.restart(h, between(w.dsk, 3, 80))
			did = true
		}
	}
	return did
}

// restart starts a host after ms milliseconds, or as soon afterwards as mayStart allows.
func (w *world) restart(h *host, ms int64) {
	w.after(ms, func() {
		switch {
		case h.running != nil:
		case h.hasState() && !h.disk.uninitialized(), w.mayStart():
			h.start(w.sizeHint())
		default:
			w.restart(h, 20)
		}
	})
}

// join starts a host that has never run.
func (w *world) join() bool {
	for _, h := range w.hosts {
		if h.starts == 0 && w.mayStart() && w.witness.identities < maxMembers {
			h.start(w.sizeHint())
			return true
		}
	}
	return false
}

// sizeHint returns the size with which later nodes are started. It is at least 3 while a cluster
// runs, because a node with size 1 would bootstrap its own cluster.
func (w *world) sizeHint() int {
	if w.noClusterRuns() {
		return w.opt.Size
	}
	return max(3, w.opt.Size)
}

// mayStart reports whether one more uninitialized node may run. A partitioned quorum of them would
// bootstrap a second cluster, which is intended behaviour but not the subject of these schedules.
func (w *world) mayStart() bool {
	if !w.opt.BoundedLoss && w.noClusterRuns() {
		return true
	}
	fresh := 0
	for _, h := range w.hosts {
		if h.running != nil && h.running.n.Member.Config().Epoch == 0 {
			fresh++
		}
	}
	return fresh+1 < paxos.Quorum(w.sizeHint())
}

// noClusterRuns reports whether all running nodes are uninitialized.
func (w *world) noClusterRuns() bool {
	return !slices.ContainsFunc(w.hosts, func(h *host) bool {
		return h.running != nil && h.running.n.Member.Config().Epoch > 0
	})
}

func (w *world) pause(l *incarnation) bool {
	if l.paused {
		return false
	}
	w.tracef("%s is paused", l.id)
	l.paused, l.pausedFor = true, l.pausedFor-w.now
	w.after(between(w.flt, 10, 250), func() {
		if l.paused && !l.dead {
			l.resume()
		}
	})
	return true
}

// jumpClock sets a host's clock forward or back, sometimes by an hour. For the node, a forward jump
// counts as elapsed time.
func (w *world) jumpClock(h *host) {
	old := h.offset
	h.offset = between(w.flt, -200, 200)
	if h.offset%5 == 0 {
		h.offset += hour * (h.offset / 5 % 2)
	}
	if h.running != nil {
		h.running.jumped += max(h.offset-old, 0)
	}
	w.tracef("clock of %s is off by %d", h.name, h.offset)
	w.clockJumps = append(w.clockJumps, clockJump{h, w.now, h.offset})
}

// toleratesLoss reports whether l may lose its state now: in the latest configuration, and in each
// successor that may be chosen, a quorum of members must keep the state of their seats.
func (w *world) toleratesLoss(l *incarnation) bool {
	for _, c := range w.witness.possibleConfigs() {
		good, all := 0, true
		for _, s := range c.Seats {
			h := w.hostOf(s.Node.Name).running
			if h != nil && h != l && h.id == s.Node && h.hasStateFor(c, s) {
				good++
			}
			all = all && h != nil && h.id == s.Node && h.n.Member.Config().Epoch == c.Epoch && h.n.Member.Voting()
		}
		need := c.Quorum()
		if c.Reset.Epoch > 0 && !all {
			need = max(need, c.Reset.Need)
		}
		if good < need {
			return false
		}
	}
	return w.mayDamageAll(l.host)
}

// hasStateFor reports whether an incarnation has the state of its seat in c: it may vote, or it has
// its state from before a resize and only needs to merge.
func (l *incarnation) hasStateFor(c *paxos.Config, s paxos.Seat) bool {
	if l.disk != nil && l.disk.rollback != nil && l.identity == l.disk.owner && s.Since <= l.disk.rollback.epoch {
		return false
	}
	if l.disk != nil && l.disk.lacksRecords {
		return false
	}
	mine := l.n.Member.Config()
	seat, ok := mine.Seat(l.id)
	if !ok || mine.Cluster != c.Cluster || seat.Since != s.Since {
		return !s.Replaced && c.Reset.Epoch < s.Since
	}
	return l.n.Member.Voting() ||
		mine.Reset.Epoch == mine.Epoch && slices.Contains(mine.Reset.Sources, l.id)
}
