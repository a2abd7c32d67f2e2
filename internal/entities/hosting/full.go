package hosting

import (
	"time"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// This file handles the writes that a full cluster refuses: see "A full cluster" in
// docs/reference/entities.md.

const (
	// fullLogInterval is the minimum time between two log lines about the refusals of a kind.
	fullLogInterval = 10 * time.Second
	fullMessage     = "the cluster has no room for the writes of entities"
)

// logRefusal counts a start, a save or an alarm that has failed for lack of room. It logs their
// number since the last line, because a full cluster refuses all entities for the same cause.
func (e *hostedEntity) logRefusal(reason string) {
	h := e.mandate.host
	h.unloggedRefusals.Add(1)
	if h.mayLog(fullMessage, fullLogInterval) {
		h.log().Error(fullMessage, append(e.logID(), "err", reason, "refusals", h.unloggedRefusals.Swap(0))...)
	}
}

// noteSave counts a save or reports its refusal to the callers, and returns its error. The caller
// holds loaded.mu until it has fenced the instance or undone the change, so no later save can have
// an effect of those calls.
func (in *Instance) noteSave(err error) error {
	if !fenced.IsFull(err) {
		in.saves.Add(1)
		return err
	}
	in.host.mu.Lock()
	defer in.host.unlock()
	// A part of the work of the other calls may be saved.
	in.refuseCallsAsFull(func(a *attempt) bool { return a.earlierSaves == in.saves.Load() })
	return err
}

// refuseCallsAsFull answers the begun calls of which nothing is saved. It is called with the host's
// mutex held.
func (in *Instance) refuseCallsAsFull(isUnsaved func(*attempt) bool) {
	h := in.host
	h.lastFull = time.Now()
	for a := range in.calls {
		if a.Op.isCall() && isUnsaved(a) {
			h.answer(a, outcome{verdict: full})
		}
	}
}

// failedStart returns the reply after a failed claim or start.
func (e *hostedEntity) failedStart(reason string) outcome {
	if e.lacksRoom {
		return outcome{verdict: full}
	}
	return outcome{verdict: startFailed, text: reason}
}

// alarmDelay is the backoff of an alarm whose next time a full cluster has refused to store. The
// record shows that alarm as due, so the entity stays on its host, where only the hosted entity has
// the delay.
type alarmDelay struct {
	alarm entitykey.Alarm
	// until is the time of the next attempt, in Unix milliseconds.
	until    int64
	refusals uint64
}

// wakeOf returns when an alarm is next checked, in Unix milliseconds.
func (d alarmDelay) wakeOf(a entitykey.Alarm) int64 {
	if a == d.alarm {
		return max(a.Wake, d.until)
	}
	return a.Wake
}

// delayAlarm starts or extends the alarmDelay. It takes the mutex.
func (e *hostedEntity) delayAlarm(a entitykey.Alarm) {
	h, d := e.mandate.host, &e.alarmDelay
	h.mu.Lock()
	defer h.unlock()
	if d.alarm != a {
		*d = alarmDelay{alarm: a}
	}
	now := h.now()
	d.until = now.Add(alarmBackoff(a.Failures + d.refusals)).UnixMilli()
	if a.At > now.UnixMilli() { // a postponed alarm still fires on time
		d.until = min(d.until, a.At)
	}
	d.refusals++
}

// afterAlarmChange is afterSave for a write that only moves or ends an alarm. Its refusal leaves
// the instance's memory valid.
func (in *Instance) afterAlarmChange(a entitykey.Alarm, err error) error {
	if fenced.IsFull(err) {
		in.entity.delayAlarm(a)
		return nil
	}
	return in.afterSave(err)
}
