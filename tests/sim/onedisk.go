package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the profile OneDisk. Unlike Options.BoundedLoss, it takes the operator's view: it
// does not wait for merges, so the disk may be lost while a replacement leaves no redundancy.

// drawOneDisk draws persistent nodes with spares and slow copies, whose outages often last long
// enough for a replacement.
func drawOneDisk(seed uint64, r *rand.Rand) Options {
	o := Draw([...]Profile{Main, Swaps}[seed%2], seed)
	o.Size, o.Spares, o.Disks, o.Backwards = [...]int{3, 3, 3, 3, 4, 5}[r.IntN(6)], 1+r.IntN(2), 1, false
	o.Repairs, o.Marks, o.Provisional, o.BoundedLoss = true, true, true, false
	o.Standbys, o.SlowCopies, o.Outages = [...]float64{0, 0, 0.5}[r.IntN(3)], 200+r.Int64N(600), 2+r.IntN(4)
	o.Faults = faultCounts{faultJoin: 8, faultProcessExit: 2, faultResize: r.IntN(3) / 2}
	o.Duration = 100
	return o
}

// runOutages stops one node at a time, and puts a new key during each outage. The last node loses
// its disk.
func (w *world) runOutages() {
	for i := range w.opt.Outages {
		if i == w.opt.Outages-1 && w.opt.Refills {
			w.loseDiskWhileRefilling()
			return
		}
		running := slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h.running == nil })
		w.flt.Shuffle(len(running), func(a, b int) { running[a], running[b] = running[b], running[a] })
		down := running[0]
		down.running.crash()
		if i == w.opt.Outages-1 {
			down.wipe()
		}
		w.putTied(running[1].running, paxos.Key(fmt.Sprint("x-outage", i)))
		w.restart(down, between(w.flt, 20, 4*timing.Replace)+4*w.opt.Turnover)
		if !w.await(progressTimeout, func() bool { return down.running != nil && w.allConnected() }) {
			w.fail("no progress", "%s has not reconnected", down.name)
		}
	}
}

// allConnected reports whether each running node has exchanged a Hello with every other.
func (w *world) allConnected() bool {
	for _, a := range w.hosts {
		for _, b := range w.hosts {
			if a != b && a.running != nil && b.running != nil && a.running.identified[b.index] != b.running {
				return false
			}
		}
	}
	return true
}

// checkNothingLost checks that the survivors in a salvage store the last chosen entry of each
// key, or a later one. Within one cluster, the check of agreement covers that.
func (w *world) checkNothingLost(c *paxos.Config) {
	for _, k := range w.keys {
		var highest paxos.Held
		for _, n := range c.Reset.Sources {
			if held := w.hostOf(n.Name).running.accepted(k); highest.Ballot.Less(held.Ballot) {
				highest = held
			}
		}
		last := w.witness.last(chainOf{c.Former, k})
		isLost := last != nil && (last.entry.Live() || highest.Entry.Live()) && highest.Ballot.Less(last.entry.Rev)
		if isLost && !w.witness.racedWithVacating(c, k, last) {
			w.fail("one lost disk loses a key", "the survivors store %s for %s, where %s was chosen", highest.Entry, k, last.entry)
		}
	}
}
