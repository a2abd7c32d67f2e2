package hosting

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// This file tracks the running callbacks of a host. It reports the long ones, and ends them for a
// delete or at the kind's deadline. Unless stated otherwise, the host's mutex is held.

const (
	// callbackCheckInterval is the time between two checks of the running callbacks.
	callbackCheckInterval = 200 * time.Millisecond
	// minCauseAge is the age from which a callback counts as the cause of a failed request.
	minCauseAge = time.Second
	// longCallbackAge is the age at which a callback is logged. It exceeds DefaultTimeout.
	longCallbackAge = 5 * time.Second
	// deleteReserve is the end of a delete's timeout, in which it no longer waits for a callback.
	// It covers lossTimeout and the deletion of the record.
	deleteReserve = 2 * time.Second
)

// callback describes the running callback of an instance.
type callback struct {
	method   string
	began    time.Time
	isCast   bool
	isLogged bool
}

// callbackWatch is the part of a Host that tracks callbacks.
type callbackWatch struct {
	// inCallback has the instances that run one. isCheckPending is set while a timer will call
	// checkCallbacks.
	inCallback     map[*Instance]struct{}
	isCheckPending bool
}

// beginCallback ignores singletons, and instances that have been abandoned.
func (in *Instance) beginCallback(method string, now time.Time) {
	h := in.host
	if h.singleton || in.over {
		return
	}
	in.callback = callback{method: method, began: now}
	h.inCallback[in] = struct{}{}
	h.scheduleCheck()
}

func (in *Instance) endCallback() {
	if in.callback.isLogged && !in.over {
		in.Logger().Info("long callback has returned", "method", in.callback.method, "after", in.callback.age())
	}
	in.callback = callback{}
	delete(in.host.inCallback, in)
}

// enterCallback takes the mutex for beginCallback.
func (in *Instance) enterCallback(method string) {
	in.host.mu.Lock()
	defer in.host.unlock()
	in.beginCallback(method, time.Now())
}

// age is 0 if no callback is running.
func (c *callback) age() time.Duration {
	if c.began.IsZero() {
		return 0
	}
	return time.Since(c.began).Truncate(time.Millisecond)
}

func (h *Host) scheduleCheck() {
	if !h.isCheckPending {
		h.isCheckPending = true
		time.AfterFunc(callbackCheckInterval, h.checkCallbacks)
	}
}

// checkCallbacks runs in the goroutine of a timer, and takes the mutex.
func (h *Host) checkCallbacks() {
	h.mu.Lock()
	defer h.unlock()
	var oldest *status.Callback
	var long []*Instance
	for in := range h.inCallback {
		c := &in.callback
		if oldest == nil || c.began.Before(oldest.Began) {
			oldest = &status.Callback{ID: in.entity.id, Method: c.method, Began: c.began}
		}
		if !c.isLogged && c.age() >= longCallbackAge {
			long = append(long, in)
		}
		if in.blocksDelete() {
			in.entity.progressed = false // drops the casts, each of which could block a successor
			in.interrupt(errDeleted)
		}
	}
	h.stats.Oldest.Store(oldest)
	logLongCallbacks(long)
	h.isCheckPending = false
	if oldest != nil {
		h.scheduleCheck()
	}
}

// logLongCallbacks logs a bounded number of callbacks, and leaves the others to the next checks.
func logLongCallbacks(long []*Instance) {
	for _, in := range long[:min(len(long), maxLoggedIDs)] {
		in.callback.isLogged = true
		in.Logger().Warn("callback is still running, and the entity's requests wait for it",
			"method", in.callback.method, "after", in.callback.age(), "waiting", in.entity.queued(),
			"hint", "give its I/O a timeout, or set Kind.Deadline unless it is a call; "+
				"Kind.ForceDelete or \"entity KIND ID --delete --force\" ends it, but discards the state and the casts")
	}
}

// The causes for which a callback is interrupted.
var (
	errDeleted  = fmt.Errorf("%w: the entity is being deleted", status.ErrErased)
	errDeadline = errors.New("the callback has exceeded Kind.Deadline")
)

// blocksDelete reports whether a delete would time out because of a callback that has already had
// the shutdown time, and may end it. That loses the acknowledged casts, which only a forced delete
// or a kind with a deadline accepts.
func (in *Instance) blocksDelete() bool {
	needsForce := in.host.Deadline <= 0 && (in.callback.isCast || in.queuedCasts > 0)
	mayKill := func(a *attempt) bool {
		return a.Op == Delete && (a.Force || !needsForce) && !a.answered && time.Until(a.deadline) < deleteReserve
	}
	return in.callback.age() >= in.host.Shutdown && slices.ContainsFunc(in.entity.dismissals, mayKill)
}

// interrupt kills the instance, and abandons its callback unless that returns soon.
func (in *Instance) interrupt(cause error) {
	if in.isInterrupted {
		return
	}
	in.isInterrupted = true
	in.logFailure("instance is killed during a callback", "method", in.callback.method, "after", in.callback.age(), "cause", cause)
	in.fence(cause)
	in.abandonAfter(lossTimeout)
}

// withDeadline calls the callback of a cast or an alarm, without the mutex. A typed handler has
// lossTimeout more, because its Context expires first, and it can fail without its instance.
func (in *Instance) withDeadline(callback func()) {
	h := in.host
	if limit := h.Deadline; limit > 0 {
		h.mu.Lock()
		in.killAt = time.Now().Add(limit)
		if in.typed != nil {
			in.killAt = in.killAt.Add(lossTimeout)
		}
		in.resetTimer(&in.killTimer, time.Until(in.killAt), (*Instance).onDeadline)
		h.unlock()
		defer in.liftDeadline()
	}
	callback()
}

// onDeadline may be late, and find another callback.
func (in *Instance) onDeadline() {
	if !in.killAt.IsZero() && !time.Now().Before(in.killAt) {
		in.interrupt(errDeadline)
	}
}

// liftDeadline exempts the rest of the callback from the deadline. It takes the mutex.
func (in *Instance) liftDeadline() {
	if h := in.host; h.Deadline > 0 {
		h.mu.Lock()
		defer h.unlock()
		in.killAt = time.Time{}
	}
}

// blockerOf returns the callback that keeps an entity on this host from replying, or nil.
func (h *Host) blockerOf(id string) *longCallback {
	if h.mandate == nil {
		return nil
	}
	e := h.mandate.entities[id]
	if e == nil || e.instance == nil || e.instance.callback.age() < minCauseAge {
		return nil
	}
	return &longCallback{method: e.instance.callback.method, age: e.instance.callback.age()}
}
