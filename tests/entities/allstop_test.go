package entities

import (
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// A BEAM node has no store, so the members learn of its stop only from its keys.
func TestSlowErlangInstancesSaveWhenAllNodesStop(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	for name, start := range map[string]func(s *scene){
		"entity": func(s *scene) {
			s.a.host(s.kind, options{shutdown: expect.Timeout})
			s.call(s.kind, "bump").returns("{ok,1}")
		},
		"singleton": func(s *scene) {
			s.elect(s.a)
			s.ask("bump").returns("{ok,1}")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := startStore(t)
			host := erlang(t, store, "a", 0)
			s := &scene{T: t, a: host, caller: host, store: store.Store(0), kind: name}
			start(s)
			host.set(inTerminate, name, true)
			host.stop(name)
			await(s, "a draining host key", true, s.hasDrainingHost)

			for i := range members {
				go store.Store(i).Close()
			}
			// The first member may leave, if the others have not begun their stop by then.
			const longerThanGrace = 3 * time.Second
			require.False(t, expect.Within(longerThanGrace, store.lacksQuorum), "a majority has stopped")
			host.set(inTerminate, name, false)
			s.awaitPasses(host, terminated, name, 1)
			for i := range members {
				expect.Receive(t, "the end of the stop", store.Store(i).Done())
			}
		})
	}
}

func (s store) lacksQuorum() bool {
	running := 0
	for i := range members {
		if s.Store(i).Err() == nil {
			running++
		}
	}
	return running <= members/2
}

func (s *scene) hasDrainingHost() bool {
	for e, err := range s.store.WithPrefix(etf.Tuple{etf.Atom("paxos_kv_entity_host")}).Scan(apptest.Context(s)) {
		require.NoError(s, err)
		if e.Value == etf.Atom("draining") {
			return true
		}
	}
	return false
}
