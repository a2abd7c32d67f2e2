package entities

import (
	"fmt"
	"regexp"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// alarmScenarios set, change and fail the alarms of entities that stay on their host.
var alarmScenarios = []scenario{
	{"alarm: fires", alarmFires},
	{"alarm: postpone", postponedAlarm},
	{"alarm: advance", advancedAlarm},
	{"alarm: cancel and erase", canceledAlarm},
	{"alarm: changed while queued", alarmChangedWhileQueued},
	{"alarm: set in callback", alarmSetInCallback},
	{"alarm: set in init", alarmSetInInit},
	{"alarm: error", alarmRepeatsAfter(alarmFails)},
	{"alarm: crash", alarmRepeatsAfter(alarmCrashes)},
	{"alarm: failing init", alarmRepeatsAfter(initFails)},
	{"alarm: ignoring init", alarmRepeatsAfter(initIgnores)},
	{"alarm: refused save", refusedSaveOfAlarmIsExplained},
	{"alarm: requests behind crash", requestsOutliveCrashedAlarm},
	{"alarm: stale instance", staleInstanceDoesNotFire},
	{"alarm: stop and fire", stopAndFire},
	{"alarm: packed records", recordAndHintArePacked},
}

// A plain save keeps the alarm. A time in the past, even before 1970, is due at once.
func alarmFires(s *scene) {
	s.begin(options{alarms: true}, s.a)
	for _, at := range []int64{after(time.Second), after(-time.Hour), -1} {
		id := s.id(s.a)
		s.setAlarmThen(id, at, "add,alarm").returns(fmt.Sprintf("{ok,%d}", max(at, 1)))
		s.awaitFired(s.a, id, at, 2)
		s.call(id, "alarm").returns("{ok,none}")
		require.Equal(s, 1, s.a.passes(inInit, id))
	}
	s.awaitHints()
	now := time.UnixMilli(int64(s.call(s.id(s.a), "now").number()))
	require.WithinDuration(s, time.Now(), now, time.Hour, "the host has used its own clock")
}

// The hint of an alarm that is due soon is replaced at once, and a later one when it is due.
func postponedAlarm(s *scene) {
	s.begin(options{alarms: true}, s.a)
	near, far, distant := s.id(s.a), s.id(s.a), s.id(s.a)
	at, nextHour := after(afterSleep+soon), after(time.Hour)
	s.setAlarmThen(far, after(afterSleep), fmt.Sprintf("{alarm,%d}", at)).returns("{ok,ok}")
	s.setAlarmThen(distant, after(afterSleep), fmt.Sprintf("{alarm,%d}", nextHour)).returns("{ok,ok}")
	s.setAlarmThen(near, after(soon), fmt.Sprintf("{alarm,%d}", at)).returns("{ok,ok}")
	s.awaitFired(s.a, near, at, 1)
	s.awaitFired(s.a, far, at, 1)
	s.awaitHints(nextHour)
	require.Empty(s, s.a.firings(distant))

	// A stop moves the hint too, so that the entity is not started for nothing.
	nextDay := after(24 * time.Hour)
	s.setAlarm(distant, nextDay)
	require.Equal(s, nextHour, s.record(distant).Alarm.Wake)
	s.call(distant, "stop").returns("{ok,ok}")
	s.awaitHints(nextDay)
}

// Each start for the alarm postpones it, so an instance that stopped as idle would never see it.
func alarmSetInInit(s *scene) {
	s.begin(options{alarms: true, idle: brief}, s.a)
	await(s, "the warning", true, func() bool { // a stalled host may miss the idle time
		id := s.id(s.a)
		s.setAlarmThen(id, after(initAlarmDelay), "stop").returns("{ok,ok}")
		s.a.set(initSetsAlarm, id, true)
		s.awaitPasses(s.a, inAlarm, id, 1)
		s.awaitRecord(id, "{idle,1}")
		return s.a.hasLogged("postponed the alarm")
	})
}

// The second instance deletes a hint that it has not put.
func advancedAlarm(s *scene) {
	s.begin(options{alarms: true}, s.a)
	id := s.id(s.a)
	s.setAlarmThen(id, after(24*time.Hour), "stop").returns("{ok,ok}")
	s.setAlarm(id, after(time.Hour))
	at := after(soon)
	s.setAlarm(id, at)
	s.awaitFired(s.a, id, at, 1)
	s.awaitHints()
}

func canceledAlarm(s *scene) {
	s.begin(options{alarms: true}, s.a)
	records := make(map[string]string)
	for cancel, record := range map[string]string{"{alarm,cancel}": "{idle,0}", "erase": "none"} {
		for _, delay := range []time.Duration{soon, time.Hour} {
			id := s.id(s.a)
			s.setAlarmThen(id, after(delay), cancel+",alarm").returns("{ok,none}")
			records[id] = record
		}
	}
	s.awaitPoll(s.a, after(soon))
	for id, record := range records {
		s.call(id, "stop").returns("{ok,ok}")
		s.awaitRecord(id, record)
		require.Empty(s, s.a.firings(id))
	}
	s.awaitHints()
}

// The alarm becomes due during the request that then changes it.
func alarmChangedWhileQueued(s *scene) {
	s.begin(options{alarms: true}, s.a)
	nextHour := after(time.Hour)
	changes := make(map[string]pending)
	for _, change := range []string{"{alarm,cancel}", "erase", fmt.Sprintf("{alarm,%d}", nextHour)} {
		id := s.id(s.a)
		s.a.set(held, id, true)
		changes[id] = s.setAlarmThen(id, after(0), "{held,"+change+"}")
		s.awaitPasses(s.a, held, id, 1)
	}
	s.awaitPoll(s.a, after(soon))
	for id, change := range changes {
		s.a.set(held, id, false)
		change.returns("{ok,ok}")
		s.call(id, "get").returns("{ok,0}")
		require.Empty(s, s.a.firings(id))
	}
	s.awaitHints(nextHour)
}

// The new alarm has the same time as the one that the callback ends.
func alarmSetInCallback(s *scene) {
	s.begin(options{alarms: true}, s.a)
	id, at := s.id(s.a), after(soon)
	s.a.set(alarmRepeats, id, true)
	s.setAlarm(id, at)
	s.awaitFired(s.a, id, at, 3)
	s.awaitHints()
}

// alarmRepeatsAfter returns a scenario in which an alarm fails twice, and then succeeds.
func alarmRepeatsAfter(failure point) func(*scene) {
	return func(s *scene) {
		s.begin(options{alarms: true}, s.a)
		id := s.id(s.a)
		s.call(id, "get").returns("{ok,0}")
		s.a.set(failure, id, true)
		at := after(0)
		s.setAlarmThen(id, at, "stop").returns("{ok,ok}")
		var alarm entitykey.Alarm
		expect.Eventually(s, "two failures", func() (bool, any) {
			alarm = s.record(id).Alarm
			return alarm.Failures >= 2, alarm
		})
		s.a.set(failure, id, false)
		require.Equal(s, at, alarm.At)
		require.Greater(s, alarm.Wake, at+750, "the second delay is at least 1 s, by an estimated clock")
		s.awaitFired(s.a, id, at, 1)
		firings := s.a.firings(id)
		require.GreaterOrEqual(s, firings[len(firings)-1], alarm.Wake)
		s.awaitHints()
	}
}

// Each note enlarges the state, until the store refuses it. That of the alarm is longer still.
func refusedSaveOfAlarmIsExplained(s *scene) {
	s.begin(options{actor: ledger, alarms: true}, s.a)
	id, grow := s.id(s.a), action{StateBytes: storeLimits.Value - 150}
	s.act(id, action{Alarm: after(time.Hour)}).returns(noted(1))
	for notes := 2; s.act(id, grow).result() == noted(notes); {
		notes++
	}
	s.do(opFire, id).result()
	s.awaitAlarmError(id, "too.large")
}

// awaitAlarmError waits until the hint of an alarm has an error that matches a regular expression.
func (s *scene) awaitAlarmError(id, pattern string) {
	s.Helper()
	expect.Eventually(s, "an error that matches "+pattern, func() (bool, any) {
		hint, _ := s.store.Get(apptest.Context(s), s.record(id).Alarm.Hint(id).Key(etf.Atom(s.kind))) // it may just be replaced
		failure, _ := entitykey.ParseHintValue(hint.Raw)
		return regexp.MustCompile(pattern).MatchString(failure.Error), failure
	})
}

func requestsOutliveCrashedAlarm(s *scene) {
	s.begin(options{alarms: true}, s.a)
	id := s.id(s.a)
	s.a.set(inAlarm, id, true)
	s.a.set(alarmCrashes, id, true)
	s.setAlarm(id, after(0))
	s.awaitPasses(s.a, inAlarm, id, 1)
	s.cast(id, "add").returns("ok")
	queued := s.call(id, "add")
	s.start(id).result() // the call has most likely arrived by now
	s.a.set(inAlarm, id, false)
	queued.returns("{ok,2}")
	require.NotZero(s, s.record(id).Alarm.Failures)
	s.setAlarm(id, after(time.Hour))
	require.Zero(s, s.record(id).Alarm.Failures)
}

// The record changes as if a successor had canceled the alarm during a pause of the instance.
func staleInstanceDoesNotFire(s *scene) {
	s.begin(options{alarms: true}, s.a)
	id := s.id(s.a)
	s.a.set(held, id, true)
	paused := s.setAlarmThen(id, after(0), "{held,get}")
	s.awaitPasses(s.a, held, id, 1)
	s.restore(map[string]string{id: "{idle,7}"})
	s.a.set(held, id, false)
	paused.returns("{ok,0}")
	s.awaitRunning(s.a, 0)
	s.call(id, "get").returns("{ok,7}")
	require.Empty(s, s.a.firings(id))
	s.awaitHints()
}

// Both operations return when the record has their result.
func stopAndFire(s *scene) {
	s.begin(options{alarms: true, remember: true}, s.a)
	id, at := s.id(s.a), after(time.Hour)
	s.do(opStop, id).returns("ok")
	require.Zero(s, s.a.passes(inInit, id))
	s.do(opFire, id).returns("{error,no_alarm}")
	s.setAlarm(id, at)
	s.cast(id, "bump").returns("ok")
	s.do(opStop, id).returns("ok")
	require.True(s, s.record(id).Idle)
	s.awaitHints(at)

	for failure, want := range map[point]string{alarmFails: "{error,failed}", alarmCrashes: indeterminate} {
		s.a.set(failure, id, true)
		s.do(opFire, id).returns(want)
		s.a.set(failure, id, false)
		require.GreaterOrEqual(s, s.record(id).Alarm.Wake, at)
	}
	s.do(opFire, id).returns("ok")
	require.Zero(s, s.record(id).Alarm)
	s.do(opStop, id).returns("ok")
	s.awaitRecord(id, "{idle,2}")
	s.awaitHints()
}
