package hosting

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// hostedEntity is an entity on its host, for as long as its record may name the mandate. Its
// methods are called with the host's mutex held, unless they state otherwise.
type hostedEntity struct {
	mandate *mandate
	id      string
	machine lifecycle.Machine
	// record is that of the latest claim, and instance is nil unless one is starting, serving or
	// stopping.
	record   *fenced.Record
	instance *Instance
	// waiting has the attempts that no instance has taken.
	waiting queue
	// casts has the acknowledged casts while there is no instance. progressed reports that the
	// instance of the latest claim has begun a request.
	casts      queue
	progressed bool
	// left has the casts that this host will not run: those that it cannot decode, and from the
	// release on all others. hasStoredCasts is set once a release has stored some, and
	// hasRefusedCasts once it has taken them back.
	left                            []term.Raw
	hasStoredCasts, hasRefusedCasts bool
	// dismissals are the requests to stop or delete the entity.
	dismissals []*attempt
	overload   overload
	times      serviceTimes
	// failedAlarm is the alarm that the last instance has failed to handle, or zero, and
	// alarmError is the cause.
	failedAlarm entitykey.Alarm
	alarmError  string
	alarmDelay  alarmDelay
	// lacksRoom reports that a full cluster has refused the last claim or save.
	lacksRoom bool
	// isTooNew reports that the last claim has found a state with a higher version.
	isTooNew bool
	// releaseDeadline is how long adopted casts wait for their previous host to release the record.
	releaseDeadline time.Time
	// scanned is the record as a pass has read it, which saves the first claim a round trip.
	scanned *paxos.Entry
	// timer is that of the idle time, or of the backoff.
	timer *time.Timer
	// owner is the host that the last claim has found, and reason why the last instance failed to
	// start or has exited.
	owner  etf.Pid
	reason string
	// removed is closed when the entity has left the host. The hosted entity does not change
	// afterwards.
	removed chan struct{}
}

func (m *mandate) newHostedEntity(id string) *hostedEntity {
	h := m.host
	e := &hostedEntity{mandate: m, id: id, machine: lifecycle.Machine{Remember: h.Remember, Once: h.singleton},
		waiting: queue{load: &h.waiting}, casts: queue{load: &h.waiting}, removed: make(chan struct{})}
	m.entities[id] = e
	return e
}

// enqueue adds an attempt, which is the event e.
func (e *hostedEntity) enqueue(a *attempt, event lifecycle.Event) {
	if e.machine.State() == lifecycle.Absent {
		e.scanned = a.scanned
	}
	e.mandate.host.begin(a)
	if a.Op.isDismissal() && event == lifecycle.Requested {
		e.dismissals, event = append(e.dismissals, a), lifecycle.Dismissed
	} else {
		e.waiting.push(a)
	}
	e.step(event)
}

// isLeaving reports whether a move has been requested. It takes the mutex.
func (e *hostedEntity) isLeaving() bool {
	h := e.mandate.host
	h.mu.Lock()
	defer h.unlock()
	return e.machine.IsLeaving()
}

// report takes the mutex for step.
func (e *hostedEntity) report(event lifecycle.Event) {
	h := e.mandate.host
	h.mu.Lock()
	defer h.unlock()
	e.step(event)
}

// meta returns the alarm and the version of the record, or zero before the first claim.
func (e *hostedEntity) meta() entitykey.Meta {
	if e.record == nil {
		return entitykey.Meta{}
	}
	return e.record.Meta()
}

// dropCasts discards the casts that no instance will handle.
func (e *hostedEntity) dropCasts() {
	e.leaveCasts()
	e.logLostCasts(len(e.left))
	e.left = nil
}

// leaveCasts moves the queued casts to e.left.
func (e *hostedEntity) leaveCasts() {
	for e.casts.len() > 0 {
		e.left = append(e.left, e.casts.pop().Payload)
	}
}

// logLostCasts logs a number of lost casts, unless a drain logs their total.
func (e *hostedEntity) logLostCasts(n int) {
	switch {
	case e.mandate.isCountingLosses:
		e.mandate.lostCasts += n
	case n > 0:
		e.mandate.host.log().Warn("acknowledged casts are lost, because the host has lost its key, the cluster is full, or no instance can handle them",
			append(e.logID(), "casts", n)...)
	}
}

