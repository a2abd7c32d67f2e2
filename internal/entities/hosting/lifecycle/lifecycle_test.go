package lifecycle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// step is an event with its expected results.
type step struct {
	event  Event
	action Action
	state  State
	answer Answer
}

// The steps with which most cases begin.
var (
	claim = step{Requested, Claim, Claiming, Queue}
	start = step{Claimed, Start, Starting, Queue}
	serve = step{Started, Serve, Serving, Deliver}
	leave = step{Released, Remove, Absent, ReplyUnavailable}
)

func TestTable(t *testing.T) {
	remembered := Machine{Remember: true}
	for name, c := range map[string]struct {
		machine Machine
		steps   []step
	}{
		"live owner": {remembered, []step{claim, {OwnedElsewhere, Remove, Absent, ReplyMoved}}},
		"misrouted":  {remembered, []step{{Misrouted, ReleaseWanted, Releasing, Queue}, leave}},
		"ignore": {remembered, []step{claim, start,
			{Ignored, ReleaseIdle, Releasing, ReplyIgnore}, {Released, Remove, Absent, ReplyIgnore}}},
		"normal exit": {remembered, []step{claim, start, serve, {Exited, ReleaseIdle, Releasing, Queue}, leave}},
		"idle": {remembered, []step{claim, start, serve,
			{Idled, Stop, Stopping, Queue}, {Evicted, None, Stopping, Queue}, {Crashed, ReleaseIdle, Releasing, Queue}, leave}},
		"move": {Machine{}, []step{claim, start, serve,
			{Evicted, Stop, Stopping, Queue}, {Crashed, ReleaseIdle, Releasing, Queue}, leave}},
		"remembered move": {remembered, []step{claim, start, serve,
			{Evicted, Stop, Stopping, Queue}, {Crashed, ReleaseWanted, Releasing, Queue}, leave}},
		"normal exit during a move": {remembered, []step{claim, start, serve,
			{Evicted, Stop, Stopping, Queue}, {Exited, ReleaseIdle, Releasing, Queue}, leave}},
		"move during the claim": {remembered, []step{claim,
			{Evicted, None, Claiming, Queue}, {Claimed, ReleaseWanted, Releasing, Queue}, leave}},
		"move during init": {remembered, []step{claim, start,
			{Evicted, Stop, Stopping, Queue}, {Started, None, Stopping, Queue}, {Crashed, ReleaseWanted, Releasing, Queue}, leave}},
		"join": {Machine{}, []step{claim, start, serve, {Quiet, None, Serving, Deliver},
			{Misplaced, None, Serving, Deliver}, {Quiet, Stop, Stopping, Queue}, {Crashed, ReleaseIdle, Releasing, Queue}, leave}},
		"crash before the move": {remembered, []step{claim, start, serve,
			{Misplaced, None, Serving, Deliver}, {Crashed, ReleaseWanted, Releasing, Queue}, leave}},
		"exit with casts": {Machine{HasCasts: true, Progressed: true}, []step{claim, start, serve, {Exited, Claim, Claiming, Queue}, start, serve}},
		"exit with casts during a move": {Machine{HasCasts: true, Progressed: true}, []step{claim, start, serve,
			{Evicted, Stop, Stopping, Queue}, {Exited, Claim, Claiming, Queue}, start, serve, {Quiet, Stop, Stopping, Queue}}},
		"join during init": {Machine{}, []step{claim, start, {Misplaced, None, Starting, Queue}, serve, {Quiet, Stop, Stopping, Queue}}},
		"handover": {Machine{HasCasts: true, HandsOver: true}, []step{claim, start, serve,
			{Misplaced, None, Serving, Deliver}, {Quiet, Stop, Stopping, Queue}, {Crashed, ReleaseIdle, Releasing, Queue}, leave}},
		"handover during the backoff": {Machine{HasCasts: true, HandsOver: true}, []step{claim, start,
			{StartFailed, Wait, BackingOff, ReplyStartFailed}, {Misplaced, ReleaseIdle, Releasing, Queue}, leave}},
		"adoption": {Machine{HasCasts: true}, []step{claim,
			{OwnedElsewhere, Wait, BackingOff, Queue}, {Waited, Claim, Claiming, Queue}, start, serve}},
		"casts without progress": {Machine{HasCasts: true}, []step{claim, start, serve,
			{Crashed, Wait, BackingOff, Queue}, {Evicted, None, BackingOff, Queue}, {Waited, Claim, Claiming, Queue}}},
		"crash": {Machine{}, []step{claim, start, serve, {Crashed, ReleaseIdle, Releasing, Queue},
			{Released, Wait, BackingOff, Queue}, {Waited, Remove, Absent, ReplyUnavailable}}},
		"request after a crash": {Machine{}, []step{claim, start, serve, {Crashed, ReleaseIdle, Releasing, Queue},
			{Released, Wait, BackingOff, Queue}, {Requested, None, BackingOff, Queue}, {Waited, Claim, Claiming, Queue}}},
		"request before a crash": {Machine{}, []step{claim, start, serve, {Requested, None, Serving, Deliver},
			{Crashed, ReleaseIdle, Releasing, Queue}, {Released, Wait, BackingOff, Queue}, {Waited, Remove, Absent, ReplyUnavailable}}},
		"remembered failed init": {remembered, []step{claim, start, {StartFailed, ReleaseWanted, Releasing, ReplyStartFailed},
			{Released, Wait, BackingOff, ReplyStartFailed}, {Waited, Claim, Claiming, Queue}}},
		"move during the backoff": {remembered, []step{claim, {StartFailed, ReleaseWanted, Releasing, ReplyStartFailed},
			{Released, Wait, BackingOff, ReplyStartFailed}, {Evicted, Remove, Absent, ReplyUnavailable}}},
		"crash in a request": {Machine{Progressed: true}, []step{claim, start, serve, {Crashed, ReleaseIdle, Releasing, Queue}, leave}},
		"request after a crash in a request": {Machine{Progressed: true}, []step{claim, start, serve,
			{Crashed, ReleaseIdle, Releasing, Queue}, {Requested, None, Releasing, Queue}, {Released, Claim, Claiming, Queue}}},
		"delete": {remembered, []step{claim, start, serve,
			{Dismissed, Stop, Stopping, Queue}, {Crashed, Dismiss, Releasing, Queue}, leave}},
		"delete without init": {remembered, []step{{Dismissed, Claim, Claiming, Queue}, {Claimed, Dismiss, Releasing, Queue}, leave}},
		"delete after a failed init": {remembered, []step{claim, start, {StartFailed, ReleaseWanted, Releasing, ReplyStartFailed},
			{Released, Wait, BackingOff, ReplyStartFailed}, {Dismissed, Claim, Claiming, Queue}, {Claimed, Dismiss, Releasing, Queue}, leave}},
		"failed singleton": {Machine{Once: true}, []step{claim, start,
			{StartFailed, ReleaseIdle, Releasing, ReplyStartFailed}, {Released, Remove, Absent, ReplyStartFailed}}},
		"loss during the claim": {remembered, []step{claim,
			{KeyLost, Remove, Absent, ReplyUnavailable}, {Claimed, None, Absent, ReplyUnavailable}}},
		"loss during init": {remembered, []step{claim, start, {KeyLost, Abort, Lost, ReplyUnavailable},
			{Started, None, Lost, ReplyUnavailable}, {Crashed, Remove, Absent, ReplyUnavailable}}},
	} {
		t.Run(name, func(t *testing.T) {
			for i, want := range c.steps {
				action := c.machine.Step(want.event, 0)
				require.Equal(t, want, step{want.event, action, c.machine.State(), c.machine.Answer()}, "step %d", i)
			}
		})
	}
}

