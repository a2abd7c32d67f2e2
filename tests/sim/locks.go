package sim

import (
	"fmt"
	"math/rand/v2"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/lockqueue"
)

// This file has the clients that take turns with a lock, as package bucket drives them, and the
// checks of the lock queue. Their puts, releases and holders are checked like all others.

// lockKey is the key of the lock.
const lockKey = "x"

// drawLocks replaces the clients with lockers. Every third schedule has no faults, and checks
// fairness.
func (o *Options) drawLocks(r *rand.Rand) {
	o.Keys, o.Clients, o.HasHolders = 1, 0, true
	o.Lockers, o.Calls, o.Released = 2+r.IntN(5), 2+r.IntN(3), [...]float64{0, 0, 0.3}[r.IntN(3)]
	if o.Probes { // the released versions do not probe
		o.Released = 0
	}
	o.Fair = o.Seed%3 == 0
	if o.Fair {
		o.Size, o.Spares, o.Calls, o.Released = 1+r.IntN(5), r.IntN(3), 16, 0
		o.Faults, o.Loss, o.Duplicate, o.Disks, o.Stall, o.Clock = faultCounts{}, 0, 0, 0, 0, 1_000_000
		o.Delay, o.Silence, o.Replace, o.Probes = 1+r.Int64N(3), 3000, 0, false
		o.Late, o.Duration = o.Delay, 100
	}
}

// locker is a client that acquires and releases the lock repeatedly, through one host.
type locker struct {
	w    *world
	host *host
	left int
	// holdFor is the longest time for which it keeps the lock, in milliseconds.
	holdFor int64
	// maxWait, unless it is 0, is the time after which it repeats a request, in milliseconds.
	maxWait int64
	// request is the running acquisition, or nil.
	request *lockRequest
}

// lockRequest is one acquisition. It has its own process, as a lock of the Go API does.
type lockRequest struct {
	*locker
	on      *incarnation
	process *pid
	// waiter is set while the request is queued, and put while its put is running.
	waiter *lockqueue.Waiter
	put    *call
	holds  bool
	// hasTurn is set from the notice of a turn to the start of its put.
	hasTurn bool
	// before is the number of acquisitions before the coordinator can know of the request: that
	// takes up to five message delays, if the put is rejected in its second phase and then
	// reported. It is neverAt until then.
	before int64
}

// startLockers starts the lockers on random hosts. In a fair schedule it first starts the spares,
// and sets one clock far ahead.
func (w *world) startLockers() {
	if w.opt.Fair {
		w.startSpares()
		if h := w.hosts[w.cli.IntN(len(w.hosts))]; w.cli.IntN(2) == 0 {
			h.offset, h.running.jumped = h.offset+hour, hour
			w.clockJumps = append(w.clockJumps, clockJump{h, w.now, h.offset})
		}
		w.runUntil(w.now + 500)
	}
	for i := range w.opt.Lockers {
		k := w.addLocker(w.hosts[w.cli.IntN(len(w.hosts))], w.opt.Calls)
		k.holdFor = [...]int64{0, 5, 30}[w.cli.IntN(3)]
		if !w.opt.Fair && w.cli.IntN(2) == 0 {
			k.holdFor = 200 + 2*w.opt.Silence
		}
		if w.opt.Seed%4 == 1 && i%2 == 0 {
			k.maxWait = 40 + k.holdFor/8
		}
	}
}

func (w *world) startSpares() {
	for _, h := range w.hosts[w.opt.Size:] {
		h.start(w.sizeHint())
		w.runUntil(w.now + 500)
	}
}

func (w *world) addLocker(h *host, acquisitions int) *locker {
	k := &locker{w: w, host: h, left: acquisitions}
	w.lockers = append(w.lockers, k)
	w.after(between(w.cli, 0, 10), k.supervise)
	return k
}

// supervise starts a request whenever the locker has none on a running node.
func (k *locker) supervise() {
	if k.left == 0 {
		return
	}
	if l := k.host.running; l != nil && !l.paused && (k.request == nil || k.request.on.dead) {
		k.lock(l)
	}
	k.w.after(20, k.supervise)
}

// lock starts a request. During faults, one in four gives up after a while.
func (k *locker) lock(l *incarnation) {
	w := k.w
	if k.request != nil {
		w.exit(k.request.process)
	}
	r := &lockRequest{locker: k, on: l, before: neverAt}
	l.after(5*w.opt.Delay, func() { r.before = int64(w.stats.Locks) })
	r.process = &pid{subject: fmt.Sprint("p", len(w.pids)), on: l.drawHolderNode(), diedAt: neverAt}
	w.pids, k.request = append(w.pids, r.process), r
	if w.faulty && !w.opt.Fair && w.cli.IntN(4) == 0 {
		r.after(between(w.cli, 1, 200), r.cancel)
	}
	if l.released {
		r.tryPut()
	} else {
		r.wait(paxos.Rev{})
	}
}

// after runs f on the request's node, unless the request has ended by then.
func (r *lockRequest) after(ms int64, f func()) {
	r.on.after(ms, func() {
		if r.request == r {
			f()
		}
	})
}

