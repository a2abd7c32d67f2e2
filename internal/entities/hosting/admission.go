package hosting

import (
	"time"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
)

// This file decides which requests an entity refuses. It predicts nothing, because one request may
// cost far less than the last. Its methods are called with the host's mutex held.

// queued returns the number of requests that no instance has begun.
func (e *hostedEntity) queued() int {
	n := e.waiting.len() + e.casts.len() + len(e.dismissals)
	if e.instance != nil {
		n += e.instance.inbox.len() + e.instance.skipped.len()
	}
	return n
}

// admits reports whether an attempt stays within the limits. An instance without a backlog admits
// one even if other entities have used up the limits of the host. No backlog keeps out a delete,
// which may have to end the callback that has caused it. Nor do the deletes that wait behind casts
// keep out a forced one.
func (e *hostedEntity) admits(a *attempt) bool {
	if a.Force {
		return len(e.dismissals) < 2*maxEntityRequests
	}
	if a.Op == Delete {
		return len(e.dismissals) < maxEntityRequests
	}
	queued := e.queued()
	if queued == 0 && e.machine.State() == lifecycle.Serving {
		return true
	}
	return queued < maxEntityRequests && e.mandate.host.waiting.admits(&a.Request)
}

// overloadTimeouts is the longest duration of an overload, in timeouts of the call that showed it.
// Callers that repeat their refused calls could otherwise prolong it forever.
const overloadTimeouts = 2

// overload detects that a queue is so long that calls begin too late to finish. Without refusals,
// the entity would then work only for callers that time out.
type overload struct{ until time.Time }

// admits reports whether a call may begin, and marks it as late after half of its timeout.
func (o *overload) admits(a *attempt, now time.Time) bool {
	a.isLate = now.Sub(a.arrivedAt) > a.deadline.Sub(now)
	return !a.isLate || !now.Before(o.until)
}

// onEnded observes the end of a call that has begun.
func (o *overload) onEnded(a *attempt, now time.Time) {
	if a.isLate && !now.Before(a.deadline) {
		o.until = now.Add(overloadTimeouts * a.deadline.Sub(a.arrivedAt))
	}
}

// refusal returns the reply to a queued attempt that must not begin now, or "".
func (e *hostedEntity) refusal(a *attempt, now time.Time) verdict {
	switch {
	case a.answered:
	case now.After(a.deadline): // its timer may be late
		return unavailable
	case a.Op == Once && a.Key.IsExpiredAt(e.mandate.host.store.Driver.Clocks.LatestTime()):
		return expired // its verification has found no receipt
	case (a.Op == Call || a.Op == Once) && !e.overload.admits(a, now):
		e.mandate.host.stats.Refusals.Add(1)
		return busy
	}
	return ""
}
