package entities

import (
	"fmt"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// oldHostScenarios have release 0.4 on a.
var oldHostScenarios = []scenario{
	{"old host: refusals", refusalsBesideOldHost},
	{"old host: messages", messagesWaitForOldHost},
	{"old host: version waits", versionWaitsForOldHost},
	{"old host: joins later", oldHostJoinsLater},
	{"old host: downgrade", downgradeAndUpgrade},
	{"old host: casts", oldHostGetsCastsOneByOne},
}

// joinOld starts the host on a, without the options that its release lacks.
func (s *scene) joinOld() {
	s.Helper()
	current := s.options
	s.options = options{remember: current.remember, shutdown: current.shutdown}
	s.join(s.a)
	s.options = current
}

// A refused alarm saves nothing, and the instance continues. A refused delete removes nothing.
func refusalsBesideOldHost(s *scene) {
	s.begin(options{alarms: true})
	s.joinOld()
	s.join(s.b)
	id, onOld, at := s.id(s.b), s.id(s.a), after(0)
	s.call(id, "bump").returns("{ok,1}")
	s.call(id, fmt.Sprintf("{alarm,%d}", at)).returns("{ok,old_hosts}")
	require.Zero(s, s.record(id).Content)
	s.awaitHints()
	s.call(onOld, "add").returns("{ok,1}")
	require.Contains(s, s.do(opDelete, onOld).result(), "lacks the operation")
	s.call(onOld, "get").returns("{ok,1}")

	s.drain(s.a)
	s.setAlarm(id, at)
	s.awaitFired(s.b, id, at, 2)
	require.Equal(s, 1, s.b.passes(inInit, id))
}

// A message whose alarm is refused stays pending, whatever its handler replies.
func messagesWaitForOldHost(s *scene) {
	o := ledgers
	o.alarms = true
	s.begin(o)
	s.joinOld()
	s.join(s.b)
	sender := s.id(s.b)
	var messages []post
	for _, isCareless := range []bool{false, true} {
		m := s.to(s.id(s.b), "first")
		m.Action.Alarm, m.Action.Careless = after(time.Hour), isCareless
		messages = append(messages, m)
	}
	s.post(sender, messages...)
	for _, ticket := range s.tickets(sender) {
		require.Regexp(s, "old_hosts|cannot read alarms", s.awaitFailures(ticket, 1).Error)
	}
	s.drain(s.a)
	s.awaitMessages()
	for _, m := range messages {
		s.requireNotes(m.ID, "first")
	}
}

// The new host only routes, until the old one drains.
func versionWaitsForOldHost(s *scene) {
	s.begin(options{remember: true, version: newerVersion})
	s.joinOld()
	s.b.host(s.kind, s.options)
	s.supervising = append(s.supervising, s.b)
	id := s.id(s.b)
	s.send(s.b, s.request(opCall, id, "bump")).returns("{ok,1}")
	require.False(s, expect.Within(time.Second, func() bool { return s.hostKey(s.b) != nil }), "the host has a key")
	s.call(id, "node").returns(on(s.a))

	s.serving = append(s.serving, s.b)
	s.drain(s.a)
	s.awaitRunning(s.b, 1)
	s.call(id, "add").returns("{ok,2}")
	require.EqualValues(s, newerVersion, s.record(id).Version)
}

// The old host cannot start its share of the entities with alarms. They continue once it has left.
func oldHostJoinsLater(s *scene) {
	s.begin(options{alarms: true, remember: true}, s.b)
	running, sleeping, nextHour := s.id(s.a), s.id(s.a), after(time.Hour)
	s.setAlarmThen(running, nextHour, "bump").returns("{ok,1}")
	s.b.set(alarmFails, sleeping, true)
	at := after(2 * time.Second)
	s.setAlarmThen(sleeping, at, "add,stop").returns("{ok,ok}")

	s.joinOld()
	for _, id := range []string{running, sleeping} {
		require.Contains(s, s.call(id, "add").result(), "{error,{start_failed,")
	}
	s.b.set(alarmFails, sleeping, false)
	s.drain(s.a)
	s.awaitFired(s.b, sleeping, at, 2)
	s.awaitRunning(s.b, 2)
	s.call(running, "get").returns("{ok,1}")
	s.call(running, "alarm").returns(fmt.Sprintf("{ok,%d}", nextHour))
}

// No new host runs at the same time as the old one, so the index still appears to be complete.
func downgradeAndUpgrade(s *scene) {
	s.begin(options{remember: true}, s.b)
	s.awaitIndex(entitykey.Complete)
	leave := func(d driver) {
		s.drain(d)
		await(s, "the end of the host key", true, func() bool { return s.hostKey(d) == nil })
	}
	ids := s.bumpMany(1)
	leave(s.b)
	s.joinOld()
	s.awaitRunning(s.a, len(ids))
	ids = append(ids, s.bumpMany(1)...)
	leave(s.a)
	s.join(s.b)
	s.awaitRunning(s.b, len(ids))
	for _, id := range ids {
		s.call(id, "get").returns("{ok,1}")
	}
}

// The old host starts its entities after the last repair, so they have no hints.
func killedOldHost(s *scene) {
	s.begin(options{remember: true}, s.a, s.b)
	s.awaitIndex(entitykey.Partial)
	ids := s.bumpMany(5)
	for _, id := range ids {
		s.call(id, "add").returns("{ok,2}")
	}
	s.a.kill()
	s.forget(s.a)
	s.awaitRunning(s.b, len(ids))
	s.awaitHosts()
	for _, id := range ids {
		s.call(id, "get").returns("{ok,2}")
	}
	s.awaitIndex(entitykey.Complete)
}

// An old host can neither adopt casts nor take a batch of them.
func oldHostGetsCastsOneByOne(s *scene) {
	s.begin(options{shutdown: handoverShutdown})
	s.joinOld()
	s.join(s.b)
	moving, plain := s.id(s.b), s.id(s.a)
	s.a.set(inInit, plain, true)
	s.b.set(held, moving, true)
	s.cast(moving, "{held,stop}").returns("ok")
	for _, message := range []string{"add", "erase", "add", "add", "add"} {
		s.cast(moving, message).returns("ok")
		cast := fmt.Sprintf("{cast,<<%q>>,%s}", plain, message)
		s.send(s.b, s.request(opPlainCast, s.b.name(), cast)).returns("ok")
	}
	s.a.set(inInit, plain, false)
	s.awaitCount(plain, 3)

	s.b.set(initFails, moving, true)
	s.b.set(held, moving, false)
	s.drain(s.b)
	s.awaitCount(moving, 3)
}
