package hosting

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

const (
	// lateAlarmDelay is the delay from which an alarm counts as late.
	lateAlarmDelay = time.Second
	// minAlarmBackoff is the mean delay after the first failure of an alarm. It doubles, but no
	// delay exceeds maxAlarmBackoff.
	minAlarmBackoff, maxAlarmBackoff = time.Second, time.Minute
)

// The results of Fire and Retry are ok, NoAlarm and {AlarmFailed, Text}.
const NoAlarm, AlarmFailed = etf.Atom("no_alarm"), etf.Atom("failed")

// handleAlarm runs in the process, for an attempt with the operation dueAlarm, Fire or Retry. The
// requests ahead of it may have changed the alarm.
func (in *Instance) handleAlarm(a *attempt, callback func() error) gen.ServerStatus {
	h, alarm := in.host, in.record.Meta().Alarm
	var result etf.Term = NoAlarm
	var status gen.ServerStatus
	switch {
	case !alarm.IsSet():
	case !h.alarms:
		result = etf.Tuple{AlarmFailed, []byte("the entity's host has no alarm handler")}
	case a.Op == Fire, a.Op == Retry && in.hasReached(alarm.At), a.reached >= max(alarm.At, alarm.Wake):
		result, status = in.fire(alarm, func() error { return in.runAlarm(a, callback) })
	case a.reached >= alarm.Wake:
		status = in.afterAlarmChange(alarm, in.record.MoveHint())
	}
	o := in.outcomeOf(result)
	h.mu.Lock()
	defer h.unlock()
	h.answer(a, o)
	if a.Op == dueAlarm {
		in.isAlarmActive = false
	}
	in.arm()
	return status
}

// hasReached reports whether the clocks of a quorum have reached a time in Unix milliseconds.
func (in *Instance) hasReached(at int64) bool {
	reached, _, err := in.host.store.Driver.Clocks.Bounds(in.ctx)
	return err == nil && reached.UnixMilli() >= at
}

// fire calls the callback, and then ends the alarm or schedules its next attempt. If the instance
// fails meanwhile, in.firing stays set, and the hosted entity schedules that attempt.
func (in *Instance) fire(alarm entitykey.Alarm, callback func() error) (result etf.Term, _ gen.ServerStatus) {
	h := in.host
	if err := in.record.Confirm(); err != nil { // a successor may have canceled the alarm
		err = fmt.Errorf("cannot confirm the alarm: %w", err)
		in.fence(err)
		return nil, err
	}
	h.stats.Alarms.Add(1)
	if alarm.Failures == 0 && h.now().Sub(time.UnixMilli(alarm.At)) > lateAlarmDelay {
		h.stats.LateAlarms.Add(1)
	}
	in.setFiring(alarm)
	status := callback()
	if err := in.record.Failure(); err != nil {
		return nil, err
	}

	var next entitykey.Alarm
	var failure entitykey.Failure
	result = etf.Atom(succeeded)
	if isAlarmFailure(status) {
		next, failure = in.entity.onAlarmFailed(alarm, status.Error(), fenced.IsFull(status))
		result, status = etf.Tuple{AlarmFailed, []byte(status.Error())}, nil
	}
	if err := in.afterAlarmChange(alarm, in.record.ReplaceAlarm(alarm, next, failure)); err != nil {
		return nil, err
	}
	in.setFiring(entitykey.Alarm{})
	return result, status
}

// runAlarm calls the callback within the deadline, and records its result.
func (in *Instance) runAlarm(a *attempt, callback func() error) (status gen.ServerStatus) {
	in.startSpan(a)
	status = errPanic // unless the callback returns
	defer func() { in.observe(a, resultOf(isAlarmFailure(status))) }()
	in.withDeadline(func() { status = callback() })
	return status
}

func isAlarmFailure(status gen.ServerStatus) bool {
	return !continues(status) && status != gen.ServerStatusStop
}

func (in *Instance) setFiring(alarm entitykey.Alarm) {
	in.host.mu.Lock()
	defer in.host.unlock()
	in.firing = alarm
}

// onAlarmFailed logs and counts a failure, and returns the alarm with the time of its next attempt,
// and the failure for its hint. It does not need the mutex.
func (e *hostedEntity) onAlarmFailed(a entitykey.Alarm, reason string, lacksRoom bool) (entitykey.Alarm, entitykey.Failure) {
	h := e.mandate.host
	delay := alarmBackoff(a.Failures)
	h.stats.FailedAlarms.Add(1)
	if lacksRoom {
		e.logRefusal(reason)
	} else {
		h.log().Warn("alarm failed, and will be repeated", "id", e.id, "err", reason, "failures", a.Failures+1, "delay", delay)
	}
	now := h.now()
	next := entitykey.Alarm{At: a.At, Wake: max(a.At, now.Add(delay).UnixMilli()), Failures: a.Failures + 1}
	return next, entitykey.Failure{Failures: next.Failures, Error: entitykey.ErrorText(reason), FailedAt: now.UnixMilli(), Node: string(h.self.Node)}
}

// alarmBackoff returns the delay after a failure of an alarm or a message that follows a number of
// others. The jitter separates alarms that have failed together, and would otherwise overload their
// dependency again.
func alarmBackoff(earlier uint64) time.Duration {
	delay := NominalBackoff(earlier)
	shortest, longest := delay/2, min(delay+delay/2, maxAlarmBackoff)
	return (shortest + rand.N(longest-shortest)).Truncate(time.Millisecond)
}

// NominalBackoff is the backoff of an alarm or a message without its jitter.
func NominalBackoff(earlier uint64) time.Duration {
	const maxShift = 16 // avoids an overflow
	return min(minAlarmBackoff<<min(earlier, maxShift), maxAlarmBackoff)
}

// noteFailedAlarm passes the alarm that the instance has failed to handle, if any, to its hosted
// entity. reason is why the instance has ended. It is called with the host's mutex held.
func (in *Instance) noteFailedAlarm(reason string) {
	e := in.entity
	if err := in.record.Failure(); !errors.Is(err, errEnded) { // an abandoned instance has only "kill"
		reason = err.Error()
	} else if text := in.panicText.Load(); text != nil && reason == errPanic.Error() {
		reason = *text
	}
	e.failedAlarm, e.alarmError = in.firing, reason
	if a := in.record.Meta().Alarm; !in.hasStarted && in.host.isSoon(a) {
		// Otherwise each poll would repeat the start.
		e.failedAlarm, e.alarmError = a, outcome{verdict: startFailed, text: reason}.err().Error()
	}
}

// takeFailedAlarm returns a function that schedules the next attempt of the alarm that the last
// instance has failed to handle, if any. It must run before the next claim or the release.
func (e *hostedEntity) takeFailedAlarm() (reschedule func()) {
	r, failed, reason, lacksRoom := e.record, e.failedAlarm, e.alarmError, e.lacksRoom
	e.failedAlarm = entitykey.Alarm{}
	return func() {
		if !failed.IsSet() {
			return
		}
		next, failure := e.onAlarmFailed(failed, reason, lacksRoom)
		// After another error the alarm stays due.
		if err := r.ReplaceAlarm(failed, next, failure); fenced.IsFull(err) {
			e.delayAlarm(failed)
		}
	}
}
