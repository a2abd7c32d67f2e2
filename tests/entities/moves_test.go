package entities

import (
	"fmt"
	"math"
	"time"

	"github.com/stretchr/testify/require"
)

// moveScenarios move entities between running hosts.
var moveScenarios = []scenario{
	{"move: join and drain", joinAndDrain},
	{"move: during init", moveDuringInit},
	{"move: during backoff", moveDuringBackoff},
	{"move: rolling deploy", rollingDeploy},
	{"drain: finishes requests", drainFinishesRequests},
	{"drain: last host", drainOfLastHost},
	{"drain: unanswered call", drainWithUnansweredCall},
	{"drain: abandons", drainAbandons},
	{"lost: erased host key", erasedHostKey},
	{"lost: terminate", terminateAfterLoss},
}

// failureScenarios disturb the node a. The last one kills it.
var failureScenarios = []scenario{
	{"lost: partition", partitionedHost},
	{"absent: killed host", killedHost},
}

// bumpMany starts n entities for each home, with a count of 1 that only terminate saves.
func (s *scene) bumpMany(n int) (ids []string) {
	s.Helper()
	for range n {
		ids = append(ids, s.id(s.a), s.id(s.b))
	}
	for _, id := range ids {
		s.call(id, "bump").returns("{ok,1}")
	}
	return ids
}

// Remembered entities move without a request. A join moves only the share of the new host.
func joinAndDrain(s *scene) {
	const share = 10
	s.begin(options{remember: true}, s.a)
	ids := s.bumpMany(share)
	before := s.call(ids[1], "token").number()
	s.join(s.b)
	s.awaitRunning(s.b, share)
	require.Equal(s, share, s.a.running(s.kind))
	for _, id := range ids {
		s.call(id, "node").returns(on(s.home(id)))
		require.Equal(s, 1, s.a.passes(inInit, id))
	}
	require.Greater(s, s.call(ids[1], "token").number(), before)

	s.drain(s.a)
	s.awaitRunning(s.b, 2*share)
	for _, id := range ids {
		s.call(id, "get").returns("{ok,1}")
	}
}

func moveDuringInit(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.b)
	s.a.set(inInit, id, true)
	waiting := s.call(id, "bump")
	s.awaitPasses(s.a, inInit, id, 1)
	s.join(s.b)
	require.Zero(s, s.b.passes(inInit, id))
	s.a.set(inInit, id, false)
	waiting.returns("{ok,1}")
	await(s, "the node", on(s.b), func() string { return s.call(id, "node").result() })
	s.call(id, "get").returns("{ok,1}")
}

// An entity that cannot start on its host starts on the next one.
func moveDuringBackoff(s *scene) {
	s.begin(options{remember: true}, s.a)
	id := s.id(s.b)
	s.a.set(initFails, id, true)
	s.start(id).returns(startFailed)
	s.join(s.b)
	s.awaitRunning(s.b, 1)
}

// No call fails, and no increment is lost or applied twice, although only terminate saves.
func rollingDeploy(s *scene) {
	s.begin(options{}, s.a, s.b)
	ids := s.bumpMany(1)
	var callers []pending
	for _, id := range ids {
		r := s.request(opCall, id, "bump")
		r.limit = math.MaxInt32
		callers = append(callers, s.send(s.caller, r))
	}
	for i, d := range []driver{s.a, s.b} {
		s.drain(d)
		s.awaitPasses(s.serving[0], inInit, ids[i], 1)
		s.join(d)
		s.awaitPasses(d, inInit, ids[i], 2)
	}
	for i, id := range ids {
		s.caller.set(enough, id, true)
		result, count := callers[i].wait()
		require.Equal(s, fmt.Sprintf("{ok,%d}", 1+count), result)
	}
}

// The successor starts after the delivered requests and the save in terminate. Later requests wait
// for it.
func drainFinishesRequests(s *scene) {
	s.begin(options{}, s.a, s.b)
	id := s.id(s.a)
	for _, p := range []point{later, held, inTerminate} {
		s.a.set(p, id, true)
	}
	deferred := s.call(id, "{later,done}")
	s.awaitPasses(s.a, later, id, 1)
	slow := s.call(id, "{held,bump}")
	s.awaitPasses(s.a, held, id, 1)
	s.cast(id, "bump").returns("ok")

	s.drain(s.a)
	s.a.set(held, id, false)
	slow.returns("{ok,1}")
	s.a.set(later, id, false)
	deferred.returns("{ok,done}")
	s.awaitPasses(s.a, inTerminate, id, 1)
	waiting := s.call(id, "add")
	s.call(s.id(s.a), "node").returns(on(s.b))
	require.Zero(s, s.b.passes(inInit, id))
	s.a.set(inTerminate, id, false)
	waiting.returns("{ok,3}")
}

// The next host finds the remembered entities.
func drainOfLastHost(s *scene) {
	s.begin(options{remember: true}, s.a)
	ids := s.bumpMany(2)
	s.drain(s.a)
	for _, id := range ids {
		s.awaitRecord(id, "{wanted,1}")
	}
	s.join(s.b)
	s.awaitRunning(s.b, len(ids))
}

