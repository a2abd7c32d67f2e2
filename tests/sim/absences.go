package sim

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the phases in which a minority stays down, and there are no other outages.

const (
	// absenceRoom is the free memory at the start of runLongAbsence, in bytes: about 45 tombstones.
	absenceRoom = 6 * roomPerTombstone
	// absenceKeys is the number of keys that it puts, one per absenceInterval milliseconds
	// unless a disk hangs.
	absenceKeys, absenceInterval = 70, 50
	// maxAbsenceTombstones is the number from which the puts pause, so they end only if tombstones
	// are collected. Some schedules delay the pass before a vacating by seconds.
	maxAbsenceTombstones = 25
)

// runLongAbsence stops all spares. It stops as many members as the quorum allows too, or lets their
// disks hang. It requires that no write is refused and that the tombstones stay bounded, and then
// ends the failures.
func (w *world) runLongAbsence() {
	c := w.witness.latest
	if len(c.Seats) <= c.Quorum() || w.hasUndecidedStep() { // such a step may need the absent nodes
		return
	}
	var members []*host
	for _, s := range c.Seats {
		members = append(members, w.hostOf(s.Node.Name))
	}
	w.flt.Shuffle(len(members), func(a, b int) { members[a], members[b] = members[b], members[a] })
	remaining := members[:c.Quorum()]
	w.turnover.putUnevenly(remaining[0], remaining[1])
	interval, hangs := int64(absenceInterval), w.flt.IntN(2) == 0
	for _, l := range w.runningNodes() {
		switch {
		case slices.Contains(remaining, l.host):
		case hangs && l.disk != nil && c.Has(l.id):
			l.disk.hangsUntil, interval = neverAt, silentAfter/10
		default:
			l.crash()
		}
	}
	w.absentSince, w.fixedMemory = w.now, w.memoryWithRoom(absenceRoom)
	w.requireBoundedTombstones(remaining, interval)
	w.absentSince, w.fixedMemory = 0, 0
	w.stats.Vacancies.Absences++
	if w.violation == nil {
		w.heal()
		w.requireProgress()
	}
}

// hasUndecidedStep reports whether a running node has accepted the next configuration.
func (w *world) hasUndecidedStep() bool {
	return slices.ContainsFunc(w.runningNodes(), func(l *incarnation) bool { return l.n.Member.State().Next.Vote.Config != nil })
}

// requireBoundedTombstones puts and deletes absenceKeys keys, the first few of them at once, and
// then one per interval.
func (w *world) requireBoundedTombstones(remaining []*host, interval int64) {
	t, refused := w.turnover, w.stats.Refused
	end := t.created + absenceKeys
	for range absenceRoom / roomPerTombstone {
		t.put(t.delete)
	}
	hasTooMany := func(h *host) bool { return h.running.n.Acceptor.Usage().Tombstones.Count >= maxAbsenceTombstones }
	t.runWhile(interval, func() bool { return t.created < end })
	isFinished := func() bool {
		t.isPaused = slices.ContainsFunc(remaining, hasTooMany)
		if w.stats.Refused > refused {
			w.fail("a write is refused while a minority is down", "in %s", showConfig(w.witness.latest))
		}
		return t.created == end && t.running == 0
	}
	switch {
	case w.await(progressTimeout, isFinished):
	case t.isPaused:
		w.fail("tombstones stay while a minority is down", "in %s", showConfig(w.witness.latest))
	default:
		w.fail("no progress", "writes while a minority is down, in %s", showConfig(w.witness.latest))
	}
	t.isPaused = false
}

// checkStoredByQuorum checks that a quorum stores each live entry from before the absence when a
// seat is vacated, so that one lost disk loses none. It checks nothing outside runLongAbsence,
// because a partitioned member may vote until it loses its seat.
func (w *world) checkStoredByQuorum(c *paxos.Config) {
	for _, k := range w.keys {
		at := chainOf{c.Cluster, k}
		last := w.witness.last(at)
		if last == nil || !last.entry.Live() || w.witness.chains[at].revs[last.entry.Rev] >= w.absentSince {
			continue
		}
		lacks := func(l *incarnation) bool { return !c.Has(l.id) || l.accepted(k).Ballot.Less(last.entry.Rev) }
		if stores := slices.DeleteFunc(w.runningNodes(), lacks); len(stores) < c.Quorum() {
			w.fail("a seat vacated before a quorum has its entries", "%d members of %s store %s of %s", len(stores), showConfig(c), last.entry, k)
		}
	}
}

// vacateSeat stops a member, and deletes a key that it stores. It returns once the tombstone is
// collected, which needs the seat vacated.
func (w *world) vacateSeat(h *host) {
	var stored *call
	w.turnover.put(func(c *call) { stored = c })
	stores := func(l *incarnation) bool { return stored != nil && l.accepted(stored.key).Entry != nil }
	if !w.await(progressTimeout, func() bool { return stores(h.running) }) {
		w.fail("no progress", "%s does not store a new key", h.name)
		return
	}
	h.running.crash()
	w.turnover.delete(stored)
	if !w.await(progressTimeout, func() bool { return !slices.ContainsFunc(w.runningNodes(), stores) }) {
		w.fail("no progress", "a tombstone waits for %s, in %s", h.name, showConfig(w.witness.latest))
	}
}

// loseDiskWhileRefilling vacates a seat, starts a spare for it, and destroys the disk of another
// member while that spare merges. The absent member then returns. Its records would complete the
// merge, but they include a deleted key.
func (w *world) loseDiskWhileRefilling() {
	if !w.await(progressTimeout, func() bool { return !w.hasUndecidedStep() }) {
		w.fail("no progress", "the vacating of a seat stays undecided in %s", showConfig(w.witness.latest))
	}
	if !w.awaitSettled() {
		return
	}
	order := w.flt.Perm(w.opt.Size)
	absent, victim, spare := w.hosts[order[0]], w.hosts[order[1]], w.hosts[w.opt.Size]
	w.vacateSeat(absent)
	id := spare.start(w.sizeHint()).id
	if !w.await(progressTimeout, func() bool { return w.witness.latest.Has(id) }) {
		w.fail("no progress", "%s does not get the vacated seat of %s", id, showConfig(w.witness.latest))
		return
	}
	w.runUntil(w.now + between(w.flt, 0, w.opt.SlowCopies))
	victim.running.crash()
	victim.wipe()
	w.restart(absent, between(w.flt, 3, 150))
	w.restart(victim, between(w.flt, 50, 400))
	w.runUntil(w.now + 400)
	w.stats.Vacancies.LostDisks++
}
