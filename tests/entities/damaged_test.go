package entities

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/badvalue"
	"github.com/paxoskv/paxoskv/tests/support/beam"
)

func TestLostRecordFailsOnlyItsEntity(t *testing.T) {
	t.Parallel()
	for name, assigned := range map[string]struct{ host, caller runtime }{
		"Go to Erlang": {erlang, golang},
		"Erlang to Go": {golang, erlang},
	} {
		t.Run(name, func(t *testing.T) {
			beam.Need(t, beam.Erlang)
			t.Parallel()
			dir := t.TempDir()
			s := startStoreWith(t, dir, paxoskv.Limits{Cache: 1})
			nodes := scene{store: s.Store(0), cluster: s.Cluster, caller: assigned.caller(t, s, "caller", 0), a: assigned.host(t, s, "a", 1)}
			play(t, nodes, []scenario{{"record", func(s *scene) { lostRecord(s, dir) }}})
		})
	}
}

func lostRecord(s *scene, dir string) {
	s.begin(options{}, s.a)
	s.call("other", "add").returns("{ok,1}")
	s.call("lost", fmt.Sprintf("{save,<<%q>>}", badvalue.Named("state"))).returns("{ok,ok}")
	s.do(opStop, "lost").returns("ok")
	badvalue.Lose(s, "state", dir, func() bool {
		_, err := s.store.Get(apptest.Context(s), s.recordKey("lost"))
		return errors.Is(err, paxoskv.ErrDamaged)
	})

	require.Regexp(s, `start_failed,<<"damaged: .* the entity \\"lost\\" of the kind`, s.call("lost", "get").result())
	s.call("other", "add").returns("{ok,2}")
	require.ElementsMatch(s, []string{"lost", "other"}, s.caller.list(s.kind))
	s.do(opDelete, "lost").returns("ok")
	s.awaitRecord("lost", "none")
	s.call("lost", "add").returns("{ok,1}")
}
