package alarms

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

const (
	// timerCount is the number of Timers.
	timerCount = 32
	// maxDelay bounds the time until a new alarm. A timer sleeps only if that exceeds 2 s.
	maxDelay = 4 * time.Second
	// maxPostponement bounds how far an alarm is postponed.
	maxPostponement = 1500 * time.Millisecond
	// saveTimeout is how long a client waits for the save of its request.
	saveTimeout = 2 * time.Second
)

// useTimer sets alarms of one of the Timers, and changes most of them. It sends no further request
// before the outcome, because that would hide a lost or a canceled alarm.
func (r *Run) useTimer(id string, random *rand.Rand) {
	r.pauseUntil(time.Now().Add(upTo(random, maxDelay/2)))
	for !r.isOver() {
		at := time.Now().Add(max(upTo(random, maxDelay), upTo(random, maxDelay)))
		if r.save(Request{ID: id, At: at.UnixMilli()}, saveTimeout) && random.IntN(4) > 0 {
			r.changeAlarm(id, at, random)
		}
		r.awaitFirings(id)
		sleep.For(r.ctx, time.Until(at))
		r.pauseUntil(at.Add(maxPostponement))
		r.throttle()
	}
}

// changeAlarm postpones, advances or cancels an alarm: in the instance that has set it, in the next
// one, or about when it fires.
func (r *Run) changeAlarm(id string, at time.Time, random *rand.Rand) {
	delays := []time.Duration{0, upTo(random, time.Second), time.Until(at) - upTo(random, 20*time.Millisecond)}
	sleep.For(r.ctx, delays[random.IntN(len(delays))])
	if r.isOver() {
		return
	}
	change := Request{ID: id}
	switch random.IntN(5) {
	case 0, 1:
		change.At = at.Add(upTo(random, maxPostponement)).UnixMilli()
	case 2:
		change.At = at.Add(-upTo(random, maxPostponement)).UnixMilli()
	default:
		change.Erase = random.IntN(4) == 0
	}
	r.save(change, saveTimeout)
}

func upTo(random *rand.Rand, d time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(d)))
}

// pauseUntil does not pause if the run is over.
func (r *Run) pauseUntil(t time.Time) {
	if !r.isOver() {
		sleep.For(r.ctx, time.Until(t))
	}
}

func (r *Run) throttle() {
	if r.cluster.Throttle != nil {
		r.cluster.Throttle(r.ctx)
	}
}

// awaitFirings waits until none of the timers has an alarm that must fire.
func (r *Run) awaitFirings(ids ...string) {
	r.await(r.ctx, func(h *history) bool { return !h.anyMustFire(ids) })
}

// save sends a request, and reports whether its timer has saved in time.
func (r *Run) save(request Request, timeout time.Duration) bool {
	request.Number = int(r.numbers.Add(1))
	r.clients.Go(func() { r.cluster.Send(request) })
	ctx, cancel := context.WithTimeout(r.ctx, timeout)
	defer cancel()
	return r.await(ctx, func(h *history) bool { return h.timer(request.ID).hasSaved(request.Number) })
}
