package sim

import (
	"math/rand/v2"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the profile Vacancies, and the checks of vacated seats.

const (
	// ampleRoom is more memory than any schedule needs, in bytes.
	ampleRoom = 1 << 30
	// roomPerTombstone is the free memory, in bytes, of which one tombstone takes the share that
	// justifies a vacated seat.
	roomPerTombstone = 3000
	// silentAfter is after how many milliseconds the others notice that the disk of a member hangs.
	silentAfter = 1000
)

// VacancyStats counts what the profile Vacancies has to cover.
type VacancyStats struct {
	// Vacated counts the vacated seats, Second those beside another one, and Hanging those
	// of running members whose disks hang.
	Vacated, Second, Hanging int
	// Retaken counts the seats to which the same member ID has returned, and Refilled those that
	// another node has taken.
	Retaken, Refilled int
	// Collected counts the tombstones that were collected while a seat was vacated.
	Collected int
	// Absences counts the completed calls of runLongAbsence, and LostDisks those of
	// loseDiskWhileRefilling.
	Absences, LostDisks int
}

// drawVacancies draws a schedule of another profile, with long outages and constant deletes. A few
// have ample room, so that only a shrink may vacate a seat.
func drawVacancies(seed uint64, r *rand.Rand) Options {
	bases := [...]Profile{Main, Main, Main, Rounds, Seats, Seats, Merges, Merges, Swaps, Swaps, Disk, Disk, Recovery, Watches, Rollbacks,
		Deploys, Downgrades, Surveys, Damage, Damage, Holders, Holders, Renewals, OneDisk, OneDisk, OneDisk, OneDisk}
	o := Draw(bases[r.IntN(len(bases))], seed)
	if o.Surge > 0 || o.Transactors > 0 || o.Lockers > 0 || o.Grows || o.Damage.Connected { // these exclude other outages
		o = Draw(Swaps, seed)
	}
	o.Size, o.Spares = [...]int{3, 3, 3, 4, 5, 5}[r.IntN(6)], r.IntN(3)/2*o.Spares
	if o.Silence > 0 && o.Disks == 0 && r.IntN(2) == 0 {
		o.Disks, o.Sync = 1, 1+r.Int64N(4)
	}
	o.Repairs, o.Provisional, o.Marks = true, true, o.Downgrades == 0
	o.Room, o.Turnover = roomPerTombstone*(1+r.Int64N(2)), 40+r.Int64N(60)
	if o.Outages == 0 {
		o.Standbys, o.SlowCopies = [...]float64{0, 0.5}[r.IntN(2)], r.Int64N(3)/2*r.Int64N(200)
		o.Duration, o.FaultInterval = 1500+r.Int64N(1500), o.FaultInterval*(1+r.Int64N(16))
	} else {
		o.SlowCopies /= 10 // a merge must outpace the new keys
	}
	switch n := r.IntN(16); {
	case n == 0:
		o.Room = ampleRoom
	case n <= 2:
		o.HasNodeWithoutVacate = true
	case n <= 8 && o.Outages > 0:
		o.Refills, o.Size, o.Spares, o.Faults = true, 3, 1, faultCounts{faultProcessExit: 1}
	case n <= 4:
		o.LongAbsence = !o.damages() && !o.lacksDeletes() && o.Silence == 0
	}
	return o
}

// vacates reports whether the host's node has paxos.CapVacate.
func (h *host) vacates() bool { return h.repairs() && (h.index != 2 || !h.w.opt.HasNodeWithoutVacate) }

// isCrowded reports whether a few tombstones suffice to vacate a seat.
func (o *Options) isCrowded() bool { return o.Room > 0 && o.Room < ampleRoom }

// memory returns the limit of each node's memory in bytes, or 0. While there are faults, it follows
// the data, so that tombstones need room long before a write is refused.
func (w *world) memory() int64 {
	switch {
	case w.fixedMemory > 0:
		return w.fixedMemory
	case w.opt.Room == 0:
		return 0
	case w.faulty && w.opt.isCrowded():
		return w.memoryWithRoom(w.opt.Room)
	}
	return ampleRoom
}

// memoryWithRoom returns the limit that leaves the fullest node some bytes before its margin.
func (w *world) memoryWithRoom(bytes int64) int64 {
	var heap int64
	for _, l := range w.runningNodes() {
		heap = max(heap, l.n.Acceptor.Usage().Heap)
	}
	return (heap + bytes) * 8 / 7
}

// startTurnover starts the deletes and the long outages of the profile.
func (w *world) startTurnover() {
	if w.opt.Turnover == 0 {
		return
	}
	w.turnover.runWhile(w.opt.Turnover, func() bool { return w.faulty })
	if w.opt.Outages > 0 {
		return
	}
	for range w.opt.Size - paxos.Quorum(w.opt.Size) {
		w.scheduleOutages(between(w.flt, 1, 300))
	}
}

// scheduleOutages repeatedly stops or isolates a node, or lets its disk hang, for long enough to
// lose its seat.
func (w *world) scheduleOutages(delay int64) {
	w.after(delay, func() {
		if !w.faulty {
			return
		}
		h, duration := w.hosts[w.flt.IntN(len(w.hosts))], between(w.flt, 2*timing.Replace, 7*timing.Replace)
		mayCrash := w.opt.Silence == 0 // holders assume that their node does not
		switch l, kind := h.running, w.flt.IntN(6); {
		case l == nil:
			duration = 0
		case kind == 0 && h.disk != nil:
			duration += 2 * silentAfter // a member without tombstones polls only after a request
			w.tracef("the disk of %s hangs for %d ms", l.id, duration)
			h.disk.hangsUntil = w.now + duration
		case kind > 1 && mayCrash && (h.disk != nil || w.mayLoseState(l)):
			l.crash()
			w.restart(h, duration)
		default:
			w.closeLinks(duration, duration, func(from, to *host) bool { return from == h || to == h })
		}
		w.scheduleOutages(duration + between(w.flt, 1, 500))
	})
}

// recordVacancies counts and checks the seats that a new configuration has vacated or filled.
func (x *witness) recordVacancies(c *paxos.Config) {
	w, before := x.w, x.configs[epochOf{c.Cluster, c.Epoch - 1}]
	if before == nil {
		return
	}
	stats := &w.stats.Vacancies
	for _, n := range before.Acceptors() {
		if !c.Has(n.Placeholder()) {
			continue
		}
		x.vacated[n.Name] = n
		stats.Vacated++
		stats.Second += min(len(before.Vacated()), 1)
		if h := w.hostOf(n.Name); h.running != nil && h.disk != nil && w.now < h.disk.hangsUntil {
			stats.Hanging++
		}
		if !w.opt.isCrowded() && !w.opt.Fills && !w.hasRequestedResize {
			w.fail("a seat vacated without need", "%s", showConfig(c))
		}
		w.checkStoredByQuorum(c)
	}
	for _, n := range before.Vacated() {
		switch {
		case c.Has(n) || c.Size < before.Size:
		case c.Has(x.vacated[n.Name]):
			stats.Retaken++
		default:
			stats.Refilled++
		}
	}
}
