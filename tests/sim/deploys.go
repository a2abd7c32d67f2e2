package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the profile Deploys: rolling deploys with new names, and clean stops among other
// faults.

// drawDeploys draws a rolling deploy or, in a third of the schedules, adds clean stops to the
// faults.
func (o *Options) drawDeploys(r *rand.Rand) {
	o.Marks, o.Leaves = true, true
	if r.IntN(3) == 0 {
		// A clean stop cannot be undone, so it must not have to wait until the loss of its state is
		// tolerated.
		o.BoundedLoss = r.IntN(2) == 0
		if o.BoundedLoss {
			o.Disks = 1
		}
		o.Spares, o.Faults[faultJoin] = 1+r.IntN(3), 8
		return
	}
	o.Size = [...]int{2, 3, 3, 3, 4, 5}[r.IntN(6)]
	o.Spares, o.Surge, o.Drain = o.Size, 1+r.IntN(o.Size), r.Int64N(2)*r.Int64N(600)
	o.Disks, o.Stall, o.Loss, o.Late, o.Backwards = float64(r.IntN(2)), 0, 0, 4*o.Delay, false
	o.Faults = faultCounts{faultProcessExit: 1}
	if o.Size > 2 && r.IntN(4) == 0 {
		o.Upgrade, o.Surge, o.Drain = true, 1, 0
	}
}

// leaves reports whether the host's node has paxos.CapLeave.
func (h *host) leaves() bool {
	o := &h.w.opt
	return o.Leaves && !(o.Upgrade && h.index < o.Size)
}

// startStops runs the schedule's deploy or successions to their end, or schedules its clean stops.
func (w *world) startStops() {
	switch {
	case w.opt.Surge > 0:
		w.deploy()
	case w.opt.Successions:
		w.runSuccessions()
	case w.opt.Leaves:
		w.scheduleStops()
	}
}

// scheduleStops repeatedly stops some nodes together, with a timeout, and restarts them.
func (w *world) scheduleStops() {
	w.after(between(w.flt, 1, 400), func() {
		if !w.faulty {
			return
		}
		for _, h := range w.hosts {
			if h.running == nil || w.flt.IntN(2) == 0 || w.witness.identities >= maxMembers-len(w.hosts) {
				continue
			}
			h.running.stop(between(w.flt, 1, 600), func() { w.restart(h, between(w.flt, 3, 250)) })
		}
		w.scheduleStops()
	})
}

// stop stops a node cleanly, after at most timeout milliseconds, and then calls stopped.
func (l *incarnation) stop(timeout int64, stopped func()) {
	w, deadline := l.w, l.w.now+timeout
	var check func()
	check = func() {
		if l.n.Member.Departure() == paxos.Leaving && w.now < deadline {
			l.after(between(w.flt, 1, 10), check)
			return
		}
		l.crash()
		stopped()
	}
	l.run(func() {
		w.tracef("%s is asked to stop", l.id)
		if l.leaves() {
			l.do(func(out *paxos.Output) { l.n.Leave(l.clockNow(), out) })
		}
		check()
	})
}

// probeDelay is the time from the readiness of a node until the platform reacts, in milliseconds.
// Within it, the members detect the new connection.
const probeDelay = 100

// deploy replaces the initial nodes by the others, as a platform does that sees only readiness. It
// starts Surge nodes, and one more for each old node that it has asked to stop. That node stops
// after up to Drain. In an Upgrade, the next node starts only when the old one has stopped. No old
// node returns before the new ones have a quorum.
func (w *world) deploy() {
	old, waiting := w.hosts[:w.opt.Size], w.hosts[w.opt.Size:]
	successors, running := waiting, len(old)
	var startNext func()
	onReady := func() {
		l := old[0].running
		old = old[1:]
		l.after(between(w.flt, 0, w.opt.Drain), func() {
			l.stop(hour, func() {
				running--
				if w.opt.Upgrade {
					startNext()
				}
			})
		})
		if !w.opt.Upgrade {
			startNext()
		}
	}
	startNext = func() {
		if len(waiting) == 0 {
			return
		}
		h := waiting[0]
		waiting = waiting[1:]
		h.start(len(w.hosts)*2 + 1).whenReady(onReady) // with this size, the new nodes cannot bootstrap their own cluster
	}
	w.await(progressTimeout, func() bool { return !slices.ContainsFunc(old, (*host).lacksQuorum) })
	for range w.opt.Surge {
		startNext()
	}
	if !w.await(progressTimeout, func() bool { return running == 0 && !slices.ContainsFunc(successors, (*host).lacksQuorum) }) {
		w.fail("a deploy loses the quorum or halts", "%d old nodes run, and %d new ones have not started", running, len(waiting))
	}
}

// lacksQuorum reports whether the host's node is down or has no quorum.
func (h *host) lacksQuorum() bool { return h.running == nil || !h.running.n.Member.Quorum() }

// whenReady calls f once the node would pass the readiness check.
func (l *incarnation) whenReady(f func()) {
	m := l.n.Member
	if m.Arrived() && (l.role() != paxos.Standby || m.HasData()) && m.Quorum() && (m.Voting() || !m.Config().Has(l.id)) {
		l.w.tracef("%s is ready", l.id)
		l.after(probeDelay, f)
		return
	}
	l.after(10, func() { l.whenReady(f) })
}
