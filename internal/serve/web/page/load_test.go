package page

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// The history covers ten minutes, and the rate covers the last few seconds.
func TestLoadKeepsHistoryAndCurrentRate(t *testing.T) {
	var s status.Stats
	l := newLoad(&s)
	now := time.Now()
	for i := range 100 {
		s.PutTime.Observe(60 * time.Microsecond)
		s.PutResults.Count(i >= 20)
	}
	s.PutsKnown.Add(4)
	s.GetsKnown.Add(5)
	vs := l.view(now.Add(2 * time.Second))
	require.InDelta(t, 42, vs[0].Rate, 1)
	require.InDelta(t, 10, vs[0].Failed, 1)
	require.InDelta(t, 60, vs[0].P50, 5)
	require.Equal(t, []uint64{4, 0, 0, 0, 0, 100}, vs[0].Column)
	require.Equal(t, []uint64{5}, vs[1].Column)
	l.nextColumn()
	vs = l.view(now.Add(20 * time.Second))
	require.Empty(t, vs[0].Column)
	require.Equal(t, []uint64{4, 0, 0, 0, 0, 100}, vs[0].past[columns-2])
	l.view(now.Add(21 * time.Second))
	vs = l.view(now.Add(30 * time.Second))
	require.Zero(t, vs[0].Rate)
	for range 2 * columns {
		l.nextColumn()
	}
	require.Len(t, l.view(now)[0].past, columns-1)
}
