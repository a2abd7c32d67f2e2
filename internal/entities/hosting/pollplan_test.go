package hosting

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyRepeatedlySlowPollsBecomePartial(t *testing.T) {
	p := pollPlan{overlap: time.Minute}
	now := time.Unix(1e9, 0)
	for _, seconds := range []time.Duration{3, 0, 3, 3, 3} {
		now = now.Add(5 * time.Second)
		require.EqualValues(t, firstAlarmTime, p.begin(now, false))
		p.endFull(seconds * time.Second)
	}
	require.Equal(t, now.Add(-time.Minute).UnixMilli(), p.begin(now.Add(time.Second), false))
	require.EqualValues(t, firstAlarmTime, p.begin(now.Add(time.Second), true))
	require.EqualValues(t, firstAlarmTime, p.begin(now, false), "the clocks were set back")
	require.EqualValues(t, firstAlarmTime, p.begin(now.Add(time.Minute), false))
}
