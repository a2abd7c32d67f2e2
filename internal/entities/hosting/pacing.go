package hosting

import (
	"context"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

// This file slows down a sender whose casts outpace their entity, and refuses none. The methods of
// Instance are called with the host's mutex held.

// maxCastDelay is how long casts wait for room while the instance begins no request. Its callback
// may be waiting for their sender.
const maxCastDelay = time.Second

// castDelay returns how much longer a cast may wait for room in the inbox. Near a limit, that slows
// a sender down to the pace of the entity, instead of refusing its casts.
func (in *Instance) castDelay() time.Duration {
	queued, host := in.inbox.len(), in.host.waiting
	isNear := func(n, limit int) bool { return n >= limit-limit/16 }
	isHostFull := isNear(host.requests, maxHostRequests) || isNear(host.bytes, maxHostBytes)
	if isNear(queued, maxEntityRequests) || queued > 0 && isHostFull {
		return maxCastDelay - time.Since(in.begunAt)
	}
	return 0
}

// acknowledgement returns the reply to a cast that is queued now. If the backlog is long, its value
// is a delay for the sender in milliseconds: calls wait behind the backlog, and a crash loses it.
// A stalled instance requests no delay, because it may wait for the sender.
func (in *Instance) acknowledgement() outcome {
	times := &in.entity.times
	excess := times.estimate(in.inbox.len()) - in.host.Shutdown/2
	if excess < time.Millisecond || time.Since(in.begunAt) > maxCastDelay+times.estimate(2) {
		return acknowledged
	}
	return success(excess.Milliseconds())
}

const (
	// maxSenderDelay limits the delay after one cast.
	maxSenderDelay = 3 * time.Second
	// senderReserve is the end of a timeout in which no sender is delayed. Further casts may share
	// the deadline.
	senderReserve = time.Second
	// senderCheckInterval is how soon the delay of an entity ends when a request arrives for it.
	senderCheckInterval = 5 * time.Millisecond
)

// delaySender waits for the delay in the acknowledgement of a cast. The backlog may depend on the
// progress of another entity, so that waits only while nothing waits for it.
func delaySender(ctx context.Context, r *Request, o outcome, deadline time.Time) {
	if r.Op != Cast || o.verdict != succeeded || slices.Equal(o.value, acknowledged.value) {
		return
	}
	ms, _ := natural(o.value) // any other value requests no delay
	delay := min(time.Duration(ms)*time.Millisecond, maxSenderDelay, time.Until(deadline)-senderReserve)
	if r.Sender == nil || r.Sender.host.singleton {
		sleep.For(ctx, delay)
		return
	}
	for end := time.Now().Add(delay); time.Now().Before(end) && r.Sender.canPause(); {
		if !sleep.For(ctx, min(time.Until(end), senderCheckInterval)) {
			return
		}
	}
}

// canPause reports whether the instance runs a cast or an alarm whose end nothing waits for: no
// request, move, stop or deadline. It takes the mutex.
func (in *Instance) canPause() bool {
	in.host.mu.Lock()
	defer in.host.unlock()
	switch {
	case in.handling == nil, in.handling.Op != Cast && in.handling.Op != dueAlarm:
		return false
	case in.over, in.stopping, in.entity.machine.IsLeaving():
		return false
	case !in.killAt.IsZero(): // the rest of the callback may need all of its time
		return false
	}
	hasMessages := len(in.notices) > 0 || in.process != nil && len(in.process.ProcessChannels().Mailbox) > 0
	return !hasMessages && len(in.calls) == 0 && in.entity.queued() == 0
}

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
// sample, so that one stall, as in a failover, delays no sender.
func (t *serviceTimes) estimate(requests int) time.Duration {
	n := len(t.samples)
	if requests == 0 || n < minSamples {
		return 0
	}
	mean := (t.sum - slices.Max(t.samples)) / time.Duration(n-1)
	return time.Duration(requests) * mean
}