func TestBackoffDoublesUntilAnInstanceHasRunLong(t *testing.T) {
	m, now := Machine{Remember: true}, time.Duration(0)
	m.Step(Requested, now)
	fail := func(e Event, after time.Duration) time.Duration {
		m.Step(Claimed, now)
		now += after
		m.Step(e, now)
		require.Equal(t, Wait, m.Step(Released, now))
		m.Step(Waited, now)
		return m.Delay()
	}
	for _, ms := range []time.Duration{100, 200, 400, 800, 1600, 3200, 5000, 5000} {
		require.Equal(t, ms*time.Millisecond, fail(Crashed, time.Second))
	}
	require.Equal(t, MaxDelay, fail(StartFailed, time.Minute))
	require.Equal(t, MinDelay, fail(Crashed, MaxDelay))
}

// world is a Machine with what its host has done so far.
type world struct {
	Machine
	// pending is the action whose result is outstanding. Start stays pending until the instance is
	// gone.
	pending                       Action
	started, owns, lost, finished bool
}

// events returns the events that the host can report.
func (w world) events() []Event {
	events := []Event{Requested, Evicted, Misplaced, Quiet, KeyLost, Dismissed}
	switch {
	case w.pending == Claim:
		return append(events, Claimed, OwnedElsewhere, StartFailed)
	case w.pending == Start && w.started:
		return append(events, Idled, Exited, Crashed)
	case w.pending == Start:
		return append(events, Started, Ignored, StartFailed)
	case w.pending == Wait:
		return append(events, Waited)
	}
	return append(events, Released)
}

