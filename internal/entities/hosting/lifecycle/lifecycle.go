// Package lifecycle is the lifecycle table of docs/internals/entities.md as a pure state machine.
// It has no goroutine, clock or I/O: package hosting feeds it events, and carries out its actions.
package lifecycle

import "time"

// State is a row of the table.
type State uint8

// The states of an entity on one host.
const (
	Absent State = iota
	Claiming
	Starting
	Serving
	Stopping
	Releasing
	BackingOff
	Lost
)

// Event is an input of a Machine.
type Event uint8

// The events.
const (
	// Requested: a request has arrived, or a hint of the entity is due.
	Requested Event = iota
	// Misrouted: a request has arrived for an absent entity that belongs on another host.
	Misrouted
	// Claimed and OwnedElsewhere are results of Claim.
	Claimed
	OwnedElsewhere
	// Started and Ignored are results of Start.
	Started
	Ignored
	// StartFailed is the result of a Claim that the store has refused, or of a Start whose init has
	// failed.
	StartFailed
	// Idled: the instance has had no request for the idle time.
	Idled
	// Evicted: the entity has to leave this host now.
	Evicted
	// Exited: the instance is gone, with the reason normal.
	Exited
	// Crashed: the instance is gone, with another reason or after a failed save.
	Crashed
	// Released is the result of ReleaseIdle, ReleaseWanted and Dismiss.
	Released
	// Waited is the result of Wait.
	Waited
	// KeyLost: the host key may be lost.
	KeyLost
	// Misplaced: the entity has to leave, after a join or in a drain. Its instance serves until
	// Quiet.
	Misplaced
	// Quiet: the instance is between two callbacks, and has finished what a move waits for.
	Quiet
	// Dismissed: a request to stop or delete the entity has arrived.
	Dismissed
)

// Action is what the host must do after an event.
type Action uint8

// The actions.
const (
	None Action = iota
	// Claim makes the host the owner of the record.
	Claim
	// Start starts an instance.
	Start
	// Serve starts the idle timer.
	Serve
	// Stop stops the instance once it has finished its requests.
	Stop
	// Abort stops the instance before another host may start one.
	Abort
	// ReleaseIdle and ReleaseWanted replace the owner of the record, if that is this host. They
	// first hand over the remaining casts.
	ReleaseIdle
	ReleaseWanted
	// Dismiss is ReleaseIdle for the requests to stop or delete the entity. It drops the casts.
	Dismiss
	// Wait waits for Machine.Delay.
	Wait
	// Remove discards the Machine.
	Remove
)

// Answer is what happens to a request.
type Answer uint8

// The answers. All but Queue and Deliver are replies.
const (
	Queue Answer = iota
	Deliver
	ReplyMoved
	ReplyUnavailable
	ReplyStartFailed
	ReplyIgnore
)

// Machine is the lifecycle of one entity on one host. It starts and ends as Absent.
type Machine struct {
	// Remember restarts the entity without a request.
	Remember bool
	// Once removes the entity after one instance, however that ends. A singleton backs off without
	// its lock.
	Once bool
	// HasCasts is an input of each Step: earlier instances have left acknowledged casts, on this
	// host or the previous one. The host keeps or awaits the record, and starts a successor.
	HasCasts bool
	// HandsOver is one too: if the entity is leaving, it takes those casts to its next host.
	HandsOver bool
	// Progressed is one too: the last instance has begun a request or an alarm. Neither is repeated
	// at once, so a restart without a delay cannot loop.
	Progressed bool

	state State
	// cause is the event that has ended the last instance, or is ending it.
	cause Event
	// evicted is set by the event Evicted, and requested by a request since the last instance has
	// ended.
	evicted, requested bool
	// misplaced is set while a move waits for Quiet.
	misplaced bool
	// dismissed is set from the event Dismissed until the action Dismiss, or a failed claim.
	dismissed bool
	// claimedAt is the time of the last Claim, and delay that of the last Wait.
	claimedAt, delay time.Duration
}

// State returns the current state.
func (m *Machine) State() State { return m.state }

