package entities

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

const (
	indeterminate = "{error,indeterminate}"
	unavailable   = "{error,unavailable}"
	startFailed   = `{error,{start_failed,<<"no_database">>}}`
	// brief is the timeout of a request that is meant to expire.
	brief = 100 * time.Millisecond
)

// lifecycleScenarios concern entities that stay on their host.
var lifecycleScenarios = []scenario{
	{"absent: first use", firstUse},
	{"absent: no host", noHost},
	{"claiming: foreign record", foreignRecord},
	{"claiming: live owner", liveOwner},
	{"starting: requests wait", requestsWaitForInit},
	{"starting: ignore", initReturnsIgnore},
	{"serving: terms", termsArriveUnchanged},
	{"serving: casts", castsArriveInOrder},
	{"serving: deferred reply", deferredReply},
	{"serving: timeout", callTimesOut},
	{"serving: crash", crashWithRequestInFlight},
	{"serving: failed save", failedSave},
	{"serving: plain requests", plainRequests},
	{"serving: limits", limits},
	{"stopping: idle", idleStop},
	{"stopping: requests wait", requestsWaitForTerminate},
	{"stopping: terminate is slow", terminateIsSlow},
	{"releasing: normal exit and erase", normalExitAndErase},
	{"backoff: remembered crash", rememberedCrash},
	{"backoff: failing init", failingInit},
	{"backoff: remembered failing init", rememberedFailingInit},
}

// All nodes ask for an absent entity at once, and one instance answers.
func firstUse(s *scene) {
	s.begin(options{}, s.a, s.b)
	for _, home := range []driver{s.a, s.b} {
		id := s.id(home)
		var calls []pending
		for _, from := range []driver{s.a, s.b, s.caller} {
			calls = append(calls, s.send(from, s.request(opCall, id, "add")))
		}
		require.ElementsMatch(s, []string{"{ok,1}", "{ok,2}", "{ok,3}"}, []string{calls[0].result(), calls[1].result(), calls[2].result()})
		s.call(id, "node").returns(on(home))
		s.start(id).returns(s.start(id).result())
		require.Equal(s, 1, s.a.passes(inInit, id)+s.b.passes(inInit, id))
	}
	require.Zero(s, s.caller.running(s.kind))
}

// A request waits for the first host.
func noHost(s *scene) {
	id := s.id(s.a)
	s.call(id, "add").returns("{error,not_started}")
	s.begin(options{})
	r := s.request(opCall, id, "add")
	r.timeout = brief
	s.send(s.caller, r).returns(unavailable)
	waiting := s.call(id, "add")
	s.join(s.a)
	waiting.returns("{ok,1}")
}

func foreignRecord(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	_, err := s.store.Put(apptest.Context(s), s.recordKey(id), 7, paxoskv.Mutable())
	require.NoError(s, err)
	require.Contains(s, s.call(id, "add").result(), "{error,{start_failed,")
	s.awaitRecord(id, "7")
	s.erase(s.recordKey(id))
	await(s, "the first count", "{ok,0}", func() string { return s.call(id, "get").result() })
}

// After a restore, a record may name a live host on which the entity does not belong, and which
// does not run it.
func liveOwner(s *scene) {
	s.begin(options{}, s.a, s.b)
	id, neighbor := s.id(s.b), s.id(s.a)
	s.call(neighbor, "add").returns("{ok,1}")
	record, err := s.store.Get(apptest.Context(s), s.recordKey(neighbor))
	require.NoError(s, err)
	_, err = s.store.Put(apptest.Context(s), s.recordKey(id), etf.Tuple{record.Value.(etf.Tuple)[0], 7}, paxoskv.Mutable())
	require.NoError(s, err)
	s.call(id, "add").returns("{ok,8}")
	s.call(id, "node").returns(on(s.b))
}

// A request whose time runs out during init is never delivered.
func requestsWaitForInit(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.a.set(inInit, id, true)
	waiting := s.call(id, "add")
	s.awaitPasses(s.a, inInit, id, 1)
	// All callers learn that, unless the host's replies are late, as they may be on a loaded
	// machine.
	r := s.request(opCall, id, "add")
	r.timeout = time.Second
	await(s, "the results", unavailable, func() string {
		var calls []pending
		for range 3 {
			calls = append(calls, s.send(s.a, r), s.send(s.caller, r))
		}
		var results []string
		for _, call := range calls {
			results = append(results, call.result())
		}
		return slices.Min(results) // indeterminate sorts first
	})
	s.a.set(inInit, id, false)
	waiting.returns("{ok,1}")
	s.call(id, "get").returns("{ok,1}")
}

