package acceptor

import (
	"maps"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Promises and ballots are in memory, so damage to the disk changes no record. The acceptor only
// tracks the records that it has to write again. Any later vote does that too.

// damage has the keys whose vote is not intact on the disk, or is a lost entry.
type damage struct {
	keys containers.Map[paxos.Key, damaged]
	// queue has the keys whose repair is due, and some that have been repaired since.
	queue containers.Queue[paxos.Key]
	// provisional and slots have the keys whose provisional vote Rewrite has to write again, and
	// the slots whose floor it has to.
	provisional []paxos.Key
	slots       []int
	counts      paxos.DamageCounts
	// repairs counts, for each hash slot, the records that were written again intact.
	repairs map[int]uint32
}

// damaged is the state of one key in damage.
type damaged struct {
	// lacksRecord is set if the disk has lost more than the value. The record is then written again
	// even if the value is lost.
	lacksRecord bool
	// isUnreadable is set once a read has shown that the record lacks its value, or a write has. A
	// report of the disk may concern an earlier record.
	isUnreadable bool
	// isLost is set once an attempt to obtain the value has failed.
	isLost   bool
	isQueued bool
}

func (d *damage) has(key paxos.Key) bool {
	_, isDamaged := d.keys.Items[key]
	return isDamaged
}

// set replaces the state of a key.
func (d *damage) set(key paxos.Key, state damaged) {
	d.remove(key)
	d.keys.Set(paxos.Key(strings.Clone(string(key))), state) // the key of a message shares its memory with others
	d.count(state, 1)
}

func (d *damage) remove(key paxos.Key) {
	if state, isDamaged := d.keys.Items[key]; isDamaged {
		d.keys.Delete(key)
		d.count(state, -1)
	}
}

func (d *damage) count(state damaged, change int) {
	d.counts.Unrepaired += change
	if state.lacksRecord {
		d.counts.Unwritten += change
	}
	if state.isLost {
		d.counts.Lost += change
	}
}

// enqueue adds a key if necessary, and makes its repair due.
func (d *damage) enqueue(key paxos.Key, lacksRecord bool) {
	state := d.keys.Items[key]
	if !state.isQueued {
		d.queue.Push(paxos.Key(strings.Clone(string(key))))
	}
	state.isQueued, state.lacksRecord = true, state.lacksRecord || lacksRecord
	d.set(key, state)
}

// markUnreadable records that the current record of a key lacks its value. Its repair is due if the
// key was not known to be damaged.
func (d *damage) markUnreadable(key paxos.Key) {
	if !d.has(key) {
		d.enqueue(key, false)
	}
	state := d.keys.Items[key]
	state.isUnreadable = true
	d.set(key, state)
}

// followVote updates the damage of a key before a write replaces the entry of r with next, which
// may be nil.
func (a *Acceptor) followVote(r *record, next *paxos.Entry) {
	d := &a.stubs.damage
	state, isDamaged := d.keys.Items[r.key]
	if !isDamaged && !next.IsLost() {
		return
	}
	isSame := next == nil || r.held.Entry != nil && r.held.Entry.Rev == next.Rev
	switch {
	case next.IsLost() && isDamaged && isSame:
		state.lacksRecord, state.isUnreadable = false, true
		d.set(r.key, state)
	case next.IsLost():
		d.remove(r.key)
		d.markUnreadable(r.key)
	case isSame:
		d.remove(r.key)
		d.countRepair(paxos.SlotOf(r.key))
	default:
		d.remove(r.key)
	}
}

func (d *damage) countRepair(slot int) {
	if d.repairs == nil {
		d.repairs = make(map[int]uint32)
	}
	d.repairs[slot]++
	d.counts.Repaired++
}

// MarkDamaged records that the disk has damaged a value of a key or, if lacksRecord is set, any
// part of its record.
func (a *Acceptor) MarkDamaged(key paxos.Key, lacksRecord bool) {
	r := a.read(key)
	if r == nil {
		return
	}
	if r.provisional != nil {
		a.stubs.damage.provisional = append(a.stubs.damage.provisional, r.key)
	}
	a.stubs.damage.enqueue(key, lacksRecord)
}

// MarkLostRecords calls MarkDamaged for each record of a hash slot that the disk may have lost.
func (a *Acceptor) MarkLostRecords(slot int, mayHaveLost func(paxos.Key) bool) {
	var keys []paxos.Key
	for r := range a.Scan(paxos.Place{Slot: slot}) {
		if key := r.Key(); mayHaveLost(key) {
			keys = append(keys, key)
		}
	}
	for _, key := range keys {
		a.MarkDamaged(key, true)
	}
}

// MarkLostSlot records that the disk may have lost the floor and the collected ballot of a slot.
func (a *Acceptor) MarkLostSlot(index int) {
	a.stubs.damage.slots = append(a.stubs.damage.slots, index)
}

// rewrites returns the number of provisional votes and floors that Rewrite has to write.
func (d *damage) rewrites() int { return len(d.provisional) + len(d.slots) }

// HasDueRewrites reports whether Rewrite has work.
func (a *Acceptor) HasDueRewrites() bool { return a.stubs.damage.rewrites() > 0 }

// Rewrite writes the damaged provisional votes and floors again. They are always in memory.
func (a *Acceptor) Rewrite(out *paxos.Output) {
	d := &a.stubs.damage
	for _, key := range d.provisional {
		if r := a.read(key); r != nil && r.provisional != nil {
			out.Writes = append(out.Writes, paxos.Write{Kind: paxos.WriteProvisional, Record: paxos.KeyRecord{Key: r.key, Provisional: r.provisional}})
		}
	}
	for _, index := range d.slots {
		s := a.slot(index)
		out.Writes = append(out.Writes, paxos.Write{Kind: paxos.WriteSlot, Slot: &paxos.SlotState{Slot: index, Floor: s.floor, Collected: s.collected}})
	}
	d.provisional, d.slots = nil, nil
}

// HasDueRepairs reports whether Rewrite has work, or NextDamaged may return a key.
func (a *Acceptor) HasDueRepairs() bool { return !a.stubs.damage.queue.Empty() || a.HasDueRewrites() }

// NextDamaged removes and returns a key whose repair is due, if there is one.
func (a *Acceptor) NextDamaged() (_ paxos.Key, found bool) {
	for d := &a.stubs.damage; !d.queue.Empty(); {
		key := d.queue.Pop()
		if state := d.keys.Items[key]; state.isQueued {
			state.isQueued = false
			d.set(key, state)
			return key, true
		}
	}
	return "", false
}

// RetryRepairs makes the repairs of all damaged keys due.
func (a *Acceptor) RetryRepairs() {
	for _, key := range slices.Sorted(maps.Keys(a.stubs.damage.keys.Items)) {
		a.stubs.damage.enqueue(key, false)
	}
}

// Repair writes the record of a damaged key again if its value is in memory or on loan. If the loan
// shows that the value is lost, it writes only a record that the disk lacks, because the damaged
// bytes may become readable again. The write changes no promise or vote, so it asserts nothing.
func (a *Acceptor) Repair(key paxos.Key, out *paxos.Output) {
	state, isDamaged := a.stubs.damage.keys.Items[key]
	if !isDamaged {
		return
	}
	r := a.read(key)
	held := r.held
	held.Entry = a.WholeOrStub(key, held.Entry)
	if isEvicted(held.Entry) || held.Entry.IsLost() && !state.lacksRecord {
		return
	}
	w := paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: r.key, Promised: r.promised, Held: held}}
	a.apply(w, out)
	out.Writes = append(out.Writes, w)
	a.pack(key)
}

