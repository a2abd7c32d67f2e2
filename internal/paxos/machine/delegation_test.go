package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Very many processes exit with their node. Callers must not wait for the recheck, whether it is
// due or the other node has disconnected too.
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

// The member on which a process runs may have missed its own entry, so the others must not leave
// the monitor to it permanently.
func TestSweepsMonitorDelegatedProcess(t *testing.T) {
	e := newEnding(t)
	monitors := 0
	e.OnOutput = func(n *labNode, out *paxos.Output) {
		if n == e.b {
			monitors += len(out.Monitors)
		}
	}
	e.put(e.a, "k", process(1))
	e.settle()
	require.Zero(t, monitors, "b delegates the monitor to a")
	for range 3 {
		e.Input(e.b, func(out *paxos.Output) { e.b.Sweep(e.Now, out) })
		e.Run(100)
	}
	require.Equal(t, 1, monitors, "b monitors a process whose entry has lasted")
}
