package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the profile Damage, and damages values. damage_records.go loses whole records, and
// damage_checks.go has the checks.

// DamageOptions determine the damage to the disks of a schedule.
type DamageOptions struct {
	// Interval is the mean time between two incidents, in milliseconds, or 0 for no damage.
	Interval int64
	// Values, Records and States are the weights of damaged values, of records that a running node
	// loses, and of those that a stopped node loses.
	Values, Records, States int
	// Destroys lets an incident damage the last intact copy of a value.
	Destroys bool
	// Permanent makes many entries permanent in a schedule with swaps, so that clients delete lost
	// ones.
	Permanent bool
	// Connected marks a schedule in which all nodes run and reach each other throughout.
	Connected bool
	// HasOlderNode takes paxos.CapDamage from one node.
	HasOlderNode bool
}

// DamageStats counts what the profile Damage has to cover.
type DamageStats struct {
	// Values counts the damaged copies. Restored counts the running nodes that have written their
	// lost records again, and Rejoins the nodes that have rejoined after a start without some.
	Values, Restored, Rejoins int
	// Fetched counts the values that were sent for a repair.
	Fetched int
	// Reaccepted and Copied count the lost entries in Accepts, and in merges and passes. Withheld
	// counts the messages with one that an older node did not get.
	Reaccepted, Copied, Withheld int
	// Failed counts the calls that ended as paxos.Damaged, and Deleted the lost keys that were
	// deleted at the end.
	Failed, Deleted int
	// Stranded counts the clusters that were left with too few intact members, and Unrecoverable
	// the schedules that ended early: see stopIfUnrecoverable.
	Stranded, Unrecoverable int
}

// damage is the ground truth about the values of a schedule.
type damage struct {
	random *rand.Rand
	// revs are the entries of which a copy was damaged. destroyed has those that had no intact copy
	// at some moment.
	revs      []keyBallot
	destroyed map[keyBallot]bool
	// healedAt is when the faults ended. isRepaired is set once the repairs after them are
	// complete.
	healedAt   int64
	isRepaired bool
}

// drawDamage draws a schedule of another profile, and damages its disks.
func drawDamage(seed uint64, r *rand.Rand) Options {
	bases := [...]Profile{Main, Main, Rounds, Fast, Seats, Seats, Merges, Merges, Disk, Recovery, Watches, Rollbacks, Swaps, Swaps, Swaps,
		Locks, Growth, Wide, Wide, Transactions, Conditional, Surveys, Surveys, Renewals}
	o := Draw(bases[r.IntN(len(bases))], seed)
	if o.Fair { // a repair delays a waiter
		o = Draw(Swaps, seed)
	}
	o.addDamage(r)
	return o
}

func (o *Options) addDamage(r *rand.Rand) {
	o.CacheBytes, o.Marks = [...]int{1, 1, 1, 700}[r.IntN(4)], true
	o.Repairs, o.Standbys = r.IntN(6) > 0, [...]float64{0, 0.5, 1}[r.IntN(3)]
	if o.Disks == 0 {
		o.Disks, o.Sync, o.Stall = [...]float64{1, 1, 1, 0.7}[r.IntN(4)], 1+r.Int64N(4), 0
	}
	d := &o.Damage
	d.Interval, d.Values, d.HasOlderNode = 5+r.Int64N(60), 8, r.IntN(6) == 0
	if o.BoundedLoss { // otherwise too few members may stay intact
		d.Records, d.States = r.IntN(3), r.IntN(3)
	}
	if o.Silence > 0 { // holders assume that their node does not crash
		d.States = 0
	}
	d.Destroys = r.IntN(2) == 0 && o.toleratesLostKeys()
	d.Permanent = d.Destroys && o.Swaps > 0 && o.Seed%2 == 0
	if r.IntN(5) == 0 && o.Silence == 0 && !o.Grows {
		d.Connected, d.States = true, 0
		o.Faults = faultCounts{faultProcessExit: 4, faultProposer: 1, faultResize: r.IntN(2)}
		o.Loss, o.Late, o.Stall = 0, o.Delay, 0
	}
}

// toleratesLostKeys reports whether all clients and nodes finish their work if a key stays lost. An
// older node gets no reply about such a key.
func (o *Options) toleratesLostKeys() bool {
	return o.Transactors == 0 && o.Released == 0 && !o.Damage.HasOlderNode && o.Seed%3 != 0
}

func (o *Options) damages() bool { return o.Damage.Interval > 0 }

// repairsDamage reports whether the host has paxos.CapDamage. The disks of the others stay intact.
func (h *host) repairsDamage() bool {
	o := &h.w.opt
	return o.damages() && h.hasStubs() && (h.index != 2 || !o.Damage.HasOlderNode)
}

// startDamage schedules the incidents.
func (w *world) startDamage() {
	if !w.opt.damages() {
		return
	}
	if w.opt.Damage.Connected {
		w.startSpares()
		w.runUntil(w.now + 300)
	}
	w.scheduleIncident()
}

func (w *world) scheduleIncident() {
	w.after(between(w.damage.random, 1, 2*w.opt.Damage.Interval), func() {
		if w.faulty {
			w.injectDamage()
		}
		w.stopIfUnrecoverable()
		w.scheduleIncident()
	})
}

// injectDamage draws a kind of damage by its weight, and injects it if that is possible.
func (w *world) injectDamage() {
	o, random := w.opt.Damage, w.damage.random
	h, key := w.hosts[random.IntN(len(w.hosts))], w.keys[random.IntN(len(w.keys))]
	switch draw := random.IntN(o.Values + o.Records + o.States); {
	case draw < o.Values:
		w.damageCopies(h, key)
	case !w.mayLoseRecords(h):
	case draw < o.Values+o.Records:
		h.running.loseRecords(key)
	default:
		h.running.crash()
		h.loseState()
		w.restart(h, between(random, 3, 150))
	}
}

