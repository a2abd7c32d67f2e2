package hosting

import (
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file sets the alarm of an instance, and waits for its time. firing.go handles it.

const (
	// alarmSoon exceeds alarmLookahead. An instance whose hint is due within this time does not
	// stop as idle, because the next poll would start it again.
	alarmSoon = 2 * time.Second
	// maxAlarmWait is how long a timer relies on an estimate of the quorum's time.
	maxAlarmWait = time.Minute
	// maxAlarmYear is the last year in which an alarm may be.
	maxAlarmYear = 9999
)

// The errors after which nothing is saved, and the instance continues.
var (
	ErrOldHosts = fmt.Errorf("%w: a host of the kind has release 0.4, which cannot read alarms", status.ErrRefused)
	ErrBadAlarm = errors.New("invalid alarm")
)

// AlarmHandler is entity.AlarmHandler.
type AlarmHandler interface {
	HandleAlarm(p *gen.ServerProcess) error
}

// alarmWait is the part of an Instance that waits for its alarm.
type alarmWait struct {
	alarmTimer *time.Timer
	// isAlarmActive is set from the expiry of the timer until the process has handled the alarm.
	isAlarmActive bool
	// firing is the alarm whose callback is running, or zero.
	firing entitykey.Alarm
	// hasSetAlarm is set by the first change of the alarm. postponedTo is its time, if that change
	// has postponed the saved alarm before any request.
	hasSetAlarm bool
	postponedTo int64
}

// now returns the estimated time of the quorum.
func (h *Host) now() time.Time {
	now, _ := h.store.Driver.Clocks.QuorumTime()
	return now.Round(0)
}

// isSoon reports whether this host will handle the hint of an alarm within alarmSoon.
func (h *Host) isSoon(a entitykey.Alarm) bool {
	return h.alarms && a.IsSet() && a.Wake < h.now().Add(alarmSoon).UnixMilli()
}

// Now returns the estimated time of the quorum. It is not before the running alarm or message.
func (in *Instance) Now() time.Time {
	now := in.host.now()
	in.host.mu.Lock()
	defer in.host.unlock()
	due := in.firing.At
	if a := in.handling; a != nil {
		due = max(due, a.position.At)
	}
	if at := time.UnixMilli(due); at.After(now) {
		return at
	}
	return now
}

// Alarm returns the time of the saved alarm, or zero.
func (in *Instance) Alarm() time.Time {
	if a := in.record.Meta().Alarm; a.IsSet() {
		return time.UnixMilli(a.At)
	}
	return time.Time{}
}

// AlarmTime converts the time of an alarm to Unix milliseconds, rounded up.
func AlarmTime(at time.Time) (int64, error) {
	switch {
	case at.UTC().Year() > maxAlarmYear:
		return 0, fmt.Errorf("%w: its time is after the year %d", ErrBadAlarm, maxAlarmYear)
	case at.Before(time.UnixMilli(firstAlarmTime)):
		return firstAlarmTime, nil
	}
	return at.Add(time.Millisecond - 1).UnixMilli(), nil
}

// commit saves a state and an alarm atomically with some writes. A nil alarm keeps the saved one,
// and the zero time cancels it. A nil state removes both.
func (in *Instance) commit(state term.Raw, alarm *time.Time, w fenced.Writes) error {
	if alarm == nil {
		return in.record.Commit(state, fenced.KeepAlarm, w, in.span.Load())
	}
	before := in.record.Meta().Alarm
	change, err := in.changeTo(*alarm)
	if err == nil {
		err = in.record.Commit(state, change, w, in.span.Load())
	}
	in.host.mu.Lock()
	defer in.host.unlock()
	isInInit := !in.hasSetAlarm && !in.entity.progressed
	if at := in.record.Meta().Alarm.At; isInInit && before.IsSet() && at > before.At {
		in.postponedTo = at
	}
	in.hasSetAlarm = true
	in.arm()
	return err
}

// hasAlarmOfInit reports whether Init has postponed the alarm that is saved now. The instance must
// then not stop as idle, because each successor would postpone it again. Like logAlarmOfInit, it is
// called with the host's mutex held.
func (in *Instance) hasAlarmOfInit() bool {
	a := in.record.Meta().Alarm
	return a.IsSet() && a.At == in.postponedTo
}

// logAlarmOfInit logs that once for a host, whose instances all have the same Init.
func (in *Instance) logAlarmOfInit() {
	in.host.alarmOfInitLog.Do(func() {
		in.Logger().Warn("init has postponed the alarm, so the instance keeps running until it fires",
			"hint", "set the alarm in Init only if entity.Alarm returns the zero time")
	})
}

// changeTo returns the change that sets or cancels the alarm, if the instance may do so.
func (in *Instance) changeTo(at time.Time) (fenced.AlarmChange, error) {
	h := in.host
	if at.IsZero() {
		return fenced.CancelAlarm, nil
	}
	if !h.alarms {
		return nil, fmt.Errorf("%w: nothing would handle it; set Type.Alarm, or give the entity's actor a HandleAlarm", ErrBadAlarm)
	}
	if old := h.members.Load().oldServingNode(); old != "" && in.record.Meta() == (entitykey.Meta{}) {
		return nil, fmt.Errorf("%w; upgrade %s first", ErrOldHosts, old)
	}
	ms, err := AlarmTime(at)
	h.mu.Lock()
	defer h.unlock()
	firing := in.firing
	return func(saved entitykey.Alarm) entitykey.Alarm {
		if saved.IsSet() && saved != firing && ms >= saved.Wake && !h.isSoon(saved) {
			return entitykey.Alarm{At: ms, Wake: saved.Wake, Token: saved.Token} // keeps the hint
		}
		return entitykey.Alarm{At: ms, Wake: ms}
	}, err
}

// arm starts the timer for the hint of the saved alarm. It is called with the host's mutex held.
func (in *Instance) arm() {
	if a := in.record.Meta().Alarm; a.IsSet() && in.host.alarms {
		in.checkAlarmAfter(min(time.UnixMilli(in.entity.alarmDelay.wakeOf(a)).Sub(in.host.now()), maxAlarmWait))
	}
}

func (in *Instance) checkAlarmAfter(delay time.Duration) {
	switch {
	case !in.awaitsAlarm():
	case in.alarmTimer == nil:
		in.alarmTimer = time.AfterFunc(delay, in.checkAlarm)
		in.timers = append(in.timers, in.alarmTimer)
	default:
		in.alarmTimer.Reset(delay)
	}
}

func (in *Instance) awaitsAlarm() bool {
	return in.hasStarted && !in.over && !in.stopping && !in.isAlarmActive
}

// checkAlarm queues the alarm if the clocks of a quorum have reached the time of its hint. It runs
// in the goroutine of the timer.
func (in *Instance) checkAlarm() {
	h := in.host
	if !in.activateAlarm() {
		return
	}
	reached, _, err := h.store.Driver.Clocks.Bounds(in.ctx)
	h.mu.Lock()
	defer h.unlock()
	in.isAlarmActive = false
	left := time.UnixMilli(in.record.Meta().Alarm.Wake).Sub(reached)
	switch {
	case err != nil, !in.awaitsAlarm(): // the instance is ending
	case left > 0:
		in.checkAlarmAfter(min(left, alarmPollInterval))
	default:
		in.isAlarmActive = true
		in.inbox.push(&attempt{Request: Request{Op: dueAlarm}, reached: reached.UnixMilli(), answered: true})
		in.wake()
	}
}

// activateAlarm sets isAlarmActive if the hint is due by the estimate, and reports whether it has.
func (in *Instance) activateAlarm() bool {
	h := in.host
	h.mu.Lock()
	defer h.unlock()
	a := in.record.Meta().Alarm
	if !in.awaitsAlarm() || !a.IsSet() || in.entity.alarmDelay.wakeOf(a) > h.now().UnixMilli() {
		in.arm()
		return false
	}
	in.isAlarmActive = true
	return true
}