// Cause returns the event that has ended the last instance, or has prevented its start.
func (m *Machine) Cause() Event { return m.cause }

// Delay returns the duration of the action Wait, before jitter.
func (m *Machine) Delay() time.Duration { return m.delay }

// IsWanted reports whether an entity without an instance has to start again without a request.
func (m *Machine) IsWanted() bool {
	return m.Remember && (m.hasFailed() || m.cause == Evicted || m.cause == Misrouted)
}

// AwaitsQuiet reports whether the event Quiet would start a move.
func (m *Machine) AwaitsQuiet() bool { return m.misplaced && m.state == Serving }

// IsLeaving reports whether a move has been requested.
func (m *Machine) IsLeaving() bool { return m.misplaced || m.evicted }

// CanAdopt reports whether casts that are added now would reach an instance.
func (m *Machine) CanAdopt() bool {
	return m.state != Stopping && m.state != Releasing && m.state != Lost
}

// keepsCasts reports whether the entity has casts that it must handle on this host.
func (m *Machine) keepsCasts() bool { return m.HasCasts && !(m.evicted && m.HandsOver) }

func (m *Machine) hasFailed() bool { return m.cause == Crashed || m.cause == StartFailed }

// Answer returns what happens to the waiting requests now.
func (m *Machine) Answer() Answer {
	switch {
	case m.state == Serving:
		return Deliver
	case m.state == Lost:
		return ReplyUnavailable
	case m.state == Claiming, m.state == Starting, m.state == Stopping:
		return Queue
	case m.cause == StartFailed && !m.evicted:
		return ReplyStartFailed
	case m.cause == Ignored:
		return ReplyIgnore
	case m.state != Absent:
		return Queue
	case m.cause == OwnedElsewhere:
		return ReplyMoved
	}
	return ReplyUnavailable
}

// Step applies an event at a monotonic time. It ignores an event that has no meaning in the current
// state, such as a result that arrives after KeyLost.
func (m *Machine) Step(e Event, now time.Duration) Action {
	switch {
	case e == Misplaced && (m.state == Starting || m.state == Serving):
		m.misplaced = true
		return None
	case e == Misplaced, e == Quiet && m.AwaitsQuiet():
		e = Evicted
	}
	switch e {
	case KeyLost:
		return m.lose()
	case Evicted:
		m.evicted = true
	case Requested:
		m.requested = true
	case Dismissed:
		m.dismissed = true
	}
	switch m.state {
	case Absent:
		return m.stepAbsent(e, now)
	case Claiming:
		return m.stepClaiming(e, now)
	case Starting, Serving:
		return m.stepRunning(e, now)
	case Stopping:
		return m.stepStopping(e, now)
	case Releasing:
		return m.stepReleasing(e, now)
	case BackingOff:
		return m.stepBackingOff(e, now)
	}
	if endsInstance(e) {
		return m.enter(Absent, Remove)
	}
	return None
}

func (m *Machine) stepAbsent(e Event, now time.Duration) Action {
	switch e {
	case Requested, Dismissed:
		return m.claim(now)
	case Misrouted:
		return m.release(e)
	}
	return None
}

func (m *Machine) stepClaiming(e Event, now time.Duration) Action {
	switch {
	case e == Claimed && m.dismissed && !m.HasCasts:
		return m.dismiss()
	case e == Claimed && m.evicted && !m.keepsCasts():
		return m.release(Evicted)
	case e == Claimed:
		return m.enter(Starting, Start)
	case e == StartFailed:
		m.dismissed = false
		return m.afterInstance(e, now)
	case e == OwnedElsewhere && m.keepsCasts(): // the previous host is about to release the record
		m.cause, m.dismissed, m.delay = e, false, MinDelay
		return m.enter(BackingOff, Wait)
	case e == OwnedElsewhere && m.HasCasts:
		return m.release(Evicted)
	case e == OwnedElsewhere:
		m.cause = e
		return m.enter(Absent, Remove)
	}
	return None
}