// wait queues the request. A node without a lock queue polls instead, as a released client does.
func (r *lockRequest) wait(seen paxos.Rev) {
	switch l := r.on; {
	case l.released:
		r.after(between(r.w.cli, 5, 60), r.tryPut)
	case r.waiter != nil:
		l.do(func(out *paxos.Output) { l.watches.Requeue(l.clockNow(), r.waiter, seen, out) })
	default:
		r.join(seen, 0)
	}
}

// join adds a new waiter for the request, which resumes a timestamp unless that is 0.
func (r *lockRequest) join(seen paxos.Rev, timestamp uint64) {
	l := r.on
	r.waiter = &lockqueue.Waiter{Prefix: "x", Key: lockKey, Client: r, Resumes: timestamp}
	l.do(func(out *paxos.Output) { l.watches.AddWaiter(l.clockNow(), r.waiter, seen, out) })
	if r.maxWait > 0 {
		r.after(r.maxWait, r.repeat)
	}
}

// repeat replaces the waiter with one that resumes its timestamp, as a repeated HTTP request does.
func (r *lockRequest) repeat() {
	switch {
	case r.holds:
	case r.put != nil || r.hasTurn:
		r.after(1, r.repeat)
	default:
		timestamp := r.waiter.Timestamp()
		r.leaveQueue(paxos.Rev{})
		r.join(paxos.Rev{}, timestamp)
	}
}

func (r *lockRequest) onTurn() {
	r.hasTurn = true
	r.after(0, func() {
		r.hasTurn = false
		r.tryPut()
	})
}

func (r *lockRequest) tryPut() {
	w, p := r.w, r.process
	if r.put != nil || r.holds {
		w.fail("a turn during a turn", "%s, for %s", r.on.id, p.subject)
		return
	}
	w.stats.Puts++
	r.put = &call{w: w, lock: r, put: true, key: lockKey, on: r.on, value: paxos.Value(fmt.Sprintf("v%d", len(w.calls))),
		ties: []paxos.Tie{{Kind: paxos.TiePID, Subject: p.subject, Node: p.on.name, Creation: p.on.creation}}}
	w.puts[r.put.value] = r.put
	r.put.start()
}

// onPutEnded continues a request in the step in which its put has ended.
func (r *lockRequest) onPutEnded(c *call) {
	if c.outcome == found && c.mine {
		r.hold(c)
		return
	}
	r.after(0, func() {
		r.put = nil
		if c.outcome == found {
			r.wait(c.rev)
		} else {
			r.end()
		}
	})
}

// hold keeps the lock for a while, and releases it.
func (r *lockRequest) hold(c *call) {
	r.put, r.holds = nil, true
	r.checkFairness()
	if int64(r.w.stats.Locks) > r.before {
		r.w.stats.Waits++
	}
	r.w.stats.Locks++
	r.w.lockedAt = r.w.now
	o := r.on.newHolder(c, c.ties)
	o.Node, o.Ties = r.process.on.name, c.ties
	r.on.do(func(out *paxos.Output) { r.on.watches.AddHolder(r.on.clockNow(), &o.Holder, out) })
	r.after(0, func() { r.leaveQueue(c.rev) })
	r.after(between(r.w.cli, 0, r.holdFor), func() { r.awaitRelease(r.on.release(lockKey, c.rev)) })
}

// awaitRelease locks again as soon as a release has finished, which is when a client can overtake
// the waiters.
func (r *lockRequest) awaitRelease(x *release) {
	if r.on.releases[x.op] {
		r.after(1, func() { r.awaitRelease(x) })
		return
	}
	r.left--
	r.end()
	if r.left > 0 {
		r.lock(r.on)
	}
}

func (r *lockRequest) cancel() {
	switch {
	case r.put != nil:
		r.put.cancel()
	case !r.holds:
		r.end()
	}
}

// end leaves the queue and exits the request's process.
func (r *lockRequest) end() {
	r.leaveQueue(paxos.Rev{})
	r.w.exit(r.process)
	r.request = nil
}

func (r *lockRequest) leaveQueue(acquired paxos.Rev) {
	if x := r.waiter; x != nil {
		r.waiter = nil
		r.on.do(func(out *paxos.Output) { r.on.watches.RemoveWaiter(r.on.clockNow(), x, acquired, out) })
	}
}

// checkFairness checks, in a schedule without faults, how many acquisitions a request has waited
// for, and that the lock was handed over without a timeout.
func (r *lockRequest) checkFairness() {
	w := r.w
	if !w.opt.Fair {
		return
	}
	if waited := int64(w.stats.Locks) - r.before; waited > int64(2*len(w.lockers)) {
		w.fail("a waiter is overtaken", "%s on %s has waited for %d acquisitions of %d clients", r.process.subject, r.on.id, waited, len(w.lockers))
	}
	if gap := w.now - w.lockedAt; w.stats.Locks > 0 && gap >= w.opt.Silence/10 {
		w.fail("a lock is handed over late", "%s on %s, %d ms after the last acquisition", r.process.subject, r.on.id, gap)
	}
}

// pendingLock describes a locker that has not finished, or a queue that outlasts its waiters. It
// returns nil if there is none.
func (w *world) pendingLock() reason {
	for _, k := range w.lockers {
		if k.left > 0 {
			return because("a client on %s still waits for the lock", k.host.name)
		}
	}
	for _, h := range w.hosts {
		if h.running.watches.IsContended(lockKey) {
			return because("%s still has a queue for the lock", h.running.id)
		}
	}
	return nil
}
