package entities

import (
	"fmt"
	"time"

	"github.com/stretchr/testify/require"
)

// drainPastFirstThird drains a, whose entity has some casts behind one that outlasts the first
// third of the shutdown time.
func (s *scene) drainPastFirstThird(id string, casts ...string) {
	s.Helper()
	long := fmt.Sprintf("{sleep,%d}", (s.options.shutdown/3 + time.Second).Milliseconds())
	s.castBehindHold(id, append([]string{long}, casts...)...)
	s.drain(s.a)
	s.a.set(held, id, false)
}

// A cast that began later could be killed at the end of the drain.
func lastHostBeginsNoLateCast(s *scene) {
	s.begin(options{shutdown: handoverShutdown}, s.a)
	id := s.id(s.a)
	s.drainPastFirstThird(id, numbered(1, 3)...)
	await(s, "the stop of the host", true, func() bool { return s.hostKey(s.a) == nil })
	require.Equal(s, 1, s.chunks())
	s.join(s.b)
	s.call(id, "get").returns("{ok,3}")
}

// The reply may depend on the cast.
func lastHostRunsCastsForDeferredReply(s *scene) {
	s.begin(options{shutdown: 2 * handoverShutdown}, s.a)
	id := s.id(s.a)
	s.a.set(later, id, true)
	deferred := s.call(id, "{later,done}")
	s.awaitPasses(s.a, later, id, 1)
	s.drainPastFirstThird(id, "{held,get}")
	s.awaitPasses(s.a, held, id, 2)
	s.a.set(later, id, false)
	deferred.returns("{ok,done}")
}

// The cluster refuses the casts, and there is no other host, but there is time to run them.
func lastHostRunsRefusedCasts(s *scene) {
	s.begin(options{shutdown: handoverShutdown + handoverShutdown/2, remember: true}, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")
	defer s.fillQuota()()
	s.drainPastFirstThird(id, "{held,{next,2}}", "{held,{next,3}}")
	s.awaitPasses(s.a, held, id, 3)
	s.awaitRecord(id, "{wanted,3}")
}
