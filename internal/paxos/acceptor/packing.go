package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos"

// This file decides when a record is packed. A permanent entry never changes, so its record is
// packed once it is chosen. A mutable record stays open until other keys have changed, so that
// frequent swaps neither decode nor write rows. Loaded and merged records are packed at once.

// SetOpenRecords sets how many mutable records stay open after a change: see
// paxos.Timing.OpenRecords.
func (a *Acceptor) SetOpenRecords(n int) { a.maxRecent = max(n, 0) }

// fitsRow reports whether a row can represent r. It has one entry, so it cannot remember an earlier
// one.
func (r *record) fitsRow() bool {
	e := r.held.Entry
	return r.provisional == nil && paxos.Packs(r.key, e) && (r.remembered == nil || r.remembered.Rev == e.Rev)
}

// pack packs the record of key if it fits a row. Pointers to the open record stay readable until
// the next record is created.
func (a *Acceptor) pack(key paxos.Key) {
	at := a.locate(key)
	if at.at&isOpen == 0 || !a.read(key).fitsRow() || !at.in.pack(at.record, at.hash) {
		return
	}
	if at.record.recent && !a.recent.Empty() && *a.recent.Last() == key { // spares packLater a lookup
		a.recent.DropLast()
	}
	a.spare.Keep(at.record)
	a.last = location{}
}

// packLater queues an open record that has changed, if it is mutable, and packs the oldest one if
// the queue is full. That may be r. A record that does not fit a row then is queued by its next
// change.
func (a *Acceptor) packLater(r *record) {
	if r.recent || !paxos.PacksMutable(r.key, r.held.Entry) {
		return
	}
	r.recent = true
	a.recent.Push(r.key)
	if a.recent.Len() <= a.maxRecent {
		return
	}
	oldest := a.recent.Pop()
	if a.locate(oldest).at&isOpen != 0 {
		a.read(oldest).recent = false
		a.pack(oldest)
	}
}

// OpenRecords returns the number of records that are not packed.
func (a *Acceptor) OpenRecords() int { return len(a.open.records) - len(a.open.free) }
