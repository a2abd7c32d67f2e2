package dist

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// ergo's own network stack returns only 18 bits of a reference's first word, so a DOWN would not
// match its monitor.
func TestMonitorNumbersSurviveErgosDecoder(t *testing.T) {
	w := lonelyWire(t)
	for _, n := range []uint64{1, 1<<18 - 1, 1 << 18, 1<<40 + 1<<20 + 5} {
		ref := w.wireRef(n)
		ref.ID[0] &= 1<<18 - 1
		got, ours := w.monitorNumber(ref)
		require.True(t, ours)
		require.Equal(t, n, got)
	}
}
