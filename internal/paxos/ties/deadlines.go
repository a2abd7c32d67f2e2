package ties

// No single clock decides a deadline. A passed deadline is a suspicion, like a lost connection
// (Tracker.evaluate), and the proposer's clock counts only through its local acceptor. Until the
// deadline has passed on a quorum of clocks, every node returns the key and none can replace it.
// The deciding clock is the only one at size 1, the slower one at size 2, and the second to reach
// the deadline at size 3. If the clocks of a quorum jump, deadlines expire early or late by that
// amount, and nothing else changes.
//
// Estimates of the members' clocks (package clocks, machine.Clocks) determine only when a node
// checks a deadline.

// maxDeadlinesPerStep is the maximum number of deadlines that one call of Expire handles. A million
// may pass at once.
const maxDeadlinesPerStep = 1000

// Before orders ties by their deadlines.
func (w *watched) Before(o *watched) bool { return w.tie.Deadline < o.tie.Deadline }

// Place returns where the tie's index in the deadline heap is stored: see containers.IndexedHeap.
func (w *watched) Place() *int { return &w.place }

// UntilDeadline returns the estimated milliseconds until the next deadline passes on the clocks of
// a quorum, or false if there is no deadline.
func (t *Tracker) UntilDeadline(now int64) (left int64, any bool) {
	d := &t.watched.deadlines
	if d.Len() == 0 {
		return 0, false
	}
	return max(d.First().tie.Deadline-now+t.ahead, 0), true
}

// Expire requests the erasure of entries whose deadline has passed: see TakeErasures. A quorum
// decides whether they are erased; if it does not agree yet, a sweep retries.
func (t *Tracker) Expire(now int64) {
	for range maxDeadlinesPerStep {
		if left, any := t.UntilDeadline(now); !any || left > 0 {
			return
		}
		w := t.watched.deadlines.First()
		t.watched.deadlines.Remove(w)
		t.requestErasure(w.tie, w)
	}
}
