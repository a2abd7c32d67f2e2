package entities

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/base/status"
	nodedriver "github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// storeScenarios combine entities with other features of the store.
var storeScenarios = []scenario{
	{"store: value limit", stateAboveValueLimit},
	{"store: value limit with alarm", alarmAtValueLimit},
	{"store: overload", overloadedStore},
	{"store: drain in overload", drainInOverload},
	{"store: empty", emptyingKeepsState},
}

// binaryOf returns a binary of n bytes.
func binaryOf(n int) string { return fmt.Sprintf("<<%q>>", strings.Repeat("x", n)) }

// The save is not acknowledged, and the next instance has the previous state.
func stateAboveValueLimit(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.call(id, "{save,"+binaryOf(storeLimits.Value-200)+"}").returns("{ok,ok}")
	s.call(id, "{save,7}").returns("{ok,ok}")
	s.call(id, "{save,"+binaryOf(storeLimits.Value)+"}").returns(indeterminate)
	s.call(id, "add").returns("{ok,8}")
	require.Equal(s, 2, s.a.passes(inInit, id))
}

// The owner, the alarm and the version do not count as state, so a failure can be recorded too.
func alarmAtValueLimit(s *scene) {
	s.begin(options{alarms: true, version: 1}, s.a)
	id, at := s.id(s.a), after(time.Hour)
	const encodingBytes = 8 // the headers of the term, the record and the binary
	s.setAlarm(id, at)
	s.call(id, "{save,"+binaryOf(storeLimits.Value-encodingBytes)+"}").returns("{ok,ok}")
	s.a.set(alarmFails, id, true)
	s.do(opFire, id).returns("{error,failed}")
	s.do(opStop, id).returns("ok")
	r := s.record(id)
	require.Equal(s, []any{true, at, uint64(1)}, []any{r.Idle, r.Alarm.At, r.Alarm.Failures})
	require.Len(s, r.State, storeLimits.Value-2)
}

// While the store replies busy, claims and saves wait, and the instance keeps running.
func overloadedStore(s *scene) {
	s.begin(options{}, s.a)
	running, absent := s.id(s.a), s.id(s.a)
	s.call(running, "add").returns("{ok,1}")
	refusals := func() (n uint64) {
		for _, store := range s.stores() {
			n += store.Driver.Stats.Busy.Load()
		}
		return n
	}
	for id, want := range map[string]string{running: "{ok,2}", absent: "{ok,1}"} {
		endOverload := s.overload()
		before := refusals()
		waiting := s.call(id, "add")
		expect.Eventually(s, "the store refuses the host", func() bool { return refusals() > before+1 })
		endOverload()
		waiting.returns(want)
		require.Equal(s, 1, s.a.passes(inInit, id))
	}
}

// The host repeats the announcement of its drain. Otherwise no other host would take its entities
// until the last callback has returned.
func drainInOverload(s *scene) {
	s.begin(options{shutdown: time.Hour}, s.a, s.b)
	quiet, blocked := s.id(s.a), s.id(s.a)
	s.call(quiet, "add").returns("{ok,1}")
	s.castBehindHold(blocked)
	defer s.a.set(held, blocked, false)
	endOverload := s.overload()
	s.a.stop(s.kind)
	s.forget(s.a)
	s.awaitPasses(s.a, terminated, quiet, 1)
	endOverload()
	s.awaitHosts()
	s.call(quiet, "node").returns(on(s.b))
	s.call(quiet, "get").returns("{ok,1}")
}

func (s *scene) stores() (all []*bucket.Store) {
	for i := range members {
		all = append(all, bucket.OfNode(s.cluster.Node(i)))
	}
	return all
}

// overload makes all members reply busy, until the function is called or the scenario ends.
func (s *scene) overload() (end func()) {
	var ends []func()
	end = sync.OnceFunc(func() {
		for _, end := range ends {
			end()
		}
	})
	s.Cleanup(end)
	for _, store := range s.stores() {
		ends = append(ends, fill(s, store))
	}
	return end
}

// fill uses up the limit under-way of a node, until the function is called.
func fill(s *scene, store *bucket.Store) (end func()) {
	var admission nodedriver.Admission
	expect.Eventually(s, "the node has no request in flight", func() bool {
		var err error
		admission, err = store.Driver.Admit(new(status.Histogram), storeLimits.UnderWay-6<<10) // a request counts as 4 KiB more
		return err == nil
	})
	return admission.End
}

// Entities are in the default bucket, which cannot be emptied.
func emptyingKeepsState(s *scene) {
	s.begin(options{}, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	require.ErrorIs(s, s.store.Empty(apptest.Context(s)), paxoskv.ErrRefused)
	require.NoError(s, s.store.Bucket(emptiable).Empty(apptest.Context(s)))
	s.call(id, "add").returns("{ok,2}")
	require.Equal(s, 1, s.a.passes(inInit, id))
}

// A Go spare and an Erlang client share a kind on a store of the last release.
func TestEntitiesOnReleasedStore(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	r := release.Build(t)
	members, network, _ := release.StartNode(t, r)
	g := startSpare(t, "go", members, network, 0)
	kv, err := paxoskv.Of(g.node)
	require.NoError(t, err)
	nodes := scene{store: kv, caller: startSpare(t, "caller", members, network, 0), a: g,
		b: startErlang(t, otp25, erlclient.Source, "b", network, members[0].Name)}
	play(t, nodes, []scenario{{"first use", firstUse}, {"join and drain", joinAndDrain},
		{"rolling deploy", rollingDeploy}, {"erased host key", erasedHostKey}, {"handover", singletonHandover}, {"alarms", alarmAfterIdleStop}})
}