// damageCopies damages the value of a key on a host, and often on the following hosts too.
func (w *world) damageCopies(first *host, key paxos.Key) {
	count := [...]int{1, 2, len(w.hosts), len(w.hosts)}[w.damage.random.IntN(4)]
	for i := range count {
		h := w.hosts[(first.index+i)%len(w.hosts)]
		if h.disk == nil || !h.repairsDamage() {
			continue
		}
		if e := heldEntry(h.disk.writes, key); paxos.NeedsStub(key, e, 1) && w.mayDamage(h, keyBallot{key, e.Rev}) {
			h.damageValue(keyBallot{key, e.Rev})
		}
	}
}

// mayDamage reports whether a host may lose its copy of a value. Unless the schedule destroys
// values, another member must have it.
func (w *world) mayDamage(h *host, value keyBallot) bool {
	return w.opt.Damage.Destroys || slices.ContainsFunc(w.hosts, func(other *host) bool {
		l := other.running
		return other != h && l != nil && w.witness.latest.Has(l.id) && l.n.Member.Voting() && other.hasIntact(value)
	})
}

// mayDamageAll reports whether a host may lose all its copies of values that are damaged elsewhere.
func (w *world) mayDamageAll(h *host) bool {
	return !slices.ContainsFunc(w.damage.revs, func(value keyBallot) bool { return h.hasIntact(value) && !w.mayDamage(h, value) })
}

// damageValue silently damages a value on the host's disk. It damages the earlier writes of that
// value too, because loading them would fill the cache.
func (h *host) damageValue(value keyBallot) {
	d := h.disk
	d.writes = slices.Clone(d.writes)
	for i := range d.writes {
		if r := &d.writes[i].Record; r.Key == value.key && r.Held.Entry.Live() && r.Held.Entry.Rev == value.ballot {
			r.Held.Entry = r.Held.Entry.Stub()
		}
	}
	h.w.tracef("the disk of %s damages %s of %s", h.name, value.ballot, value.key)
	h.w.stats.Damage.Values++
	h.hadDamage, d.unscrubbed = true, append(d.unscrubbed, value.key)
	if !slices.Contains(h.w.damage.revs, value) {
		h.w.damage.revs = append(h.w.damage.revs, value)
	}
	h.w.isDestroyed(value)
}

// heldEntry returns the accepted entry of a key after some writes, or nil.
func heldEntry(writes []paxos.Write, key paxos.Key) *paxos.Entry {
	for i := range slices.Backward(writes) {
		switch w := &writes[i]; {
		case w.Kind == paxos.WriteWipe, w.Kind == paxos.WriteDrop && w.Record.Key == key:
			return nil
		case w.Kind == paxos.WriteRecord && w.Record.Key == key:
			return w.Record.Held.Entry
		}
	}
	return nil
}

// hasIntact reports whether the host has a value in its vote, and on its disk if it has one.
func (h *host) hasIntact(value keyBallot) bool {
	isIntact := func(writes []paxos.Write) bool {
		e := heldEntry(writes, value.key)
		return e.Live() && e.Rev == value.ballot && !e.IsStub()
	}
	if l := h.running; l != nil {
		return l.n.Acceptor.Holds(value.key, value.ballot) != nil && (h.disk == nil && isIntact(l.writes) || h.disk != nil && isIntact(h.disk.writes))
	}
	return h.disk != nil && isIntact(h.disk.writes)
}

func (w *world) hasIntact(value keyBallot) bool {
	return slices.ContainsFunc(w.hosts, func(h *host) bool { return h.hasIntact(value) })
}

// isDestroyed reports whether a value has no intact copy now, or had none at an earlier call.
func (w *world) isDestroyed(value keyBallot) bool {
	if !w.damage.destroyed[value] && !w.hasIntact(value) {
		w.tracef("%s of %s has no intact copy", value.ballot, value.key)
		w.damage.destroyed[value] = true
	}
	return w.damage.destroyed[value]
}

// damagedKeys returns the keys whose vote has no value on a disk.
func (d *disk) damagedKeys(keys []paxos.Key) []paxos.Key {
	return slices.DeleteFunc(slices.Clone(keys), func(key paxos.Key) bool { return !heldEntry(d.writes, key).IsStub() })
}

// scrub reports each damaged value once. While there are faults, reads find most of them first.
func (l *incarnation) scrub() {
	d := l.disk
	if d == nil || len(d.unscrubbed) == 0 || l.w.faulty && l.w.damage.random.IntN(8) > 0 {
		return
	}
	keys := d.damagedKeys(d.unscrubbed)
	d.unscrubbed = nil
	l.w.tracef("%s scrubs its disk, and finds %q", l.id, keys)
	l.do(func(out *paxos.Output) { l.n.RepairValues(l.clockNow(), keys, out) })
}

// loadedWrites returns the writes that a start loads. Some starts verify the values, and load the
// damaged ones as lost entries. The others leave them to a read or a scrub.
func (l *incarnation) loadedWrites() []paxos.Write {
	d := l.disk
	if !l.hadDamage {
		return d.writes
	}
	writes, verifies := slices.Clone(d.writes), l.w.damage.random.IntN(2) == 0
	for i := range writes {
		if held := &writes[i].Record.Held; held.Entry.IsStub() && verifies {
			held.Entry = held.Entry.AsLost()
		}
	}
	d.unscrubbed = nil
	if !verifies {
		d.unscrubbed = d.damagedKeys(l.w.storedKeys())
	}
	return writes
}
