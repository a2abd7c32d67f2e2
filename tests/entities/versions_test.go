package entities

import (
	"fmt"

	"github.com/stretchr/testify/require"
)

// versionScenarios have the version 11 of the user's code on a, and 12 on b.
var versionScenarios = []scenario{
	{"version: redirect and refusal", newerStateAvoidsOlderHost},
	{"version: join and drain", versionsInDeploy},
	{"version: alarm", alarmOfNewerRecord},
	{"version: later release", recordOfLaterRelease},
}

const olderVersion, newerVersion = 11, 12

func (s *scene) joinWithVersion(d driver, version uint64) {
	s.Helper()
	s.options.version = version
	s.join(d)
}

func newerStateAvoidsOlderHost(s *scene) {
	s.begin(options{version: newerVersion}, s.b)
	id, deleted := s.id(s.a), s.id(s.a)
	for _, id := range []string{id, deleted} {
		s.call(id, "{each,[add,stop]}").returns("{ok,ok}")
		s.awaitRecord(id, "{idle,1,#{version => 12}}")
	}
	s.joinWithVersion(s.a, olderVersion)
	for _, from := range []driver{s.caller, s.a, s.b} {
		s.send(from, s.request(opCall, id, "node")).returns(on(s.b))
	}
	s.do(opDelete, deleted).returns("ok")
	s.call(deleted, "node").returns(on(s.a))

	s.drain(s.b)
	s.awaitRecord(id, "{idle,1,#{version => 12}}")
	require.Regexp(s, `^{error,{start_failed,.*\b12\b.*\b11\b`, s.call(id, "add").result())
	s.joinWithVersion(s.b, newerVersion)
	await(s, "the count", "{ok,1}", func() string { return s.call(id, "get").result() })
	require.Zero(s, s.a.passes(inInit, id))
}

// Only a save raises the version of a record, and thereby keeps its entity from moving back.
func versionsInDeploy(s *scene) {
	s.begin(options{remember: true, version: olderVersion}, s.a)
	saved, loaded := s.id(s.a), s.id(s.a)
	s.call(saved, "add").returns("{ok,1}")
	s.call(loaded, "add").returns("{ok,1}")
	s.joinWithVersion(s.b, newerVersion)
	s.call(saved, "node").returns(on(s.a))
	s.drain(s.a)
	s.awaitRunning(s.b, 2)
	s.call(saved, "add").returns("{ok,2}")

	s.joinWithVersion(s.a, olderVersion)
	s.awaitPasses(s.a, inInit, loaded, 2)
	s.call(saved, "node").returns(on(s.b))
	require.Equal(s, []int{1, 1}, []int{s.a.passes(inInit, saved), s.b.passes(inInit, saved)})

	s.drain(s.a)
	s.joinWithVersion(s.a, newerVersion)
	s.awaitPasses(s.a, inInit, saved, 2)
	s.call(saved, "get").returns("{ok,2}")
}

// The hint belongs on the older host. The alarm waits for a newer one, and that is no failure.
func alarmOfNewerRecord(s *scene) {
	s.begin(options{alarms: true, version: olderVersion}, s.a)
	id, at := s.id(s.a), after(0)
	record := fmt.Sprintf("{idle,7,#{alarm => {%d,%[1]d,1},version => 12}}", at)
	s.restore(map[string]string{id: record})
	s.awaitHints(at)
	s.awaitPoll(s.a, at)
	s.awaitRecord(id, record)
	s.joinWithVersion(s.b, newerVersion)
	s.awaitFired(s.b, id, at, 8)
	require.Zero(s, s.a.passes(inInit, id))
	s.awaitHints()
}

func recordOfLaterRelease(s *scene) {
	s.begin(options{}, s.a)
	const record = "{idle,7,#{future => 1}}"
	id := s.id(s.a)
	s.restore(map[string]string{id: record})
	result := s.call(id, "add").result()
	require.Regexp(s, `^{error,{start_failed,.*later release.*upgrade`, result)
	require.NotContains(s, result, "delete")
	s.awaitRecord(id, record)
}
