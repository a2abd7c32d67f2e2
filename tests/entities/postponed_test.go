package entities

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// turnstile is the gen_statem in tests/testdata.
const turnstile actor = "turnstile"

func TestPostponedCastsOutliveTheirInstance(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	store := startStore(t)
	a, b := store.startErlang(t, otp27, erlclient.Source, "a"), store.startErlang(t, otp25, erlclient.Source, "b")
	for _, host := range []*erlangDriver{a, b} {
		host.LoadErlang("../testdata/turnstile.erl")
	}
	playTogether(t, scene{store: store.Store(0), caller: store.goMember(t, 0), a: a, b: b}, []scenario{
		{"join", postponedCastsFollowJoin},
		{"idle stop", postponedCastsOutliveIdleStop},
		{"drain", postponedCastsPrecedeQueuedOnes},
		{"crash", retriedCastIsNotRepeated},
	})
}

func (s *scene) castAll(id string, messages ...string) {
	s.Helper()
	for _, message := range messages {
		s.cast(id, message).returns("ok")
	}
}

// The first instance handles one of the casts, and postpones the others again.
func postponedCastsFollowJoin(s *scene) {
	s.begin(options{actor: turnstile}, s.a)
	id := s.id(s.b)
	s.castAll(id, slices.Concat([]string{"{last,bump}"}, numbered(1, 3), []string{"open"})...)
	s.call(id, "get").returns("{ok,1}")
	s.join(s.b)
	s.awaitPasses(s.b, inInit, id, 1)
	s.castAll(id, "{next,4}", "open")
	s.call(id, "get").returns("{ok,4}")
}

func postponedCastsOutliveIdleStop(s *scene) {
	s.begin(options{actor: turnstile, idle: 100 * time.Millisecond}, s.b)
	id := s.id(s.b)
	s.castAll(id, append(numbered(1, 2), "add")...)
	await(s, "the stored casts", 1, s.chunks)
	s.castAll(id, "open")
	s.awaitRecord(id, "{idle,3}")
	require.Zero(s, s.chunks())
}

func postponedCastsPrecedeQueuedOnes(s *scene) {
	s.begin(options{actor: turnstile, shutdown: shortShutdown}, s.a, s.b)
	id := s.id(s.a)
	s.a.set(held, id, true)
	defer s.a.set(held, id, false)
	s.castAll(id, "{next,1}", "{next,2}", "{now,{held,get}}", "{next,3}", "open")
	s.awaitPasses(s.a, held, id, 1)
	s.drain(s.a)
	s.awaitPasses(s.b, inInit, id, 1)
	s.call(id, "get").returns("{ok,3}")
}

// The second cast makes the instance crash when it is retried.
func retriedCastIsNotRepeated(s *scene) {
	s.begin(options{actor: turnstile}, s.a)
	id := s.id(s.a)
	s.castAll(id, "bump", "crash", "{next,1}", "{next,2}", "open", "open")
	s.call(id, "get").returns("{ok,2}")
}
