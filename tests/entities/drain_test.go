package entities

import (
	"fmt"
	"math"
	"time"

	"github.com/stretchr/testify/require"
)

// drainScenarios stop a host whose entities depend on further requests, or never become quiet.
var drainScenarios = []scenario{
	{"drain: cast back", drainAcceptsCastBack},
	{"drain: further call", drainServesFurtherCall},
	{"drain: own cast on last host", lastHostAcceptsOwnCast},
	{"drain: own cast after exit", successorInDrainAcceptsOwnCast},
	{"drain: endless job", endlessJobMoves},
	{"drain: endless direct job", interruptedJobIsLogged},
	{"drain: long backlog", backlogMovesInOrder},
	{"drain: paced sender", lastHostKeepsCastsOfFastSender},
	{"drain: late cast on last host", lastHostBeginsNoLateCast},
	{"drain: deferred reply on last host", lastHostRunsCastsForDeferredReply},
	{"drain: failing init", castsLeaveFailingHost},
	{"drain: overlapping replies", drainEndsOverlappingCalls},
}

// handoverShutdown is a shutdown time whose first third a scenario can wait for.
const handoverShutdown = 12 * time.Second

// nested returns the message that makes an entity send a request.
func (s *scene) nested(op operation, id, message string) string {
	return fmt.Sprintf("{%s,{%s,<<%q>>,%s}}", op, s.kind, id, message)
}

func (s *scene) awaitCount(id string, n int) {
	s.Helper()
	await(s, "the count", fmt.Sprintf("{ok,%d}", n), func() string { return s.call(id, "get").result() })
}

// beginMoves drains a, and returns once it has begun to stop its instances.
func (s *scene) beginMoves() {
	s.Helper()
	quiet := s.id(s.a)
	s.call(quiet, "get").returns("{ok,0}")
	s.drain(s.a)
	s.awaitPasses(s.a, terminated, quiet, 1)
}

func drainAcceptsCastBack(s *scene) {
	s.begin(options{}, s.a, s.b)
	order, payment := s.id(s.a), s.id(s.b)
	s.b.set(held, payment, true)
	submit := s.call(order, s.nested(opCall, payment, "{held,"+s.nested(opCast, order, "bump")+"}"))
	s.awaitPasses(s.b, held, payment, 1)
	s.beginMoves()
	s.b.set(held, payment, false)
	submit.returns("{ok,ok}")
	s.awaitNode(order, s.b)
	s.call(order, "get").returns("{ok,1}")
}

func drainServesFurtherCall(s *scene) {
	s.begin(options{}, s.a, s.b)
	id := s.id(s.a)
	s.a.set(later, id, true)
	deferred := s.call(id, "{later,done}")
	s.awaitPasses(s.a, later, id, 1)
	s.beginMoves()
	s.call(id, "node").returns(on(s.a))
	s.a.set(later, id, false)
	deferred.returns("{ok,done}")
	s.awaitNode(id, s.b)
}

// No host could run a backlog, so only instances may add to it.
func lastHostAcceptsOwnCast(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.castBehindHold(id, s.nested(opCast, id, "add"))
	s.beginMoves()
	r := s.request(opCast, id, "add")
	r.timeout = brief
	s.send(s.caller, r).returns(unavailable)
	s.a.set(held, id, false)
	s.awaitRecord(id, "{idle,1}")
}

func successorInDrainAcceptsOwnCast(s *scene) {
	s.begin(options{shutdown: time.Hour}, s.a, s.b)
	id := s.id(s.a)
	s.castBehindHold(id, "stop", s.nested(opCast, id, "add"))
	s.beginMoves()
	s.a.set(held, id, false)
	s.awaitNode(id, s.b)
	s.call(id, "get").returns("{ok,1}")
}

func endlessJobMoves(s *scene) {
	s.begin(options{shutdown: handoverShutdown}, s.a, s.b)
	id := s.id(s.a)
	defer s.b.set(enough, id, true)
	s.cast(id, "{step,"+s.kind+"}").returns("ok")
	s.drain(s.a)
	s.awaitPasses(s.b, inInit, id, 1)
	moved := s.call(id, "get").number()
	await(s, "further steps", true, func() bool { return s.call(id, "get").number() > moved+2 })
}

// Messages to the pid cannot be handed over.
func interruptedJobIsLogged(s *scene) {
	s.begin(options{shutdown: 2 * handoverShutdown}, s.a, s.b)
	id := s.id(s.a)
	s.call(id, "spin").returns("{ok,ok}")
	s.drain(s.a)
	await(s, "the warning", true, func() bool { return s.a.hasLogged("messages to its pid") })
	s.awaitNode(id, s.b)
}

// The sender keeps a backlog until the successor has started, so its casts race with the handover.
func backlogMovesInOrder(s *scene) {
	s.begin(options{shutdown: handoverShutdown}, s.a, s.b)
	id, sent := s.id(s.a), 0
	castNext := func(ms int) {
		sent++
		s.cast(id, fmt.Sprintf("{each,[{sleep,%d},{next,%d}]}", ms, sent)).returns("ok")
	}
	s.castBehindHold(id)
	for range 20 {
		castNext(250)
	}
	s.drain(s.a)
	s.a.set(held, id, false)
	await(s, "the successor", true, func() bool {
		castNext(0)
		return s.b.passes(inInit, id) > 0
	})
	s.call(id, "get").returns(fmt.Sprintf("{ok,%d}", sent))
}

func castsLeaveFailingHost(s *scene) {
	s.begin(options{shutdown: handoverShutdown}, s.a, s.b)
	id := s.id(s.a)
	s.castBehindHold(id, "stop", "{next,1}", "{next,2}")
	s.a.set(initFails, id, true)
	s.a.set(held, id, false)
	s.drain(s.a)
	s.awaitPasses(s.b, inInit, id, 1)
	s.call(id, "get").returns("{ok,2}")
}

// An unanswered call keeps the instance from being quiet. It stops beginning calls while there is
// still time to answer that one, and they go to its successor.
func drainEndsOverlappingCalls(s *scene) {
	s.begin(options{shutdown: 2 * handoverShutdown}, s.a, s.b)
	id := s.id(s.a)
	s.a.set(later, id, true)
	deferred := s.call(id, "{later,done}")
	s.awaitPasses(s.a, later, id, 1)
	r := s.request(opCall, id, "bump")
	r.pause = 50 * time.Millisecond
	patient := s.repeat(s.caller, math.MaxInt32, r)
	s.drain(s.a)
	r.message, r.timeout = "get", time.Second
	require.Contains(s, []string{unavailable, indeterminate}, s.repeat(s.caller, math.MaxInt32, r).result())
	s.a.set(later, id, false)
	deferred.returns("{ok,done}")
	s.awaitNode(id, s.b)
	s.caller.set(enough, id, true)
	result, count := patient.wait()
	require.Equal(s, fmt.Sprintf("{ok,%d}", count), result)
}

// The sender is delayed once the casts would take half of the shutdown time. The drain runs some of
// them, and stores the others.
func lastHostKeepsCastsOfFastSender(s *scene) {
	const casts = 50
	s.begin(options{shutdown: handoverShutdown}, s.a)
	id, began := s.slowEntity(), time.Now()
	s.repeat(s.caller, casts, s.request(opCast, id, "{each,[{sleep,200},bump]}")).returns("ok")
	require.Greater(s, time.Since(began), 2*time.Second, "the sender was not delayed")
	s.stopHost(s.a)
	s.join(s.b)
	s.awaitCount(id, casts)
}
