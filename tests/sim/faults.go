package sim

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// fault is a kind of fault, or of an operator's action.
type fault uint8

const (
	faultCut         fault = iota // cuts a connection, one way or both
	faultIsolate                  // cuts a node off from all others
	faultCrash                    // ends a node and its memory
	faultPause                    // pauses a node
	faultProposer                 // ends the requests of a node
	faultProcessExit              // ends a process that keys are tied to
	faultClock                    // makes a clock jump
	faultJoin                     // starts a node with a new name
	faultResize                   // asks for another size
	faultSlow                     // delays the messages of a connection, one way
	faultPower                    // crashes every node with a disk
	faultPartial                  // cuts most connections, and leaves all nodes connected through others
	faultRollback                 // restarts a node from an earlier copy of its disk
	faultKinds
)

// String returns the name of the fault.
func (f fault) String() string {
	return [...]string{"cut", "isolate", "crash", "pause", "proposer", "death", "clock", "join", "resize", "slow", "power", "part", "rollback"}[f]
}

// faultCounts has a number for each kind of fault.
type faultCounts [faultKinds]int

// String lists those that are not 0.
func (c faultCounts) String() (s string) {
	for k, n := range c {
		if n > 0 {
			s += fmt.Sprintf(" %s %d", fault(k), n)
		}
	}
	return s
}

// scheduleFault plans the next fault after a pause, or soon if faults come in bursts.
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
	}
}

// inject causes a fault, and returns whether that was possible.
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

// cut closes a connection for a while, in one direction or in both.
func (w *world) cut(a *host) bool {
	b := w.hosts[w.flt.IntN(len(w.hosts))]
	if a == b {
		return false
	}
	both := w.flt.IntN(2) == 0
	return w.closeLinks(10, 300, func(from, to *host) bool { return from == a && to == b || both && from == b && to == a })
}

// isolate cuts a node from all others.
func (w *world) isolate(a *host) bool {
	return w.closeLinks(30, 400, func(from, to *host) bool { return from == a || to == a })
}

// partitionPartially leaves all nodes connected to one only or, in a third of the cases, each to those beside it.
func (w *world) partitionPartially(hub *host) bool {
	chain := w.flt.IntN(3) == 0
	return w.closeLinks(30, 600, func(from, to *host) bool {
		if chain {
			return max(from.index-to.index, to.index-from.index) > 1
		}
		return from != hub && to != hub
	})
}

// closeLinks closes some connections for a while. Then they are open in both directions, whatever else has closed them.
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

// maxMembers bounds the identities of one schedule, so that the witness can count members
// in a set of fixed size.
const maxMembers = 120

// crash ends a node and its memory, and starts it again later. If it has a disk, it
// usually starts with that, else as a new identity.
func (w *world) crash(l *incarnation) bool {
	if l.disk != nil && w.dsk.IntN(6) > 0 {
		l.crash()
		w.restart(l.host, between(w.dsk, 3, 150))
		return true
	}
	tolerated := !w.opt.BoundedLoss || w.toleratesLoss(l)
	if w.witness.identities >= maxMembers || !tolerated {
		return false
	}
	l.crash()
	l.wipe()
	w.restart(l.host, between(w.flt, 3, 250))
	return true
}

// powerCut ends every node that has a disk, and starts each again after a pause of its
// own.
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

// restart starts a host after a pause, as soon as it may start.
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

// join starts a node whose name is not running.
func (w *world) join() bool {
	for _, h := range w.hosts {
		if h.starts == 0 && w.mayStart() && w.witness.identities < maxMembers {
			h.start(w.sizeHint())
			return true
		}
	}
	return false
}

// sizeHint is the size with which later nodes are started. In a cluster of one, nodes
// that ask for size one would each found a cluster of their own.
func (w *world) sizeHint() int {
	if w.noClusterRuns() {
		return w.opt.Size
	}
	return max(3, w.opt.Size)
}

// mayStart says whether one more fresh node may run. If a quorum of fresh nodes is cut
// off from the cluster, they found a cluster of their own. That is intended, but not what
// these schedules test.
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

// noClusterRuns says that no node of any cluster runs.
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

// jumpClock sets a clock forward or back, sometimes by an hour. A jump forward counts as time
// that has passed.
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

// toleratesLoss says whether the cluster tolerates that l loses its memory now: in the last
// configuration, and in each that may be chosen after it, a quorum of members must still
// have the state for their seats.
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
	return true
}

// hasStateFor says whether a life has the state for its seat in c: it may vote, or it had the
// state before a change of size and only has to merge that of others.
func (l *incarnation) hasStateFor(c *paxos.Config, s paxos.Seat) bool {
	if l.disk != nil && l.disk.rollback != nil && l.identity == l.disk.owner && s.Since <= l.disk.rollback.epoch {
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
