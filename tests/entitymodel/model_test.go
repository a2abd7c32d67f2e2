package entitymodel

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	twoKeys = newScenario("two keys", bounds{maxClaims: 2, maxTime: 2, hasDeletes: true},
		request{kind: keyedCall, mayReject: true},
		request{kind: keyedCall})
	once = newScenario("a generated key", bounds{maxClaims: 3, maxTime: 3, hasStoreFaults: true},
		request{kind: keyedCall, key: generatedKey, keepsState: true})
	onceUntil = newScenario("a key with Until", bounds{maxClaims: 2, maxTime: 2},
		request{kind: keyedCall, key: givenUntil, mayReject: true})
	onceRetained = newScenario("a key with Retention", bounds{maxClaims: 2, maxTime: 3},
		request{kind: keyedCall, key: givenRetention})
	deploy = newScenario("a deploy of the handler", bounds{maxClaims: 2, maxTime: 2},
		request{kind: keyedCall, key: givenRetention, mayBeUnknown: true})
	deployWithOldCaller = newScenario("a deploy with an old caller", bounds{maxClaims: 2, maxTime: 2},
		request{kind: keyedCall, key: givenRetention, mayBeUnknown: true, hasOldCaller: true})
	batch = newScenario("a batch", bounds{maxClaims: 2},
		request{kind: keyedCall},
		request{mayReject: true, posts: setOf(3)},
		request{callsOut: true},
		request{kind: message})
	alarm = newScenario("an alarm with a post", bounds{maxClaims: 3, hasStoreFaults: true},
		request{setsAlarm: true, posts: setOf(1)},
		request{kind: message},
		request{})
	transfer = newScenario("After across receivers", bounds{maxClaims: 3},
		request{kind: keyedCall, posts: setOf(1, 2)},
		request{kind: message, receiver: 1, mayReject: true, mayFail: true, mayBeDropped: true},
		request{kind: message, follows: setOf(1)})
	faultySequence = newScenario("a sequence with failures", bounds{maxClaims: 2, hasStoreFaults: true},
		request{posts: setOf(1, 2)},
		request{kind: message, mayFail: true},
		request{kind: message})
	droppedMiddle = newScenario("a sequence with a dropped middle", bounds{maxClaims: 3},
		request{posts: setOf(1, 2, 3)},
		request{kind: message},
		request{kind: message, mayBeDropped: true},
		request{kind: message})
	canceledMiddle = newScenario("timers with a canceled middle", bounds{maxClaims: 2, maxTime: timerTime},
		request{posts: setOf(1, 2, 3)},
		request{kind: message, isTimer: true},
		request{kind: message, isTimer: true},
		request{kind: message, isTimer: true},
		request{cancels: setOf(2)})
	restoredChain = newScenario("a restore", bounds{maxClaims: 3, hasRestores: true},
		request{kind: keyedCall, posts: setOf(1), mayReject: true},
		request{kind: message, keepsState: true, posts: setOf(2)},
		request{kind: message, receiver: 1})
	twoReads = newScenario("two reads beside a successor", bounds{maxClaims: 2},
		request{},
		request{kind: read},
		request{kind: read})
	readAndSaves = newScenario("a read beside saves", bounds{maxClaims: 2},
		request{},
		request{},
		request{kind: read})
	deletedTimers = newScenario("timers of a deleted entity", bounds{maxClaims: 3, maxTime: timerTime, hasDeletes: true},
		request{posts: setOf(1)},
		request{kind: message, isTimer: true},
		request{posts: setOf(3)},
		request{kind: message, isTimer: true})

	scenarios = []*scenario{twoKeys, once, onceUntil, onceRetained, deploy, deployWithOldCaller, batch, alarm, transfer,
		faultySequence, droppedMiddle, canceledMiddle, restoredChain, twoReads, readAndSaves, deletedTimers}
)

func TestInvariantsHoldInEveryState(t *testing.T) {
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			m := explore(s, noMutant)
			require.Empty(t, m.violation, strings.Join(m.schedule(), "\n"))
			all := setOf(len(s.requests)) - 1
			isComplete := func(v visit) bool { return v.world.applied == all }
			require.True(t, slices.ContainsFunc(m.visits, isComplete), "no schedule applies all requests")
			t.Log(len(m.visits), "states")
		})
	}
}
