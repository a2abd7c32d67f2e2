package entities

import (
	"fmt"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// deleteScenarios list and delete entities.
var deleteScenarios = []scenario{
	{"list: ids with state", listHasIDsWithState},
	{"delete: running", deleteRunning},
	{"delete: absent", deleteAbsent},
	{"delete: failing init", deleteWithFailingInit},
	{"delete: after casts", deleteFollowsCasts},
	{"delete: plain request", plainDelete},
}

func (s *scene) requireNoRecord(id string) {
	s.Helper()
	_, err := s.store.Get(apptest.Context(s), s.recordKey(id))
	require.ErrorIs(s, err, paxoskv.ErrNotFound, "the record of %s", id)
}

func (s *scene) delete(id string) {
	s.Helper()
	s.do(opDelete, id).returns("ok")
	s.requireNoRecord(id)
}

func listHasIDsWithState(s *scene) {
	s.begin(options{alarms: true}, s.a, s.b)
	require.Empty(s, s.caller.list(s.kind))
	running, sleeping, deleted := s.id(s.a), s.id(s.b), s.id(s.b)
	s.call(running, "add").returns("{ok,1}")
	s.setAlarmThen(sleeping, after(time.Hour), "stop").returns("{ok,ok}")
	s.call(deleted, "add").returns("{ok,1}")
	s.delete(deleted)
	s.call(s.id(s.a), "get").returns("{ok,0}")
	s.call(s.id(s.a), "{each,[add,erase]}").returns("{ok,ok}")
	for _, d := range []driver{s.a, s.caller} {
		require.ElementsMatch(s, []string{running, sleeping}, d.list(s.kind))
	}
	require.Equal(s, 1, s.b.passes(inInit, sleeping))
}

// Neither the save in terminate, nor remember, nor the alarm brings the entity back.
func deleteRunning(s *scene) {
	s.begin(options{alarms: true, remember: true}, s.a)
	s.awaitIndex(entitykey.Complete)
	id, at := s.id(s.a), after(time.Hour)
	before := s.setAlarmThen(id, at, "bump,token").number()
	s.awaitHints(0, at)
	s.delete(id)
	s.awaitHints()
	require.Equal(s, []int{1, 1}, []int{s.a.passes(inInit, id), s.a.passes(terminated, id)})
	s.call(id, "load").returns("{ok,none}")
	s.call(id, "alarm").returns("{ok,none}")
	require.Greater(s, s.call(id, "token").number(), before)
}

func deleteAbsent(s *scene) {
	s.begin(options{alarms: true, remember: true}, s.a)
	s.awaitIndex(entitykey.Complete)
	sleeping, unknown := s.id(s.a), s.id(s.a)
	s.setAlarm(sleeping, after(time.Hour))
	s.do(opStop, sleeping).returns("ok")
	s.delete(sleeping)
	s.delete(unknown)
	s.awaitHints()
	require.Equal(s, []int{1, 0}, []int{s.a.passes(inInit, sleeping), s.a.passes(inInit, unknown)})
}

// The delete also discards the cast that no instance can handle, and ends the backoff.
func deleteWithFailingInit(s *scene) {
	s.begin(options{remember: true}, s.a)
	for _, casts := range [][]string{{"add", "crash"}, {"add", "crash", "add"}} {
		id := s.id(s.a)
		s.castBehindHold(id, casts...)
		s.a.set(initFails, id, true)
		s.a.set(held, id, false)
		s.awaitPasses(s.a, inInit, id, 3)
		s.delete(id)
		s.a.set(initFails, id, false)
		s.call(id, "get").returns("{ok,0}")
	}
}

// The acknowledged casts are handled first, even by a successor. A later call starts afresh.
func deleteFollowsCasts(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.castBehindHold(id, "{held,add}", "{held,add}")
	s.a.set(inTerminate, id, true)
	deleted := s.do(opDelete, id)
	s.call(s.id(s.a), "add").returns("{ok,1}") // the delete has most likely arrived by now
	s.a.set(held, id, false)
	s.awaitPasses(s.a, inTerminate, id, 1)
	require.Equal(s, 3, s.a.passes(held, id))
	waiting := s.call(id, "add")
	s.a.set(inTerminate, id, false)
	deleted.returns("ok")
	waiting.returns("{ok,1}")

	id = s.id(s.a)
	s.castBehindHold(id, "crash", "{held,add}")
	deleted = s.do(opDelete, id)
	s.call(s.id(s.a), "add").returns("{ok,1}")
	s.a.set(held, id, false)
	deleted.returns("ok")
	s.requireNoRecord(id)
	require.Equal(s, 2, s.a.passes(held, id))
}

func plainDelete(s *scene) {
	s.begin(options{}, s.a, s.b)
	for _, through := range []driver{s.a, s.b, s.caller} {
		id := s.id(s.a)
		s.call(id, "add").returns("{ok,1}")
		s.send(s.caller, s.request(opPlainCall, through.name(), fmt.Sprintf("{delete,<<%q>>}", id))).returns("ok")
		s.requireNoRecord(id)
		s.send(s.caller, s.request(opPlainCall, through.name(), "{delete,id}")).returns("{error,bad_request}")
	}
}
