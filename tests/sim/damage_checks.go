package sim

import (
	"errors"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the checks of repairs and of lost entries.

// unrecoverable stops a schedule whose clients cannot finish because a key is lost, or because the
// cluster needs a salvage. It is not a violation.
const unrecoverable = "an unrecoverable key"

var errDamaged = errors.New("the value is lost")

// repairTime is how long after the faults a value must stay unavailable to stop a schedule, in
// milliseconds.
const repairTime = 2000

// stopIfUnrecoverable records the values that have lost their last intact copy, as through a later
// vote or the loss of a seat. It stops a schedule that cannot finish without one.
func (w *world) stopIfUnrecoverable() {
	for _, value := range w.damage.revs {
		w.isDestroyed(value)
		if w.faulty || w.now < w.damage.healedAt+repairTime || w.opt.toleratesLostKeys() {
			continue
		}
		needs := func(h *host) bool {
			return h.running != nil && h.running.n.Acceptor.Holds(value.key, value.ballot) != nil
		}
		if slices.ContainsFunc(w.hosts, needs) && !slices.ContainsFunc(w.hosts, func(h *host) bool { return h.provides(value) }) {
			w.fail(unrecoverable, "%s of %s", value.ballot, value.key)
		}
	}
}

// isStranded reports whether a member has started without some records, and too few others are
// intact for it to rejoin. The loss was tolerable, but a replacement has begun before its repair.
func (w *world) isStranded() bool {
	cfg, intact := w.witness.latest, 0
	var hasLostState, isReplacing bool
	for _, s := range cfg.Seats {
		switch l := w.hostOf(s.Node.Name).running; {
		case l == nil || l.id != s.Node:
		case l.hasLostState:
			hasLostState = true
		case l.hasStateFor(cfg, s):
			intact++
		default:
			isReplacing = true
		}
	}
	return hasLostState && isReplacing && intact < cfg.MinIntersecting()-len(cfg.Vacated())
}

// provides reports whether a repair can obtain a value from the host. An older node sends it only
// in a promise.
func (h *host) provides(value keyBallot) bool {
	return h.hasIntact(value) && (h.repairsDamage() || h.running != nil && h.running.n.Member.Voting())
}

// awaitsRepairs reports whether l is a spare that has to keep its records, because a
// member knows of a damaged one.
func (l *incarnation) awaitsRepairs() bool {
	isDamagedMember := func(h *host) bool {
		return h.running != nil && l.config.Has(h.running.id) && h.running.n.Acceptor.Damage().Unrepaired > 0
	}
	return !l.config.Has(l.id) && slices.ContainsFunc(l.w.hosts, isDamagedMember)
}

// checkRepairs checks the output of an input. A node must repair nothing unless it had damage, and
// so must find each evicted value on an intact disk.
func (l *incarnation) checkRepairs(out *paxos.Output) {
	for i := range out.Writes {
		if out.Writes[i].Record.HasLostEntry() {
			l.hadDamage = l.w.opt.damages()
			if l.disk == nil {
				l.checkKeepsValue(l.writes, &out.Writes[i].Record)
			}
		}
	}
	if counts := l.n.Acceptor.Damage(); !l.hadDamage && counts != (paxos.DamageCounts{}) {
		l.w.fail("a repair without damage", "%s counts %+v", l.id, counts)
	}
}

// checkBatchKeepsValues is checkKeepsValue for the batch that becomes durable.
func (l *incarnation) checkBatchKeepsValues() {
	d := l.disk
	for i := range d.inFlight {
		if r := &d.inFlight[i].Record; r.HasLostEntry() {
			l.checkKeepsValue(slices.Concat(d.writes, d.inFlight[:i]), r)
		}
	}
}

// checkKeepsValue checks that a record with a lost entry does not overwrite the value of that rev.
func (l *incarnation) checkKeepsValue(earlier []paxos.Write, r *paxos.KeyRecord) {
	if old := heldEntry(earlier, r.Key); old.Live() && old.Rev == r.Held.Entry.Rev && !old.IsStub() {
		l.w.fail("a lost entry overwrites its value", "%s, for %s of %s", l.id, old, r.Key)
	}
}

// withholdsDamage reports whether an outbox drops a message because its next hop lacks
// paxos.CapDamage. It checks that such a node gets no lost entry.
func (w *world) withholdsDamage(to *host, e paxos.Envelope) bool {
	hasLost := slices.ContainsFunc(entriesOf(e.Body), (*paxos.Entry).IsLost)
	w.countDamage(e.Body, hasLost)
	switch {
	case to.repairsDamage():
	case paxos.Requires(e.Body) == paxos.CapDamage:
		w.stats.Damage.Withheld++
		return true
	case hasLost:
		w.fail("a lost entry for an older node", "%s sends %s to %s", e.From, showBody(w, e), to.name)
	}
	return false
}

func (w *world) countDamage(b paxos.Body, hasLost bool) {
	switch m := b.(type) {
	case paxos.ValueReply:
		w.stats.Damage.Fetched += min(len(m.Value), 1)
	case paxos.Accept:
		if hasLost {
			w.stats.Damage.Reaccepted++
		}
	case paxos.Fetched, paxos.MergeState:
		if hasLost {
			w.stats.Damage.Copied++
		}
	}
}

// entriesOf returns the entries of the votes and proposals in a message. Some may be nil.
func entriesOf(b paxos.Body) (entries []*paxos.Entry) {
	switch m := b.(type) {
	case paxos.Promise:
		return []*paxos.Entry{m.Vote.Entry}
	case paxos.Answer:
		return []*paxos.Entry{m.Vote.Entry}
	case paxos.Surveyed:
		for _, v := range m.Votes {
			entries = append(entries, v.Entry)
		}
		return entries
	}
	return storableEntriesOf(b)
}

// checkDamaged checks a result of the kind paxos.Damaged: while all nodes are connected, the value
// must have had no intact copy, or one only on an older spare.
func (l *incarnation) checkDamaged(key paxos.Key, r paxos.Result) {
	w := l.w
	w.stats.Damage.Failed++
	switch {
	case !r.Entry.IsLost():
		w.fail("a failure without damage", "%s fails with %s of %s", l.id, r.Entry, key)
	case w.isDestroyed(keyBallot{key, r.Entry.Rev}):
	case !slices.ContainsFunc(w.hosts, func(h *host) bool { return h.provides(keyBallot{key, r.Entry.Rev}) }):
	case w.opt.Damage.Connected, w.damage.isRepaired:
		w.fail("a failure in spite of an intact copy", "%s fails with %s of %s", l.id, r.Entry, key)
	}
}

// errorOf returns the error for a result of the kind paxos.Damaged, and nil for any other.
func (l *incarnation) errorOf(key paxos.Key, r paxos.Result) error {
	if r.Kind != paxos.Damaged {
		return nil
	}
	l.checkDamaged(key, r)
	if r.Sent {
		return status.Indeterminate(errDamaged)
	}
	return errDamaged
}

// onDamaged ends a call that needs a lost value.
func (c *call) onDamaged(r paxos.Result) {
	c.on.checkDamaged(c.key, r)
	c.lost = r.Entry
	switch {
	case !c.writes():
		c.close(unknown)
	case r.Sent:
		c.on.mustSettle(c.key, c.sent)
		c.close(unknown)
	default:
		c.close(never)
	}
}

// promisedWithoutValue records a promise that shows that its sender has no value to return.
func (x *witness) promisedWithoutValue(l *incarnation, r *roundView, v paxos.Vote) {
	if !v.Entry.Live() || v.Entry.IsLost() {
		r.withoutValue.add(l.member)
	} else if !v.Entry.IsStub() {
		r.values = append(r.values, promisedValue{l.member, v.Entry.Rev})
	}
}

// promisedValue is the rev of the value in the promise of a member.
type promisedValue struct {
	member int
	rev    paxos.Rev
}

// checkPermanentDelete checks that every member has promised the round that deletes the permanent
// entry old, without its value.
func (x *witness) checkPermanentDelete(l *incarnation, at epochOf, key paxos.Key, old *paxos.Entry) {
	r, c := x.round(l, key), x.configs[at]
	without := r.withoutValue
	for _, v := range r.values {
		if v.rev != old.Rev {
			without.add(v.member)
		}
	}
	if without.among(x, c) < len(c.Acceptors()) {
		x.w.fail("a permanent entry deleted without all members", "%s deletes %s of %s", l.id, old, key)
	}
}

// unrepairedValue describes a value that a node lacks although another has it, or returns nil.
func (w *world) unrepairedValue() reason {
	for _, h := range w.hosts {
		if !h.hadDamage {
			continue
		}
		l := h.running
		if h.disk != nil && h.disk.lacksRecords {
			return because("the disk of %s lacks records", l.id)
		}
		for _, key := range w.storedKeys() {
			e := l.n.Acceptor.Entry(key)
			if e.Live() && !h.hasIntact(keyBallot{key, e.Rev}) && w.canRepair(l, keyBallot{key, e.Rev}) {
				return because("%s has not repaired %s of %s", l.id, e, key)
			}
		}
	}
	return nil
}

// canRepair reports whether a node can obtain a value. Only a member runs rounds for that.
func (w *world) canRepair(l *incarnation, value keyBallot) bool {
	return slices.ContainsFunc(w.hosts, func(h *host) bool { return h.provides(value) && (h.repairsDamage() || l.config.Has(l.id)) })
}

// requireLostKeysDeleted deletes each key that a get reports as lost, as an operator does. No node
// may then have any damage left.
func (w *world) requireLostKeysDeleted() {
	for _, key := range w.keys {
		if w.isTxnKey(key) || w.violation != nil {
			continue
		}
		get := w.runCall(&call{key: key, needsValue: true})
		if get.lost == nil {
			continue
		}
		w.stats.Damage.Deleted++
		over := &call{rev: get.lost.Rev, got: w.witness.whole(key, get.lost).Value}
		if deleted := w.runCall(&call{key: key, over: over}); deleted.outcome != absent || w.runCall(&call{key: key}).outcome != absent {
			w.fail("a lost key is not deleted", "%s", deleted)
		}
	}
	isDamaged := func(h *host) bool { return h.running.n.View().Damage().Unrepaired > 0 }
	if !w.await(progressTimeout, func() bool { return !slices.ContainsFunc(w.hosts, isDamaged) }) && w.violation == nil {
		l := w.hosts[slices.IndexFunc(w.hosts, isDamaged)].running
		w.fail("damage in an idle cluster", "%s counts %+v", l.id, l.n.View().Damage())
	}
}

// runCall runs a call on a random node without faults, and returns it.
func (w *world) runCall(c *call) *call {
	c.w, c.client, c.on = w, &client{w: w, key: c.key}, w.hosts[w.damage.random.IntN(len(w.hosts))].running
	w.pending++
	c.start()
	if !w.await(progressTimeout, func() bool { return w.pending == 0 }) {
		w.fail("no progress", "without faults: %s", c)
	}
	return c
}

// checkAfterDamage runs the last checks of a schedule with damage. They are not part of the
// histories.
func (w *world) checkAfterDamage() {
	if !w.opt.damages() || w.violation != nil || w.clusters() > 1 {
		return
	}
	w.requireLostKeysDeleted()
	if w.violation == nil && w.opt.Damage.States > 0 && w.opt.Seed%4 == 0 {
		w.requireNothingDiscarded()
	}
}
