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
)

// slot is an entity on its host, for as long as its record may name the tenure. Its methods are
// called with the host's mutex held, unless they state otherwise.
type slot struct {
	tenure  *tenure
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
	// removed is closed when the entity has left the host. The slot does not change afterwards.
	removed chan struct{}
}

func (t *tenure) newSlot(id string) *slot {
	h := t.host
	s := &slot{tenure: t, id: id, machine: lifecycle.Machine{Remember: h.Remember, Once: h.singleton},
		waiting: queue{load: &h.waiting}, casts: queue{load: &h.waiting}, removed: make(chan struct{})}
	t.slots[id] = s
	return s
}

// enqueue adds an attempt, which is the event e.
func (s *slot) enqueue(a *attempt, e lifecycle.Event) {
	if s.machine.State() == lifecycle.Absent {
		s.scanned = a.scanned
	}
	s.tenure.host.begin(a)
	if a.Op.isDismissal() && e == lifecycle.Requested {
		s.dismissals, e = append(s.dismissals, a), lifecycle.Dismissed
	} else {
		s.waiting.push(a)
	}
	s.step(e)
}

// isLeaving reports whether a move has been requested. It takes the mutex.
func (s *slot) isLeaving() bool {
	h := s.tenure.host
	h.mu.Lock()
	defer h.unlock()
	return s.machine.IsLeaving()
}

// report takes the mutex for step.
func (s *slot) report(e lifecycle.Event) {
	h := s.tenure.host
	h.mu.Lock()
	defer h.unlock()
	s.step(e)
}

// meta returns the alarm and the version of the record, or zero before the first claim.
func (s *slot) meta() entitykey.Meta {
	if s.record == nil {
		return entitykey.Meta{}
	}
	return s.record.Meta()
}

// dropCasts discards the casts that no instance will handle. A drain logs their total.
func (s *slot) dropCasts() {
	n := s.casts.len()
	for s.casts.pop() != nil {
	}
	switch {
	case s.tenure.isCountingLosses:
		s.tenure.lostCasts += n
	case n > 0:
		s.tenure.host.log().Warn("acknowledged casts are lost, because the host has lost its key or no instance can handle them",
			append(s.logID(), "casts", n)...)
	}
}

// step applies an event, starts its action, and then delivers or answers the waiting attempts.
func (s *slot) step(e lifecycle.Event) {
	if s.isRemoved() {
		return
	}
	s.machine.HasCasts, s.machine.Progressed = s.casts.len() > 0, s.progressed
	s.machine.HandsOver = s.machine.HasCasts && s.handsOverCasts()
	now := time.Since(s.tenure.began)
	if s.tenure.held.Err() != nil { // the event may be a consequence of the loss, and overtake it
		s.perform(s.machine.Step(lifecycle.KeyLost, now))
	}
	if !s.isRemoved() {
		s.perform(s.machine.Step(e, now))
	}
	s.dispatch()
}

func (s *slot) isRemoved() bool { return isClosed(s.removed) }

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (s *slot) perform(a lifecycle.Action) {
	t := s.tenure
	if a != lifecycle.None && s.timer != nil {
		s.timer.Stop()
	}
	switch a {
	case lifecycle.Claim:
		reschedule := s.takeFailedAlarm()
		s.record, s.progressed = t.records.Open(s.id), false
		t.claiming++
		r, scanned := s.record, s.scanned
		go func() {
			reschedule()
			s.claim(r, scanned)
		}()
		s.scanned = nil
	case lifecycle.Start:
		s.instance = newInstance(s)
		go s.instance.start()
	case lifecycle.Serve:
		s.awaitIdle(s.instance, t.host.Idle)
	case lifecycle.Stop:
		if s.machine.Cause() == lifecycle.Evicted && s.instance.hasStarted {
			t.host.stats.Moves.Add(1)
		}
		s.instance.stop()
	case lifecycle.Abort:
		if s.instance != nil { // it is nil if the event that revealed the loss is its end
			s.instance.abort()
		}
	case lifecycle.ReleaseIdle:
		s.release(entitykey.Idle)
	case lifecycle.ReleaseWanted:
		s.release(entitykey.Wanted)
	case lifecycle.Dismiss:
		s.dismiss()
	case lifecycle.Wait:
		delay := s.machine.Delay()
		s.timer = time.AfterFunc(delay/2+rand.N(delay), func() { s.report(lifecycle.Waited) })
	case lifecycle.Remove:
		s.dropCasts()
		s.refuseDismissals(outcome{verdict: unavailable})
		delete(t.slots, s.id)
		close(s.removed)
	}
}

// dispatch delivers or answers the waiting attempts, unless the state makes them wait.
func (s *slot) dispatch() {
	o := outcome{verdict: unavailable}
	switch s.machine.Answer() {
	case lifecycle.Queue:
		return
	case lifecycle.Deliver:
		s.instance.take(&s.waiting)
		return
	case lifecycle.ReplyMoved:
		o = outcome{verdict: moved, owner: s.owner}
	case lifecycle.ReplyStartFailed:
		o = s.failedStart(s.reason)
	case lifecycle.ReplyIgnore:
		o = outcome{verdict: ignored}
	}
	for s.waiting.len() > 0 {
		s.tenure.host.answer(s.waiting.pop(), o)
	}
}