// after applies an event, and checks the invariants.
func (w world) after(t *testing.T, e Event) world {
	switch e {
	case Claimed, Released:
		w.owns, w.pending = e == Claimed, None
	case Started:
		w.started, w.HasCasts = true, false
	case KeyLost:
		w.lost = true
	case OwnedElsewhere:
		w.pending, w.owns = None, false
	case Ignored:
		w.pending, w.HasCasts = None, false
	case StartFailed, Exited, Crashed, Waited:
		w.started, w.pending = false, None
	}
	hasCasts := w.HasCasts
	a := w.Step(e, 0)
	if a != None && w.pending == Wait {
		w.pending = None // the action stops the timer
	}
	handsOver := w.evicted && w.HandsOver
	mustLeave := w.evicted && (!hasCasts || handsOver)
	switch a {
	case Dismiss:
		require.True(t, w.pending == None && w.owns && !w.lost, "a dismissal without the record: %+v", w)
		require.False(t, hasCasts && w.Progressed && !handsOver, "a dismissal before the casts: %+v", w)
		w.pending, w.HasCasts = a, false
	case Claim, Start, ReleaseIdle, ReleaseWanted, Wait:
		require.Equal(t, None, w.pending, "two actions at a time: %+v", w)
		require.False(t, w.lost, "an action without the host key: %+v", w)
		releases := a == ReleaseIdle || a == ReleaseWanted
		require.False(t, mustLeave && !releases, "it stays after its eviction: %+v", w)
		require.False(t, hasCasts && releases && !handsOver, "a release with casts: %+v", w)
		require.False(t, a == Start && !w.owns, "a start without a claim: %+v", w)
		w.pending, w.HasCasts = a, hasCasts && !releases
	case Remove:
		require.NotEqual(t, Start, w.pending, "the instance remains: %+v", w)
		require.True(t, w.lost || !w.owns, "the record is not released: %+v", w)
		require.False(t, hasCasts && !w.lost, "casts remain: %+v", w)
		require.NotEqual(t, Queue, w.Answer(), "requests remain: %+v", w)
		w.finished = true
	}
	require.False(t, w.dismissed && (w.state == Serving || w.state == BackingOff), "a dismissal waits: %+v", w)
	require.True(t, w.finished || w.pending != None, "stuck: %+v", w)
	require.False(t, w.Answer() == Deliver && (!w.started || w.lost), "a delivery without an instance: %+v", w)
	return w
}

func TestInvariantsHoldInEveryOrderOfEvents(t *testing.T) {
	var queue []world
	for _, m := range []Machine{{}, {Remember: true}, {Once: true}, {Progressed: true}, {Remember: true, Progressed: true}, {HandsOver: true}} {
		queue = append(queue, world{Machine: m}.after(t, Requested), world{Machine: m}.after(t, Misrouted), world{Machine: m}.after(t, Dismissed))
	}
	seen, states := make(map[world]bool), make(map[State]bool)
	for ; len(queue) > 0; queue = queue[1:] {
		w := queue[0]
		states[w.state] = true
		if seen[w] || w.finished {
			continue
		}
		seen[w] = true
		for _, e := range w.events() {
			queue = append(queue, w.after(t, e))
		}
		if adopter := w; w.CanAdopt() && w.pending != Start && !w.Once {
			adopter.HasCasts, adopter.Progressed = true, false
			queue = append(queue, adopter.after(t, Requested))
		}
		if w.started && !w.Once { // the instance may leave casts
			w.HasCasts = true
			for _, w.Progressed = range []bool{true, false} {
				queue = append(queue, w.after(t, Exited), w.after(t, Crashed))
			}
		}
	}
	require.Len(t, states, int(Lost)+1)
}
