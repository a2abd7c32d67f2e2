package entities

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// The adder has no handler for the casts of the counter, as after a deploy that renames one.
func TestUndecodableCastsWaitForAnotherHost(t *testing.T) {
	t.Parallel()
	store := startStore(t)
	nodes := scene{store: store.Store(0), caller: store.goMember(t, 0), a: store.goMember(t, 1), b: store.goMember(t, 2)}
	play(t, nodes, []scenario{{"undecodable", func(s *scene) {
		id := s.storeCasts(options{}, "{next,2}", "add", "{next,3}")
		s.options = options{actor: adder, shutdown: expect.Timeout}
		s.join(s.b)
		s.awaitLog(s.b, "cannot decode acknowledged casts")
		s.stopHost(s.b)

		s.options.actor = ""
		s.join(s.a)
		s.awaitPasses(s.a, inInit, id, 2)
		s.call(id, "get").returns("{ok,3}")
	}}})
}
