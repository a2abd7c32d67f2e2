package hosting

import (
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/term"
)

// A plain cast is the gen_server cast {cast, Id, Message} to the front. Its sender gets no result,
// so the host keeps the order, repeats a cast that was not delivered, and logs one that it drops.

const (
	// maxPlainBatch limits the casts of a batch, which the entity's host admits like one cast.
	maxPlainBatch = maxEntityRequests / 16
	// maxPlainStall is how long the plain casts of an entity are repeated without a success.
	// Entities that can never start would otherwise use up the limits of the host.
	maxPlainStall = time.Minute
	// dropLogInterval is the least time between two log lines for the same cause of dropped casts.
	dropLogInterval = time.Second
)

// plainQueue has the plain casts of one entity, until they are acknowledged.
type plainQueue struct {
	queue
	// lastDone is closed when the newest cast has left the queue, and stalled when an attempt
	// fails.
	lastDone, stalled chan struct{}
}

// castPlain queues a plain cast. Like any request in flight, the queue delays a clean stop.
func (h *Host) castPlain(message any) {
	r, _, ok := parsePlain(message)
	h.mu.Lock()
	defer h.unlock()
	q := h.plainCasts[r.ID]
	switch {
	case !ok || r.Op != Cast:
		h.countDropped(badRequest, "", 1)
		return
	case r.isTooLarge():
		h.countDropped(tooLarge, "", 1)
		return
	case !h.routing.admits(&r):
		h.stats.Refusals.Add(1)
		h.countDropped(busy, r.ID, 1)
		return
	case q == nil && !h.enter():
		h.countDropped(unavailable, r.ID, 1)
		return
	case q == nil:
		q = &plainQueue{queue: queue{load: &h.routing}, stalled: make(chan struct{})}
		h.plainCasts[r.ID] = q
		go h.sendPlainCasts(r.ID, q)
	}
	done := make(chan struct{})
	q.lastDone = done
	q.push(&attempt{Request: r, respond: func(outcome) { close(done) }})
}

// behindPlainCasts returns a function that waits for the plain casts that an entity has now. It
// does not wait for stalled ones, so that a delete works while Init fails. It is called with mu
// held.
func (h *Host) behindPlainCasts(id string, deadline time.Time) (await func() (isInTime bool)) {
	q := h.plainCasts[id]
	if q == nil {
		return func() bool { return true }
	}
	done, stalled := q.lastDone, q.stalled
	return func() bool {
		select {
		case <-done:
		case <-stalled:
		case <-time.After(time.Until(deadline)):
			return false
		}
		return true
	}
}

// sendPlainCasts runs in its own goroutine, until the queue is empty.
func (h *Host) sendPlainCasts(id string, q *plainQueue) {
	defer h.leave()
	h.mu.Lock()
	defer h.unlock()
	for limit := maxPlainBatch; q.len() > 0; {
		if isClosed(q.stalled) {
			q.stalled = make(chan struct{})
		}
		casts, stalled := firstBatch(q.payloads, limit), q.stalled
		h.unlock()
		v := h.sendPersistently(id, casts, sync.OnceFunc(func() { close(stalled) }))
		h.mu.Lock()

		ended := len(casts)
		switch {
		case ended > 1 && (v == badRequest || v == unknownRequest):
			limit = 1 // the host has no batches, or refuses one of the casts
			continue
		case v.isTransient():
			ended = q.len()
		}
		for range ended {
			h.answer(q.first(), outcome{verdict: v})
		}
		if v != succeeded {
			h.countDropped(v, id, ended)
		}
	}
	delete(h.plainCasts, id)
	if len(h.plainCasts) == 0 && h.stopsRouting() { // the program may exit before the timers expire
		for cause := range h.dropped {
			h.logDropped(cause)
		}
	}
}

func (h *Host) stopsRouting() bool {
	return h.isRetired.Load() || h.store.Gate.Err() != nil || h.alive.Err() != nil
}

// isTransient reports whether a cast was not delivered, and may succeed later.
func (v verdict) isTransient() bool {
	return v == unavailable || v == busy || v == startFailed || v == full
}

// sendPersistently repeats a request with some casts for maxPlainStall, or until the host stops.
func (h *Host) sendPersistently(id string, casts []term.Raw, onStall func()) verdict {
	r := Request{Op: Cast, ID: id, Payload: casts[0]}
	if len(casts) > 1 {
		r = newBatch(castBatch, id, casts)
	}
	r.replyGrace = maxPlainStall // a refusal that is late would otherwise end the casts as indeterminate
	for began := time.Now(); ; sleep.Jittered(h.alive, lifecycle.MinDelay) {
		v := h.route(h.alive, r, time.Now().Add(DefaultTimeout)).verdict
		if !v.isTransient() || h.stopsRouting() || time.Since(began) > maxPlainStall {
			return v
		}
		onStall()
	}
}

// droppedCasts counts the plain casts that were dropped for one cause since its last log line.
type droppedCasts struct {
	count  int
	lastID string
}

// countDropped logs dropped casts at once, or together with others after dropLogInterval. Like
// logDropped, it is called with mu held.
func (h *Host) countDropped(cause verdict, id string, count int) {
	h.stats.DeliveryErrors.Of(string(cause)).Add(uint64(count))
	earlier, isLogPending := h.dropped[cause]
	h.dropped[cause] = droppedCasts{count: earlier.count + count, lastID: id}
	if !isLogPending {
		h.logDropped(cause)
	}
}

func (h *Host) logDropped(cause verdict) {
	d := h.dropped[cause]
	if d.count == 0 {
		delete(h.dropped, cause)
		return
	}
	h.log().Warn("gen_server casts were not acknowledged, and are dropped", "casts", d.count, "reason", string(cause),
		"id", d.lastID, "hint", "send {cast, Id, Message} as a call to get the error")
	h.dropped[cause] = droppedCasts{}
	time.AfterFunc(dropLogInterval, func() {
		h.mu.Lock()
		defer h.unlock()
		h.logDropped(cause)
	})
}