// claim runs in its own goroutine. A singleton claims its record only when it needs it.
func (s *slot) claim(r *fenced.Record, scanned *paxos.Entry) {
	h := s.tenure.host
	var err error
	if !h.singleton {
		err = r.Claim(scanned)
	}
	if damaged, isDamaged := errors.AsType[*bucket.DamagedError](err); isDamaged && s.awaitsDelete() {
		err = r.ClaimLost(damaged.Entry)
	}
	h.mu.Lock()
	defer h.unlock()
	s.tenure.claiming--
	s.owner, s.lacksRoom = h.redirection(s.id, err), fenced.IsFull(err)
	_, s.isTooNew = errors.AsType[fenced.VersionError](err)
	isAbsent := errors.Is(err, fenced.ErrNoRoomForRecord)
	s.machine.Remember = h.Remember && !isAbsent // only a request repeats its creation
	switch {
	case s.isRemoved():
	case err == nil:
		s.step(lifecycle.Claimed)
	case s.owner != etf.Pid{}:
		s.refuseDismissals(outcome{verdict: moved, owner: s.owner})
		if time.Now().After(s.releaseDeadline) {
			s.dropCasts()
		}
		s.step(lifecycle.OwnedElsewhere)
	default:
		reason := "cannot claim the record: " + err.Error()
		if isAbsent {
			s.refuseDismissals(acknowledged) // there is nothing to stop or delete
		}
		if errors.Is(err, status.ErrDamaged) { // outcome.err recognizes its text
			reason = err.Error()
		}
		s.refuseDismissals(s.failedStart(reason))
		s.logEnd(lifecycle.StartFailed, reason)
		s.end(lifecycle.StartFailed, reason)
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
func (s *slot) logEnd(e lifecycle.Event, reason string) {
	h := s.tenure.host
	switch {
	case s.tenure.isOver():
	case s.lacksRoom:
		s.logRefusal(reason)
	case e == lifecycle.StartFailed:
		h.log().Error(startFailedMessage, append(s.logID(), "err", reason)...)
	case e == lifecycle.Crashed && (s.machine.State() == lifecycle.Serving || reason == "panic"):
		h.log().Error(failedMessage, append(s.logID(), "err", reason)...)
	}
}

// end reports that an instance is gone or could not start.
func (s *slot) end(e lifecycle.Event, reason string) {
	if e == lifecycle.StartFailed && !s.tenure.isOver() {
		s.tenure.host.stats.FailedStarts.Add(1)
	}
	s.reason = reason
	s.step(e)
}

// logID returns the attribute that identifies the entity within its kind.
func (s *slot) logID() []any {
	if s.tenure.host.singleton {
		return nil
	}
	return []any{"id", s.id}
}

func (s *slot) release(to etf.Atom) {
	r, cause, reschedule := s.record, s.machine.Cause(), s.takeFailedAlarm()
	if cause == lifecycle.Ignored {
		s.dropCasts()
	}
	go func() {
		defer s.report(lifecycle.Released)
		if r == nil {
			s.tenure.records.Open(s.id).Disown(to)
			return
		}
		reschedule()
		if cause == lifecycle.Idled || cause == lifecycle.Exited {
			_ = r.MoveHint() // after an error the entity starts early, and moves it then
		}
		s.handOver(func() { _ = r.Release(to) }) // see Record.replaceOwner in fenced
	}()
}

// awaitIdle checks after a delay whether the instance is idle.
func (s *slot) awaitIdle(in *Instance, delay time.Duration) {
	h := s.tenure.host
	if h.Idle <= 0 {
		return
	}
	s.timer = time.AfterFunc(delay, func() {
		h.mu.Lock()
		defer h.unlock()
		if !in.isBusy() && (in.isInCallback.Load() || in.hasNextStep()) {
			in.awaitsIdleCheck = true
			in.wake()
		} else {
			s.stopIfIdle(in)
		}
	})
}

// stopIfIdle stops an instance that is between two callbacks, or schedules the next check.
func (s *slot) stopIfIdle(in *Instance) {
	h := s.tenure.host
	left := h.Idle - time.Since(in.lastUse)
	switch {
	case s.instance != in || s.machine.State() != lifecycle.Serving:
	case in.isBusy():
		s.awaitIdle(in, h.Idle)
	case left > 0:
		s.awaitIdle(in, left)
	case h.isSoon(in.record.Meta().Alarm):
		s.awaitIdle(in, alarmSoon/4)
	case in.hasAlarmOfInit():
		in.logAlarmOfInit()
		s.awaitIdle(in, max(h.Idle, alarmSoon))
	default:
		s.step(lifecycle.Idled)
	}
}
