package sim

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file loses records on the disks of running and of stopped nodes.

// mayLoseRecords reports whether the cluster tolerates a start of a host without some records.
func (w *world) mayLoseRecords(h *host) bool {
	l := h.running
	if l == nil || l.config == nil || h.disk == nil || !h.repairsDamage() || w.witness.identities >= maxMembers {
		return false
	}
	return !h.disk.lacksRecords && h.disk.rollback == nil && l.identity == h.disk.owner && w.toleratesLoss(l)
}

// dropWrites removes the last count writes that match from the disk.
func (d *disk) dropWrites(count int, matches func(*paxos.Write) bool) {
	d.writes = slices.Clone(d.writes)
	for i := len(d.writes) - 1; i >= 0 && count > 0; i-- {
		if matches(&d.writes[i]) {
			d.writes, count = slices.Delete(d.writes, i, i+1), count-1
		}
	}
}

func writesOfKey(key paxos.Key) func(*paxos.Write) bool {
	return func(w *paxos.Write) bool { return w.Record.Key == key }
}

func writesOfKind(kind paxos.WriteKind) func(*paxos.Write) bool {
	return func(w *paxos.Write) bool { return w.Kind == kind }
}

// loseRecords loses the record of a key on a running node, and sometimes the floor of its slot. The
// disk finds that a little later.
func (l *incarnation) loseRecords(key paxos.Key) {
	w, d, slot := l.w, l.disk, paxos.SlotOf(key)
	if e := heldEntry(d.writes, key); paxos.NeedsStub(key, e, 1) {
		if !w.mayDamage(l.host, keyBallot{key, e.Rev}) {
			return
		}
		l.damageValue(keyBallot{key, e.Rev})
	}
	losesSlot := w.damage.random.IntN(2) == 0
	w.tracef("the disk of %s loses the record of %s, floor=%t", l.id, key, losesSlot)
	d.dropWrites(len(d.writes), writesOfKey(key))
	if losesSlot {
		d.dropWrites(len(d.writes), func(w *paxos.Write) bool { return w.Kind == paxos.WriteSlot && w.Slot.Slot == slot })
	}
	l.hadDamage, d.lacksRecords = true, true
	alsoReported := w.keys[w.damage.random.IntN(len(w.keys))] // the disk knows only a hash of the key
	l.after(between(w.damage.random, 0, 40), func() {
		mayHaveLost := func(k paxos.Key) bool { return k == key || k == alsoReported }
		l.do(func(out *paxos.Output) { l.n.RepairRecords(l.clockNow(), slot, losesSlot, mayHaveLost, out) })
		l.awaitRestored()
	})
}

// awaitRestored waits until the lost records are durable again, and checks that the disk then
// reproduces the memory.
func (l *incarnation) awaitRestored() {
	held, durable := l.n.View().Steps()
	if l.n.View().Damage().Unwritten > 0 || durable < held || l.disk.inFlight != nil {
		l.after(3, l.awaitRestored)
		return
	}
	l.w.tracef("%s has restored its records", l.id)
	l.w.stats.Damage.Restored++
	l.disk.lacksRecords, l.disk.copies = false, nil
	l.checkReproducesState(l.disk.writes)
}

// loseState loses writes on the disk of a stopped node. Its records, floors and member state are
// then missing or outdated, and deleted records return.
func (h *host) loseState() {
	w, d, random := h.w, h.disk, h.w.damage.random
	parts := []func(*paxos.Write) bool{writesOfKind(paxos.WriteMember), writesOfKind(paxos.WriteSlot), writesOfKind(paxos.WriteWipe)}
	for _, key := range w.storedKeys() {
		parts = append(parts, writesOfKey(key))
	}
	for _, part := range parts {
		d.dropWrites([...]int{0, 0, 0, 1, 2, 3, 5, len(d.writes)}[random.IntN(8)], part)
	}
	w.tracef("the disk of %s loses records", h.name)
	h.hadDamage, d.lacksRecords = true, true
}

// loadLostState tells a node that its disk lacks records, if it does.
func (l *incarnation) loadLostState() {
	if d := l.disk; d.lacksRecords {
		d.rollback, d.copies = &rollback{epoch: l.w.witness.latest.Epoch}, nil
		l.hasLostState = true
		l.n.LoadLostState()
	}
}

// checkLostState checks that a node that has started without some records outputs no write and no
// vote before its new member ID.
func (l *incarnation) checkLostState(out *paxos.Output) {
	switch {
	case !l.hasLostState:
		return
	case len(out.Writes) == 0:
	case out.Writes[0].Kind != paxos.WriteSelf:
		l.w.fail("a write to a damaged directory", "%s outputs %+v", l.id, out.Writes[0])
	default:
		l.w.stats.Damage.Rejoins++
		l.hasLostState = false
		return
	}
	for _, e := range out.Messages {
		switch e.Body.(type) {
		case paxos.Promise, paxos.Accepted, paxos.Answer, paxos.Surveyed, paxos.ConfigPromise, paxos.ConfigAccepted,
			paxos.MergeState, paxos.Summary, paxos.Difference, paxos.Fetched:
			l.w.fail("a member with lost records votes", "%s sends %s", l.id, showBody(l.w, e))
		}
	}
}

// requireNothingDiscarded restarts a quorum of members without some records. Too few are then
// intact, so no node may give up its member ID or its records.
func (w *world) requireNothingDiscarded() {
	cfg := w.witness.latest
	var damaged []*host
	for _, s := range cfg.Seats {
		if h := w.hostOf(s.Node.Name); h.disk != nil && h.repairsDamage() && len(damaged) < cfg.Quorum() {
			damaged = append(damaged, h)
		}
	}
	if len(damaged) < cfg.Quorum() || len(cfg.Seats) < cfg.Size {
		return
	}
	w.stats.Damage.Stranded++
	for _, h := range damaged {
		h.running.crash()
		h.loseState()
		w.restart(h, between(w.damage.random, 3, 150))
	}
	w.runUntil(w.now + 6*timing.Replace)
	for _, h := range damaged {
		if w.violation == nil && !h.running.hasLostState {
			w.fail("a rejoin with too few intact members", "%s, in %s", h.running.id, showConfig(cfg))
		}
	}
	if now := w.witness.latest; now != cfg {
		w.fail("a new configuration with too few intact members", "%s follows %s", showConfig(now), showConfig(cfg))
	}
}
