package hosting

import (
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/hosting/lifecycle"
)

// An entity handles one request at a time. Without admission by deadline, its queue grows under
// overload until each request begins just before its caller gives up. The methods of this file are
// called with the host's mutex held.

// minSamples and maxSamples bound the number of service times on which an estimate rests.
const minSamples, maxSamples = 4, 32

// serviceTimes has the durations of an entity's latest callbacks.
type serviceTimes struct {
	samples []time.Duration
	oldest  int
	sum     time.Duration
}

func (t *serviceTimes) add(took time.Duration) {
	t.sum += took
	if len(t.samples) < maxSamples {
		t.samples = append(t.samples, took)
		return
	}
	t.sum -= t.samples[t.oldest]
	t.samples[t.oldest] = took
	t.oldest = (t.oldest + 1) % maxSamples
}

// estimate returns the time for a number of requests, or 0 if it is unknown. It omits the longest
// sample, so that one stall, as in a failover, causes no refusals.
func (t *serviceTimes) estimate(requests int) time.Duration {
	n := len(t.samples)
	if requests == 0 || n < minSamples {
		return 0
	}
	mean := (t.sum - slices.Max(t.samples)) / time.Duration(n-1)
	return time.Duration(requests) * mean
}

// queued returns the number of requests that no instance has begun.
func (s *slot) queued() int {
	n := s.waiting.len() + s.casts.len() + len(s.dismissals)
	if s.instance != nil {
		n += s.instance.inbox.len()
	}
	return n
}

// admits reports whether an attempt stays within the limits, and can finish in time. An instance
// without a backlog admits one even if other entities have used up the limits of the host.
func (s *slot) admits(a *attempt) bool {
	h, queued := s.tenure.host, s.queued()
	if queued == 0 && s.machine.State() == lifecycle.Serving {
		return true
	}
	if queued >= maxEntityRequests || !h.waiting.admits(&a.Request) {
		return false
	}
	// The last quarter is for the running request, this one, and the error of the estimate.
	allowed := max(time.Until(a.deadline), 0) / 4 * 3
	switch a.Op {
	case Call:
		return s.times.estimate(queued) <= allowed
	case Cast:
		return s.times.estimate(queued)-h.castBacklog() <= allowed
	}
	return true
}

// castBacklog returns the work that may be ahead of an acknowledged cast. A drain must finish it.
func (h *Host) castBacklog() time.Duration { return h.Shutdown / 2 }

// hasRoomForCast reports whether a cast may be acknowledged. Otherwise it waits, which slows its
// sender down.
func (in *Instance) hasRoomForCast() bool {
	ahead := in.slot.times.estimate(in.inbox.len())
	return ahead == 0 || ahead <= in.host.castBacklog() && in.host.active.Err() == nil
}

// refusal returns the reply to a queued attempt that must not begin now, or "". A call that has not
// waited always begins, so an outdated estimate is corrected.
func (s *slot) refusal(a *attempt, now time.Time) verdict {
	switch {
	case a.answered:
	case now.After(a.deadline): // its timer may be late
		return unavailable
	case a.Op == Call && a.hasWaited && a.deadline.Sub(now) < s.times.estimate(1):
		s.tenure.host.stats.Refusals.Add(1)
		return busy
	}
	return ""
}
