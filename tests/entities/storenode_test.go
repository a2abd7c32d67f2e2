package entities

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The Erlang host stays connected to the partitioned member, where its watch gets no more events.
func TestErlangHostLeavesStoreNodeWithoutQuorum(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	st := startStore(t)
	b := st.startErlang(t, otp25, erlclient.Source, "b")
	used := b.usedMember()
	other := (used + 1) % members
	s := &scene{T: t, kind: "counters", store: st.Store(other), a: st.goMember(t, used), b: b, caller: st.goMember(t, other)}
	s.begin(options{remember: true}, s.b, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")

	s.a.partition()
	s.awaitRunning(s.b, 1)
}

// The host has recovered before the drop. No poll reads a waiting message, so only the watch can
// wake the follower.
func TestErlangHostMovesWatchOfPredecessors(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	for name, strike := range map[string]func(*goDriver){
		"partition": func(g *goDriver) { g.partition() },
		"stop":      (*goDriver).kill,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			st := startStore(t)
			a := st.startErlang(t, otp25, erlclient.Source, "a")
			used := a.usedMember()
			other := (used + 1) % members
			s := &scene{T: t, kind: "ledgers", store: st.Store(other), a: a, caller: st.goMember(t, other)}
			s.begin(ledgers, s.a)
			timer := s.putFollowersOfTimers(1)[0]
			s.awaitListing()

			strike(st.goMember(t, used))
			s.awaitListing()
			s.drop(timer)
			s.awaitMessages()
		})
	}
}

// usedMember returns the index of the member that gets the node's requests.
func (e *erlangDriver) usedMember() (index int) {
	_, err := fmt.Sscanf(e.Eval("paxos_kv_finder:find(undefined, retry, 30000)"), "{ok,'node%d@", &index)
	require.NoError(e.t, err)
	return index
}
