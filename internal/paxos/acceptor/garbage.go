package acceptor

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A record without a live entry is garbage once no round needs it. A tombstone is collected by a
// proposer, because that needs every member. A promise without an entry is left by any round that
// proposes nothing or does not finish, such as the delete of an absent key. The acceptor drops it
// by itself.

// maxPromisesPerStep is the maximum number of records that one call of DropOldPromises examines.
const maxPromisesPerStep = 1024

// recordList is a set of records with their ages. Each record stores its index, so adding and
// removing take constant time: every put and every erasure does both on every member.
type recordList struct{ all []listedRecord }

type listedRecord struct {
	of *record
	// since is the sweep count at which the record accepted its tombstone or, without an entry,
	// made its promise.
	since uint32
}

func (s *recordList) add(r *record, sweep uint32) {
	if r.listed == 0 {
		s.all = append(s.all, listedRecord{of: r})
		r.listed = uint32(len(s.all))
	}
	s.all[r.listed-1].since = sweep
}

// remove moves the last record into the position of r.
func (s *recordList) remove(r *record) {
	last := len(s.all) - 1
	s.all[r.listed-1] = s.all[last]
	s.all[last].of.listed = r.listed
	s.all[last], r.listed = listedRecord{}, 0
	s.all = s.all[:last]
	if containers.Sparse(last, cap(s.all)) {
		s.all = slices.Clone(s.all)
	}
}

// enlist adds r to the list for its kind of entry, or resets its age there.
func (a *Acceptor) enlist(r *record) {
	switch e := r.held.Entry; {
	case e == nil:
		a.promises.add(r, a.sweeps)
	case e.Tombstone:
		a.tombstones.add(r, a.sweeps)
	}
}

// enlistPromise is enlist for a record that may have just been created, or has made a promise. It
// leaves the age of a tombstone.
func (a *Acceptor) enlistPromise(r *record) {
	if r.held.Entry == nil {
		a.enlist(r)
	}
}

// unlist removes r from its list. Call it before the entry of r changes.
func (a *Acceptor) unlist(r *record) {
	switch {
	case r.listed == 0:
	case r.held.Entry == nil:
		a.promises.remove(r)
	default:
		a.tombstones.remove(r)
	}
}

// NextSweep advances the sweep count by which the age of records is measured, and starts a pass of
// DropOldPromises.
func (a *Acceptor) NextSweep() {
	a.sweeps++
	a.dropIdleIndexes()
	a.unswept = len(a.promises.all)
}

// isOld reports whether a whole interval between two sweeps has passed since a record was listed.
func (a *Acceptor) isOld(r listedRecord) bool { return a.sweeps-r.since > 1 }

// Tombstones returns up to limit keys whose tombstone is older than one sweep. Most newer ones are
// about to be collected by the node that erased them.
func (a *Acceptor) Tombstones(limit int) []paxos.Key {
	var keys []paxos.Key
	all := a.tombstones.all
	for i := range min(len(all), 4*limit) {
		t := all[(int(a.sweeps)*limit+i)%len(all)] // rotate the start, because some may not be collectable
		if a.isOld(t) {
			keys = append(keys, t.of.key)
		}
		if len(keys) == limit {
			break
		}
	}
	slices.Sort(keys)
	return keys
}

// HoldsTombstone reports whether the acceptor's entry for key is a tombstone.
func (a *Acceptor) HoldsTombstone(key paxos.Key) bool {
	e := a.Entry(key)
	return e != nil && e.Tombstone
}

// HasUnsweptPromises reports whether DropOldPromises has records left to examine in this sweep.
func (a *Acceptor) HasUnsweptPromises() bool { return a.unswept > 0 }

// DropOldPromises continues the sweep's pass over the records without an entry, and drops those
// whose promise is older than one sweep. A newer promise stays, because as a floor it would reject
// running rounds on other keys of the slot.
func (a *Acceptor) DropOldPromises(out *paxos.Output) {
	a.unswept = min(a.unswept, len(a.promises.all))
	for range min(a.unswept, maxPromisesPerStep) {
		a.unswept-- // backwards, so that no removal moves an unexamined record out of the pass
		if r := a.promises.all[a.unswept]; a.isOld(r) {
			a.DropPromise(r.of.key, out)
		}
	}
}

// DropPromise deletes the record of key if it has no entry and no provisional vote, which is safe
// at any time. The slot's floor takes over the promise, so lower ballots are still rejected, and
// the round that got the promise can still get a vote. The slot's collected ballot stays, because
// no entry is deleted: raising it would make retried writes indeterminate.
//
// droppedPromises needs no write, because a restarted acceptor always has unrecorded promises.
func (a *Acceptor) DropPromise(key paxos.Key, out *paxos.Output) {
	r := a.read(key)
	if r == nil || r.latest() != nil {
		return
	}
	a.droppedPromises = true
	a.changeSlot(paxos.SlotOf(key), r.promised, paxos.Ballot{}, out)
	a.change(paxos.Write{Kind: paxos.WriteDrop, Record: paxos.KeyRecord{Key: key}}, out)
}