func initReturnsIgnore(s *scene) {
	s.begin(options{remember: true}, s.a)
	id := s.id(s.a)
	s.a.set(initIgnores, id, true)
	for _, r := range []request{s.request(opCall, id, "add"), s.request(opCast, id, "add"), s.request(opStart, id, "none")} {
		s.send(s.caller, r).returns("{error,ignore}")
		s.awaitRecord(id, "none")
	}
	s.a.set(initIgnores, id, false)
	await(s, "the first count", "{ok,0}", func() string { return s.call(id, "get").result() })
}

// terms are those that a careless codec alters.
const terms = `{[],"text",<<"bytes">>,<<>>,[1,2,300],[a|b],#{1 => 1.0},true,nil,-1,18446744073709551616,'é',{}}`

func termsArriveUnchanged(s *scene) {
	s.begin(options{}, s.a)
	want := "{ok," + strings.ReplaceAll(terms, "'é'", "é") + "}"
	for _, id := range []string{s.id(s.a), "", "\x00\xff"} {
		s.call(id, terms).returns(want)
		s.call(id, "{save,"+terms+"}").returns("{ok,ok}")
		s.call(id, "load").returns(want)
	}
}

// A cast starts its entity, and returns before it is handled. Later requests of its sender follow
// it.
func castsArriveInOrder(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.a.set(held, id, true)
	for _, message := range []string{"{held,add}", "erase", "add", "add"} {
		s.cast(id, message).returns("ok")
	}
	s.a.set(held, id, false)
	s.call(id, "get").returns("{ok,2}")
}

func deferredReply(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.a.set(later, id, true)
	deferred := s.call(id, "{later,done}")
	s.awaitPasses(s.a, later, id, 1)
	s.call(id, "add").returns("{ok,1}")
	s.a.set(later, id, false)
	deferred.returns("{ok,done}")
}

// A call that times out in the instance is not sent again.
func callTimesOut(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.call(id, "get").returns("{ok,0}")
	r := s.request(opCall, id, "ignore")
	r.timeout = brief
	calls, result := 0, ""
	for s.a.passes(ignored, id) == 0 { // on a loaded machine it may expire before its delivery
		calls, result = calls+1, s.send(s.caller, r).result()
		s.call(id, "get").returns("{ok,0}")
	}
	require.Equal(s, indeterminate, result)
	require.LessOrEqual(s, s.a.passes(ignored, id), calls)
}

// The request is not repeated. The next instance has the saved state and a higher token.
func crashWithRequestInFlight(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	s.call(id, "bump").returns("{ok,2}")
	before := s.call(id, "token").number()
	s.call(id, "{held,crash}").returns(indeterminate)
	s.awaitRecord(id, "{idle,1}")
	s.call(id, "get").returns("{ok,1}")
	require.Greater(s, s.call(id, "token").number(), before)
	require.Equal(s, 1, s.a.passes(held, id))
}

// The actor ignores the failure, and still acknowledges nothing. Its host keeps its key, so only
// the rev protects the state.
func failedSave(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	_, err := s.store.Update(apptest.Context(s), s.recordKey(id), func(e paxoskv.Entry) (any, error) {
		return etf.Tuple{e.Value.(etf.Tuple)[0], 40}, nil
	})
	require.NoError(s, err)
	s.call(id, "{save,2}").returns(indeterminate)
	s.call(id, "add").returns("{ok,41}")
}

// Any host takes gen_server requests: that of the entity, another one, and one that only routes.
func plainRequests(s *scene) {
	s.begin(options{}, s.a, s.b)
	for _, route := range [][2]driver{{s.caller, s.a}, {s.caller, s.b}, {s.caller, s.caller}, {s.a, s.caller}} {
		id := s.id(s.a)
		plain := func(op operation, message string) pending {
			return s.send(route[0], s.request(op, route[1].name(), strings.ReplaceAll(message, "Id", fmt.Sprintf("<<%q>>", id))))
		}
		plain(opPlainCall, "{call,Id,add,60000}").returns("{ok,1}")
		plain(opPlainCall, "{cast,Id,add}").returns("ok")
		plain(opPlainCall, "{call,Id,get}").returns("{ok,2}")
		plain(opPlainCall, "{start,Id}").returns(s.send(route[0], s.request(opStart, id, "none")).result())
		plain(opPlainCast, "{cast,Id,add}").returns("ok")
		await(s, "the count", "{ok,3}", func() string { return s.call(id, "get").result() })
		for _, malformed := range []string{"get", "{call,Id}", "{call,id,get}", "{call,Id,get,-1}", "{call,Id,get,1,2}", "{start,Id,1}"} {
			plain(opPlainCall, malformed).returns("{error,bad_request}")
		}
		plain(opPlainCall, fmt.Sprintf("{start,<<%q>>}", strings.Repeat("x", 1025))).returns("{error,too_large}")
	}
}

