package sim

import (
	"math/rand/v2"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// This file has the profile Fills. The witness checks that a refused write is never chosen. Half of
// the writes have a class other than the default.

// drawFills draws a schedule of another profile, whose nodes run out of room.
func drawFills(seed uint64, r *rand.Rand) Options {
	bases := [...]Profile{Main, Main, Rounds, Fast, Seats, Merges, Disk, Swaps, Swaps, Swaps, Watches}
	o := Draw(bases[r.IntN(len(bases))], seed)
	o.Fills, o.Repairs, o.Standbys = true, r.IntN(4) > 0, 0.3
	o.Provisional = r.IntN(2) == 0
	o.Tied, o.Swaps = 1, max(o.Swaps, 0.3) // so that keys are created again and again
	return o
}

// changeLimits repeatedly gives one node or all nodes new limits, and removes the limits when the
// faults end.
func (w *world) changeLimits() {
	if w.opt.Fills {
		w.changeLimitsUntil(w.now + w.opt.Duration)
	}
}

func (w *world) changeLimitsUntil(end int64) {
	limits, hosts := capacity.Limits{}, w.hosts
	if w.now < end {
		limits = w.drawLimits()
		if i := w.dsk.IntN(2 * len(hosts)); i < len(hosts) {
			hosts = hosts[i : i+1]
		}
		w.after(min(between(w.dsk, 1, 40), end-w.now), func() { w.changeLimitsUntil(end) })
	}
	for _, h := range hosts {
		if l := h.running; l != nil {
			l.run(func() { l.setLimits(limits) })
		}
	}
}

// drawLimits returns no limits, or room for up to three entries.
func (w *world) drawLimits() capacity.Limits {
	bytes := between(w.dsk, 1, 4*paxos.RecordOverhead)
	return [...]capacity.Limits{{}, {Quota: 1}, {Quota: bytes}, {Disk: 3 * bytes}, {Memory: 2 * bytes}}[w.dsk.IntN(5)]
}

// setLimits passes limits to the node, and checks its count of the stored bytes.
func (l *incarnation) setLimits(limits capacity.Limits) {
	l.w.tracef("%s has the limits %+v", l.id, limits)
	l.do(func(out *paxos.Output) { l.n.SetLimits(l.clockNow(), limits, out) })
	var sum capacity.Usage
	for write := range l.n.Acceptor.Writes {
		sum.Replace(write.Record.Key, nil, write.Record.Held.Entry)
	}
	if counted := *l.n.Acceptor.Usage(); counted != sum {
		l.w.fail("a wrong usage", "%s counts %+v, and stores %+v", l.id, counted, sum)
	}
}

// onFull checks and records the refusal of a call.
func (c *call) onFull() {
	c.w.stats.Refused++
	if !c.put {
		c.w.fail("a refusal of a get or a delete", "%s", c)
	}
	c.close(never)
}

// classify decides by which rule a request is admitted.
func (c *call) classify(r *paxos.Request) {
	if c.w.opt.Fills && r.Writes() && c.op%2 == 1 {
		r.Class = paxos.Class(c.op / 2 % paxos.OpID(paxos.Classes))
	}
}
