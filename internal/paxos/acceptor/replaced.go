package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos"

// A vote overwrites the value of a remembered stub on the disk, but stale reads need that value
// until the node learns the outcome, which a partition can prevent. So the acceptor keeps it in a
// second cache, where reads and decided writes displace nothing. It comes from the first cache, or
// else from the disk when that overwrites it. Usually the outcome is known by then.

// minReplacedBytes is the smallest limit of that cache, which is otherwise that of the first.
const minReplacedBytes = 4 << 20

// retireValue removes the value of the vote of r from the cache, before next replaces its entry.
func (a *Acceptor) retireValue(r *record, next *paxos.Entry) {
	old := r.held.Entry
	if !old.IsStub() || next != nil && next.Rev == old.Rev {
		return
	}
	if whole := a.stubs.cache.remove(r.key); whole != nil && r.remembers(old.Rev) {
		a.stubs.replaced.add(r.key, whole)
	}
}

// LacksReplaced reports whether a vote has replaced the remembered entry of a key, and the value of
// that entry is not in memory.
func (a *Acceptor) LacksReplaced(key paxos.Key) bool {
	if a.locate(key).isPacked() { // a row remembers only the entry of its vote
		return false
	}
	e := a.Remembered(key)
	return e.IsStub() && a.Holds(key, e.Rev) == nil && a.Resident(key, e) == nil
}

// KeepReplaced takes an entry that the disk is about to overwrite, if LacksReplaced refers to it.
func (a *Acceptor) KeepReplaced(key paxos.Key, e *paxos.Entry) {
	if a.LacksReplaced(key) && a.remembers(key, e.Rev) {
		a.stubs.replaced.add(key, e)
	}
}
