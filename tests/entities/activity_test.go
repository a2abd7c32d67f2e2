package entities

import (
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// activityScenarios cover what a host reports about its kind.
var activityScenarios = []scenario{
	{"activity: counts", activityCountsRequests},
	{"stranded: alarm", strandedAlarms},
	{"stranded: remembered", strandedAfterRollback},
	{"stranded: no alarm handler", strandedWithoutHandler},
}

// activity returns the reply of a host to that request from the caller.
func (s *scene) activity(host driver) (a status.KindActivity) {
	s.Helper()
	result := s.send(s.caller, s.request(opPlainCall, host.name(), "activity")).result()
	require.Regexp(s, "^{ok,", result)
	reply, err := term.Parse(result)
	require.NoError(s, err)
	require.NoError(s, entity.Decode(reply.(etf.Tuple)[1], &a), result)
	return a
}

func (s *scene) awaitCallbackAge(host driver, age time.Duration) (a status.KindActivity) {
	s.Helper()
	expect.Eventually(s, fmt.Sprint("a callback has run for ", age), func() (bool, any) {
		a = s.activity(host)
		return a.OldestMs >= age.Milliseconds(), a
	})
	return a
}

func (s *scene) awaitStranded(host driver, n int64) {
	s.Helper()
	await(s, "the stranded entities on "+host.name(), n, func() int64 { return s.activity(host).Stranded })
}

func (s *scene) awaitLog(d driver, pattern string) {
	s.Helper()
	expect.Eventually(s, d.name()+" logs "+pattern, func() bool { return d.hasLogged(pattern) })
}

func activityCountsRequests(s *scene) {
	s.begin(options{alarms: true}, s.a)
	id, broken := s.id(s.a), s.id(s.a)
	s.call(id, "{error,sold_out}").returns("{ok,{error,sold_out}}")
	s.call(id, "{error,{failed,down}}").returns("{ok,{error,{failed,down}}}")
	s.call(id, "crash").returns("{error,indeterminate}")
	s.cast(id, "crash").returns("ok")
	s.cast(id, "add").returns("ok")
	s.setAlarm(id, after(time.Hour))
	s.do(opFire, id).returns("ok")
	await(s, "the activity", "1 running, 7 requests, 3 failures", func() string {
		a := s.activity(s.a)
		return fmt.Sprintf("%d running, %d requests, %d failures", a.Running, a.Requests, a.Failures)
	})
	require.Zero(s, s.activity(s.caller).Requests)

	s.a.set(initFails, broken, true)
	require.Contains(s, s.call(broken, "add").result(), "start_failed")
	require.Greater(s, s.activity(s.a).Failures, uint64(3))
}

// An alarm counts from its time, also if that is long ago, until its record is deleted or it fires.
func strandedAlarms(s *scene) {
	s.begin(options{alarms: true, version: olderVersion}, s.a)
	record := func(at int64) string { return fmt.Sprintf("{idle,7,#{alarm => {%d,%[1]d,1},version => 12}}", at) }
	overdue, deleted, at := s.id(s.a), s.id(s.a), after(-time.Hour)
	s.restore(map[string]string{overdue: record(at), deleted: record(after(0)), s.id(s.a): record(after(time.Hour))})
	s.awaitStranded(s.a, 2)
	s.awaitLog(s.a, "no host can run entities that are due.*"+s.kind+`-\d.*version.12`)
	s.erase(s.recordKey(deleted))
	s.awaitStranded(s.a, 1)
	s.awaitPoll(s.a, after(0))
	require.EqualValues(s, 1, s.activity(s.a).Stranded)

	s.joinWithVersion(s.b, newerVersion)
	s.awaitFired(s.b, overdue, at, 8)
	s.awaitStranded(s.a, 0)
}

func strandedAfterRollback(s *scene) {
	s.begin(options{remember: true, version: olderVersion}, s.a)
	s.joinWithVersion(s.b, newerVersion)
	s.call(s.id(s.b), "add").returns("{ok,1}")
	s.call(s.id(s.b), "get").returns("{ok,0}") // without a save, it can run on any version
	s.drain(s.b)
	s.awaitRunning(s.a, 1)
	s.awaitStranded(s.a, 1)
	s.joinWithVersion(s.b, newerVersion)
	s.awaitRunning(s.b, 2)
	s.awaitStranded(s.a, 0)
}

// The version keeps the first host from firing the alarm, for which it puts the hint.
func strandedWithoutHandler(s *scene) {
	s.begin(options{alarms: true, version: olderVersion}, s.a)
	id, at := s.id(s.a), after(-time.Hour)
	s.restore(map[string]string{id: fmt.Sprintf("{idle,7,#{alarm => {%d,%[1]d,1},version => 12}}", at)})
	s.awaitStranded(s.a, 1)
	s.drain(s.a)

	s.options.alarms = false
	s.joinWithVersion(s.b, newerVersion)
	s.awaitStranded(s.b, 1)
	s.awaitLog(s.b, s.kind+".*deploy the alarm handler")

	s.options.alarms = true
	s.join(s.a)
	s.awaitFired(s.a, id, at, 8)
	s.awaitStranded(s.b, 0)
}
