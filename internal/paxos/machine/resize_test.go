package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// On a persistent node, the result of a resize may be released after the next one to the same size
// has started.
func TestResizeResultsCarryTheirNumber(t *testing.T) {
	l := running(t, 3, "a", "b", "c", "d")
	a := l.Nodes["a"]
	var out paxos.Output
	refused := a.Resize(l.Now, 9, &out)
	over := a.Resize(l.Now, 3, &out)
	runs := a.Resize(l.Now, 4, &out)
	require.Greater(t, runs, over)
	require.Equal(t, runs, a.Resize(l.Now, 4, &out), "it is the same one")
	require.Len(t, out.Resized, 2, "the result of each that has ended")
	require.Equal(t, refused, out.Resized[0].Number)
	require.Equal(t, paxos.Resized{Number: over, Size: 3}, out.Resized[1])
}
