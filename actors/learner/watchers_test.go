package learner

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A subscription that was ended sends nothing more, not even a message that it had ready.
// So a process that watches a key again does not get the same change from both.
func TestEndedTellsNothing(t *testing.T) {
	told, cancelled := 0, 0
	x := &telling{cancel: func() { cancelled++ }}
	tell := func() bool { return x.unlessEnded(func() { told++ }) }
	require.True(t, tell())
	x.end()
	require.False(t, tell())
	require.Equal(t, 1, told)
	require.Equal(t, 1, cancelled)
}