// DamagedValue returns the value that the repair of a key needs, if it needs one.
func (a *Acceptor) DamagedValue(key paxos.Key) (_ Missing, needsValue bool) {
	if !a.stubs.damage.has(key) || !a.hasStub(key) {
		return Missing{}, false
	}
	r := a.read(key)
	return a.missing(r.key, r.held.Entry), true
}

// MarkLost records that no reachable node has a damaged value.
func (a *Acceptor) MarkLost(ref paxos.ValueRef) {
	if state := a.stubs.damage.keys.Items[ref.Key]; state.isUnreadable && a.Holds(ref.Key, ref.Rev) != nil {
		state.isLost = true
		a.stubs.damage.set(ref.Key, state)
	}
}

// Damage returns the counts of the damaged and the repaired records.
func (a *Acceptor) Damage() paxos.DamageCounts {
	counts, rewrites := a.stubs.damage.counts, a.stubs.damage.rewrites()
	counts.Unrepaired, counts.Unwritten = counts.Unrepaired+rewrites, counts.Unwritten+rewrites
	return counts
}

// LostKeys returns the smallest keys whose value no reachable node had, up to limit.
func (a *Acceptor) LostKeys(limit int) (keys []paxos.Key) {
	for key, state := range a.stubs.damage.keys.Items {
		if at, _ := slices.BinarySearch(keys, key); state.isLost && at < limit {
			keys = slices.Insert(keys[:min(len(keys), limit-1)], at, key)
		}
	}
	return keys
}

// ServeValue returns the reply to another node's request. It may require a value.
func (a *Acceptor) ServeValue(q paxos.ValueRequest) paxos.ValueReply {
	reply := paxos.ValueReply{Ref: q.Ref}
	if e := a.requireCopy(q.Ref); e != nil {
		reply.Value = e.Value
	}
	return reply
}

// requireCopy returns the acceptor's own entry with a rev, or nil. It calls Require if that is the
// entry of its vote.
func (a *Acceptor) requireCopy(ref paxos.ValueRef) *paxos.Entry {
	switch r := a.read(ref.Key); {
	case r == nil:
	case r.provisional.IsAt(ref.Rev):
		return r.provisional.Entry
	case a.Holds(ref.Key, ref.Rev) != nil:
		return a.Require(ref.Key, r.held.Entry)
	case r.remembers(ref.Rev):
		return a.Resident(ref.Key, r.remembered)
	}
	return nil
}

// RequireOwnValue reports whether a step may store e, which may be nil. A lost entry must not
// overwrite an intact copy of its value, so the acceptor first reads its own.
func (a *Acceptor) RequireOwnValue(key paxos.Key, e *paxos.Entry) bool {
	return !e.IsLost() || !isEvicted(a.requireCopy(paxos.ValueRef{Key: key, Rev: e.Rev}))
}

// withOwnValue returns a lost entry with its value, if the acceptor has that. The result is an
// ordinary stub, which fails an assertion, if the step has not called RequireOwnValue.
func (a *Acceptor) withOwnValue(key paxos.Key, lost *paxos.Entry) *paxos.Entry {
	if own := a.requireCopy(paxos.ValueRef{Key: key, Rev: lost.Rev}); own != nil {
		return own
	}
	return lost
}
