package entities

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// The Erlang host stays connected to the partitioned member, where its watch gets no more events.
func TestErlangHostLeavesStoreNodeWithoutQuorum(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	st := startStore(t)
	b := st.startErlang(t, otp25, erlclient.Source, "b")
	var used int
	_, err := fmt.Sscanf(b.Eval("paxos_kv_finder:find(undefined, retry, 30000)"), "{ok,'node%d@", &used)
	require.NoError(t, err)
	other := (used + 1) % members
	s := &scene{T: t, kind: "counters", store: st.Store(other), a: st.goMember(t, used), b: b, caller: st.goMember(t, other)}
	s.begin(options{remember: true}, s.b, s.a)
	id := s.id(s.a)
	s.call(id, "add").returns("{ok,1}")

	s.a.partition()
	s.awaitRunning(s.b, 1)
}
