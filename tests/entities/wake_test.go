package entities

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// wakeScenarios show that an alarm outlives the instance that has set it. failureScenarios do so
// for a partition and a kill.
var wakeScenarios = []scenario{
	{"wake: idle", alarmAfterIdleStop},
	{"wake: exit", alarmAfterExit},
	{"wake: join", alarmAfterJoin},
	{"wake: drain", alarmAfterDrain},
	{"wake: no handler", alarmWaitsForHandler},
	{"wake: restore", restoreWithoutHints},
	{"wake: restore under instance", restoreUnderInstance},
}

// An entity has no process until its alarm is almost due, and stops again afterwards.
func alarmAfterIdleStop(s *scene) {
	s.begin(options{alarms: true, idle: time.Millisecond}, s.a)
	distant, nextHour := s.id(s.a), after(time.Hour)
	s.setAlarm(distant, nextHour)
	s.awaitRunning(s.a, 0)
	// On a loaded machine the alarm may be almost due when it is saved.
	delay := afterSleep
	expect.Eventually(s, "an entity that stops before its alarm", func() bool {
		id, at := s.id(s.a), after(delay)
		delay *= 2
		s.setAlarm(id, at)
		s.awaitFired(s.a, id, at, 1)
		s.awaitRecord(id, "{idle,1}")
		return s.a.passes(inInit, id) == 2
	})
	require.Equal(s, 1, s.a.passes(inInit, distant))
	s.awaitHints(nextHour)
}

func alarmAfterExit(s *scene) {
	s.begin(options{alarms: true}, s.a)
	stopped, crashed, at := s.id(s.a), s.id(s.a), after(afterSleep)
	s.setAlarmThen(stopped, at, "stop").returns("{ok,ok}")
	s.setAlarmThen(crashed, at, "crash").returns(indeterminate)
	s.awaitFiredOn(s.a, alarmTimes{stopped: at, crashed: at})
}

// alarmTimes has the time of each entity's alarm.
type alarmTimes map[string]int64

// setAlarmsForSuccessor sets the alarms of a running and a stopped entity with a home. They fail on
// a, so they are pending until another node has them, however slow the machine is.
func (s *scene) setAlarmsForSuccessor(home driver) alarmTimes {
	s.Helper()
	alarms := make(alarmTimes)
	for _, next := range []string{"ok", "stop"} {
		id := s.id(home)
		s.a.set(alarmFails, id, true)
		alarms[id] = after(2 * time.Second)
		s.setAlarmThen(id, alarms[id], next).returns("{ok,ok}")
	}
	return alarms
}

// awaitFiredOn waits until each alarm has succeeded once, on d, and no hint is left.
func (s *scene) awaitFiredOn(d driver, alarms alarmTimes) {
	s.Helper()
	for id, at := range alarms {
		s.awaitFired(d, id, at, 1)
	}
	s.awaitHints()
}

// beginAlarmsOnFailingHost starts a second kind, whose entities only their alarms can restart. One
// callback is in progress on a, and never returns.
func (s *scene) beginAlarmsOnFailingHost() (*scene, alarmTimes) {
	s.Helper()
	other := s.otherKind("alarms")
	other.begin(options{alarms: true, shutdown: time.Second}, s.b)
	other.options.impatient = s.options.impatient
	other.join(s.a)
	alarms, id := other.setAlarmsForSuccessor(s.a), other.id(s.a)
	s.a.set(inAlarm, id, true)
	alarms[id] = after(0)
	other.setAlarm(id, alarms[id])
	other.awaitPasses(s.a, inAlarm, id, 1)
	return other, alarms
}

func alarmAfterJoin(s *scene) {
	s.begin(options{alarms: true}, s.a)
	alarms := s.setAlarmsForSuccessor(s.b)
	s.join(s.b)
	s.awaitFiredOn(s.b, alarms)
}

func alarmAfterDrain(s *scene) {
	s.begin(options{alarms: true}, s.a, s.b)
	alarms := s.setAlarmsForSuccessor(s.a)
	s.drain(s.a)
	s.awaitFiredOn(s.b, alarms)
}

// sleepingRecord returns a record with the count 7 and an alarm, as in a backup.
func sleepingRecord(at int64) string { return fmt.Sprintf("{idle,7,#{alarm => {%d,%[1]d,1}}}", at) }

// A host without a handler keeps an overdue alarm in its saves.
func alarmWaitsForHandler(s *scene) {
	s.begin(options{}, s.a)
	id, at := s.id(s.b), after(-time.Hour)
	s.restore(map[string]string{id: sleepingRecord(at)})
	s.call(id, "add").returns("{ok,8}")
	s.options.alarms = true
	s.join(s.b)
	s.awaitFired(s.b, id, at, 9)
	require.Empty(s, s.a.firings(id))
}

// One host repairs the index for both.
func restoreWithoutHints(s *scene) {
	s.begin(options{alarms: true, remember: true}, s.a, s.b)
	for _, d := range s.serving {
		s.awaitIndex(entitykey.Complete)
		overdue, coming, wanted, idle := s.id(d), s.id(d), s.id(d), s.id(d)
		past, at := after(-time.Hour), after(soon)
		s.restore(map[string]string{overdue: sleepingRecord(past), coming: sleepingRecord(at),
			wanted: "{wanted,7}", idle: "{idle,7}"})
		s.awaitFired(d, overdue, past, 8)
		s.awaitFired(d, coming, at, 8)
		s.awaitPasses(d, inInit, wanted, 1)
		require.Zero(s, d.passes(inInit, idle))
		for _, id := range []string{overdue, coming, wanted} {
			s.call(id, "stop").returns("{ok,ok}")
		}
	}
	s.awaitHints()
}

// The running instances have no alarm, or a later one.
func restoreUnderInstance(s *scene) {
	s.begin(options{alarms: true}, s.a)
	plain, alarmed := s.id(s.a), s.id(s.a)
	s.call(plain, "bump").returns("{ok,1}")
	s.setAlarm(alarmed, after(time.Hour))
	at := after(soon)
	s.restore(map[string]string{plain: sleepingRecord(at), alarmed: sleepingRecord(at)})
	s.awaitFired(s.a, plain, at, 8)
	s.awaitFired(s.a, alarmed, at, 8)
}

func TestAlarmsSurviveRestartOfAllNodes(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for name, start := range map[string]runtime{"Go": golang, "Erlang": erlangDayAhead} {
		t.Run(name, func(t *testing.T) {
			if name != "Go" {
				beam.Need(t, beam.Erlang)
			}
			t.Parallel()
			store := startStoreIn(t, t.TempDir())
			startHost := func(name string) *scene {
				d := start(t, store, name, 1)
				d.host("restarted", options{alarms: true, shutdown: expect.Timeout})
				return &scene{T: t, a: d, b: d, caller: d, store: store.Store(0), kind: "restarted"}
			}
			s := startHost("before")
			alarms := s.setAlarmsForSuccessor(s.a)
			s.a.kill()
			store.Restart(0, 1, 2)
			s = startHost("after")
			s.awaitFiredOn(s.a, alarms)
		})
	}
}
