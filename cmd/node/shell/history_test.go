package shell

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHistorySkipsBlankAndRepeatedLines(t *testing.T) {
	h := &history{}
	for _, line := range []string{"a", "", "  ", "b", "b", "a"} {
		h.Add(line)
	}
	require.Equal(t, []string{"a", "b", "a"}, h.lines)
	require.Equal(t, "a", h.At(0))
	require.Equal(t, "b", h.At(1))
	for i := range 2 * maxHistoryLines {
		h.Add(string(rune('a' + i%2)))
	}
	require.Equal(t, maxHistoryLines, h.Len())
}