// step applies an event, starts its action, and then delivers or answers the waiting attempts.
func (e *hostedEntity) step(event lifecycle.Event) {
	if e.isRemoved() {
		return
	}
	e.machine.HasCasts, e.machine.Progressed = e.casts.len() > 0, e.progressed
	e.machine.HandsOver = e.machine.HasCasts && e.handsOverCasts()
	now := time.Since(e.mandate.began)
	if e.mandate.held.Err() != nil { // the event may be a consequence of the loss, and overtake it
		e.perform(e.machine.Step(lifecycle.KeyLost, now))
	}
	if !e.isRemoved() {
		e.perform(e.machine.Step(event, now))
	}
	e.dispatch()
}

func (e *hostedEntity) isRemoved() bool { return isClosed(e.removed) }

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (e *hostedEntity) perform(a lifecycle.Action) {
	m := e.mandate
	if a != lifecycle.None && e.timer != nil {
		e.timer.Stop()
	}
	switch a {
	case lifecycle.Claim:
		reschedule := e.takeFailedAlarm()
		e.record, e.progressed = m.records.Open(e.id), false
		m.claiming++
		r, scanned := e.record, e.scanned
		go func() {
			reschedule()
			e.claim(r, scanned)
		}()
		e.scanned = nil
	case lifecycle.Start:
		e.instance = newInstance(e)
		go e.instance.start()
	case lifecycle.Serve:
		e.awaitIdle(e.instance, m.host.Idle)
	case lifecycle.Stop:
		if e.machine.Cause() == lifecycle.Evicted && e.instance.hasStarted {
			m.host.stats.Moves.Add(1)
		}
		e.instance.stop()
	case lifecycle.Abort:
		if e.instance != nil { // it is nil if the event that revealed the loss is its end
			e.instance.abort()
		}
	case lifecycle.ReleaseIdle:
		e.release(entitykey.Idle)
	case lifecycle.ReleaseWanted:
		e.release(entitykey.Wanted)
	case lifecycle.Dismiss:
		e.dismiss()
	case lifecycle.Wait:
		delay := e.machine.Delay()
		e.timer = time.AfterFunc(delay/2+rand.N(delay), func() { e.report(lifecycle.Waited) })
	case lifecycle.Remove:
		e.dropCasts()
		e.refuseDismissals(outcome{verdict: unavailable})
		delete(m.entities, e.id)
		close(e.removed)
	}
}

// dispatch delivers or answers the waiting attempts, unless the state makes them wait.
func (e *hostedEntity) dispatch() {
	o := outcome{verdict: unavailable}
	switch e.machine.Answer() {
	case lifecycle.Queue:
		return
	case lifecycle.Deliver:
		e.instance.take(&e.waiting)
		return
	case lifecycle.ReplyMoved:
		o = outcome{verdict: moved, owner: e.owner}
	case lifecycle.ReplyStartFailed:
		o = e.failedStart(e.reason)
	case lifecycle.ReplyIgnore:
		o = outcome{verdict: ignored}
	}
	for e.waiting.len() > 0 {
		e.mandate.host.answer(e.waiting.pop(), o)
	}
}

// claim runs in its own goroutine. A singleton claims its record only when it needs it.
func (e *hostedEntity) claim(r *fenced.Record, scanned *paxos.Entry) {
	h := e.mandate.host
	var err error
	if !h.singleton {
		err = r.Claim(scanned)
	}
	if damaged, isDamaged := errors.AsType[*bucket.DamagedError](err); isDamaged && e.awaitsDelete() {
		err = r.ClaimLost(damaged.Entry)
	}
	var stored []term.Raw
	if err == nil && !h.singleton {
		stored, err = e.takeStoredCasts(r)
	}
	h.mu.Lock()
	defer h.unlock()
	e.mandate.claiming--
	e.owner, e.lacksRoom = h.redirection(e.id, err), fenced.IsFull(err)
	_, e.isTooNew = errors.AsType[fenced.VersionError](err)
	isAbsent := errors.Is(err, fenced.ErrNoRoomForRecord)
	e.machine.Remember = h.Remember && !isAbsent // only a request repeats its creation
	switch {
	case e.isRemoved():
		e.logLostCasts(len(stored))
	case err == nil:
		e.inherit(stored)
		e.step(lifecycle.Claimed)
	case e.owner != etf.Pid{}:
		e.refuseDismissals(outcome{verdict: moved, owner: e.owner})
		if time.Now().After(e.releaseDeadline) {
			e.dropCasts()
		}
		e.step(lifecycle.OwnedElsewhere)
	default:
		reason := "cannot claim the record: " + err.Error()
		if isAbsent {
			e.refuseDismissals(acknowledged) // there is nothing to stop or delete
		}
		if errors.Is(err, status.ErrDamaged) { // outcome.err recognizes its text
			reason = err.Error()
		}
		e.refuseDismissals(e.failedStart(reason))
		e.logEnd(lifecycle.StartFailed, reason)
		e.end(lifecycle.StartFailed, reason)
	}
}

