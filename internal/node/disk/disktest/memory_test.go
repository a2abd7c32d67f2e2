package disktest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
)

// The expected values are those of disk.Open: see TestIncarnationIncreasesWhenClockGoesBack.
func TestMemoryDrawsIncarnationsLikeDisk(t *testing.T) {
	var m Memory
	for i, draw := range []uint64{500, 400, 501, 502, 1000} {
		s := m.Open("a@h", draw)
		require.EqualValues(t, 500, s.Self().Incarnation)
		require.Equal(t, []uint64{500, 501, 502, 503, 1000}[i], s.Incarnation())
		require.NoError(t, s.Close())
		require.ErrorIs(t, s.Append(nil), disk.ErrClosed)
	}
}
