package entities

import (
	"fmt"
	"math"
	"time"

	"github.com/stretchr/testify/require"
)

// admissionScenarios overload an entity, or crash it. A slow machine only raises the estimate of
// the service time, so they rely on its lower bound.
var admissionScenarios = []scenario{
	{"admission: busy", hopelessCallIsRefused},
	{"admission: busy after waiting", lateCallIsRefused},
	{"admission: expired", expiredCallIsNotBegun},
	{"admission: one stall", oneStallCausesNoRefusal},
	{"admission: casts", castsGetBackpressure},
	{"admission: crashing caller", goodCallsBesideCrashes},
}

const (
	busy = "{error,busy}"
	// serviceTime is the least estimate of an entity from slowEntity.
	serviceTime = 100 * time.Millisecond
	// minSamples is the number of requests from which a host has an estimate.
	minSamples = 4
)

func (s *scene) slowEntity() (id string) {
	s.Helper()
	id = s.id(s.a)
	slow := s.request(opCall, id, fmt.Sprintf("{sleep,%d}", serviceTime.Milliseconds()))
	s.repeat(s.caller, minSamples, slow).returns("{ok,ok}")
	return id
}

// queueBumps blocks an entity on a, and queues n casts for it.
func (s *scene) queueBumps(id string, n int) {
	s.Helper()
	s.castBehindHold(id)
	s.repeat(s.a, n, s.request(opCast, id, "bump")).returns("ok")
}

// The queue would take 50 s of the call's 60 s. A call with more time is accepted.
func hopelessCallIsRefused(s *scene) {
	s.begin(options{shutdown: time.Hour}, s.a)
	id := s.slowEntity()
	s.queueBumps(id, 500)
	s.call(id, "add").returns(busy)
	r := s.request(opCall, id, "add")
	r.timeout = time.Hour
	patient := s.send(s.caller, r)
	s.call(s.id(s.a), "add").returns("{ok,1}")
	s.a.set(held, id, false)
	patient.returns("{ok,501}")
	s.call(id, "get").returns("{ok,501}")
}

// The queue is empty, but less than one service time remains when the running request ends. A call
// may instead expire, or arrive between two requests, so each attempt saves its own number.
func lateCallIsRefused(s *scene) {
	s.begin(options{}, s.a)
	id, attempt := s.id(s.a), 0
	slow := s.repeat(s.a, math.MaxInt32, s.request(opCall, id, "{held,{sleep,600}}"))
	s.awaitPasses(s.a, held, id, minSamples+1)
	await(s, "the result", busy, func() string {
		attempt++
		r := s.request(opCall, id, fmt.Sprintf("{each,[{save,%d},{sleep,600}]}", attempt))
		r.timeout = 600 * time.Millisecond
		return s.send(s.caller, r).result()
	})
	s.a.set(enough, id, true)
	slow.returns("{ok,ok}")
	require.NotEqual(s, fmt.Sprintf("{ok,%d}", attempt), s.call(id, "load").result())
}

func expiredCallIsNotBegun(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.castBehindHold(id)
	r := s.request(opCall, id, "add")
	r.timeout = time.Second
	// The result is indeterminate if the host's reply is late.
	await(s, "the result", unavailable, func() string { return s.send(s.caller, r).result() })
	s.a.set(held, id, false)
	s.call(id, "get").returns("{ok,0}")
}

// With the stall in the mean, the queue would take all of the call's time.
func oneStallCausesNoRefusal(s *scene) {
	s.begin(options{shutdown: time.Hour}, s.a)
	id := s.id(s.a)
	s.repeat(s.caller, minSamples, s.request(opCall, id, "get")).returns("{ok,0}")
	s.call(id, "{sleep,3000}").returns("{ok,ok}")
	s.queueBumps(id, 100)
	queued := s.call(id, "get")
	s.start(id).result() // the call has most likely arrived by now
	s.a.set(held, id, false)
	queued.returns("{ok,100}")
}

// A host acknowledges no more casts than a drain could finish. A sender with enough time is only
// slowed down.
func castsGetBackpressure(s *scene) {
	const room, casts = 10, 50
	s.begin(options{shutdown: 2 * room * serviceTime}, s.a)
	id := s.slowEntity()
	s.castBehindHold(id)
	r := s.request(opCast, id, "bump")
	hurried := r
	hurried.timeout = time.Second
	result, sent := s.repeat(s.a, casts, hurried).wait()
	require.Contains(s, []string{unavailable, busy, indeterminate}, result)
	acknowledged, uncertain := sent-1, 0
	if result == indeterminate {
		uncertain = 1
	}
	require.LessOrEqual(s, acknowledged, room+1)

	patient := s.repeat(s.caller, casts, r)
	s.call(s.id(s.a), "add").returns("{ok,1}")
	s.a.set(held, id, false)
	patient.returns("ok")
	handled := int(s.call(id, "get").number())
	require.Contains(s, []int{acknowledged, acknowledged + uncertain}, handled-casts)
}

func goodCallsBesideCrashes(s *scene) {
	const crashes = 10
	s.begin(options{}, s.a, s.b)
	id := s.id(s.a)
	var callers []pending
	for _, from := range []driver{s.a, s.b, s.caller} {
		callers = append(callers, s.repeat(from, math.MaxInt32, s.request(opCall, id, "{each,[{sleep,2},add]}")))
	}
	for range crashes {
		s.call(id, "crash").returns(indeterminate)
	}
	total := 0
	for i, from := range []driver{s.a, s.b, s.caller} {
		from.set(enough, id, true)
		result, count := callers[i].wait()
		require.Contains(s, result, "{ok,", callers[i].what)
		total += count
		from.set(enough, id, false)
	}

	// With a backoff after each of these, the last call would time out.
	s.castBehindHold(id)
	s.repeat(s.a, 3*crashes, s.request(opCast, id, "crash")).returns("ok")
	s.a.set(held, id, false)
	s.call(id, "get").returns(fmt.Sprintf("{ok,%d}", total))
	require.Equal(s, 1+4*crashes, s.a.passes(inInit, id))
}
