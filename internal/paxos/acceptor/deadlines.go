package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos"

// maxDeadlinesPerStep is how many deadlines a step takes up: a million may pass at once.
const maxDeadlinesPerStep = 1000

// Before orders ties by their deadlines.
func (w *watched) Before(o *watched) bool { return w.deadline < o.deadline }

// Place is where a tie keeps its place among the deadlines: see containers.IndexedHeap.
func (w *watched) Place() *int { return &w.place }

// UntilDeadline is how many milliseconds are left until the next deadline by the clocks of a
// quorum, as far as they are known.
func (a *Acceptor) UntilDeadline(now int64) (left int64, any bool) {
	d := &a.ties.watched.deadlines
	if d.Len() == 0 {
		return 0, false
	}
	return max(d.First().deadline-now+a.ties.ahead, 0), true
}

// Expire finds the entries whose deadlines have passed by now, for Down. The members decide whether
// these are over; if they do not agree, a sweep looks again.
func (a *Acceptor) Expire(now int64) {
	for range maxDeadlinesPerStep {
		if left, any := a.UntilDeadline(now); !any || left > 0 {
			return
		}
		w := a.ties.watched.deadlines.First()
		a.ties.watched.deadlines.Remove(w)
		a.requestErasure(paxos.Tie{Kind: paxos.TieTime, Deadline: w.deadline}, w)
	}
}
