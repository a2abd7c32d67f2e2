package entities

import (
	"fmt"

	"github.com/stretchr/testify/require"
)

// plannedScenarios show that neither a planned move nor the exit of an instance loses a request.
var plannedScenarios = []scenario{
	{"join: casts", joinWithBacklog},
	{"join: long call", joinDuringLongCall},
	{"join: unanswered call", joinWithUnansweredCall},
	{"exit: casts", castsOutliveInstances},
	{"exit: casts and failing init", castsOutliveFailingInit},
	{"exit: queued call", queuedCallOutlivesInstance},
	{"drain: casts and exit", drainWithExitInBacklog},
	{"drain: other kinds", drainedKindStaysCallable},
}

// outlastShutdown returns when a call to a blocked entity has expired, long after the shutdown
// time.
func (s *scene) outlastShutdown(id string) {
	s.Helper()
	r := s.request(opCall, id, "get")
	r.timeout = 5 * s.options.shutdown
	require.Contains(s, []string{unavailable, indeterminate}, s.send(s.caller, r).result())
}

// castBehindHold blocks an entity on a, and queues casts for it.
func (s *scene) castBehindHold(id string, messages ...string) {
	s.Helper()
	s.a.set(held, id, true)
	s.cast(id, "{held,get}").returns("ok")
	s.awaitPasses(s.a, held, id, 1)
	for _, message := range messages {
		s.cast(id, message).returns("ok")
	}
}

func (s *scene) awaitNode(id string, d driver) {
	s.Helper()
	await(s, "the node", on(d), func() string { return s.call(id, "node").result() })
}

// A backlog may take longer than the shutdown time. Casts that follow the join do not overtake it.
func joinWithBacklog(s *scene) {
	s.begin(options{shutdown: brief}, s.a)
	id := s.id(s.b)
	s.castBehindHold(id, "add", "erase", "add")
	s.join(s.b)
	s.outlastShutdown(id)
	s.cast(id, "add").returns("ok")
	s.a.set(held, id, false)
	s.awaitNode(id, s.b)
	s.call(id, "get").returns("{ok,2}")
}

// The other entities move meanwhile.
func joinDuringLongCall(s *scene) {
	s.begin(options{shutdown: brief}, s.a)
	id, other := s.id(s.b), s.id(s.b)
	s.call(other, "bump").returns("{ok,1}")
	s.a.set(held, id, true)
	long := s.call(id, "{held,add}")
	s.awaitPasses(s.a, held, id, 1)
	s.join(s.b)
	s.awaitNode(other, s.b)
	s.outlastShutdown(id)
	require.Zero(s, s.b.passes(inInit, id), "the successor has started during the call")
	s.a.set(held, id, false)
	long.returns("{ok,1}")
	s.awaitNode(id, s.b)
	s.call(id, "get").returns("{ok,1}")
}

// The instance keeps serving, because its reply may depend on a further request.
func joinWithUnansweredCall(s *scene) {
	s.begin(options{shutdown: brief}, s.a)
	id, other := s.id(s.b), s.id(s.b)
	s.call(other, "bump").returns("{ok,1}")
	s.a.set(later, id, true)
	deferred := s.call(id, "{later,done}")
	s.awaitPasses(s.a, later, id, 1)
	s.join(s.b)
	s.awaitNode(other, s.b)
	s.call(id, "node").returns(on(s.a))
	s.a.set(later, id, false)
	deferred.returns("{ok,done}")
	s.awaitNode(id, s.b)
}

// Each cast is handled once, in order, also the one that ends an instance.
func castsOutliveInstances(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.castBehindHold(id, "add", "stop", "erase", "add", "crash", "add", "stop", "add")
	s.a.set(held, id, false)
	s.call(id, "get").returns("{ok,3}")
	require.Equal(s, 4, s.a.passes(inInit, id))
}

func castsOutliveFailingInit(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.castBehindHold(id, "stop", "add", "add")
	s.a.set(initFails, id, true)
	s.a.set(held, id, false)
	s.awaitPasses(s.a, inInit, id, 3)
	s.a.set(initFails, id, false)
	s.awaitRunning(s.a, 1)
	await(s, "the count", "{ok,2}", func() string { return s.call(id, "get").result() })
}

// A call that an instance has not begun goes to its successor.
func queuedCallOutlivesInstance(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.castBehindHold(id, "stop")
	queued := s.call(id, "add")
	s.start(id).result() // the call has most likely arrived by now
	s.a.set(held, id, false)
	queued.returns("{ok,1}")
}

func drainWithExitInBacklog(s *scene) {
	s.begin(options{}, s.a, s.b)
	id := s.id(s.a)
	s.castBehindHold(id, "add", "stop", "add", "bump")
	s.drain(s.a)
	s.a.set(held, id, false)
	s.awaitNode(id, s.b)
	s.call(id, "get").returns("{ok,3}")
}

// A supervisor stops one kind after the other, and the instances of the later ones call the
// earlier.
func drainedKindStaysCallable(s *scene) {
	last := *s
	last.kind = "last_" + s.kind
	last.begin(options{}, s.a)
	defer last.end()
	caller := last.id(s.a)
	last.call(caller, "bump").returns("{ok,1}")

	s.begin(options{}, s.a, s.b)
	id := s.id(s.a)
	s.call(id, "bump").returns("{ok,1}")
	s.drain(s.a)
	await(s, "the end of the first kind", true, func() bool { return s.a.hasStopped(s.kind) })
	s.a.set(inTerminate, caller, true)
	last.drain(s.a)
	last.awaitPasses(s.a, inTerminate, caller, 1)
	for count := 2; count < 5; count++ {
		s.send(s.a, s.request(opCall, id, "bump")).returns(fmt.Sprintf("{ok,%d}", count))
	}
	s.a.set(inTerminate, caller, false)
}