// redirection returns the host that can serve an entity after an error of its claim, or zero.
func (h *Host) redirection(id string, err error) etf.Pid {
	if newer, ok := errors.AsType[fenced.VersionError](err); ok {
		return h.members.Load().place(id, newer.Stored)
	}
	owned, _ := errors.AsType[fenced.OwnedError](err)
	return owned.Owner.Pid
}

// logEnd logs the event that is passed to end next, if it is a failure.
func (e *hostedEntity) logEnd(event lifecycle.Event, reason string) {
	h := e.mandate.host
	switch {
	case e.mandate.isOver():
	case e.lacksRoom:
		e.logRefusal(reason)
	case event == lifecycle.StartFailed:
		h.log().Error(startFailedMessage, append(e.logID(), "err", reason)...)
	case event == lifecycle.Crashed && (e.machine.State() == lifecycle.Serving || reason == "panic"):
		h.log().Error(failedMessage, append(e.logID(), "err", reason)...)
	}
}

// end reports that an instance is gone or could not start.
func (e *hostedEntity) end(event lifecycle.Event, reason string) {
	if event == lifecycle.StartFailed && !e.mandate.isOver() {
		e.mandate.host.stats.FailedStarts.Add(1)
	}
	e.reason = reason
	e.step(event)
}

// logID returns the attribute that identifies the entity within its kind.
func (e *hostedEntity) logID() []any {
	if e.mandate.host.singleton {
		return nil
	}
	return []any{"id", e.id}
}

func (e *hostedEntity) release(to etf.Atom) {
	r, cause, reschedule := e.record, e.machine.Cause(), e.takeFailedAlarm()
	if cause == lifecycle.Ignored {
		e.dropCasts()
	}
	e.leaveCasts()
	go func() {
		defer e.report(lifecycle.Released)
		if r == nil {
			e.mandate.records.Open(e.id).Disown(to)
			return
		}
		reschedule()
		if cause == lifecycle.Idled || cause == lifecycle.Exited {
			_ = r.MoveHint() // after an error the entity starts early, and moves it then
		}
		e.handOver(r, to)
	}()
}

// awaitIdle checks after a delay whether the instance is idle.
func (e *hostedEntity) awaitIdle(in *Instance, delay time.Duration) {
	h := e.mandate.host
	if h.Idle <= 0 {
		return
	}
	e.timer = time.AfterFunc(delay, func() {
		h.mu.Lock()
		defer h.unlock()
		if !in.isBusy() && (in.isInCallback.Load() || in.hasNextStep()) {
			in.awaitsIdleCheck = true
			in.wake()
		} else {
			e.stopIfIdle(in)
		}
	})
}

// stopIfIdle stops an instance that is between two callbacks, or schedules the next check.
func (e *hostedEntity) stopIfIdle(in *Instance) {
	h := e.mandate.host
	left := h.Idle - time.Since(in.lastUse)
	switch {
	case e.instance != in || e.machine.State() != lifecycle.Serving:
	case in.isBusy():
		e.awaitIdle(in, h.Idle)
	case left > 0:
		e.awaitIdle(in, left)
	case h.isSoon(in.record.Meta().Alarm):
		e.awaitIdle(in, alarmSoon/4)
	case in.hasAlarmOfInit():
		in.logAlarmOfInit()
		e.awaitIdle(in, max(h.Idle, alarmSoon))
	default:
		e.step(lifecycle.Idled)
	}
}
