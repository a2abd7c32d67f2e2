package ties

import (
	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A key can be tied to the entry of another key, the target. A node usually learns when the target
// is erased or replaced: see Tracker.Learn. But that notification can be lost, or arrive before
// the tie does. So the node also checks whether its acceptor still stores the target, and reads the
// target's key if not. That read starts after the tying put found the target chosen. So if it finds
// nothing, or another tenure, the tie is gone.
//
// A member that missed the erasure of the target does not notice it this way. But quorums
// intersect, so at least one member that stores the tied entry does.

// maxUnreadTies is the maximum number of ties to keys that are queued for a check. Later sweeps
// queue the rest.
const maxUnreadTies = 500

// keyTies schedules the checks of ties to keys, round-robin.
type keyTies struct {
	unread containers.Queue[paxos.Tie]
	// round flips with each pass over the ties; a tie whose watched.round equals it was queued in
	// this pass. overflowed is set if the current sweep found the queue full.
	round, overflowed bool
}

// begin queues the check of a new tie, and leaves it due in the current pass.
func (x *keyTies) begin(d paxos.Tie, w *watched) {
	x.lookUp(d, w)
	w.round = !x.round
}

// lookUp queues the check of a tie, unless the queue is full.
func (x *keyTies) lookUp(d paxos.Tie, w *watched) {
	if x.unread.Len() == maxUnreadTies {
		x.overflowed = true
		return
	}
	w.round = x.round
	x.unread.Push(d)
}

// endSweep starts a new pass if all ties were queued in the current one.
func (x *keyTies) endSweep() {
	if !x.overflowed {
		x.round = !x.round
	}
	x.overflowed = false
}

// HasUnread reports whether ties to keys are queued for NextUnread.
func (t *Tracker) HasUnread() bool { return !t.keys.unread.Empty() }

// NextUnread returns the next queued tie to a key whose target entry the acceptor does not store,
// or false if there is none.
func (t *Tracker) NextUnread(entries Entries) (paxos.Tie, bool) {
	for unread := &t.keys.unread; !unread.Empty(); {
		if d := unread.Pop(); t.watched.get(d) != nil && !entries.Entry(paxos.Key(d.Subject)).Covers(d.Rev) {
			return d, true
		}
	}
	return paxos.Tie{}, false
}