// A call that the actor never answers, such as a long poll, does not cost it the save in terminate.
func drainWithUnansweredCall(s *scene) {
	s.begin(options{shutdown: 4 * time.Second}, s.a, s.b)
	id := s.id(s.a)
	s.call(id, "bump").returns("{ok,1}")
	unanswered := s.call(id, "ignore")
	s.awaitPasses(s.a, ignored, id, 1)
	s.drain(s.a)
	unanswered.returns(indeterminate)
	await(s, "the count", "{ok,1}", func() string { return s.call(id, "get").result() })
}

// An instance that hangs does not keep its entity from the next host, and cannot save afterwards.
func drainAbandons(s *scene) {
	s.begin(options{shutdown: brief}, s.a, s.b)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	s.a.set(held, id, true)
	stuck := s.call(id, "{held,{save,100}}")
	s.awaitPasses(s.a, held, id, 1)
	s.drain(s.a)
	stuck.returns(indeterminate)
	// The record still names the old host, so a request may be on its way there when that host
	// exits.
	await(s, "the count", "{ok,1}", func() string { return s.call(id, "get").result() })
	s.call(id, "add").returns("{ok,2}")
	s.a.set(held, id, false)
	s.call(id, "stop").returns("{ok,ok}")
	s.awaitRecord(id, "{idle,2}")
}

// The host gets a new key, and restarts its remembered entities. A delivered call ends although its
// instance hangs.
func erasedHostKey(s *scene) {
	s.begin(options{remember: true, shutdown: time.Hour}, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	before := s.call(id, "token").number()
	s.a.set(held, id, true)
	r := s.request(opCall, id, "{held,{save,100}}")
	r.timeout = time.Hour
	stuck := s.send(s.caller, r)
	s.awaitPasses(s.a, held, id, 1)
	s.erase(s.hostKey(s.a))
	stuck.returns(indeterminate)
	s.awaitPasses(s.a, inInit, id, 2)
	s.a.set(held, id, false)
	s.call(id, "add").returns("{ok,2}")
	require.Greater(s, s.call(id, "token").number(), before)
}

// Terminate runs after a loss too, so an instance can free its resources and try to save.
func terminateAfterLoss(s *scene) {
	s.begin(options{remember: true}, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	const attempts = 5 // on a loaded machine an instance may be killed first
	for instances := 1; s.a.passes(inTerminate, id) == 0; instances++ {
		require.LessOrEqual(s, instances, attempts)
		s.erase(s.hostKey(s.a))
		s.awaitPasses(s.a, inInit, id, instances+1)
		s.call(id, "get").returns("{ok,1}")
	}
}

// The host stops its instances, and refuses requests. Its stale instance cannot overwrite the state
// of the successor.
func partitionedHost(s *scene) {
	s.begin(options{remember: true}, s.b)
	s.options.impatient = true
	s.join(s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	s.a.set(held, id, true)
	stale := s.send(s.a, s.request(opCall, id, "{held,{save,100}}"))
	s.awaitPasses(s.a, held, id, 1)

	alarms, alarmed := s.beginAlarmsOnFailingHost()
	defer alarms.end()
	work := s.beginWorkOnFailingHost()
	defer work.end()

	heal := s.a.partition()
	s.awaitRunning(s.b, 1)
	s.awaitRunning(s.a, 0)
	await(s, "the hosts", 1, func() int { return s.caller.hosts(s.kind) })
	s.call(id, "add").returns("{ok,2}")
	s.a.set(held, id, false)
	stale.returns(indeterminate)
	alarms.awaitFiredOn(s.b, alarmed)
	work.awaitTakeover()

	heal()
	s.awaitHosts()
	await(s, "the node", on(s.a), func() string { return s.call(id, "node").result() })
	s.call(id, "get").returns("{ok,2}")
}

// Remembered entities run again without a request, with their saved state, and so does a singleton.
func killedHost(s *scene) {
	s.begin(options{remember: true}, s.a, s.b)
	ids := s.bumpMany(5)
	finished, id := s.id(s.a), ids[0]
	s.call(finished, "add").returns("{ok,1}")
	s.call(finished, "stop").returns("{ok,ok}")
	s.awaitRecord(finished, "{idle,1}")
	s.call(id, "add").returns("{ok,2}")
	s.call(id, "bump").returns("{ok,3}")
	interrupted := s.call(id, "ignore")
	s.awaitPasses(s.a, ignored, id, 1)

	single := *s
	single.kind, single.supervising = "single_"+s.kind, nil
	single.elect(s.a, s.b)
	single.ask("add").returns("{ok,1}")

	alarms, alarmed := s.beginAlarmsOnFailingHost()
	work := s.beginWorkOnFailingHost()

	s.a.kill()
	s.forget(s.a)
	interrupted.returns(indeterminate)
	s.awaitRunning(s.b, len(ids))
	s.awaitHosts()
	s.call(id, "get").returns("{ok,2}")
	require.Equal(s, []int{0, 0}, []int{s.b.passes(inInit, finished), s.b.passes(ignored, id)})
	single.awaitSingleton(s.b)
	single.ask("get").returns("{ok,1}")
	alarms.awaitFiredOn(s.b, alarmed)
	work.awaitTakeover()
}
