package web

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRejectionsAreLoggedAtABoundedRate(t *testing.T) {
	var l logLimit
	now, lines := time.Now(), 0
	for i := range 1000 {
		if _, ok := l.admit(fmt.Sprint("token", i/10), now); ok {
			require.Zero(t, i%10, "a token has one line")
			lines++
		}
	}
	require.Equal(t, maxLoggedLines, lines)
	omitted, ok := l.admit("token0", now.Add(logPeriod))
	require.True(t, ok)
	require.Equal(t, 1000-10*(maxLoggedLines-1)-1, omitted)
}
