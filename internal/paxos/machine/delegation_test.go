package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Very many processes exit with their node. Callers must not wait for the recheck, whether it is due or the other
// node has disconnected too.
func TestDelegatedErasuresAreRecheckedInBoundedSteps(t *testing.T) {
	const keys = 3 * maxExaminedPerInput
	e := newEnding(t)
	for i := range keys {
		e.put(e.a, paxos.Key(fmt.Sprint("k", i)), process(i))
	}
	x := &e.b.eraser
	e.Input(e.b, func(out *paxos.Output) { e.b.PeerDown(e.Now, "a", out) }) // and c does not notice
	for more := true; more || x.ready.Len() > 0; e.settle() {
		e.Input(e.b, func(out *paxos.Output) { more = e.b.Sweep(e.Now, out) })
	}
	require.Greater(t, x.deferred.Len(), maxExaminedPerInput)
	inSteps := func(input func(*paxos.Output)) {
		before := x.deferred.Len()
		e.Input(e.b, input)
		require.LessOrEqual(t, before-x.deferred.Len(), maxExaminedPerInput)
	}
	inSteps(func(out *paxos.Output) { e.b.PeerDown(e.Now, "c", out) })
	for x.deferred.Len() > 0 {
		require.Zero(t, e.b.Next())
		inSteps(func(out *paxos.Output) { e.b.Tick(e.Now, out) })
	}
}