// A refusal loses no accepted request, and does not affect other entities.
func limits(s *scene) {
	s.begin(options{}, s.a)
	longest := strings.Repeat("x", 1024)
	s.call(longest, "add").returns("{ok,1}")
	s.call(longest+"x", "add").returns("{error,too_large}")
	s.call(longest, "huge").returns("{error,too_large}")

	id := s.id(s.a)
	s.a.set(held, id, true)
	s.cast(id, "{held,get}").returns("ok")
	s.awaitPasses(s.a, held, id, 1)
	flood := s.request(opCast, id, "bump")
	flood.limit = 5000
	result, count := s.a.send(flood)()
	require.Equal(s, []any{"{error,busy}", 4096 + 1}, []any{result, count})
	s.call(id, "bump").returns("{error,busy}")
	s.call(longest, "add").returns("{ok,2}")
	s.a.set(held, id, false)
	await(s, "the count", "{ok,4096}", func() string { return s.call(id, "get").result() })
}

// An idle entity saves in terminate, and stays stopped although it is remembered. No request is
// lost as it comes and goes.
func idleStop(s *scene) {
	s.begin(options{idle: time.Millisecond, remember: true}, s.a)
	id := s.id(s.a)
	before := s.call(id, "token").number()
	s.call(id, "bump").returns("{ok,1}")
	s.awaitRecord(id, "{idle,1}")
	require.Zero(s, s.a.running(s.kind))
	require.Greater(s, s.call(id, "token").number(), before)

	for count := 3; s.a.passes(inInit, id) < 20; count += 2 {
		s.cast(id, "bump").returns("ok")
		time.Sleep(time.Duration(count%40) * 100 * time.Microsecond) // the requests meet each step of the stop
		s.call(id, "bump").returns(fmt.Sprintf("{ok,%d}", count))
	}
}

func requestsWaitForTerminate(s *scene) {
	s.begin(options{idle: time.Millisecond}, s.a)
	id := s.id(s.a)
	s.a.set(inTerminate, id, true)
	s.call(id, "bump").returns("{ok,1}")
	s.awaitPasses(s.a, inTerminate, id, 1)
	waiting := s.call(id, "bump")
	s.call(s.id(s.a), "add").returns("{ok,1}")
	require.Equal(s, 1, s.a.passes(inInit, id))
	s.a.set(inTerminate, id, false)
	waiting.returns("{ok,2}")
}

// An idle stop has no deadline, so the successor neither overlaps the instance nor misses its save.
func terminateIsSlow(s *scene) {
	s.begin(options{idle: time.Millisecond, shutdown: brief}, s.a)
	id := s.id(s.a)
	s.a.set(inTerminate, id, true)
	s.call(id, "bump").returns("{ok,1}")
	s.awaitPasses(s.a, inTerminate, id, 1)
	s.outlastShutdown(id)
	require.Equal(s, 1, s.a.passes(inInit, id))
	s.a.set(inTerminate, id, false)
	s.awaitRecord(id, "{idle,1}")
}

func normalExitAndErase(s *scene) {
	s.begin(options{remember: true}, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	s.call(id, "stop").returns("{ok,ok}")
	s.awaitRecord(id, "{idle,1}")
	require.Zero(s, s.a.running(s.kind))

	s.call(id, "get").returns("{ok,1}")
	s.call(id, "erase").returns("{ok,ok}")
	s.call(id, "load").returns("{ok,none}")
	s.call(id, "stop").returns("{ok,ok}")
	s.awaitRecord(id, "none")
	require.Equal(s, 2, s.a.passes(inInit, id))
}

func rememberedCrash(s *scene) {
	s.begin(options{remember: true}, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	s.call(id, "crash").returns(indeterminate)
	s.awaitPasses(s.a, inInit, id, 2)
	s.call(id, "get").returns("{ok,1}")
}

// Requests get the cause, and do not shorten the backoff. The state and the other entities are not
// affected.
func failingInit(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	s.a.set(initFails, id, true)
	began := time.Now()
	s.call(id, "crash").returns(indeterminate)
	for range 20 {
		s.call(id, "add").returns(startFailed)
	}
	starts := s.a.passes(inInit, id) - 2          // the start after the crash has no backoff
	const shortestBackoff = 50 * time.Millisecond // with jitter
	require.LessOrEqual(s, starts, int(time.Since(began)/shortestBackoff))
	s.call(s.id(s.a), "add").returns("{ok,1}")
	s.a.set(initFails, id, false)
	await(s, "the count", "{ok,1}", func() string { return s.call(id, "get").result() })
}

func rememberedFailingInit(s *scene) {
	s.begin(options{remember: true}, s.a)
	id := s.id(s.a)
	s.a.set(initFails, id, true)
	s.start(id).returns(startFailed)
	s.awaitPasses(s.a, inInit, id, 2)
	s.awaitRecord(id, "{wanted}")
	s.a.set(initFails, id, false)
	s.awaitRunning(s.a, 1)
}
