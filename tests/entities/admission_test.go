package entities

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
)

// admissionScenarios give an entity a backlog, overload it, or crash it.
var admissionScenarios = []scenario{
	{"admission: cheap requests", cheapRequestsFollowSlowOnes},
	{"admission: overload", overloadRefusesLateCalls},
	{"admission: expired", expiredCallIsNotBegun},
	{"admission: own casts", ownCastsAreQueuedAtOnce},
	{"admission: plain casts", plainCastsWaitInOrder},
	{"admission: crashing caller", goodCallsBesideCrashes},
}

const busy = "{error,busy}"

// slowEntity returns an entity on a whose requests so far have taken 0.2 s each.
func (s *scene) slowEntity() (id string) {
	s.Helper()
	id = s.id(s.a)
	s.repeat(s.caller, 5, s.request(opCall, id, "{sleep,200}")).returns("{ok,ok}")
	return id
}

// At the pace of the earlier requests, the backlog would outlast both a drain and the call.
func cheapRequestsFollowSlowOnes(s *scene) {
	s.begin(options{}, s.a)
	id := s.slowEntity()
	s.castBehindHold(id)
	s.repeat(s.a, 500, s.request(opCast, id, "bump")).returns("ok")
	queued := s.call(id, "get")
	s.start(id).result() // the call has most likely arrived by now
	s.a.set(held, id, false)
	queued.returns("{ok,500}")
}

// In each wave, a call that begins late misses its deadline. Those behind it have waited for most
// of their time by then. A slow machine may let all of them expire instead, and takes more waves.
func overloadRefusesLateCalls(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	await(s, "a refusal", true, func() (isRefused bool) {
		before := s.call(id, "get").number()
		var wave []pending
		for i := range 10 {
			r := s.request(opCall, id, "{each,[{sleep,400},bump]}")
			r.timeout = time.Second + time.Duration(i)*80*time.Millisecond
			wave = append(wave, s.send(s.caller, r))
		}
		var mayHaveBegun uint64
		for _, call := range wave {
			switch call.result() {
			case busy:
				isRefused = true
			case unavailable:
			default:
				mayHaveBegun++
			}
		}
		require.LessOrEqual(s, s.call(id, "get").number(), before+mayHaveBegun)
		return isRefused
	})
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

func ownCastsAreQueuedAtOnce(s *scene) {
	s.begin(options{shutdown: time.Second}, s.a)
	id := s.slowEntity()
	casts := slices.Repeat([]string{s.nested(opCast, id, "bump")}, 55)
	s.call(id, "{each,["+strings.Join(casts, ",")+"]}").returns("{ok,ok}")
	s.call(id, "get").returns("{ok,55}")
}

// The sender of a gen_server cast cannot repeat it, so the host does.
func plainCastsWaitInOrder(s *scene) {
	const casts = 30
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.a.set(initFails, id, true)
	for n := 1; n <= casts; n++ {
		cast := fmt.Sprintf("{cast,<<%q>>,{next,%d}}", id, n)
		s.send(s.caller, s.request(opPlainCast, s.caller.name(), cast)).returns("ok")
	}
	s.awaitPasses(s.a, inInit, id, 2)
	s.a.set(initFails, id, false)
	s.awaitCount(id, casts)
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
