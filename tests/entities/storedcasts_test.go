package entities

import (
	"fmt"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// storedCastScenarios stop a host that cannot finish its casts.
var storedCastScenarios = []scenario{
	{"stored casts: long callback", castsBehindLongCallbackMove},
	{"stored casts: last host", lastHostStoresBacklog},
	{"stored casts: newer request", storedCastsPrecedeRequests},
	{"stored casts: no mark", storedCastsOutliveTheirMark},
	{"stored casts: delete", deleteFollowsStoredCasts},
}

// shortShutdown is a shutdown time that a held callback outlasts.
const shortShutdown = time.Second

// numbered returns the casts that raise a count from first-1 to last, if they run in order.
func numbered(first, last int) (casts []string) {
	for n := first; n <= last; n++ {
		casts = append(casts, fmt.Sprintf("{next,%d}", n))
	}
	return casts
}

// stopHost drains a host, and waits for the end of the drain.
func (s *scene) stopHost(d driver) {
	s.Helper()
	s.drain(d)
	await(s, "the stop of "+d.name(), true, func() bool { return d.hasStopped(s.kind) && s.hostKey(d) == nil })
}

// storeCasts makes a, as the only host, stop with casts behind a held callback.
func (s *scene) storeCasts(o options, casts ...string) (id string) {
	s.Helper()
	o.shutdown = shortShutdown
	s.begin(o, s.a)
	id = s.id(s.b)
	s.castBehindHold(id, casts...)
	s.stopHost(s.a)
	s.a.set(held, id, false)
	return id
}

// chunks returns the number of keys with stored casts.
func (s *scene) chunks() (n int) {
	for _, err := range s.store.WithPrefix(entitykey.CastsOf(etf.Atom(s.kind))).Keys(apptest.Context(s)) {
		require.NoError(s, err)
		n++
	}
	return n
}

func castsBehindLongCallbackMove(s *scene) {
	s.begin(options{shutdown: shortShutdown}, s.a, s.b)
	id := s.id(s.a)
	defer s.a.set(held, id, false)
	s.castBehindHold(id, numbered(1, 3)...)
	s.drain(s.a)
	s.awaitPasses(s.b, inInit, id, 1)
	s.call(id, "get").returns("{ok,3}")
	require.Zero(s, s.chunks())
}

// One of the casts exceeds the limit on values.
func lastHostStoresBacklog(s *scene) {
	const bumps = 2000
	s.begin(options{shutdown: shortShutdown}, s.a)
	id := s.id(s.a)
	defer s.a.set(held, id, false)
	s.castBehindHold(id, "{next,1}", "{each,["+binaryOf(storeLimits.Value+1000)+",{next,2}]}")
	s.repeat(s.a, bumps, s.request(opCast, id, "bump")).returns("ok")
	s.cast(id, fmt.Sprintf("{next,%d}", bumps+3)).returns("ok")
	s.stopHost(s.a)
	require.Greater(s, s.chunks(), 1)

	s.join(s.b)
	s.awaitPasses(s.b, inInit, id, 1)
	s.call(id, "get").returns(fmt.Sprintf("{ok,%d}", bumps+3))
	require.Zero(s, s.chunks())
}

// The request waits for a host, so it races with that host's pass.
func storedCastsPrecedeRequests(s *scene) {
	id := s.storeCasts(options{remember: true}, numbered(1, 3)...)
	newer := s.call(id, "{next,4}")
	s.join(s.b)
	newer.returns("{ok,4}")
	require.Equal(s, 1, s.b.passes(inInit, id))
}

// A host of release 0.7 replaces the mark, and leaves the casts.
func storedCastsOutliveTheirMark(s *scene) {
	id := s.storeCasts(options{}, numbered(1, 3)...)
	s.erase(s.recordKey(id))
	s.join(s.b)
	s.awaitPasses(s.b, inInit, id, 1)
	s.call(id, "get").returns("{ok,3}")
}

func deleteFollowsStoredCasts(s *scene) {
	id := s.storeCasts(options{}, "add", "{held,add}")
	deletion := s.do(opDelete, id)
	s.join(s.b)
	deletion.returns("ok")
	require.Equal(s, 1, s.b.passes(held, id))
	s.call(id, "get").returns("{ok,0}")
	require.Zero(s, s.chunks())
}

// The cluster refuses the casts, and there is no other host.
func castsOnFullCluster(s *scene) {
	s.begin(options{shutdown: shortShutdown}, s.a)
	defer s.a.set(held, "held", false)
	s.castBehindHold("held", "add", "add")
	defer s.fillQuota()()
	s.drain(s.a)
	await(s, "the log of the lost casts", true, func() bool { return s.a.hasLoggedLoss(s.kind, 2) })
}

// The cluster refuses the casts, so the next host adopts them.
func adoptionOnFullCluster(s *scene) {
	s.begin(options{shutdown: shortShutdown}, s.a, s.b)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	defer s.a.set(held, id, false)
	s.castBehindHold(id, numbered(2, 4)...)
	defer s.fillQuota()()
	s.drain(s.a)
	s.awaitPasses(s.b, inInit, id, 1)
	s.call(id, "get").returns("{ok,4}")
}

func TestCastsSurviveStopOfAllNodes(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for name, assigned := range map[string]struct{ before, after runtime }{"Go": {golang, golang}, "Erlang to Go": {erlang, golang}} {
		t.Run(name, func(t *testing.T) {
			if name != "Go" {
				beam.Need(t, beam.Erlang)
			}
			t.Parallel()
			store := startStoreIn(t, t.TempDir())
			startHost := func(start runtime) *scene {
				d := start(t, store, "a", 1)
				d.host("restarted", options{shutdown: 3 * shortShutdown})
				return &scene{T: t, a: d, caller: d, store: store.Store(0), kind: "restarted"}
			}
			s := startHost(assigned.before)
			s.castBehindHold("id", numbered(1, 3)...)
			if name != "Go" { // the stop of its store drains a Go host
				s.a.stop(s.kind)
				await(s, "a draining host key", true, s.hasDrainingHost)
			}
			for i := range members {
				go store.Store(i).Close()
			}
			for i := range members {
				expect.Receive(t, "the end of the stop", store.Store(i).Done())
			}
			s.a.set(held, "id", false)
			s.a.kill()
			store.Restart(0, 1, 2)

			s = startHost(assigned.after)
			s.awaitPasses(s.a, inInit, "id", 1)
			s.call("id", "get").returns("{ok,3}")
		})
	}
}
