package messages

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

func TestTimerWaitsUntilQuorumHasReachedItsTime(t *testing.T) {
	at := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name    string
		at      int64
		reached time.Time
		delay   time.Duration
	}{
		{"passed", at.UnixMilli(), at.Add(time.Second), 0},
		{"reached", at.UnixMilli(), at, 0},
		{"almost reached", at.UnixMilli(), at.Add(-time.Microsecond), time.Millisecond + time.Microsecond},
		{"an hour ahead", at.UnixMilli(), at.Add(-time.Hour), maxTimerDelay},
		{"beyond the range of a Duration", entitykey.MaxTime, at, maxTimerDelay},
		{"unknown time of the quorum", at.UnixMilli(), time.Time{}, maxTimerDelay},
	} {
		require.Equal(t, c.delay, timerDelay(c.at, c.reached), "a timer has the wrong delay: %s", c.name)
	}
}
