package entities

import (
	"fmt"
	"regexp"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// stuckScenarios have callbacks that do not return.
var stuckScenarios = []scenario{
	{"stuck: reported", stuckCallbackIsReported},
	{"stuck: delete in a cast", deleteSparesCast},
	{"stuck: delete behind a call and a cast", deleteSparesCastBehindCall},
	{"stuck: delete with a deadline", deleteEndsCastOfKindWithDeadline},
	{"stuck: forced delete", forcedDeleteEndsCast},
	{"stuck: forced gen_server delete", forcedPlainDeleteEndsCast},
	{"stuck: delete in a call", deleteEndsCall},
	{"stuck: delete in init", deleteEndsInit},
	{"stuck: delete in terminate", deleteEndsTerminate},
	{"stuck: patient delete", patientDeleteWaits},
	{"stuck: expired delete", expiredDeleteEndsNothing},
	{"deadline: cast", deadlineEndsCast},
	{"deadline: alarm", deadlineEndsAlarm},
	{"deadline: call", deadlineSparesCall},
}

// briefLimit is a shutdown time, a deadline or a timeout that a stuck callback soon exceeds.
const briefLimit = 300 * time.Millisecond

// urgentTimeout is the longest timeout with which a delete does not wait for a long callback.
const urgentTimeout = 2 * time.Second

// try returns the result of a request that may time out.
func (s *scene) try(from driver, op operation, id string, timeout time.Duration) string {
	r := s.request(op, id, "get")
	r.timeout = timeout
	return s.send(from, r).result()
}

// awaitCause waits until a call fails with a long callback as its cause.
func (s *scene) awaitCause(from driver, id, method string) {
	s.Helper()
	cause := regexp.MustCompile(fmt.Sprintf(`{unavailable,{long_callback,<<%q>>,\d{4,}}}|callback %[1]q has been running`, method))
	expect.Eventually(s, "the cause "+method+" on "+from.name(), func() (bool, any) {
		result := s.try(from, opCause, id, briefLimit)
		return cause.MatchString(result), result
	})
}

// awaitUnavailable repeats a call, which is indeterminate if its refusal arrives late.
func (s *scene) awaitUnavailable(from driver, id string) {
	s.Helper()
	await(s, "a call from "+from.name(), "{error,unavailable}", func() string { return s.try(from, opCall, id, briefLimit) })
}

// deleteUrgently deletes an entity with a timeout that leaves no time to wait for a callback.
func (s *scene) deleteUrgently(op operation, id string) {
	s.Helper()
	await(s, "the delete", "ok", func() string { return s.try(s.caller, op, id, urgentTimeout) })
	s.requireNoRecord(id)
}

// deleteInVain waits until an urgent delete has timed out behind a long callback.
func (s *scene) deleteInVain(id string) {
	s.Helper()
	s.awaitCallbackAge(s.a, briefLimit)
	await(s, "the delete", "{error,indeterminate}", func() string { return s.try(s.caller, opDelete, id, urgentTimeout) })
}

// awaitDeleted waits until a delete that has timed out takes effect.
func (s *scene) awaitDeleted(id string) {
	s.Helper()
	await(s, "the count", "{ok,0}", func() string { return s.call(id, "get").result() })
}

func stuckCallbackIsReported(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.castBehindHold(id, "add")
	for _, from := range []driver{s.caller, s.a} {
		s.awaitCause(from, id, "held")
		s.awaitUnavailable(from, id)
	}
	activity := s.awaitCallbackAge(s.a, time.Second)
	require.Equal(s, []string{id, "held"}, []string{string(activity.OldestID), string(activity.OldestMethod)})
	s.awaitLog(s.a, "callback is still running.*"+id+".*held")

	s.a.set(held, id, false)
	s.call(id, "get").returns("{ok,1}")
	await(s, "the age of the oldest callback", 0, func() int64 { return s.activity(s.a).OldestMs })
}

func deleteSparesCast(s *scene) {
	s.begin(options{shutdown: briefLimit}, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	s.a.set(held, id, true)
	s.cast(id, "{each,[{held,add},{held,add}]}").returns("ok")
	s.awaitPasses(s.a, held, id, 1)
	s.deleteInVain(id)
	if _, logsAdvice := s.caller.(*erlangDriver); logsAdvice { // a Go caller has it in the error
		s.awaitLog(s.caller, id+".*force => true")
	}
	s.a.set(held, id, false)
	s.awaitDeleted(id)
	require.Equal(s, 2, s.a.passes(held, id))
}

func deleteSparesCastBehindCall(s *scene) {
	s.begin(options{shutdown: briefLimit}, s.a)
	id := s.id(s.a)
	s.a.set(held, id, true)
	call := s.call(id, "{held,add}")
	s.awaitPasses(s.a, held, id, 1)
	s.cast(id, "{held,add}").returns("ok")
	s.deleteInVain(id)
	s.a.set(held, id, false)
	call.returns("{ok,1}")
	s.awaitDeleted(id)
	require.Equal(s, 2, s.a.passes(held, id))
}

func deleteEndsCastOfKindWithDeadline(s *scene) {
	s.begin(options{shutdown: briefLimit, deadline: time.Hour}, s.a)
	id := s.id(s.a)
	s.castBehindHold(id, "{held,add}")
	defer s.a.set(held, id, false)
	s.deleteUrgently(opDelete, id)
	require.Equal(s, 1, s.a.passes(held, id))
}

// An earlier delete without the option still waits.
func forcedDeleteEndsCast(s *scene) {
	s.begin(options{shutdown: briefLimit, remember: true}, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	s.castBehindHold(id, "{held,add}", "add")
	defer s.a.set(held, id, false)
	s.deleteInVain(id)
	s.deleteUrgently(opForceDelete, id)
	s.awaitLog(s.a, "2 acknowledged casts.*"+id+"|casts are lost.*"+id+".*casts=2")
	s.call(id, "get").returns("{ok,0}")
	require.Equal(s, 1, s.a.passes(held, id))
}

func forcedPlainDeleteEndsCast(s *scene) {
	s.begin(options{shutdown: briefLimit}, s.a)
	id := s.id(s.a)
	s.castBehindHold(id, "{held,add}")
	defer s.a.set(held, id, false)
	deleteWith := func(options string) string {
		return s.send(s.a, s.request(opPlainCall, s.caller.name(), fmt.Sprintf("{delete,<<%q>>,%s}", id, options))).result()
	}
	for _, malformed := range []string{"force", "#{force => 1}", "#{force => true, other => true}"} {
		require.Equal(s, "{error,bad_request}", deleteWith(malformed), malformed)
	}
	await(s, "the delete", "ok", func() string { return deleteWith("#{force => true}") })
	require.Equal(s, 1, s.a.passes(held, id))
	require.Equal(s, "ok", deleteWith("#{}"))
}

// A cast that the instance has finished does not protect a later callback.
func deleteEndsCall(s *scene) {
	s.begin(options{shutdown: briefLimit}, s.a)
	id := s.id(s.a)
	s.cast(id, "add").returns("ok")
	s.a.set(held, id, true)
	defer s.a.set(held, id, false)
	call := s.call(id, "{held,add}")
	s.awaitPasses(s.a, held, id, 1)
	s.deleteUrgently(opDelete, id)
	call.returns("{error,indeterminate}")
}

func deleteEndsInit(s *scene) {
	s.begin(options{shutdown: briefLimit}, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	s.do(opStop, id).returns("ok")
	s.a.set(inInit, id, true)
	s.awaitCause(s.caller, id, "init")
	s.deleteUrgently(opDelete, id)
	s.a.set(inInit, id, false)
	s.call(id, "get").returns("{ok,0}")
}

func deleteEndsTerminate(s *scene) {
	s.begin(options{shutdown: briefLimit}, s.a)
	id := s.id(s.a)
	s.call(id, "{each,[add,bump]}").returns("{ok,2}")
	s.a.set(inTerminate, id, true)
	stopped := s.do(opStop, id)
	s.awaitCause(s.caller, id, "terminate")
	s.deleteUrgently(opDelete, id)
	stopped.returns("ok")
	s.a.set(inTerminate, id, false)
	s.call(id, "get").returns("{ok,0}")
}

func patientDeleteWaits(s *scene) {
	s.begin(options{shutdown: briefLimit}, s.a)
	id := s.id(s.a)
	s.castBehindHold(id, "{held,add}")
	deleted := s.do(opDelete, id)
	s.awaitCallbackAge(s.a, 4*briefLimit)
	s.a.set(held, id, false)
	deleted.returns("ok")
	require.Equal(s, 2, s.a.passes(held, id))
}

// The delete has no time left when it arrives. It still takes effect after the casts.
func expiredDeleteEndsNothing(s *scene) {
	s.begin(options{shutdown: briefLimit}, s.a)
	id := s.id(s.a)
	s.castBehindHold(id, "{held,add}")
	deleted := s.send(s.caller, s.request(opPlainCall, s.a.name(), fmt.Sprintf("{deliver,delete,<<%q>>,<<>>,0}", id)))
	s.awaitCallbackAge(s.a, 4*briefLimit)
	s.a.set(held, id, false)
	s.awaitPasses(s.a, held, id, 2)
	deleted.result()
}

// Only the stuck callback is a cast, because a slow machine can make any other miss the deadline.
func deadlineEndsCast(s *scene) {
	s.begin(options{deadline: briefLimit}, s.a)
	id := s.id(s.a)
	s.call(id, "{each,[add,bump]}").returns("{ok,2}")
	s.a.set(held, id, true)
	defer s.a.set(held, id, false)
	s.cast(id, "{held,get}").returns("ok")
	s.call(id, "get").returns("{ok,1}")
	s.awaitLog(s.a, "deadline: entity.*"+id+"|"+id+".*Kind.Deadline")
	await(s, "the failures", 1, func() uint64 { return s.activity(s.a).Failures })
}

func deadlineEndsAlarm(s *scene) {
	s.begin(options{deadline: briefLimit, alarms: true}, s.a)
	id := s.id(s.a)
	s.a.set(inAlarm, id, true)
	defer s.a.set(inAlarm, id, false)
	s.setAlarm(id, after(0))
	s.awaitPasses(s.a, inAlarm, id, 2)
	require.Positive(s, s.record(id).Alarm.Failures)
	s.awaitAlarmError(id, "(?i)deadline")
}

func deadlineSparesCall(s *scene) {
	s.begin(options{deadline: briefLimit}, s.a)
	id := s.id(s.a)
	s.a.set(held, id, true)
	call := s.call(id, "{held,add}")
	s.awaitCallbackAge(s.a, 4*briefLimit)
	s.a.set(held, id, false)
	call.returns("{ok,1}")
}