func (m *Machine) stepRunning(e Event, now time.Duration) Action {
	switch {
	case e == Started && m.dismissed, e == Dismissed:
		m.cause = Idled
		return m.enter(Stopping, Stop)
	case e == Started:
		m.misplaced = m.IsLeaving() // an evicted entity has started only for its casts
		return m.enter(Serving, Serve)
	case e == Idled, e == Evicted:
		m.cause = e
		return m.enter(Stopping, Stop)
	case endsInstance(e):
		return m.afterInstance(e, now)
	}
	return None
}

func (m *Machine) stepStopping(e Event, now time.Duration) Action {
	switch {
	case e == Exited, e == Ignored: // the actor has decided that, so it must not start again on another host
		return m.afterInstance(e, now)
	case endsInstance(e):
		return m.afterInstance(m.cause, now)
	}
	return None
}

func (m *Machine) stepReleasing(e Event, now time.Duration) Action {
	switch {
	case e != Released:
		return None
	case m.keepsCasts(): // they could be neither stored nor sent
		return m.claim(now)
	case m.evicted, m.Once:
	case m.dismissed:
		return m.claim(now)
	case m.cause == Crashed && m.Progressed:
		if m.Remember || m.requested {
			return m.claim(now)
		}
	case m.hasFailed():
		return m.backOff(now)
	}
	return m.enter(Absent, Remove)
}

func (m *Machine) stepBackingOff(e Event, now time.Duration) Action {
	switch {
	case (e == Evicted || e == Waited) && m.HasCasts && !m.keepsCasts():
		return m.release(Evicted)
	case e == Dismissed, e == Waited && (m.Remember || m.requested || m.HasCasts):
		return m.claim(now)
	case e == Waited, e == Evicted && !m.HasCasts:
		return m.enter(Absent, Remove)
	}
	return None
}

func (m *Machine) claim(now time.Duration) Action {
	m.claimedAt = now
	return m.enter(Claiming, Claim)
}

func (m *Machine) backOff(now time.Duration) Action {
	m.delay = NextDelay(m.delay, m.cause, now-m.claimedAt)
	return m.enter(BackingOff, Wait)
}

// afterInstance follows the end of an instance, or a failed start.
func (m *Machine) afterInstance(cause Event, now time.Duration) Action {
	m.evicted = m.IsLeaving()
	if m.dismissed && (!m.keepsCasts() || !m.Progressed || cause == Ignored) {
		return m.dismiss()
	}
	if !m.keepsCasts() || cause == Ignored {
		return m.release(cause)
	}
	m.cause = cause
	if m.Progressed {
		return m.claim(now)
	}
	return m.backOff(now)
}

func (m *Machine) dismiss() Action {
	m.cause, m.requested, m.dismissed = Idled, false, false
	return m.enter(Releasing, Dismiss)
}

func (m *Machine) release(cause Event) Action {
	m.cause, m.requested = cause, false
	if m.IsWanted() {
		return m.enter(Releasing, ReleaseWanted)
	}
	return m.enter(Releasing, ReleaseIdle)
}

// lose releases nothing, because the erasure of the host key frees all its records.
func (m *Machine) lose() Action {
	if m.state == Absent || m.state == Lost {
		return None
	}
	m.cause = KeyLost
	if m.state == Starting || m.state == Serving || m.state == Stopping {
		return m.enter(Lost, Abort)
	}
	return m.enter(Absent, Remove)
}

func (m *Machine) enter(s State, a Action) Action {
	m.state = s
	return a
}

func endsInstance(e Event) bool {
	return e == Exited || e == Crashed || e == StartFailed || e == Ignored
}

// MinDelay and MaxDelay bound the backoff after a failure.
const MinDelay, MaxDelay = 100 * time.Millisecond, 5 * time.Second

// NextDelay returns the backoff after a failure, given the previous one or 0. ran is the time since
// the claim. A crash after MaxDelay or more resets the backoff.
func NextDelay(previous time.Duration, failure Event, ran time.Duration) time.Duration {
	if failure == Crashed && ran >= MaxDelay {
		return MinDelay
	}
	return min(max(2*previous, MinDelay), MaxDelay)
}
